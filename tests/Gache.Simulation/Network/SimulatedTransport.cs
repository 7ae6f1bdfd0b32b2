using Gache.Primitives;
using Gache.Replication.Transport;
using Gache.Simulation.Clock;

namespace Gache.Simulation.Network;

/// <summary>
/// A node's end of the simulated network, in place of TCP. Keeps dialling its peers, and accepts the nodes that the replica accepts.
/// </summary>
public sealed class SimulatedTransport : ITransport
{
    private readonly SimulatedNetwork network;
    private readonly List<SimulatedConnection> connections = [];
    private readonly Dictionary<NodeId, Dial> dials = [];
    private ITransportEvents? events;
    private PeerIdentity? identity;
    private bool isDisposed;

    internal SimulatedTransport(SimulatedNetwork network, string address, SimulatedProcess process)
    {
        this.network = network;
        Address = address;
        Process = process;
        process.Killed += Dispose;
    }

    /// <summary>The address at which it listens.</summary>
    public string Address { get; }

    internal SimulatedProcess Process { get; }

    /// <summary>Returns the address that a connection to a name reaches, or null. It is null itself in a world without DNS.</summary>
    internal Func<string, NameFallback, Task<string?>>? Resolve { get; set; }

    internal bool IsOpen => !isDisposed && Process.IsAlive;

    /// <summary>Starts to accept connections and to report events. Until then, every dialler is refused.</summary>
    public void Start(ITransportEvents listener) => events = listener;

    /// <inheritdoc/>
    public void SetIdentity(PeerIdentity identity) => this.identity = identity;

    /// <inheritdoc/>
    public void SetPeers(IReadOnlyCollection<PeerAddress> peers)
    {
        foreach (NodeId gone in dials.Keys.Where(id => !peers.Any(p => p.Node == id)).ToList())
        {
            dials[gone].IsWanted = false;
            dials.Remove(gone);
            foreach (SimulatedConnection connection in connections.Where(c => c.PeerOf(this) == gone).ToList()) connection.Close();
        }

        foreach (PeerAddress peer in peers)
        {
            if (dials.TryGetValue(peer.Node, out Dial? dial))
            {
                if (dial.Peer.RaftAddress == peer.RaftAddress) continue;
                dial.IsWanted = false;
                dial.Connection?.Close();
            }

            dials[peer.Node] = dial = new Dial(this, peer);
            network.Scheduler.After(TimeSpan.Zero, dial);
        }
    }

    /// <inheritdoc/>
    public void Send(PeerMessage message)
    {
        network.Sent?.Invoke(Process, message);
        if (isDisposed || Find(message.To) is not SimulatedConnection connection) return;

        // The sender may reuse the message's memory after this call, as with a transport that encodes here. So copy it.
        if (message is CoreMessage { Message.Entries.Length: > 0 } core)
        {
            message = core with { Message = core.Message with { Entries = core.Message.Entries.ToArray() } };
        }
        else if (message is SnapshotChunk chunk)
        {
            message = chunk with { Bytes = chunk.Bytes.ToArray() };
        }

        connection.Send(this, message);
    }

    /// <inheritdoc/>
    public Task<PeerIdentity?> ProbeAsync(string raftAddress)
    {
        // The continuation must run inside the event, on the world's only thread. So do not complete this asynchronously.
        var answer = new TaskCompletionSource<PeerIdentity?>();
        Process.After(SimulatedNetwork.ConnectTimeout, () => answer.TrySetResult(null));
        Connect(raftAddress, NameFallback.WhileNameExists, there =>
        {
            if (there.identity is PeerIdentity found) there.TravelBack(this, () => answer.TrySetResult(found));
        });
        return answer.Task;
    }

    /// <inheritdoc/>
    public void Claim(PeerAddress former, SharedOptions options)
    {
        if (identity is not { } own) return;
        Connect(
            former.RaftAddress, NameFallback.WhileNameExists, there => there.events?.Claimed(own with { Options = options }, former.Node));
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (isDisposed) return;
        isDisposed = true;
        foreach (Dial dial in dials.Values) dial.IsWanted = false;
        CloseConnections();
        network.Forget(this);
    }

