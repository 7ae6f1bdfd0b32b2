using Gache.Cluster.Slots;
using Gache.Node.Batches;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Node;

namespace Gache.Node.Commands;

/// <summary>Counts the replies of a pipeline as they arrive (P10). They may have to wait for those of another shard.</summary>
/// <param name="memory">The client's share of the memory for replies. Nobody else may use it meanwhile.</param>
/// <param name="runAtLeader">Runs the operations of one leader.</param>
internal sealed class HeldReplies(BudgetShare memory, RunAtLeader runAtLeader)
{
    private static readonly ShardResult NoMemory = ShardResult.Refused(RedisErrors.NoReplyMemory);

    private readonly Lock gate = new(); // the leaders of a round answer on several threads
    private long heldBytes;

    /// <summary>Runs operations at one leader. If their replies find no memory and all only read, they must run again.</summary>
    public async Task<ShardResult[]> RunAsync(
        IShard own, ClusterPeer? peer, IReadOnlyList<ShardOperation> operations, CancellationToken gone)
    {
        ShardResult[] ends = await runAtLeader(own, peer, operations, gone).ConfigureAwait(false);
        long bytes = ends.Sum(static end => (long)end.Value.Length);
        if (TryHold(bytes, mayDrop: bytes > BudgetShare.SmallBytes && operations.All(static one => one.IsRead))) return ends;
        return [.. operations.Select(static one => ((CommandOperation)one).RetryIfBusy(NoMemory))];
    }

    private bool TryHold(long bytes, bool mayDrop)
    {
        lock (gate)
        {
            long missing = heldBytes + bytes - memory.Bytes;
            if (missing > 0 && !mayDrop) memory.Become(heldBytes + bytes);
            else if (missing > 0 && !memory.TryGrow(missing)) return false;
            heldBytes += bytes;
            return true;
        }
    }
}
