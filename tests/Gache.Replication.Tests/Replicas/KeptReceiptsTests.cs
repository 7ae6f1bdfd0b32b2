using Gache.Primitives;
using Gache.Raft.Log;
using Gache.Replication.Proposals;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>A member tells a node of another shard "not executed" only if that is surely true (P11).</summary>
public sealed class KeptReceiptsTests
{
    private const ulong Sender = 7;

    private readonly Receipts receipts = new( // only receipts that name values need a store
        process: 1, store: null!, applied: 10, maxKeptBytes: 1_000, inStep: static next => next(), afterStep: static next => next());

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
    public void Later_requests_do_not_hide_a_write_that_waits()
    {
        ForeignRequest waiting = Request(1) with { Id = new ReceiptId(Sender, Request(1).Id.Number | ForeignRequest.WaitsFlag) };
        for (byte number = 2; number <= 50; number++) Apply(term: 2, Request(number));
        Apply(term: 3);
        Assert.Equal([ReceiptKind.NotExecuted, ReceiptKind.Unknown], [KindOf(waiting), KindOf(Request(2))]);
    }

    [Fact]
    public void A_dropped_receipt_stays_unknown_after_more_senders_than_are_remembered()
    {
        for (ulong process = Sender; process < 3_000; process++) Apply(term: 2, Request(1, process));
        Apply(term: 3);
        Assert.Equal(ReceiptKind.Unknown, KindOf(Request(1)));
    }

    [Fact]
    public async Task The_plain_writes_of_a_request_are_open_until_all_or_a_later_term_are_applied()
    {
        ForeignRequest foreign = Request(1) with { Parts = 2 };
        using ReceiptWait whole = receipts.Expect(term: 2, parts: 2), partial = receipts.Expect(term: 2, parts: 2);
        foreach (ReceiptId id in (ReceiptId[])[whole.Id, partial.Id, foreign.Id]) ApplyWrite(term: 2, new(id, Position: 1, IsTry: false));
        Assert.False(whole.Outcome.IsCompleted);

        ApplyWrite(term: 2, new(whole.Id, Position: 0, IsTry: false));
        Assert.Equal([13, 10], RevisionsOf(await whole.Outcome, 2));
        Assert.Equal((false, ReceiptKind.Unknown), (partial.Outcome.IsCompleted, KindOf(foreign)));

        Apply(term: 3);
        Assert.Equal([null, 11], RevisionsOf(await partial.Outcome, 2));
        Assert.Equal([null, 12], RevisionsOf(receipts.Find(foreign, out _), 2));
    }

    [Fact]
    public async Task A_failed_condition_is_no_result_of_a_write_that_waits()
    {
        using ReceiptWait wait = receipts.Expect(term: 2, parts: 1);
        ApplyWrite(term: 2, new(wait.Id, Position: 0, IsTry: true), ApplyStatus.ConditionFailed);
        Assert.False(wait.Outcome.IsCompleted);

        ApplyWrite(term: 2, new(wait.Id, Position: 0, IsTry: true));
        Assert.Equal([11], RevisionsOf(await wait.Outcome, 1));
    }

    [Fact]
    public void A_request_stays_unknown_if_the_ring_has_dropped_one_of_its_writes()
    {
        ForeignRequest request = Request(1) with { Parts = 20 };
        for (ushort position = 0; position < request.Parts; position++) ApplyWrite(term: 2, new(request.Id, position, IsTry: false));
        Apply(term: 3);
        Assert.Equal(ReceiptKind.Unknown, KindOf(request));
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

        Apply(term, EffectsEntry.Encode(default, 0, written.Written, []), default);
    }

    private void Apply(ulong term, byte[] command, ApplyResult result) =>
        receipts.Applied(new Entry(index + 1, term, EntryKind.Command, command), result, index++);

    private void ApplyWrite(ulong term, WriteTag tag, ApplyStatus status = ApplyStatus.Done) =>
        Apply(term, tag.AddTo(Command.EncodeSet("k"u8, "v"u8)), new ApplyResult(status, Revision: index, Existed: false));

    private static ulong?[] RevisionsOf(Receipt receipt, int writes)
    {
        Assert.Equal(ReceiptKind.Executed, receipt.Kind);
        return [.. WriteResults.Read(receipt.Content.Span, writes)!.Select(static answer => answer?.Revision)];
    }
}