    internal void CloseConnections()
    {
        foreach (SimulatedConnection connection in connections.ToList()) connection.Close();
    }

    internal void Arrived(PeerMessage message, NodeId from, ulong order)
    {
        if (!isDisposed) events?.MessageArrived(message, from, order);
    }

    internal void ConnectionEnded(SimulatedConnection connection, NodeId peer)
    {
        connections.Remove(connection);
        if (isDisposed) return;
        if (!connections.Any(c => c.IsOpen && c.PeerOf(this) == peer)) events?.PeerDisconnected(peer);
        if (connection.Dialler == this && dials.TryGetValue(peer, out Dial? dial) && dial.Connection == connection)
        {
            dial.Connection = null;
            network.Scheduler.After(SimulatedNetwork.Redial, dial);
        }
    }

    private SimulatedConnection? Find(NodeId peer)
    {
        if (dials.TryGetValue(peer, out Dial? dial) && dial.Connection is { IsOpen: true } own) return own;
        foreach (SimulatedConnection connection in connections)
        {
            if (connection.IsOpen && connection.PeerOf(this) == peer) return connection;
        }

        return null;
    }

    /// <summary>
    /// Runs an action at the process that listens at an address, after the latency of one way. Does nothing if the address cannot be
    /// reached.
    /// </summary>
    private void Travel(string address, Action<SimulatedTransport> arrive)
    {
        if (network.Conditions.Loss > 0 && network.Random.Chance(network.Conditions.Loss)) return;
        network.Scheduler.After(network.Conditions.DrawLatency(network.Random), () =>
        {
            if (!network.Lines.IsOpen(Address, address) || network.Listener(address) is not SimulatedTransport there) return;
            there.Process.After(TimeSpan.Zero, () =>
            {
                if (there.IsOpen) arrive(there);
            });
        });
    }

    /// <summary>Resolves a name, and travels there. Like the real dialler, it skips another node that has the address now.</summary>
    private void Connect(string address, NameFallback fallback, Action<SimulatedTransport> arrive)
    {
        if (Resolve is null) Travel(address, arrive);
        else _ = ConnectByNameAsync();

        async Task ConnectByNameAsync()
        {
            if (await Resolve(address, fallback).ConfigureAwait(false) == address && IsOpen) Travel(address, arrive);
        }
    }

    private void TravelBack(SimulatedTransport asker, Action arrive) => Travel(asker.Address, there =>
    {
        if (there == asker) arrive();
    });

    /// <summary>The attempts to connect to one peer.</summary>
    private sealed class Dial(SimulatedTransport own, PeerAddress peer) : NodeEvent(own.Process)
    {
        public PeerAddress Peer => peer;

        public bool IsWanted { get; set; } = true;

        public SimulatedConnection? Connection { get; set; }

        protected override void HappenInProcess()
        {
            if (!IsWanted || own.isDisposed || Connection is not null) return;
            own.network.Scheduler.After(SimulatedNetwork.Redial, this); // the next attempt, if this one fails
            if (own.identity is not PeerIdentity introduction) return;
            own.Connect(peer.RaftAddress, NameFallback.Always, there => Accept(there, introduction));
        }

        private void Accept(SimulatedTransport there, PeerIdentity introduction)
        {
            if (there.events is null || there.identity is not PeerIdentity found) return;
            string? refusal = there.events.Judge(introduction, peer.Node);
            if (refusal is not null)
            {
                own.network.Trace?.Invoke($"{there.Process.Name} refuses {own.Process.Name}: {refusal}");
                return;
            }

            there.TravelBack(own, () =>
            {
                if (!IsWanted || Connection is not null || found.Node != peer.Node || !there.IsOpen) return;
                if (there.identity?.Node != found.Node) return; // it has begun to rejoin meanwhile
                Connection = new SimulatedConnection(own.network, own, introduction.Node, there, found.Node);
                own.connections.Add(Connection);
                own.events?.PeerConnected(found.Node);
                there.connections.Add(Connection);
                there.Process.After(TimeSpan.Zero, () =>
                {
                    if (there.IsOpen && there.connections.Any(c => c.IsOpen && c.PeerOf(there) == introduction.Node))
                        there.events?.PeerConnected(introduction.Node);
                });
            });
        }
    }
}
