using Gache.Cluster.Calls;
using Gache.Raft.Log;
using Gache.Store;

namespace Gache.Simulation.Nodes;

/// <summary>A part of the server that runs above the shards of a world, with its own clients. Tests hand it in.</summary>
/// <remarks>
/// A <see cref="SimulatedNode"/> offers what the server's host offers: <see cref="SimulatedNode.Shard"/>,
/// <see cref="SimulatedNode.Calls"/>, <see cref="SimulatedNode.Cluster"/>, <see cref="SimulatedNode.Time"/>, and
/// <see cref="SimulatedNode.Run"/> in place of the thread pool.
/// </remarks>
internal interface IServerPart
{
    /// <summary>The keys that hold the state of the part. Their slots move, too.</summary>
    IReadOnlyList<string> Keys { get; }

    /// <summary>How often the part was judged.</summary>
    int Judged { get; }

    /// <summary>True once the clients have ended and made their last checks, after <see cref="Stop"/>.</summary>
    bool IsIdle => true;

    /// <summary>Called when a process has created its node. <see cref="SimulatedNode.Cluster"/> is not there yet.</summary>
    /// <returns>The handler of all calls that the cluster does not answer itself.</returns>
    ICallHandler Enter(SimulatedNode node);

    /// <summary>Called when the node has started, with all its parts. It may have no replica yet.</summary>
    void Start(SimulatedNode node);

    /// <summary>Called when a member has loaded its store. A node that rejoins loads another one.</summary>
    void Open(SimulatedNode node, KeyValueStore store);

    /// <summary>Called when a leader has appended an entry to its log.</summary>
    void SeeProposal(in Entry entry)
    {
    }

    /// <summary>Starts the part's clients.</summary>
    void Begin();

    /// <summary>Stops the part's clients.</summary>
    void Stop();
}
