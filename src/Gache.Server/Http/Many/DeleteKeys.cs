using System.Text.Json;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;
using Gache.Server.Http.Routing;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Server.Http.Many;

/// <summary><c>DELETE /keys</c>: deletes the keys that begin with a prefix, in slices. Each slice is one entry in the log of the shard that owns the slots.</summary>
internal sealed class DeleteKeys(ManyWork work, SlotLeaders places, RequestRouter router)
{
    private int underWay;

    /// <summary>Answers the request.</summary>
    public async Task AnswerAsync(HttpContext context, Permit permit, IShard shard, ManyQuery query)
    {
        try
        {
            await (Interlocked.Increment(ref underWay) <= ManyLimits.MaxDeletions
                ? WalkAsync(context, permit, shard, query)
                : ProblemAnswer.SendAsync(context, ProblemTable.Overloaded, $"{ManyLimits.MaxDeletions} deletions by prefix are already running at this node")).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref underWay);
        }
    }

    private async Task WalkAsync(HttpContext context, Permit permit, IShard shard, ManyQuery query)
    {
        HalfClose.EndsRequest(context);
        CancellationToken gone = context.RequestAborted;
        SlotSpan span = SlotSpan.Of(query.Prefix);
        ScanPosition position = span.Begin(query.From);
        var walk = new SlotWalk(permit, places, shard, router.Cluster is not null);
        var pages = new KeyPages(permit, work, places, shard, router.Cluster is not null);
        var slots = new Queue<int>(); // the next slots that have such keys
        ScanPosition lookedTo = position;
        bool isAnyDone = false;
        bool isFull = false;
        long deleted = 0;
        WalkStop? stop = null;
        for (int steps = 0; steps < ManyLimits.MaxSlices && position.Slot <= span.Last && !gone.IsCancellationRequested; steps++)
        {
            while (slots.TryPeek(out int slot) && slot < position.Slot) slots.Dequeue();
            if (slots.Count == 0 && !isFull)
            {
                // A slice is one log entry, and ends where the slots of its shard end. So look for keys first, and write nothing if there is nothing to delete.
                if (lookedTo.Slot > position.Slot) position = lookedTo;
                var ahead = new ScanMerge(position, span.Last, ScanQuery.MaxKeysOfPage, ScanQuery.MaxBytesOfPage);
                stop = await LookAsync(pages, ahead, query.Prefix!, span.Last, gone).ConfigureAwait(false);
                foreach (int slot in ahead.Keys.Select(key => Slot.Of(key.Key.Span)).Distinct()) slots.Enqueue(slot);

                isAnyDone |= ahead.Keys.Count > 0 || ahead.Position.Slot > position.Slot;
                lookedTo = ahead.Position;
                if (query.IsDryRun)
                {
                    deleted += ahead.Keys.Count;
                    slots.Clear();
                }

                if (slots.Count == 0) position = lookedTo;
                if (stop is not null) break;
                if (slots.Count == 0 || gone.IsCancellationRequested) continue; // the client may have written new keys since
            }

            if (slots.TryPeek(out int next) && next > position.Slot) position = new ScanPosition(next, default);
            ScanPosition from = position;
            (Slice? slice, stop) = await walk.AskAsync(from, place => DeleteAsync(permit, shard, place, query.Prefix!, from, Math.Min(span.Last, places.LastLike(from.Slot)), gone), gone).ConfigureAwait(false);
            if (slice is null) break;
            deleted += slice.Keys;
            position = slice.Next;
            isFull = slice.Keys == DeleteRangeCommand.MaxKeysOfSlice;
            isAnyDone = true;
        }

        if (gone.IsCancellationRequested) return;
        if (stop is not null && !isAnyDone) await RefuseAsync(context, permit, stop, position).ConfigureAwait(false);
        else await Page.SendAsync(context, Headers.Json, Write(deleted, query.IsDryRun, position.Slot > span.Last ? null : position, stop).WrittenMemory).ConfigureAwait(false);
    }

    /// <summary>Finds the next keys. If a slot without an owner comes before any key, waits a moment for its owner.</summary>
    private async Task<WalkStop?> LookAsync(KeyPages pages, ScanMerge ahead, byte[] prefix, int lastSlot, CancellationToken gone)
    {
        var bounds = new PageBounds(lastSlot, ScanQuery.MaxKeysOfPage, ScanQuery.MaxBytesOfPage, WithValues: false);
        var patience = new Patience(TimeProvider.System);
        while (true)
        {
            WalkStop? stop = await pages.ReadAsync(ahead, prefix, bounds, gone).ConfigureAwait(false);
            if (stop is null || ahead.Keys.Count > 0) return null;
            if (!stop.MayPass || !await places.WaitAsync(patience).ConfigureAwait(false)) return stop;
        }
    }

    /// <summary>
    /// Deletes a slice. Never asks for slots of another shard: one that was started from old data would delete its own old keys there, and the present ones
    /// would stay.
    /// </summary>
    private async Task<(Slice? Answer, Refusal? Refusal)> DeleteAsync(Permit permit, IShard shard, SlotLeader place, byte[] prefix, ScanPosition from, int lastSlot, CancellationToken gone)
    {
        byte[] command = new DeleteRangeCommand(prefix, from, lastSlot, DeleteRangeCommand.MaxKeysOfSlice, ScanQuery.MaxSlotsOfPage).Encode();
        WriteAnswer answer = (await work.RunAsync(shard, place.Peer, [new Step(permit, command, default)], gone).ConfigureAwait(false))[0].Answer;
        if (answer.Refusal is { } refusal) return (null, refusal);
        return DeleteRangeCommand.ParseAnswer(answer.Body) is { } where
            ? (new Slice(answer.Number, where.Next), null)
            : (null, new Refusal(RefusalCode.Timeout, "the answer of the shard's leader is malformed"));
    }

    private Task RefuseAsync(HttpContext context, Permit permit, WalkStop stop, ScanPosition position) => stop.Refusal switch
    {
        { Code: RefusalCode.NotLeader, LeaderApi: { } leader } => router.SendToLeaderAsync(context, permit, leader, ReadOnlyMemory<byte>.Empty),
        { Code: RefusalCode.Timeout or RefusalCode.LeadershipLost } unknown => ProblemAnswer.SendAsync(context, ProblemOf(unknown), unknown.Detail),
        _ => ProblemAnswer.SendAsync(context, stop.Declined.Problem, stop.Declined.Detail, stop.Declined.RetryAfter, ScanCursor.Encode(position)),
    };

    /// <summary>Returns the problem for an unknown outcome. It is retryable, because a deletion may be repeated without harm.</summary>
    private static Problem ProblemOf(Refusal unknown) => RefusalAnswer.ProblemOf(unknown.Code) with { IsRetryable = true };

    private static ByteWriter Write(long deleted, bool isDryRun, ScanPosition? next, WalkStop? stop)
    {
        var body = new ByteWriter();
        using (var json = new Utf8JsonWriter(body, JsonText.Options))
        {
            json.WriteStartObject();
            json.WriteNumber("deleted"u8, deleted);
            if (isDryRun) json.WriteBoolean("dry_run"u8, true);
            if (next is { } position) json.WriteString("cursor"u8, ScanCursor.Encode(position));
            if (stop is not null)
            {
                Declined declined = stop.Declined;
                Problem problem = declined.Problem.Outcome == Outcomes.Unknown ? declined.Problem with { IsRetryable = true } : declined.Problem;
                json.WritePropertyName("error"u8);
                ProblemAnswer.Write(json, problem, declined.Detail);
            }

            json.WriteEndObject();
        }

        body.WriteByte((byte)'\n');
        return body;
    }

    private sealed record Slice(long Keys, ScanPosition Next);
}
