using System.Globalization;
using System.IO.Pipelines;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;
using Gache.Store.Backups;

namespace Gache.Server.Http.Backups;

/// <summary><c>GET /backup</c>: sends the slots that this node's shard serves, each of them complete, while they are in use.</summary>
/// <remarks>
/// Nothing is written to the disk, and only one page is in memory. A member copies from its own state. The leader is asked only for the index that
/// the others must have reached. If the node cannot continue, it cuts the answer off: a backup without its end does not count.
/// </remarks>
internal sealed class BackupEndpoint(BackupRelay relay)
{
    private const int MostAtOnce = 2;

    /// <summary>The same speed as for a snapshot. At full speed a backup would keep one processor busy, which clients' requests need.</summary>
    private const double BytesASecond = 25 << 20;

    /// <summary>The pause after a page grows with each write that was applied since the last page, as if the page had this many bytes more. It doubles at most.</summary>
    private const int BytesAWrite = 768;

    private static readonly TimeSpan MostSavedUp = TimeSpan.FromMilliseconds(40);
    private static readonly TimeSpan LongestWaitForIndex = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(10);

    private readonly HashSet<HttpContext> running = []; // also the lock
    private bool isStopping;

    /// <summary>Cuts all backups off, because the node stops. Their clients continue at another member.</summary>
    public void Stop()
    {
        lock (running)
        {
            isStopping = true;
            foreach (HttpContext context in running) context.Abort();
        }
    }

    /// <summary>Answers the request.</summary>
    public Task AnswerAsync(HttpContext context, Permit permit, IShard? shard, ReadOnlySpan<char> rawQuery)
    {
        if (Page.RefuseUnlessRead(context) is { } refused) return refused;
        if (shard is null) return ProblemAnswer.SendAsync(context, ProblemTable.NotServing, "the node is starting");
        return BackupQuery.Parse(rawQuery, out BackupQuery query, out string detail) is { } wrong
            ? ProblemAnswer.SendAsync(context, wrong, detail)
            : AnswerAsync(context, permit, shard, query);
    }

