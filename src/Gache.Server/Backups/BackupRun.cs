using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Server.Hosting;
using Gache.Store.Backups;
using Gache.Store.Slots;

namespace Gache.Server.Backups;

/// <summary><c>./gache backup FILE</c>: asks each shard for its slots until every slot was copied once, and writes them to one file.</summary>
/// <remarks>
/// If a slot moves, or its node ends, the slot is still missing after a round. The next round asks its present owner, and the part that came before
/// does not count.
/// </remarks>
internal sealed class BackupRun
{
    /// <summary>The longest time in which no node sends anything. Elections and restarts take less.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan BetweenRounds = TimeSpan.FromMilliseconds(250);

    /// <summary>How often the copy of one large slot may break off.</summary>
    private const int MostBrokenCopies = 10;

    private const int EnoughBytes = 1 << 20;

    private readonly BackupSources sources;
    private readonly BackupTarget target;
    private readonly BackupProgress progress;
    private readonly SlotSet left = SlotSet.Of(0, Slot.Count - 1);
    private BackupWriter? backup;
    private long lastReceived = TimeProvider.System.GetTimestamp();
    private int brokenCopies; // since the last slot was complete
    private long keys;

    private BackupRun(BackupSources sources, BackupTarget target, BackupProgress progress) => (this.sources, this.target, this.progress) = (sources, target, progress);

    /// <summary>Takes a backup.</summary>
    /// <param name="file">The file, or <see cref="BackupCommand.Pipe"/>.</param>
    /// <param name="at">The API address of a node.</param>
    /// <param name="login">The login of the caller; null for a cluster without a key.</param>
    /// <param name="errors">Gets the progress.</param>
    /// <param name="stop">Stops it.</param>
    /// <returns>The exit code.</returns>
    /// <exception cref="BackupFailedException">Slots could not be copied, or the file could not be written.</exception>
    public static async Task<int> RunAsync(string file, string at, Login? login, TextWriter errors, CancellationToken stop)
    {
        var progress = BackupProgress.Of(errors);
        using BackupTarget target = await Task.Run(() => BackupTarget.Open(file)).WaitAsync(stop).ConfigureAwait(false);
        using var sources = new BackupSources(at, login);
        var run = new BackupRun(sources, target, progress);
        try
        {
            await run.CopyAllAsync(stop).ConfigureAwait(false);
        }
        finally
        {
            progress.Clear();
        }

        errors.WriteLine(FormattableString.Invariant(
            $"{(file == BackupCommand.Pipe ? "the backup" : file)} has {BackupProgress.Number(run.keys)} keys of cluster {sources.Cluster}: {BackupProgress.Size(run.backup!.Length)} in {progress.Elapsed.TotalSeconds:0.0} s"));
        return ServerExitCode.Stopped;
    }

    private async Task CopyAllAsync(CancellationToken stop)
    {
        while (left.Count > 0)
        {
            int before = left.Count;
            IReadOnlyList<BackupSource> shards = await sources.FindAsync(stop).ConfigureAwait(false);
            if (sources.Cluster.Length == 0 || sources.IsTooOld) throw new BackupFailedException(ServerExitCode.AddressUnavailable, sources.Trouble);
            foreach (BackupSource shard in shards) await CopyShardAsync(shard, stop).ConfigureAwait(false);
            if (left.Count == 0) break;
            if (left.Count < before) continue;
            if (brokenCopies >= MostBrokenCopies || TimeProvider.System.GetElapsedTime(lastReceived) >= Patience) throw Incomplete();
            progress.Tell(() => $"waiting for {BackupProgress.Number(left.Count)} slots: {sources.Trouble}");
            await Task.Delay(BetweenRounds, stop).ConfigureAwait(false);
        }

        backup!.WriteEnd();
        await FlushAsync(stop).ConfigureAwait(false);
        target.Finish();
    }

    private BackupFailedException Incomplete() =>
        new(BackupCommand.NotDone, $"slots {left} could not be copied: {sources.Trouble}. /readyz?scope=cluster of a node says who owns them");

