using Gache.Node.Access;
using Gache.Node.Batches;
using Gache.Node.Clients;
using Gache.Node.Json;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Node.Scans;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Access;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;
using Gache.Server.Http.Routing;
using Gache.Store;
using Gache.Store.Scans;

namespace Gache.Server.Http.Many;

/// <summary><c>DELETE /keys</c>: deletes the keys that begin with a prefix, in slices (<see cref="PrefixDeletion"/>).</summary>
internal sealed class DeleteKeys(ManyWork work, Router places, RequestRouter router, ServerParts node)
{
    private int underWay;

    /// <summary>Answers the request.</summary>
    public async Task AnswerAsync(HttpContext context, Permit permit, IShard shard, ManyQuery query)
    {
        try
        {
            await (Interlocked.Increment(ref underWay) <= ManyLimits.MaxDeletions
                ? WalkAsync(context, permit, shard, query)
                : ProblemAnswer.SendAsync(context, ProblemTable.Overloaded,
                    $"this node is already running {ManyLimits.MaxDeletions} deletions by prefix. Try again later")).ConfigureAwait(false);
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
        SlotSpan span = SlotSpan.Of(query.StoredPrefix);
        var pages = new KeyPages(permit, work, places, shard, router.Cluster is not null);
        (ScanPosition? cursor, RequestFailure? stop) =
            await ScanCursor.ExpandAsync(query.From, query.StoredPrefix, query.Hidden.Length, isInKeyOrder: false, pages, gone)
                .ConfigureAwait(false);
        if (stop is not null) cursor = query.From!.Value with { After = default }; // only a dry run will see those keys again
        ScanPosition from = ReservedKeys.IsReserved(query.Prefix) ? ScanPosition.End : span.Begin(cursor);
        var deletion = new PrefixDeletion(permit, work, places, shard, query.StoredPrefix, from, span.Last) { IsDryRun = query.IsDryRun };
        for (int steps = 0; steps < ManyLimits.MaxSlices && stop is null && !deletion.IsComplete && !gone.IsCancellationRequested; steps++)
            stop = await deletion.ContinueAsync(gone).ConfigureAwait(false);

        bool isExact = stop is not { Declined.IsUnknown: true };
        if (!query.IsDryRun && (deletion.Deleted > 0 || deletion.IsComplete || !isExact)) Log(context, query, deletion.Deleted, isExact);
        if (gone.IsCancellationRequested) return;
        if (stop is not null && !deletion.HasBegun)
        {
            await RefuseAsync(context, permit, stop, query.CursorAt(deletion.Position)).ConfigureAwait(false);
            return;
        }

        ByteWriter body = Write(deletion.Deleted, query.IsDryRun, deletion.IsComplete ? null : query.CursorAt(deletion.Position), stop);
        await Page.SendAsync(context, Headers.Json, body.WrittenMemory).ConfigureAwait(false);
    }

    private void Log(HttpContext context, ManyQuery query, long deleted, bool isExact) => DeletionLog.Write(
        node.Log,
        $"DELETE /keys of the prefix {KeyNames.Of(query.Prefix, node.Timer.Keys)}"
        + (node.Access?.Rules?.Document.FindApplication(query.Scope.Application) is { } owner ? $" in the application {owner.Name}" : ""),
        node.Access is null ? null : ConnectionLogin.UserOf(context), context.Connection.RemoteIpAddress?.ToString() ?? "another node",
        deleted, isExact);

    private Task RefuseAsync(HttpContext context, Permit permit, RequestFailure stop, string cursor) => stop.Refusal switch
    {
        { Code: RefusalCode.NotLeader, LeaderApi: { } leader } => router.SendToLeaderAsync(context, permit, leader, ReadOnlyMemory<byte>.Empty),
        { Code: RefusalCode.Timeout or RefusalCode.LeadershipLost } unknown => ProblemAnswer.SendAsync(context, ProblemOf(unknown), unknown.Detail),
        _ => ProblemAnswer.SendAsync(context, stop.Declined.Problem, stop.Declined.Detail, stop.Declined.RetryAfter, cursor),
    };

    /// <summary>Returns the problem for an unknown outcome. It is retryable, because a deletion may be repeated without harm.</summary>
    private static Problem ProblemOf(Refusal unknown) => ProblemTable.Of(unknown.Code) with { IsRetryable = true };

    private static ByteWriter Write(long deleted, bool isDryRun, string? cursor, RequestFailure? stop) =>
        JsonText.ObjectLine(JsonText.Options, 256, json =>
        {
            json.WriteNumber("deleted"u8, deleted);
            if (isDryRun) json.WriteBoolean("dry_run"u8, true);
            if (cursor is not null) json.WriteString("cursor"u8, cursor);
            if (stop is not null)
            {
                Declined declined = stop.Declined;
                Problem problem = declined.Problem.Outcome == Outcomes.Unknown ? declined.Problem with { IsRetryable = true } : declined.Problem;
                json.WritePropertyName("error"u8);
                ProblemAnswer.Write(json, problem, declined.Detail);
            }
        });
}
