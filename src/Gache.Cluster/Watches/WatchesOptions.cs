using Gache.Cluster.Calls;
using Gache.Cluster.Gossip;
using Gache.Cluster.Slots;
using Gache.Replication;

namespace Gache.Cluster.Watches;

/// <summary>The options of a node's watches. Everything that reaches outside is passed in.</summary>
public sealed record WatchesOptions
{
    /// <summary>Returns the current state of the node and its shard.</summary>
    public required Func<ReplicaStatus> Status { get; init; }

    /// <summary>Returns the node's replica, or null while the node belongs to no shard.</summary>
    public required Func<Replica?> Replica { get; set; }

    /// <summary>Calls to other nodes. Null for a node whose cluster is its shard.</summary>
    public ICalls? Calls { get; set; }

    /// <summary>Returns where the slots are, as far as is known. Null for a node whose cluster is its shard.</summary>
    public Func<SlotMap>? Map { get; set; }

    /// <summary>Returns what gossip knows. Null for a node whose cluster is its shard.</summary>
    public Func<GossipView>? View { get; set; }

    /// <summary>The most bytes that all watchers together may have in flight.</summary>
    public long MaxInFlightBytes { get; init; } = WatchBounds.MaxInFlightBytesOfAll;

    /// <summary>Called when something starts to wait for ticks. Must not block.</summary>
    public Action Rouse { get; init; } = static () => { };

    /// <summary>Runs an action soon, outside the caller's work.</summary>
    public Action<Action> Run { get; init; } = static run => ThreadPool.UnsafeQueueUserWorkItem(static r => r(), run, preferLocal: false);

    /// <summary>Continues on another thread. The thread that delivers an answer or runs a step is needed for clients' writes and other nodes' requests.</summary>
    internal Task ElsewhereAsync()
    {
        var there = new TaskCompletionSource();
        Run(there.SetResult);
        return there.Task;
    }
}