    /// <summary>Copies the slots that a shard has and that are still missing. Asks one member after the other until one has sent all that it serves.</summary>
    private async Task CopyShardAsync(BackupSource shard, CancellationToken stop)
    {
        if (!left.Overlaps(shard.Slots) || await sources.IndexOfAsync(shard, stop).ConfigureAwait(false) is not { } index) return;
        foreach (string member in shard.Members)
        {
            // The slots may be scattered, and a URL has a bound.
            for (SlotSet wanted = BackupSources.Next(left, shard.Slots, from: 0); wanted.Count > 0; wanted = BackupSources.Next(left, shard.Slots, from: wanted.Ranges.Last().Last + 1))
            {
                if (!await CopyAsync(shard.Shard, member, wanted, index, stop).ConfigureAwait(false)) break;
            }

            if (!left.Overlaps(shard.Slots)) return;
        }
    }

    /// <summary>Copies slots from one member.</summary>
    /// <returns>True if the member has sent all of them that it serves.</returns>
    private async Task<bool> CopyAsync(string shard, string member, SlotSet wanted, ulong index, CancellationToken stop)
    {
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(stop);
        bool isInSlot = false;
        try
        {
            silence.CancelAfter(BackupSources.LongestSilence);
            using HttpResponseMessage? answer = await sources.OpenAsync(shard, member, wanted, index, silence.Token).ConfigureAwait(false);
            if (answer is null) return false;
            Stream stream = await answer.Content.ReadAsStreamAsync(silence.Token).ConfigureAwait(false);
            await using (stream.ConfigureAwait(false))
            {
                BackupReader part = await BackupReader.OpenAsync(stream, silence.Token).ConfigureAwait(false);
                backup ??= new BackupWriter(part.Cluster, TimeProvider.System.GetUtcNow() - progress.Elapsed);
                while (true)
                {
                    silence.CancelAfter(BackupSources.LongestSilence);
                    BackupFrameKind kind = await part.ReadAsync(silence.Token).ConfigureAwait(false);
                    silence.CancelAfter(Timeout.InfiniteTimeSpan); // while the target takes its time
                    if (kind == BackupFrameKind.End)
                    {
                        if (isInSlot)
                        {
                            brokenCopies++;
                            sources.NoteUnfinishedSlot(member);
                        }

                        return true; // that alone is no progress: the member may serve none of these slots
                    }

                    lastReceived = TimeProvider.System.GetTimestamp();
                    isInSlot = kind == BackupFrameKind.Records;
                    if (isInSlot) backup.WriteRecords(part.Slot, part.IsFirst, part.Records.Span);
                    else if (part.Slots.Index < index) throw new IOException("it lost its data meanwhile, and does not have all acknowledged writes yet");
                    else Complete(part.Slots);
                    if (backup.Pending.Length >= EnoughBytes) await FlushAsync(stop).ConfigureAwait(false);
                    progress.Tell(() => $"copying: {BackupProgress.Number(Slot.Count - left.Count)} of {BackupProgress.Number(Slot.Count)} slots, {BackupProgress.Number(keys)} keys, {BackupProgress.Size(backup.Length)}");
                }
            }
        }
        catch (Exception broken) when (!stop.IsCancellationRequested && broken is HttpRequestException or IOException or OperationCanceledException or BackupDamagedException)
        {
            if (isInSlot) brokenCopies++;
            sources.Note(member, broken);
            return false;
        }
    }

    private void Complete(in CopiedSlots copied)
    {
        backup!.WriteSlots(copied);
        for (int slot = copied.First; slot <= copied.Last; slot++)
        {
            Invariant.Holds(left.Contains(slot), $"slot {slot} was copied twice");
            left.Remove(slot);
        }

        keys += copied.Keys;
        brokenCopies = 0;
    }

    private async ValueTask FlushAsync(CancellationToken stop)
    {
        await target.WriteAsync(backup!.Pending, sources.LargestStoreBytes, stop).ConfigureAwait(false);
        backup.Clear();
    }
}
