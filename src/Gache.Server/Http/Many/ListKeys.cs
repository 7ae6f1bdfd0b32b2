using Gache.Cluster.Watches;
using Gache.Node.Batches;
using Gache.Node.Clients;
using Gache.Node.Json;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Node.Scans;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.History;
using Gache.Replication.Node;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Access;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Routing;
using Gache.Store;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Server.Http.Many;

/// <summary><c>GET /keys</c>: returns a page of keys, slot by slot or in key order.</summary>
/// <remarks>
/// The leader of the shard that owns a slot reads it, at a linearizable point of that shard. A key keeps its slot, and its place in the slot, when the slot moves.
/// So a scan that continues after (slot, last key) returns each key that exists all the time exactly once.
/// </remarks>
internal sealed class ListKeys(
    ManyWork work, Router places, RequestRouter router, ByteBudget answers, SlowClients clients, Func<NodeWatches?> watches)
{
    /// <summary>The longest wait for a watch position. A shard that has just gone silent would otherwise hold up every listing until that is noticed.</summary>
    private static readonly TimeSpan LongestWaitForPoint = TimeSpan.FromSeconds(1);

    private static readonly Listed Overloaded =
        new([], null, new RequestFailure(
            new Declined(ProblemTable.Overloaded, "this node is sending too many pages of results at once. Try again later")));

    /// <summary>Answers the request.</summary>
    public async Task AnswerAsync(HttpContext context, Permit permit, IShard shard, ManyQuery query)
    {
        // Take the watch position before reading anything. A watch from there misses no change during the scan.
        CancellationToken gone = context.RequestAborted;
        string? watch = query.From is null ? await PointAsync(permit, query.StoredPrefix, gone).ConfigureAwait(false) : null;
        using var share = new BudgetShare(answers);
        var pages = new KeyPages(permit, work, places, shard, router.Cluster is not null);
        (ScanPosition? from, RequestFailure? unread) =
            await ScanCursor.ExpandAsync(query.From, query.StoredPrefix, query.Hidden.Length, query.IsInKeyOrder, pages, gone)
                .ConfigureAwait(false);
        query = query with { From = from };
        Listed listed = unread is not null ? new Listed([], null, unread)
            : query.IsInKeyOrder ? await ReadInKeyOrderAsync(permit, shard, query, share, gone).ConfigureAwait(false)
            : await ReadBySlotAsync(permit, shard, query, pages, share, gone).ConfigureAwait(false);
        if (gone.IsCancellationRequested) return;
        if (listed.Stop is { } stop)
        {
            string? skip = listed.StoppedAt is { } slot ? Behind(shard, slot, SlotSpan.Of(query.StoredPrefix).Last) : null;
            await RefuseAsync(context, permit, stop, listed.Cursor, skip).ConfigureAwait(false);
            return;
        }

        ByteWriter body = Write(context, query.Scope.DatabaseOf(query.Database), listed, watch);
        if (Page.HasBody(context, Headers.Json, body.Length))
            await clients.SendAsync(context, body.WrittenMemory, answers).ConfigureAwait(false);
    }

    private ValueTask<Listed> ReadBySlotAsync(
        Permit permit, IShard shard, ManyQuery query, KeyPages pages, BudgetShare share, CancellationToken gone)
    {
        SlotSpan span = SlotSpan.Of(query.StoredPrefix);
        ScanPosition from = ReservedKeys.IsReserved(query.Prefix) ? ScanPosition.End : span.Begin(query.From);
        var merge = new ScanMerge(from, span.Last, query.Limit, ScanQuery.MaxBytesOfPage);
        var bounds = new PageBounds(span.Last, query.Limit, ScanQuery.MaxBytesOfPage, query.WithValues, query.WithExpiry);
        return places.Loop.RunAsync<Listed>(async _ =>
        {
            if (!await clients.TakeAnswerShareAsync(share, BodyLimits.AnswerShareBytes, gone).ConfigureAwait(false)) return new(Overloaded);
            RequestFailure? stop = await pages.ReadAsync(merge, query.StoredPrefix, bounds, gone).ConfigureAwait(false);
            if (stop is null || merge.Keys.Count > 0) // return the keys that were found so far
                return new(new Listed(merge.Keys, merge.IsComplete ? null : query.CursorAt(merge.Position)));

            share.Become(0);
            return new(new Listed([], query.CursorAt(merge.Position), stop, merge.Position.Slot), stop.IsTransient);
        }, gone);
    }

    /// <summary>Reads a page from all slots. Any of them may have the next key, so there is no page while one cannot be read.</summary>
    private ValueTask<Listed> ReadInKeyOrderAsync(Permit permit, IShard shard, ManyQuery query, BudgetShare share, CancellationToken gone)
    {
        if (ReservedKeys.IsReserved(query.Prefix)) return new(new Listed([], null));
        SlotSpan span = SlotSpan.Of(query.StoredPrefix);
        ReadOnlyMemory<byte> after = query.From?.After ?? default;
        var wanted = new OrderedQuery(query.StoredPrefix, after, SlotSet.Of(span.First, span.Last), query.Limit, ScanQuery.MaxBytesOfPage);
        var merge = new OrderedMerge(wanted with { WithValues = query.WithValues, WithExpiry = query.WithExpiry });
        var pages = new OrderedKeyPages(permit, work, places, shard);
        return places.Loop.RunAsync<Listed>(async _ =>
        {
            if (!await clients.TakeAnswerShareAsync(share, BodyLimits.AnswerShareBytes, gone).ConfigureAwait(false)) return new(Overloaded);
            int slotsLeft = merge.Rest.Slots.Count;
            if (await pages.ReadAsync(merge, gone).ConfigureAwait(false) is not { } stop)
                return new(new Listed(merge.Keys, merge.Through.IsEmpty ? null : query.CursorAt(new(0, merge.Through))));

            share.Become(merge.Bytes);
            var refused = new Listed([], query.CursorAt(new(0, after)), stop);
            return new(refused, stop.IsTransient, MadeProgress: merge.Rest.Slots.Count < slotsLeft);
        }, gone);
    }

    /// <summary>Refuses a page because a slot cannot be read now. The client may continue at the same place.</summary>
    private Task RefuseAsync(HttpContext context, Permit permit, RequestFailure stop, string? cursor, string? skip)
    {
        if (stop.Refusal is { Code: RefusalCode.NotLeader, LeaderApi: { } leader })
            return router.SendToLeaderAsync(context, permit, leader, ReadOnlyMemory<byte>.Empty);
        Declined declined = stop.Declined;
        return ProblemAnswer.SendAsync(context, declined.Problem, declined.Detail, declined.RetryAfter, cursor, skip);
    }

    /// <summary>Returns a cursor behind the slots that the same node would have to read, or nobody. Returns null if there are no others.</summary>
    private string? Behind(IShard own, int slot, int last)
    {
        SlotLeader stopped = places.Find(own, slot);
        while (++slot <= last)
        {
            SlotLeader next = places.Find(own, slot);
            if (next.Nowhere is null && (stopped.Nowhere is not null || next.Peer?.Node != stopped.Peer?.Node)) return ScanCursor.Encode(new ScanPosition(slot, default));
        }

        return null;
    }

    /// <summary>Returns the position from which the same keys can be watched. Returns null if some shard does not answer; a scan can begin without it.</summary>
    private async Task<string?> PointAsync(Permit permit, byte[] prefix, CancellationToken gone)
    {
        if (watches() is not { } source) return null;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(gone);
        Task<string?> point = source.TryPointAsync(permit, WatchFilter.OfPrefix(prefix), end.Token);
        try
        {
            return point.IsCompletedSuccessfully ? point.Result : await point.WaitAsync(LongestWaitForPoint, gone).ConfigureAwait(false);
        }
        catch (Exception late) when (late is TimeoutException or OperationCanceledException)
        {
            await end.CancelAsync().ConfigureAwait(false); // no one needs the rest of the answers
            return null; // return the keys without a watch position
        }
    }

    private static ByteWriter Write(HttpContext context, int database, Listed listed, string? watch) =>
        JsonText.ObjectLine(JsonText.Options, 4_096, json =>
        {
            json.WriteStartArray("keys"u8);
            foreach (ScannedKey key in listed.Keys)
            {
                ReadOnlySpan<byte> name = database == 0 ? key.Key.Span : Databases.NameOf(key.Key.Span);
                if (ReservedKeys.IsReserved(name)) continue;
                json.WriteStartObject();
                JsonBytes.Write(json, "key"u8, name);
                json.WriteNumber("revision"u8, key.Revision);
                if (key.ExpiresInMilliseconds is { } left) json.WriteNumber("expiresInMs"u8, left);
                if (key.Collection is { } size) JsonSize.Write(json, size);
                if (key.Value is { } value && !DocumentRight.Hides(context, key.Collection)) JsonBytes.Write(json, "value"u8, value.Span);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            if (listed.Cursor is { } cursor) json.WriteString("cursor"u8, cursor);
            if (watch is not null) json.WriteString("watch"u8, watch);
        });

    /// <summary>A page, or the reason why there is none.</summary>
    /// <param name="Keys">The keys.</param>
    /// <param name="Cursor">Where the client continues; null after the last page.</param>
    /// <param name="Stop">Why the page could not be read, or null.</param>
    /// <param name="StoppedAt">The slot that cannot be read, if the client may skip it.</param>
    private sealed record Listed(IReadOnlyList<ScannedKey> Keys, string? Cursor, RequestFailure? Stop = null, int? StoppedAt = null);
}
