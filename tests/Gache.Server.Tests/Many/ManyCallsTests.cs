using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Node.Batches;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Server.Tests.Many;

/// <summary>Checks a scan's requests to nodes that may have the released version.</summary>
public sealed class ManyCallsTests
{
    /// <summary>A node that refuses for lack of memory must not be asked twice.</summary>
    [Theory]
    [InlineData(false, new[] { CallKind.ScanWithTypes, CallKind.ScanOwnKeys, CallKind.ScanKeys })]
    [InlineData(true, new[] { CallKind.ScanWithTypes })]
    public async Task Only_a_node_that_does_not_know_the_call_gets_the_older_one(bool isOverBound, CallKind[] asked)
    {
        var calls = new RefusedCalls(isOverBound);
        var query = new ScanQuery(default, ScanPosition.Start, Slot.Count - 1, 10, 1_000, WithValues: false, PassesForeign: true);
        using var own = new MemoryShard();
        Router router = TestNode.RouterOf(calls);
        Assert.NotNull((await new ManyWork(router, TimeSpan.FromSeconds(1))
            .ScanAsync(TestNode.Free, own, new ClusterPeer(new NodeId(1), "api:1", "cluster:1"), query)).Refusal);
        Assert.Equal(asked, calls.Asked);
    }

    [Fact]
    public async Task An_earlier_version_is_too_old_for_key_order_and_for_times_to_live()
    {
        var calls = new ManyWork(TestNode.RouterOf(new RefusedCalls(isOverBound: false)), TimeSpan.FromSeconds(1));
        using var own = new MemoryShard();
        var peer = new ClusterPeer(new NodeId(1), "api:1", "cluster:1");
        var timed = new ScanQuery(default, ScanPosition.Start, Slot.Count - 1, 10, 1_000, WithValues: false) { WithExpiry = true };
        var ordered = new OrderedQuery(default, default, SlotSet.All, 10, 1_000);

        Assert.Equal(RefusalCode.MemberTooOld, (await calls.ScanAsync(TestNode.Free, own, peer, timed)).Refusal?.Code);
        Assert.Equal(RefusalCode.MemberTooOld, (await calls.ScanAsync(TestNode.Free, own, peer, 0, ordered)).Refusal?.Code);
    }

    private sealed class RefusedCalls(bool isOverBound) : ICalls
    {
        public List<CallKind> Asked { get; } = [];

        public void Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done)
        {
            Asked.Add(kind);
            string why = isOverBound ? "it has no memory" : $"this node does not know calls of kind {(int)kind}";
            done(new CallResult(CallOutcome.Refused, default, why, isOverBound));
        }
    }
}
