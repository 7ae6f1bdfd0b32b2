using Gache.Primitives;
using Gache.Replication.Archives.Objects;

namespace Gache.Replication.Archives.Following;

/// <summary>The result of an <see cref="Upkeep"/>.</summary>
/// <param name="Cut">The shards whose latest point cannot be restored, because somebody has deleted objects.</param>
/// <param name="Removed">The former shards whose last objects were deleted.</param>
internal sealed record Findings(List<ShardId> Cut, List<ShardId> Removed);

/// <summary>
/// Checks that the needed objects exist, and deletes the old ones. It runs beside the rounds, and reads only marks and names.
/// </summary>
internal sealed class Upkeep(ArchiverParts parts)
{
    /// <summary>A moment needs a snapshot from somewhat before it.</summary>
    public const ulong MarginMilliseconds = 1_000;

    private static readonly TimeSpan AtLeastEvery = TimeSpan.FromMinutes(10);

    private readonly Archive archive = parts.Archive;
    private Task<Findings>? running;
    private long endedAt = parts.Time.GetTimestamp();
    private ArchiveFault? lastFault;

    /// <summary>Ends when no run is under way.</summary>
    public Task Running => running ?? Task.CompletedTask;

    /// <summary>Begins a run if one is due, and returns the findings of one that has ended. It never waits.</summary>
    /// <param name="whole">The newest mark that covers all slots.</param>
    /// <param name="newest">The newest mark.</param>
    /// <param name="known">The shards that the cluster has.</param>
    /// <param name="stop">Stops the run.</param>
    public Task<Findings> PollAsync(Mark whole, Mark newest, ShardId[] known, CancellationToken stop)
    {
        TimeSpan pause = parts.Time.GetElapsedTime(endedAt);
        if (pause >= AtLeastEvery || pause >= parts.Keep / 4) running ??= RunAsync(whole, newest, known, stop);
        if (running is not { IsCompleted: true } ended) return Task.FromResult(new Findings([], []));
        (running, endedAt) = (null, parts.Time.GetTimestamp());
        return ended;
    }

    /// <summary>Returns the shards whose point no snapshot and log lead to.</summary>
    public async Task<List<ShardId>> FindCutAsync(IEnumerable<ArchivedShard> shards, CancellationToken stop)
    {
        List<ShardId> cut = [];
        foreach ((ShardId shard, ShardPoint point) in shards)
        {
            List<ObjectName> snapshots = await archive.ListSnapshotsAsync(shard, stop).ConfigureAwait(false);
            ObjectName? last = snapshots.FindLast(snapshot => snapshot.Last <= point.Index);
            if (last is not null)
                last = await archive.ListChain(shard, last.Last, point.Index, stop).LastOrDefaultAsync(last, stop).ConfigureAwait(false);
            if (last is null || last.Last < point.Index) cut.Add(shard);
        }

        return cut;
    }

    private async Task<Findings> RunAsync(Mark whole, Mark newest, ShardId[] known, CancellationToken stop)
    {
        var found = new Findings([], []);
        try
        {
            found.Cut.AddRange(await FindCutAsync(newest.Current, stop).ConfigureAwait(false));
            if (found.Cut.Count > 0) return found; // the old objects may be the only whole ones

            // The marks go first, so each mark that is left has its objects.
            ulong keptFrom = Math.Min(whole.KeptFrom, parts.KeptFrom(whole));
            await foreach (string hour in archive.ListHours(stop).ConfigureAwait(false))
            {
                if (string.CompareOrdinal(hour, ObjectName.HourOf(keptFrom)) > 0) break;
                await archive.DeleteBelowAsync(hour, Math.Min(keptFrom, whole.Name.Stamp), stop).ConfigureAwait(false);
            }

            foreach (ArchivedShard shard in whole.Shards)
            {
                bool isGone = !shard.IsCurrent && !known.Contains(shard.Id) && shard.Point.Date + MarginMilliseconds < keptFrom;
                ulong first = isGone ? long.MaxValue : await FindFirstNeededAsync(shard, keptFrom, stop).ConfigureAwait(false);
                if (first == 0) continue;
                await archive.DeleteBelowAsync(ObjectName.SnapshotsOf(shard.Id), first, stop).ConfigureAwait(false);
                await archive.DeleteBelowAsync(ObjectName.LogOf(shard.Id), first + 1, stop).ConfigureAwait(false);
                if (isGone) found.Removed.Add(shard.Id);
            }

            lastFault = null;
        }
        catch (ArchiveException failure)
        {
            if (failure.Fault != lastFault) parts.Tell($"old objects stay for now: {failure.Message}");
            lastFault = failure.Fault;
        }

        return found;
    }

    /// <summary>Returns the index of the snapshot from which the oldest kept moment is replayed; 0 if all are younger.</summary>
    private async Task<ulong> FindFirstNeededAsync(ArchivedShard shard, ulong keptFrom, CancellationToken stop) =>
        (await archive.ListSnapshotsAsync(shard.Id, stop).ConfigureAwait(false))
        .TakeWhile(snapshot => snapshot.Stamp + MarginMilliseconds <= keptFrom && snapshot.Last <= shard.Point.Index)
        .LastOrDefault()?.Last ?? 0;
}
