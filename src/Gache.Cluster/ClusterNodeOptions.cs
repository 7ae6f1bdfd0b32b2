using Gache.Cluster.Calls;
using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Records;
using Gache.Cluster.Moves;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Transport;
using Microsoft.Extensions.Logging;

namespace Gache.Cluster;

/// <summary>The options of a node's part in the cluster, with all access to disk, network and clock.</summary>
public sealed record ClusterNodeOptions
{
    /// <summary>Returns the current state of the node and its shard.</summary>
    public required Func<ReplicaStatus> Status { get; init; }

    /// <summary>Returns the node's replica, or null while the node belongs to no shard.</summary>
    public required Func<Replica?> Replica { get; init; }

    /// <summary>
    /// Returns the lost shards that the node's shard has replaced: it was recovered from them, or took over their slots. Returns none once it gave
    /// way to one of them.
    /// </summary>
    public Func<IReadOnlyList<ShardId>> Succeeds { get; init; } = static () => [];

    /// <summary>Returns those of them from which the node's shard was recovered.</summary>
    public Func<IReadOnlyList<ShardId>> RecoveredFrom { get; init; } = static () => [];

    /// <summary>Returns true if the node's shard gave way to a shard from which it was recovered. The node then reports no slots, so that clients are
    /// sent to that shard.</summary>
    public Func<bool> HasGivenWay { get; init; } = static () => false;

    /// <summary>
    /// Called with a lost shard that other members' shard has replaced, as they report, while this node does not know it. This node was
    /// away when an operator said so.
    /// </summary>
    public Action<ShardId> HeardSucceeded { get; init; } = static _ => { };

    /// <summary>
    /// Called repeatedly with the API address of a node that claims to have replaced this node's shard, or one that this node's shard has replaced, too.
    /// That node must be asked.
    /// </summary>
    public Action<string> MetSuccessor { get; init; } = static _ => { };

    /// <summary>Returns true if the node's data folder is empty, so that nothing was founded or joined there.</summary>
    public required Func<bool> IsFolderEmpty { get; init; }

    /// <summary>Returns true if another node (the first id) may found a cluster as far as this node (the second id) is concerned.</summary>
    public Func<NodeId, NodeId, bool> ConsentsTo { get; init; } = static (_, _) => true;

    /// <summary>Calls to other nodes.</summary>
    public required ICalls Calls { get; init; }

    /// <summary>Handles forwarded requests, and requests of operators from other nodes.</summary>
    public required ICallHandler Requests { get; init; }

    /// <summary>Creates gossip for a node that says this of itself. Called again if the node starts again under another id. The action wakes the owner of gossip.</summary>
    public required Func<NodeRecord, Action, Gossiper> Gossip { get; init; }

    /// <summary>The cluster addresses that the operator named. They are tried for ever.</summary>
    public IReadOnlyList<string> Members { get; init; } = [];

    /// <summary>Differs between two processes of one node.</summary>
    public ulong ProcessNonce { get; init; }

    /// <summary>True if the node was started to belong to no shard, and only to forward requests.</summary>
    public bool RoutesOnly { get; init; }

    /// <summary>Returns how the node treats its clients.</summary>
    public Func<NodeTraits> Traits { get; init; } = static () => NodeTraits.None;

    /// <summary>Returns the node's values of the options that belong to the cluster.</summary>
    public Func<SharedOptions> Options { get; init; } = static () => SharedOptions.None;

    /// <summary>Ends the node, because it must not join the cluster that it has found. It gets the reason, and must not block.</summary>
    public Action<string> Refuse { get; init; } = static _ => { };

    /// <summary>Ends the node, because its disk has failed (P3). It must not block.</summary>
    public Action<IOException> Fail { get; init; } = static _ => { };

    /// <summary>The advertised API address.</summary>
    public required string ApiAddress { get; init; }

    /// <summary>The advertised raft address; empty if there is none.</summary>
    public string RaftAddress { get; init; } = "";

    /// <summary>The advertised cluster address.</summary>
    public required string ClusterAddress { get; init; }

    /// <summary>The most bytes that all watchers together may have in flight.</summary>
    public long WatchBytes { get; init; } = Watches.WatchBounds.MaxInFlightBytesOfAll;

    /// <summary>Limits of slot moves.</summary>
    public MoveOptions Moves { get; init; } = new();

    /// <summary>Runs an action soon, outside the caller's work.</summary>
    public Action<Action> Run { get; init; } = static run => ThreadPool.UnsafeQueueUserWorkItem(static r => r(), run, preferLocal: false);

    /// <summary>The logger.</summary>
    public required ILogger Logger { get; init; }
}
