using System.Net;
using Gache.Primitives;
using Gache.Replication.Transport.Inbound;
using Gache.Replication.Transport.Outbound;
using Gache.Replication.Transport.Peers;
using Gache.Replication.Transport.Wire;

namespace Gache.Replication.Transport;

/// <summary>
/// Connects peers over TCP. Each node dials each peer twice (control and bulk). It sends on the connections that it dialled, and receives on those
/// that it accepted.
/// </summary>
/// <remarks>Each connection has one blocking thread. That costs a follower less than a third of the CPU time of pipelines.</remarks>
public sealed class TcpTransport : ITransport
{
    private readonly TransportEnvironment environment;
    private readonly PeerListener listener;
    private PeerLinks? links;
    private PeerProcesses? processes;
    private ITimer? renewing;
    private int isDisposed;

    /// <summary>Opens the raft port. Connections wait until <see cref="Start"/> accepts them.</summary>
    /// <exception cref="TransportListenException">The address is in use, does not belong to this machine, or is reachable by others without permission.</exception>
    public TcpTransport(TcpTransportOptions options)
    {
        environment = new TransportEnvironment(options);
        listener = new PeerListener(options, environment);
    }

    /// <summary>The end point at which the transport listens.</summary>
    public IPEndPoint ListenEndPoint => listener.EndPoint;

    /// <summary>The counters of this transport.</summary>
    public TransportCounters Counters => environment.Counters;

    /// <summary>The number of running threads; 0 after <see cref="Dispose"/>.</summary>
    internal int ThreadCount => environment.Threads.Count;

    /// <summary>The pairs of the cluster's key that the present connections to peers use; null for one that is down or in clear text.</summary>
    internal IEnumerable<string?> PairsInUse => links?.PairsInUse ?? [];

    /// <summary>Starts to accept connections. Call this once, before anything is sent.</summary>
    public void Start(ITransportEvents replica)
    {
        Invariant.Holds(links is null, "a transport is started twice");
        processes = new PeerProcesses(environment, new PeerEvents(replica));
        links = new PeerLinks(environment, processes);
        listener.Start(processes, replica, links);
        if (environment.Keys is not { } keys) return;
        renewing = environment.Time.CreateTimer(_ => links.Renew(), null, keys.RenewAfter / 2, keys.RenewAfter / 2);
        Counters.CountOldKeyConnections = () => links.PairsInUse.Count(pair => pair is not null && pair != keys.Current.Digits[^1]);
    }

    /// <inheritdoc/>
    public void Send(PeerMessage message)
    {
        if (links?.Find(message.To) is not { } peer) environment.Counters.Dropped(1);
        else (message.IsBulk ? peer.Bulk : peer.Control).Send(message);
    }

    /// <inheritdoc/>
    public string? FaultOf(NodeId peer) => links?.Find(peer)?.Control.Fault;

    /// <inheritdoc/>
    public void SetPeers(IReadOnlyCollection<PeerAddress> peers)
    {
        Invariant.Holds(links is not null, "peers are set before the transport is started");
        links.Set(peers);
    }

    /// <inheritdoc/>
    public void SetOptionalPeers(IReadOnlyCollection<NodeId> peers) => environment.OptionalPeers = peers;

    /// <inheritdoc/>
    /// <remarks>Dials again where this node had stated another shard or cluster, or none.</remarks>
    public void SetIdentity(PeerIdentity identity)
    {
        environment.Identity = identity;
        processes?.CloseQuietly(
            c => c.IsDialled && (c.ToldIdentity.Shard != identity.Shard || c.ToldIdentity.Cluster != identity.Cluster),
            "this node has joined a shard, and is reconnecting with its new identity");
    }

    /// <inheritdoc/>
    public Task<PeerIdentity?> ProbeAsync(string raftAddress) => ProbeAsync(raftAddress, environment.Identity, former: default);

    /// <inheritdoc/>
    public void Claim(PeerAddress former, SharedOptions options) =>
        _ = ProbeAsync(former.RaftAddress, environment.Identity with { Options = options }, former.Node);

    private Task<PeerIdentity?> ProbeAsync(string raftAddress, PeerIdentity sender, NodeId former)
    {
        var met = new TaskCompletionSource<PeerIdentity?>(TaskCreationOptions.RunContinuationsAsynchronously);
        environment.Threads.Start($"gache probe {raftAddress}", () =>
        {
            Dialled dialled = new Dialler(environment).Dial(
                raftAddress,
                new Preamble(ConnectionKind.Probe, sender, former),
                TransportTimes.Probe,
                environment.Stopped);
            dialled.Wire?.Socket.Dispose();
            dialled.Wire?.Dispose();
            met.SetResult(dialled.Met);
        });
        return met.Task;
    }

    /// <summary>Closes the port and all connections, and waits for their threads.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref isDisposed, 1) != 0) return;
        renewing?.Dispose();
        environment.Stop();
        listener.Dispose();
        processes?.CloseQuietly(_ => true, "the transport is disposed");
        environment.Threads.Join(Deadline.In(environment.Time, TransportTimes.Stop));
    }
}
