using Gache.Commands.Indexes;
using Gache.Lifecycle;
using Gache.Log;
using Gache.Log.Files;
using Gache.Node.Wiring;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Replication;
using Gache.Replication.Membership;
using Gache.Replication.Past;
using Gache.Replication.Transport;
using Gache.Server.Http.Cluster;
using Gache.Server.Options;
using Gache.Store.Paging;

namespace Gache.Server.Hosting;

/// <summary>Creates the node that the options ask for, and returns the exit codes for its failures.</summary>
internal static class NodeStart
{
    /// <summary>Opens the folder and starts to listen. The caller must start the node.</summary>
    public static WiredNode Open(
        ServerOptions options, MemoryPlan memory, IndexOptions indexes, JoinClient joins, ClusterKeys? keys, CallPart calls, ApiHost host,
        ILoggerFactory log, Func<ShardNodeOptions, ShardNodeOptions> adjust)
    {
        var node = new ShardNodeOptions
        {
            Folder = options.RaftDir,
            RaftAddress = options.AdvertisedRaft?.ToString(),
            ApiAddress = options.AdvertisedApi.ToString(),
            BootstrapsManually = options.BootstrapsManually,
            BootstrapsWithJson = host.Settings.Saves is null, // in place of redis-server, its own settings decide
            IsSpare = options.IsSpare,
            Voters = options.Voters,
            Priority = options.Priority,
            Zone = options.Zone,
            Plan = options.Plan,
            JoinAddresses = options.Plan?.OwnShard ?? [.. options.RaftJoin.Select(address => address.ToString())],
            RoutesOnly = RoutesOnly(options),
            Slots = options.ClusterSlots,
            AttachIndexes = indexes.AttachTo,
            Replica = memory.Replica with
            {
                RequestTimeout = options.RequestTimeout,
                ReplaceAfter = options.ReplaceAfter,
                Past = new PastRetention(options.KeepLog, options.KeepLogBytes ?? DefaultKeptLogBytes(options.RaftDir)),
                MaxGroupBytes = memory.LargeCommandHeapBytes,
                IsDiskInMemory = new DriveInfo(Path.GetFullPath(options.RaftDir)).DriveFormat is "tmpfs" or "ramfs",
            },
            Raft = memory.Raft.WithElectionTicks((int)(options.ElectionTimeout / ReplicaOptions.Tick)),
            Transport = (identity, events) => Connect(options, keys, identity, events, calls, log),
            Shared = SharedOptionsOf(options, memory),
            JoinClient = joins,
            Loggers = log,
        };
        if (options.IsTemporary) node = node with { Files = new TemporaryFiles(), Log = node.Log with { ZeroAhead = 1 } };
        return new WiredNode(host.Parts, adjust(node), calls.NetworkOf(host) with { WatchBytes = memory.WatchBytes });
    }

    /// <summary>Returns true if the node knows members of a cluster, but has neither slots nor a shard to join.</summary>
    public static bool RoutesOnly(ServerOptions options) =>
        options.ClusterMembers.Count > 0 && options.ClusterSlots is null && options.RaftJoin.Count == 0;

    /// <summary>Returns the exit code for an exception of the start; null if the exception is a fault of this program.</summary>
    public static int? ExitCodeOf(Exception failure) => failure switch
    {
        TransportListenException { Failure: ListenFailure.NotLoopback or ListenFailure.BadAddress } => ServerExitCode.Usage,
        TransportListenException => ServerExitCode.AddressUnavailable,
        NodeMisconfiguredException => ServerExitCode.Usage,
        LogDamagedException or LogFormatException => ServerExitCode.DamagedData,
        MemberRemovedException => ServerExitCode.Removed,
        LogForeignException or ForeignFolderException => ServerExitCode.FolderNotUsable,
        FileFailedException or UnauthorizedAccessException => ServerExitCode.FolderNotUsable,
        LogFailedException or ScratchFailedException => ServerExitCode.DiskFailed,
        _ => null,
    };

    /// <summary>Returns the exit code for a node that ended by itself.</summary>
    public static int ExitCodeOf(NodeEndReason reason) => reason switch
    {
        NodeEndReason.DiskFailed => ServerExitCode.DiskFailed,
        NodeEndReason.Damaged => ServerExitCode.DamagedData,
        NodeEndReason.FolderNotUsable => ServerExitCode.FolderNotUsable,
        NodeEndReason.AddressNotUsable => ServerExitCode.AddressUnavailable,
        NodeEndReason.Misconfigured => ServerExitCode.Usage,
        NodeEndReason.Removed => ServerExitCode.Removed,
        _ => ServerExitCode.InvariantBroken,
    };

    /// <summary>Returns the options by which clients would notice a change of their node. No value may depend on a secret.</summary>
    private static SharedOptions SharedOptionsOf(ServerOptions options, MemoryPlan memory) => SharedOptions.Of(
    [
        ("--max-value", ByteSize.Format(memory.MaxValueBytes)),
        ("--max-command-time", $"{(long)options.Defaults.MaxCommandTime.TotalMilliseconds}ms"),
        .. OptionTexts.Of(options.Defaults).Pairs(),
        ("--sentinel-name", options.Sentinel?.Name ?? "none (no --sentinel-port)"),
        ("--sentinel-open", options.Sentinel is { IsOpen: true } ? "on" : "off"),
        ("--requirepass", options.HasPassword ? "set" : "not set"),
    ]);

    private static ITransport Connect(ServerOptions options, ClusterKeys? keys, PeerIdentity identity, ITransportEvents events, CallPart calls, ILoggerFactory log)
    {
        if (options.RaftListen is not { } listen) return new NoPeers();
        var transport = new TcpTransport(new TcpTransportOptions
        {
            ListenAddress = listen.ToString(),
            Identity = identity,
            AllowNonLoopback = options.AllowsInsecureCluster || keys is not null,
            Keys = keys,
            AllowClearText = options.AllowsInsecureCluster,
            TakeCaller = calls.Connections.Take,
            Logger = log.CreateLogger<TcpTransport>(),
        });
        transport.Start(events);
        return transport;
    }

    private static long DefaultKeptLogBytes(string folder) =>
        Math.Clamp(new DriveInfo(Path.GetFullPath(folder)).TotalSize / 10, 1, 4L << 30);
}

/// <summary>The transport of a node without a raft address. The node has no other members, and none can join.</summary>
internal sealed class NoPeers : ITransport
{
    /// <inheritdoc/>
    public void Send(PeerMessage message)
    {
        // The folder may have members from an earlier start with --raft-addr. They cannot be reached, as if a cable were cut.
    }

    /// <inheritdoc/>
    public void SetPeers(IReadOnlyCollection<PeerAddress> peers)
    {
        // As above.
    }

    /// <inheritdoc/>
    public void SetIdentity(PeerIdentity identity)
    {
        // There is nobody to tell.
    }

    /// <inheritdoc/>
    public Task<PeerIdentity?> ProbeAsync(string raftAddress) => Task.FromResult<PeerIdentity?>(null);

    /// <inheritdoc/>
    public void Dispose()
    {
        // There is nothing to release.
    }
}
