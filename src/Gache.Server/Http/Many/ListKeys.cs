using System.Text.Json;
using Gache.Cluster.Watches;
using Gache.Node.Clients;
using Gache.Node.Json;
using Gache.Node.Problems;
using Gache.Node.Routing;
using Gache.Node.Scans;
using Gache.Node.Steps;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.History;
using Gache.Replication.Node;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Routing;
using Gache.Store.Scans;

namespace Gache.Server.Http.Many;

/// <summary><c>GET /keys</c>: returns a page of keys, slot by slot, in byte order within a slot.</summary>
/// <remarks>
/// The leader of the shard that owns a slot reads it, at a linearizable point of that shard. A key keeps its slot, and its place in the slot, when the slot moves.
/// So a scan that continues after (slot, last key) returns each key that exists all the time exactly once.
/// </remarks>
internal sealed class ListKeys(
    ManyWork work, Router places, RequestRouter router, ByteBudget answers, SlowClients clients, Func<NodeWatches?> watches)
{
    /// <summary>The longest wait for a watch position. A shard that has just gone silent would otherwise hold up every listing until that is noticed.</summary>
    private static readonly TimeSpan LongestWaitForPoint = TimeSpan.FromSeconds(1);

    /// <summary>Answers the request.</summary>
    public async Task AnswerAsync(HttpContext context, Permit permit, IShard shard, ManyQuery query)
    {
        byte[] prefix = query.Prefix ?? [];
        SlotSpan span = SlotSpan.Of(prefix);

        // Take the watch position before reading anything. A watch from there misses no change during the scan. The server keeps nothing for it meanwhile.
        string? watch = query.From is null ? await PointAsync(permit, prefix, context.RequestAborted).ConfigureAwait(false) : null;
        var pages = new KeyPages(permit, work, places, shard, router.Cluster is not null);
        ScanPosition from = HiddenKeys.Contains(prefix, permit, shard) ? ScanPosition.End : span.Begin(query.From);
        var merge = new ScanMerge(from, span.Last, query.Limit, ScanQuery.MaxBytesOfPage);
        var bounds = new PageBounds(span.Last, query.Limit, ScanQuery.MaxBytesOfPage, query.WithValues);
        var patience = new Patience(places.Time);
        using var share = new BudgetShare(answers);
        WalkStop? stop;
        while (true)
        {
            if (!await clients.TakeAnswerShareAsync(share, BodyLimits.AnswerShareBytes, context.RequestAborted).ConfigureAwait(false))
            {
                await ProblemAnswer.SendAsync(context, ProblemTable.Overloaded, "this node is sending too many pages at once").ConfigureAwait(false);
                return;
            }

            stop = await pages.ReadAsync(merge, prefix, bounds, context.RequestAborted).ConfigureAwait(false);
            if (context.RequestAborted.IsCancellationRequested) return;
            if (stop is null || merge.Keys.Count > 0) break; // return the keys that were found so far
            share.Become(0);
            if (!stop.MayPass || !await places.WaitAsync(patience).ConfigureAwait(false))
            {
                await RefuseAsync(context, permit, shard, stop, merge.Position, span.Last).ConfigureAwait(false);
                return;
            }
        }

        ByteWriter body = Write(permit, shard, merge.Keys, merge.IsComplete ? null : ScanCursor.Encode(merge.Position), watch);
        if (Page.HasBody(context, Headers.Json, body.Length)) await clients.SendAsync(context, body.WrittenMemory, answers).ConfigureAwait(false);
    }

    /// <summary>Refuses a page that has no key because the next slot cannot be read now. The client may continue at the same place.</summary>
    private Task RefuseAsync(HttpContext context, Permit permit, IShard own, WalkStop stop, ScanPosition position, int last) => stop.Refusal is { Code: RefusalCode.NotLeader, LeaderApi: { } leader }
        ? router.SendToLeaderAsync(context, permit, leader, ReadOnlyMemory<byte>.Empty)
        : ProblemAnswer.SendAsync(context, stop.Declined.Problem, stop.Declined.Detail, stop.Declined.RetryAfter, ScanCursor.Encode(position), Behind(own, position.Slot, last));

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

    private static ByteWriter Write(Permit permit, IShard own, IReadOnlyList<ScannedKey> keys, string? cursor, string? watch)
    {
        var body = new ByteWriter(4_096);
        using (var json = new Utf8JsonWriter(body, JsonText.Options))
        {
            json.WriteStartObject();
            json.WriteStartArray("keys"u8);
            foreach (ScannedKey key in keys)
            {
                if (HiddenKeys.Contains(key.Key.Span, permit, own)) continue;
                json.WriteStartObject();
                JsonBytes.Write(json, "key"u8, key.Key.Span);
                json.WriteNumber("revision"u8, key.Revision);
                if (key.Collection is { } size) JsonSize.Write(json, size);
                if (key.Value is { } value) JsonBytes.Write(json, "value"u8, value.Span);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            if (cursor is not null) json.WriteString("cursor"u8, cursor);
            if (watch is not null) json.WriteString("watch"u8, watch);
            json.WriteEndObject();
        }

        body.WriteByte((byte)'\n');
        return body;
    }
}
