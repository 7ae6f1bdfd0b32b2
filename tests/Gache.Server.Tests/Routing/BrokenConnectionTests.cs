using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Proposals;
using Xunit;

namespace Gache.Server.Tests.Routing;

/// <summary>P11: all connections to another shard break while a write is under way, and new ones tell its outcome.</summary>
public sealed class BrokenConnectionTests : ICalls
{
    private static readonly ReplicaStatus Owner = MemoryShard.Leading();

    private readonly TwoNodes nodes = new();
    private int brokenConnections;
    private CancellationTokenSource? endsAtQuestion; // that question gets no reply

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_question_that_fails_is_asked_again(bool seemsDead)
    {
        brokenConnections = 3;
        Assert.Equal(ReceiptKind.Executed, await WriteAsync(seemsDead, callTimeout: TimeSpan.FromMinutes(1)));
    }

    [Fact]
    public async Task A_shard_that_stays_silent_for_the_timeout_of_a_call_leaves_the_outcome_unknown()
    {
        brokenConnections = int.MaxValue;
        Assert.Equal(ReceiptKind.Unknown, await WriteAsync(seemsDead: true, callTimeout: TimeSpan.FromMilliseconds(100)));
    }

    [Fact]
    public async Task A_question_without_a_reply_does_not_outlast_the_deadline_of_its_client()
    {
        using var deadline = new CancellationTokenSource();
        endsAtQuestion = deadline;
        Assert.Equal(ReceiptKind.Unknown, await WriteAsync(seemsDead: true, callTimeout: TimeSpan.FromMinutes(1)));
    }

    void ICalls.Call(
        string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done)
    {
        var reply = new ByteWriter();
        reply.WriteByte(1);
        bool asksPosition = body.Span[0] == (byte)NodeQuestion.LogPosition;
        if (asksPosition)
        {
            reply.WriteUInt128(Owner.Shard.Value);
            reply.WriteUInt64(Owner.Term);
            reply.WriteUInt64(Owner.CommitIndex);
        }
        else reply.WriteByte((byte)ReceiptKind.Executed);

        if (!asksPosition && endsAtQuestion is not null) endsAtQuestion.Cancel();
        else done(asksPosition || --brokenConnections < 0
            ? new CallResult(CallOutcome.Answered, reply.WrittenMemory, "")
            : new CallResult(CallOutcome.Unknown, default, "the connection was reset"));
    }

    private async Task<ReceiptKind> WriteAsync(bool seemsDead, TimeSpan callTimeout)
    {
        nodes.Until("the owner is known", () => nodes.Router.LeaderOf(Owner.Shard) is not null);
        ClusterPeer leader = nodes.Router.LeaderOf(Owner.Shard)!;
        nodes.IsCutOff = seemsDead;
        nodes.Until("gossip has noticed", () => nodes.Router.View.Find(Owner.Node)!.IsAlive != seemsDead);
        var router = new Router(TimeProvider.System, Router.ToThreadPool, callTimeout);
        router.Attach(nodes.Router, this, () => nodes.RouterStatus);
        var writes = new OtherShardWrites(router, new AllNodes(router, "router:8001"), static () => null);
        (_, Receipt receipt) = await writes.WriteAsync(
            leader, static (_, _) => Task.FromResult<ShardResult[]>([ShardResult.Unknown("the connection was reset")]),
            new WriteTime(CallLimits.MaxTimeout), parts: 1, endsAtQuestion?.Token ?? TestContext.Current.CancellationToken);
        return receipt.Kind;
    }
}
