using Gache.Replication.Node;
using Gache.Replication.Proposals;

namespace Gache.Server.Http.Routing;

/// <summary>Lets a forwarded request go to the next leader if this one fails. A write does so only if it surely had no effect.</summary>
/// <param name="Slot">The slot of its keys.</param>
/// <param name="ServeHere">Executes the request with its body at this node, which may be the next leader.</param>
/// <param name="IsStale">True if any member may answer.</param>
internal sealed record Repeatable(int Slot, Func<ReadOnlyMemory<byte>, Task> ServeHere, bool IsStale = false)
{
    /// <summary>Null for a request that changes nothing.</summary>
    public LoggedWrite? Write { get; init; }

    /// <summary>This node's shard, if it has left a stale read to its leader (P20). It takes the read back if it loses that.</summary>
    public IShard? Lent { get; init; }
}

/// <summary>A forwarded write whose result the log tells if the leader's answer is lost.</summary>
/// <param name="Own">This node's shard.</param>
/// <param name="Answer">Answers the client with such a result, which is no refusal.</param>
internal sealed record LoggedWrite(IShard Own, Func<WriteAnswer, Task> Answer);
