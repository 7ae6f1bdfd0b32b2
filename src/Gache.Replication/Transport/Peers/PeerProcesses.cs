using System.Globalization;
using Gache.Primitives;
using Gache.Replication.Transport.Wire;

namespace Gache.Replication.Transport.Peers;

/// <summary>The processes with which this node has connections. Decides whether a new connection is admitted, and what follows when one closes.</summary>
/// <remarks>
/// When a control connection closes, the process has ended or was cut off. All other connections with it then close too, the replica is told once,
/// and everything is dialled again.
/// </remarks>
internal sealed class PeerProcesses(TransportEnvironment environment, PeerEvents events)
{
    private readonly Lock gate = new();
    private readonly List<PeerProcess> processes = [];
    private readonly Dictionary<NodeId, (ulong Nonce, ulong Order)> met = []; // for each node, the latest process that was admitted

    /// <summary>Adds a connection and returns its process. Returns null and a reason if another live process has the same id.</summary>
    public PeerProcess? TryAdd(PeerConnection connection, out string? refusal)
    {
        List<PeerConnection> superseded = [];
        PeerProcess? process;
        bool isConnected = false;
        lock (gate)
        {
            refusal = Rival(connection.Peer);
            if (refusal is not null) return null;
            foreach (PeerProcess silent in processes.FindAll(p => IsRival(p, connection.Peer))) superseded.AddRange(Drop(silent));

            process = processes.Find(p => p.Node == connection.Peer.Node);
            if (process is null)
            {
                process = new PeerProcess(connection.Peer.Node, connection.Peer.Nonce, OrderOf(connection.Peer));
                processes.Add(process);
            }

            if (process.Find(connection.Kind, connection.IsDialled) is { } earlier)
            {
                process.Connections.Remove(earlier);
                superseded.Add(earlier);
            }

            process.Connections.Add(connection);
            process.LastHeard = environment.Time.GetTimestamp();
            if (connection.IsDialled && process.Find(ConnectionKind.Control, true) is not null && process.Find(ConnectionKind.Bulk, true) is not null)
            {
                if (!process.IsAnnounced) environment.Counters.PeerCountChanged(1);
                process.IsAnnounced = isConnected = true;
                events.Add(process.Node, isConnected: true);
            }
        }

        foreach (PeerConnection old in superseded) old.Close("a newer connection replaced this connection");
        if (isConnected) environment.Log.Connected(connection.Peer.Node, connection.Peer.RaftAddress);
        events.Tell();
        return process;
    }

    /// <summary>Returns the text of a refusal if another process with this id was heard lately; otherwise null.</summary>
    public string? RefuseRival(PeerIdentity peer)
    {
        lock (gate) return Rival(peer);
    }

    /// <summary>Forgets a connection that another one replaces. Its end is then no loss.</summary>
    public void Release(PeerConnection connection)
    {
        lock (gate) processes.Find(p => p.Connections.Contains(connection))?.Connections.Remove(connection);
    }

    /// <summary>Handles the loss of a connection that this node did not want to close.</summary>
    public void Lost(PeerConnection connection)
    {
        List<PeerConnection> others = [];
        lock (gate)
        {
            PeerProcess? process = processes.Find(p => p.Connections.Contains(connection));
            if (process is null) return; // it was replaced, or closed with its process
            if (connection.Kind == ConnectionKind.Control) others = Drop(process);
            else process.Connections.Remove(connection);
        }

        // Tell the replica first. That decides how soon a new leader is elected.
        events.Tell();
        foreach (PeerConnection other in others) other.Close("another connection to the same peer was lost");
        if (others.Count > 0) environment.Log.Disconnected(connection.Peer.Node, connection.CloseReason);
    }

    /// <summary>Closes the connections that match, because this node wants to. The replica is not told.</summary>
    public void CloseQuietly(Predicate<PeerConnection> which, string reason)
    {
        List<PeerConnection> closing = [];
        lock (gate)
        {
            foreach (PeerProcess process in processes)
            {
                closing.AddRange(process.Connections.FindAll(which));
                process.Connections.RemoveAll(which);
                if (process.IsAnnounced && process.Find(ConnectionKind.Control, true) is null)
                {
                    process.IsAnnounced = false;
                    environment.Counters.PeerCountChanged(-1);
                }
            }

            processes.RemoveAll(p => p.Connections.Count == 0);
        }

        foreach (PeerConnection connection in closing) connection.Close(reason);
    }

    /// <summary>Returns true if the given node has an open control connection that it dialled on its own initiative.</summary>
    public bool HasAccepted(NodeId node)
    {
        lock (gate)
        {
            return processes.Exists(p => p.Node == node && p.Find(ConnectionKind.Control, isDialled: false) is { IsDialBack: false });
        }
    }

    // A process that only connects again keeps its number.
    private ulong OrderOf(PeerIdentity peer)
    {
        (ulong nonce, ulong order) = met.GetValueOrDefault(peer.Node);
        if (order == 0 || nonce != peer.Nonce) met[peer.Node] = (peer.Nonce, ++order);
        return order;
    }

    private static bool IsRival(PeerProcess process, PeerIdentity peer) => process.Node == peer.Node && process.Nonce != peer.Nonce;

    private string? Rival(PeerIdentity peer)
    {
        foreach (PeerProcess process in processes)
        {
            if (!IsRival(process, peer)) continue;
            TimeSpan silent = environment.Time.GetElapsedTime(process.LastHeard);
            bool isAtSameAddress = process.Connections.Count == 0 || process.Connections.Exists(connection => connection.Peer.RaftAddress == peer.RaftAddress);
            if (silent < (isAtSameAddress ? TransportTimes.Replaceable : TransportTimes.Silence))
            {
                return string.Create(CultureInfo.InvariantCulture,
                    $"another process with the id {peer.Node} is running. Two nodes must not run from copies of the same data directory");
            }
        }

        return null;
    }

    private List<PeerConnection> Drop(PeerProcess process)
    {
        processes.Remove(process);
        if (process.IsAnnounced) environment.Counters.PeerCountChanged(-1);
        if (!environment.Stopped.IsCancellationRequested) events.Add(process.Node, isConnected: false);
        return process.Connections;
    }
}
