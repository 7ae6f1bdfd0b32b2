using Gache.Primitives;

namespace Gache.Replication.Membership;

/// <summary>An operator removed this folder's member from its shard. The node does nothing with the folder any more (exit code 77).</summary>
public sealed class MemberRemovedException(string message) : Exception(message);

internal static class RemovedMember
{
    /// <summary>Returns a message that says what happened and what to do.</summary>
    public static string Words(NodeId node, ShardId shard) =>
        $"an operator removed this node ({node}) from shard {shard}. The node keeps its data directory, but no longer uses it. "
        + "To join again, start the node with an empty data directory, and with a member's address in --raft-join";
}
