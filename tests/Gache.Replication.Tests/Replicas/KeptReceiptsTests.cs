using Gache.Primitives;
using Gache.Raft.Log;
using Gache.Replication.Proposals;
using Gache.Store.Effects;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>A member tells a node of another shard "not executed" only if that is surely true (P11).</summary>
public sealed class KeptReceiptsTests
{
    private const ulong Sender = 7;

    private readonly Receipts receipts = new(process: 1, applied: 10, maxKeptBytes: 1_000, afterStep: static next => next());
    private ulong index = 10;

    [Fact]
    public void A_request_is_open_until_its_receipt_or_a_later_term_is_applied()
    {
        Apply(term: 2, Request(1));
        Assert.Equal([1], receipts.Find(Request(1), out Task? later).Content.ToArray());
        Assert.Null(later);

        Assert.Equal(ReceiptKind.Unknown, receipts.Find(Request(2), out later).Kind);
        Assert.False(later!.IsCompleted);
        Apply(term: 3);
        Assert.True(later.IsCompleted);
        Assert.Equal([ReceiptKind.Executed, ReceiptKind.NotExecuted], [KindOf(Request(1)), KindOf(Request(2))]);
    }

    [Fact]
    public void A_snapshot_hides_the_requests_that_were_sent_before_its_end()
    {
        Assert.Equal(ReceiptKind.Unknown, receipts.Find(Request(1) with { AfterIndex = 9 }, out Task? later).Kind);
        Assert.Null(later);

        index = 20;
        Apply(term: 3);
        Assert.Equal(ReceiptKind.Unknown, KindOf(Request(1) with { AfterIndex = 19 }));
        Assert.Equal(ReceiptKind.NotExecuted, KindOf(Request(1) with { AfterIndex = 20 }));
    }

    [Fact]
    public void A_full_ring_hides_only_the_requests_that_it_may_have_dropped()
    {
        for (byte number = 1; number <= 50; number++) Apply(term: 2, Request(number));
        Apply(term: 3);
        Assert.Equal(
            [ReceiptKind.Unknown, ReceiptKind.Executed, ReceiptKind.NotExecuted, ReceiptKind.NotExecuted],
            [KindOf(Request(1)), KindOf(Request(50)), KindOf(Request(51)), KindOf(Request(1, Sender + 1))]);
    }

    [Fact]
    public void A_dropped_receipt_stays_unknown_after_more_senders_than_are_remembered()
    {
        for (ulong process = Sender; process < 3_000; process++) Apply(term: 2, Request(1, process));
        Apply(term: 3);
        Assert.Equal(ReceiptKind.Unknown, KindOf(Request(1)));
    }

    [Fact]
    public void A_member_that_has_ended_knows_nothing()
    {
        receipts.End();
        Assert.Equal(ReceiptKind.Unknown, KindOf(Request(1)));
    }

    private static ForeignRequest Request(byte number, ulong process = Sender) =>
        new(new ReceiptId(process, ForeignRequest.KeptFlag + number), Term: 2, AfterIndex: 10);

    private ReceiptKind KindOf(ForeignRequest request) => receipts.Find(request, out _).Kind;

    private void Apply(ulong term, ForeignRequest? executed = null)
    {
        var written = new ByteWriter();
        if (executed is { Id: var id })
        {
            written.WriteUInt64(id.Process);
            written.WriteUInt64(id.Number);
            written.WriteBlob([(byte)id.Number]);
        }

        receipts.Applied(new Entry(index + 1, term, EntryKind.Command, EffectsEntry.Encode(default, 0, written.Written, [])), index++);
    }
}
