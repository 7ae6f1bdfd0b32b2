using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Primitives;

namespace Gache.Cluster.Watches;

/// <summary>Asks the members of shards. It gives a call up when another leader is known, because the old one may be paused.</summary>
internal sealed class MemberCalls(WatchesOptions options, KnownShards shards)
{
    private static readonly CallResult Replaced = new(CallOutcome.Unknown, default, "the shard has a new leader");

    private readonly Lock gate = new();
    private readonly LinkedList<Pending> pending = [];

    /// <summary>Asks a member a question that may be repeated. The node must have <see cref="WatchesOptions.Calls"/>.</summary>
    public async Task<CallResult> AskAsync(ShardId shard, ClusterPeer member, CallKind kind, ReadOnlyMemory<byte> body)
    {
        var call = new LinkedListNode<Pending>(new Pending(shard, member.Node, shards.LeaderOf(shard)?.Node));
        TaskCompletionSource<CallResult> result = call.Value.Result;
        lock (gate) pending.AddLast(call);
        options.Calls!.Call(member.ClusterAddress, member.Node, kind, body, WatchBounds.Call, end => result.TrySetResult(end));
        CallResult answer = await result.Task.ConfigureAwait(false);
        lock (gate) pending.Remove(call);
        await options.ElsewhereAsync().ConfigureAwait(false);
        return answer;
    }

    /// <summary>Ends the calls to shards that have got another leader since, unless the call went to that leader.</summary>
    public void Tick()
    {
        Pending[] calls;
        lock (gate) calls = [.. pending];
        foreach (Pending call in calls)
        {
            if (shards.LeaderOf(call.Shard)?.Node is { } leader && leader != call.Leader && leader != call.Member)
                call.Result.TrySetResult(Replaced);
        }
    }

    private sealed record Pending(ShardId Shard, NodeId Member, NodeId? Leader)
    {
        public TaskCompletionSource<CallResult> Result { get; } = new();
    }
}
