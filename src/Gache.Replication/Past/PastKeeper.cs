using Gache.Log.Files;
using Gache.Log.Past;
using Gache.Log.Snapshots;
using Gache.Raft.Log;
using Gache.Replication.Snapshots;
using Gache.Replication.Space;
using Gache.Store.Scans;

namespace Gache.Replication.Past;

/// <summary>Keeps the past of a replica within its bounds, and knows how far it reaches. Owned by the step.</summary>
internal sealed class PastKeeper(StepState state, SnapshotFolder snapshots, SpaceWatch space, KeptFiles files, Func<long> freeDiskBytes)
{
    private const long EveryTicks = 1_000;

    private readonly PastFolder folder = state.Log.Past;
    private readonly MassDeletions deletions = new();
    private readonly ulong lastAtStart = state.Core.LastIndex;
    private (long Retired, ulong FirstIndex, ulong SnapshotIndex, int Damages) trimmedAt;
    private long nextTick;
    private int lastRemoved; // the application whose removal was logged last
    private bool isBusy;
    private bool dropsAll;
    private PastStart? oldest;
    private string lastFailure = ""; // used only by the background thread

    /// <summary>The earliest moment that this replica can give, in milliseconds since 1970; 0 if it can give none.</summary>
    public ulong EarliestDate { get; private set; }

    /// <summary>True if the shard has dated moments before <see cref="EarliestDate"/>.</summary>
    public bool IsCut => oldest is { Calendar.IsSet: true };

    /// <summary>False if the options ask for no past.</summary>
    public bool IsWanted => state.Options.Past?.KeepFor > TimeSpan.Zero;

    /// <summary>Trims the past if that may be needed. Called every tenth tick, while the step has the store.</summary>
    public void Check()
    {
        if (state.Options.Past is not { } retention || state.IsLoading) return;
        folder.IsKeeping = IsWanted && !space.NeedsOldFiles;
        ulong date = oldest is null ? 0 : oldest.Calendar.IsSet ? oldest.Date : state.Store.Calendar.FirstDate;
        EarliestDate = date == 0 ? 0 : PastMoment.FirstAfter(date);

        long neededBytes = dropsAll ? long.MaxValue : space.BytesBesidePast;
        (long, ulong, ulong, int) present = (folder.Retired, state.Log.FirstIndex, state.Core.SnapshotIndex, files.Found);
        bool isShort = dropsAll || (space.PastBytes > 0 && space.FreeBytes < neededBytes);
        if (isBusy || (present == trimmedAt && state.NowTick < nextTick && !isShort)) return;
        (isBusy, dropsAll, trimmedAt, nextTick) = (true, false, present, state.NowTick + EveryTicks);
        (ulong now, ulong damagedUpTo) = (state.StoreTime, files.LogDamagedUpTo);
        state.Background.Run(() =>
        {
            (PastStart? first, long bytes) = Trim(retention, now, neededBytes, damagedUpTo);
            state.Post(() => (oldest, space.PastBytes, isBusy) = (first, bytes, false));
        });
    }

    /// <summary>Deletes all retired files soon.</summary>
    public void DropAll() => dropsAll = true;

    /// <summary>Logs the place before an applied entry that begins a flush or a deletion by prefix.</summary>
    /// <param name="entry">The entry, or the last one of a group.</param>
    /// <param name="before">The index that was applied before it, or before its group.</param>
    public void Applied(in Entry entry, ulong before)
    {
        if (entry.Kind != EntryKind.Command || deletions.BegunBy(entry.Payload.Span) is not { } deletion) return;
        state.MassDeletionIndex = entry.Index;
        if (state.Store.Applications.IsRemoved(deletion.Application)) // it deletes each database by its prefix
        {
            if (deletion.Application == lastRemoved) return;
            (deletion, lastRemoved) = (deletion with { Name = "the removal of an application", Database = null }, deletion.Application);
        }

        if (entry.Index <= lastAtStart || !state.Store.Calendar.IsSet) return; // a restart must not look like another flush
        string date = PastMoment.NameDate(state.Store.Calendar.DateOf(state.Store.StoreTimeMilliseconds));
        string place = PastMoment.NamePlace(state.Identity.Shard, before);

        // An import of all databases would bring back keys that clients have deleted since, such as finished jobs.
        string selection = deletion.Database is { } database ? FormattableString.Invariant($" --db {database}") : "";
        if (deletion.Application != 0) selection += $" --app {state.Store.Applications.Find(deletion.Application)?.Name ?? "NAME"}";
        else if (state.Store.Applications.All.Count > 0) selection += " --no-apps";
        state.Logger.DeletionBegan(deletion.Name, date, place, selection, state.Identity.ApiAddress);
    }

    /// <summary>Deletes files, on the background thread. Returns the oldest start and the size of the files that stay.</summary>
    private (PastStart? Oldest, long Bytes) Trim(PastRetention retention, ulong now, long neededBytes, ulong damagedUpTo)
    {
        try
        {
            KeptLog log = state.Log.ListKept();
            List<PastStart> starts = PastStart.FindAll(log, snapshots, state.Log.LastIndex);
            starts.RemoveAll(start => log.SegmentsAfter(start.Index).Any(segment => segment.FirstIndex <= damagedUpTo));
            retention.Trim(log, starts, now, missingBytes: Math.Max(0, neededBytes - freeDiskBytes()));
            IEnumerable<string> needed = starts.Take(1).SelectMany(start => log.SegmentsAfter(start.Index)).Select(static one => one.Path)
                .Concat(starts.Select(static start => start.File?.Path).OfType<string>());
            foreach (string path in log.RetiredFiles.Except(needed)) folder.Delete(path);
            return (starts.FirstOrDefault(), PastRetention.BytesOf(log, starts));
        }
        catch (Exception failure) // until the next try, the past counts neither as kept nor as free
        {
            if (failure is FileFailedException && failure.Message != lastFailure) state.Logger.PastFailed(lastFailure = failure.Message);
            state.WriteInBackground(() =>
            {
                foreach (string path in freeDiskBytes() < neededBytes ? folder.List() : []) folder.Delete(path);
            });
            return default;
        }
    }
}
