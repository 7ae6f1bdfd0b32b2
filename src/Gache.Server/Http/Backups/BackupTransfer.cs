using System.Buffers;
using System.IO.Pipelines;
using Gache.Log.Files;
using Gache.Node.Saves;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Problems;
using Gache.Store.Backups;
using Gache.Store.Paging;
using Gache.Store.Settings;
using Gache.Store.Slots;
using Gache.Store.Snapshots;

namespace Gache.Server.Http.Backups;

/// <summary>Sends one backup to its client. Copies a page when the one before was sent, or earlier if too many old records wait.</summary>
internal sealed class BackupTransfer
{
    /// <summary>The pauses for writes alone would slow a backup to this speed, and no further.</summary>
    private const double LeastBytesASecond = 100 << 20;

    /// <summary>A backup at full speed keeps a processor busy. So it pauses this long for each write since the page before.</summary>
    private const double PauseSecondsAWrite = 50e-6;

    /// <summary>Shorter pauses are added up, because a timer is not exact enough for them.</summary>
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(2);

    private static readonly TimeSpan PollEvery = TimeSpan.FromMilliseconds(20);

    private readonly HttpContext context;
    private readonly Permit permit;
    private readonly IShard shard;
    private readonly SlotSet slots;
    private readonly BackupSpool spool;
    private readonly SlowClients clients;
    private readonly SlotCopier copier;
    private readonly BackupWriter backup;
    private CopyState state;
    private TimeSpan owedPause; // negative after a pause that took too long
    private ulong revision; // of the last page
    private double writes; // between the last two pages

    /// <summary>Prepares the answer to a request for slots.</summary>
    public BackupTransfer(HttpContext context, Permit permit, IShard shard, SlotSet slots, BackupSpool spool, SlowClients clients)
    {
        (this.context, this.permit, this.shard, this.spool, this.clients) = (context, permit, shard, spool, clients);
        this.slots = slots;
        ReplicaStatus status = shard.Status;
        copier = new SlotCopier(slots, status.Shard, Math.Min(status.MaxMemoryBytes / 16, SnapshotCapture.DefaultPreimageBytesMax));
        backup = new BackupWriter(status.Cluster, TimeProvider.System.GetUtcNow());

        // The tools always send a query, and take the settings from the header. A plain download has only the body.
        if (context.Request.QueryString.HasValue) return;
        var settings = ClusterSettings.FromBase64(context.Response.Headers[Headers.Settings]);
        backup.WriteSettings(settings.Only(static id => id == SettingId.Json));
    }

    /// <summary>The kind of place that the backup has.</summary>
    public required Scarce Place { get; init; }

    /// <summary>Sends the backup. If the node cannot continue, cuts the answer off: a backup without its end does not count.</summary>
    public async Task RunAsync()
    {
        Task<bool> sending = Task.FromResult(true);
        try
        {
            while (true)
            {
                bool isIdle = sending.IsCompleted;
                if (isIdle && !await sending.ConfigureAwait(false)) break;
                bool mustHurry = state == CopyState.More && copier.IsFilling;
                if (isIdle && !spool.IsEmpty)
                {
                    if (!await permit.HoldsAsync().ConfigureAwait(false)) break;
                    sending = Send(spool.Read(), isPaced: true);
                }
                else if (isIdle && state == CopyState.Complete)
                {
                    return;
                }
                else if (isIdle || (mustHurry && spool.HasSpace))
                {
                    if (!await CopyPageAsync().ConfigureAwait(false)) return;
                    if (isIdle) sending = Send(backup.Pending.Span, isPaced: !mustHurry);
                    else spool.Write(backup.Pending.Span);
                    backup.Clear();
                }
                else
                {
                    await ((Task)sending).WaitAsync(PollEvery).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }

            context.Abort();
        }
        catch (FileFailedException)
        {
            context.Abort(); // the client asks another member, and the next write to the log reports the disk
        }
        finally
        {
            _ = await shard.InspectOwnAsync(permit, (_, _) =>
            {
                copier.Abandon();
                return true;
            }).ConfigureAwait(false);
            await sending.ConfigureAwait(false);
        }
    }

    /// <summary>Copies the next page. Returns false if it ended the answer instead.</summary>
    private async Task<bool> CopyPageAsync()
    {
        Inspected<(CopyState State, ulong Revision)> page = await shard.InspectOwnAsync(permit, (store, now) =>
        {
            ColdDataException.ThrowIfAwaited(copier.Load(store));
            return (copier.CopyNext(store, now, backup), store.Revision);
        }).ConfigureAwait(false);
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); // the thread that ran the step has other work
        if (page.Refusal is { } refusal && !context.Response.HasStarted)
        {
            await RefusalAnswer.SendAsync(context, refusal).ConfigureAwait(false);
            return false;
        }

        if (page.Refusal is not null || page.Seen.State == CopyState.Failed || !await permit.HoldsAsync().ConfigureAwait(false))
        {
            context.Abort();
            return false;
        }

        writes = revision == 0 ? 0 : page.Seen.Revision - revision;
        (state, revision) = page.Seen;
        if (state == CopyState.Complete) backup.WriteEnd();
        if (!context.Response.HasStarted) await context.Response.StartAsync().ConfigureAwait(false);
        return true;
    }

    /// <summary>Copies bytes into the answer. The task says whether the client took them.</summary>
    private Task<bool> Send(ReadOnlySpan<byte> bytes, bool isPaced)
    {
        context.Response.BodyWriter.Write(bytes);
        return FlushAsync(TimeSpan.FromSeconds(isPaced ? Math.Min(bytes.Length / LeastBytesASecond, writes * PauseSecondsAWrite) : 0));
    }

    private bool Holds(object resource) => resource == Place || (resource == Scarce.DiskSpace && spool.HasFile);

    /// <summary>Waits for the client, and then pauses.</summary>
    private async Task<bool> FlushAsync(TimeSpan pause)
    {
        TimeProvider time = TimeProvider.System;
        try
        {
            FlushResult taken = await clients
                .WaitAsync(context, context.Response.BodyWriter.FlushAsync(context.RequestAborted), Holds).ConfigureAwait(false);
            if (taken.IsCompleted || taken.IsCanceled) return false;
            owedPause += pause;
            if (owedPause < ShortestPause) return true;
            long began = time.GetTimestamp();
            await Task.Delay(owedPause, context.RequestAborted).ConfigureAwait(false);
            owedPause -= time.GetElapsedTime(began);
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }
}