    private async Task AnswerAsync(HttpContext context, Permit permit, IShard shard, BackupQuery query)
    {
        ReplicaStatus own = shard.Status;
        if (query.Node is { } node && !own.Members.Any(member => member.Node == own.Node && member.ApiAddress == node))
        {
            await RunAsync(context, permit, () => relay.SendAsync(context, permit, query)).ConfigureAwait(false);
            return;
        }

        if (!query.Shard.IsNone && query.Shard != shard.Status.Shard)
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.NotServing, $"this node does not belong to shard {query.Shard}; GET /cluster lists the members of that shard").ConfigureAwait(false);
            return;
        }

        Inspected<ulong> reached = query.MinIndex is { } index
            ? await ReachAsync(permit, shard, index, context.RequestAborted).ConfigureAwait(false)
            : await shard.InspectLatestAsync(permit, static store => store.AppliedIndex).ConfigureAwait(false);
        if (reached.Refusal is { } refusal)
        {
            await RefusalAnswer.SendAsync(context, refusal).ConfigureAwait(false);
            return;
        }

        context.Response.Headers[Headers.Index] = reached.Seen.ToString(CultureInfo.InvariantCulture);
        context.Response.Headers.ContentType = Headers.OctetStream;
        if (context.Request.Method == HttpMethods.Head) return;
        await RunAsync(context, permit, () => SendAsync(context, permit, shard, query)).ConfigureAwait(false);
    }

    /// <summary>Sends a backup if there is capacity. Cuts it off when the right to it ends, or when the node stops.</summary>
    private async Task RunAsync(HttpContext context, Permit permit, Func<Task> send)
    {
        if (!TryBegin(context))
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.Overloaded, $"{MostAtOnce} backups are read from this node already: ask another member", TimeSpan.FromSeconds(1)).ConfigureAwait(false);
            return;
        }

        long began = RequestTime.Now;
        using CancellationTokenRegistration end = permit.Ended.UnsafeRegister(static backup => ((HttpContext)backup!).Abort(), context);
        try
        {
            await send().ConfigureAwait(false);
        }
        finally
        {
            lock (running) running.Remove(context);
            RequestTime.Note(context, RequestTime.Spent.ByClient, began); // a long backup is not a slow request
        }
    }

    private bool TryBegin(HttpContext context)
    {
        lock (running) return !isStopping && running.Count < MostAtOnce && running.Add(context);
    }

    /// <summary>Waits until this member has applied an entry.</summary>
    private static async Task<Inspected<ulong>> ReachAsync(Permit permit, IShard shard, ulong index, CancellationToken gone)
    {
        for (TimeSpan waited = TimeSpan.Zero; ; waited += LookAgain)
        {
            Inspected<ulong> applied = await shard.InspectOwnAsync(permit, static (store, _) => store.AppliedIndex).ConfigureAwait(false);
            if (applied.Refusal is not null || applied.Seen >= index) return applied;
            if (waited >= LongestWaitForIndex)
                return new Inspected<ulong>(0, new Refusal(RefusalCode.RevisionNotReached, $"this member has applied entry {applied.Seen} of the log, and did not reach {index} in time; ask another one", RetryAfter: TimeSpan.FromSeconds(1)));
            await Task.Delay(LookAgain, gone).ConfigureAwait(false);
        }
    }

    private static async Task SendAsync(HttpContext context, Permit permit, IShard shard, BackupQuery query)
    {
        ReplicaStatus status = shard.Status;
        var copier = new SlotCopier(query.Slots, status.Shard);
        var backup = new BackupWriter(status.Cluster, TimeProvider.System.GetUtcNow());
        PipeWriter target = context.Response.BodyWriter;
        long due = TimeProvider.System.GetTimestamp(); // when the next page may follow
        ulong revision = 0; // of the last page
        try
        {
            for (bool isMore = true; isMore;)
            {
                Inspected<(bool IsMore, ulong Revision)> page = await shard.InspectOwnAsync(permit, (store, now) => (copier.CopyNext(store, now, backup), store.Revision)).ConfigureAwait(false);
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); // the thread that ran the step has other work
                if (!await permit.HoldsAsync().ConfigureAwait(false))
                {
                    context.Abort();
                    return;
                }

                if (page.Refusal is { } refusal)
                {
                    if (context.Response.HasStarted) context.Abort();
                    else await RefusalAnswer.SendAsync(context, refusal).ConfigureAwait(false);
                    return;
                }

                isMore = page.Seen.IsMore;
                double writes = revision == 0 ? 0 : page.Seen.Revision - revision;
                revision = page.Seen.Revision;
                if (!isMore) backup.WriteEnd();
                FlushResult taken = await target.WriteAsync(backup.Pending, context.RequestAborted).ConfigureAwait(false);
                if (taken.IsCompleted || taken.IsCanceled) return;
                due = await PaceAsync(due, backup.Pending.Length + Math.Min(backup.Pending.Length, writes * BytesAWrite), context.RequestAborted).ConfigureAwait(false);
                backup.Clear();
            }
        }
        finally
        {
            _ = await shard.InspectOwnAsync(permit, (_, _) =>
            {
                copier.Abandon();
                return true;
            }).ConfigureAwait(false);
        }
    }

    /// <summary>Waits if pages come too fast. After a slow client the backup does not run faster than usual.</summary>
    private static async ValueTask<long> PaceAsync(long due, double bytes, CancellationToken gone)
    {
        TimeProvider time = TimeProvider.System;
        due = Math.Max(due, time.GetTimestamp() - (long)(MostSavedUp.TotalSeconds * time.TimestampFrequency)) + (long)(bytes / BytesASecond * time.TimestampFrequency);
        TimeSpan early = time.GetElapsedTime(time.GetTimestamp(), due);
        if (early > TimeSpan.FromMilliseconds(1)) await Task.Delay(early, gone).ConfigureAwait(false);
        return due;
    }
}
