using Gache.Log.Files;
using Gache.Log.Past;
using Gache.Log.Snapshots;
using Gache.Replication.Snapshots;
using Gache.Store.Snapshots;
using Gache.Store.Time;

namespace Gache.Replication.Past;

/// <summary>A state from which the kept log can be replayed: a snapshot, or the empty store before the first entry.</summary>
/// <param name="File">The snapshot; null for the empty store.</param>
/// <param name="StoreTime">The store time of the state, in milliseconds.</param>
/// <param name="Calendar">The calendar of the state.</param>
/// <param name="RetiredBytes">The size of the snapshot if only the past needs it; otherwise 0.</param>
internal sealed record PastStart(SnapshotFile? File, ulong StoreTime, StoreCalendar Calendar, long RetiredBytes)
{
    /// <summary>The last entry in the state.</summary>
    public ulong Index { get; init; } = File?.Index ?? 0;

    /// <summary>The date of that entry; 0 if it has none.</summary>
    public ulong Date => Calendar.DateOf(StoreTime);

    /// <summary>Returns the starts from which the log continues, up to an index. The oldest comes first.</summary>
    /// <exception cref="FileFailedException">The disk failed, or a snapshot was removed meanwhile.</exception>
    public static List<PastStart> FindAll(KeptLog log, SnapshotFolder snapshots, ulong lastIndex)
    {
        ulong first = log.Segments[0].FirstIndex - 1;
        List<PastStart> starts = first == 0 ? [new PastStart(null, 0, default, 0)] : [];
        IReadOnlyList<SnapshotFile> retired = SnapshotFolder.Among(log.RetiredFiles);
        foreach (SnapshotFile file in retired.Concat(snapshots.List()).OrderBy(static file => file.Index))
        {
            if (file.Index < first || file.Index > lastIndex) continue;
            try
            {
                using SnapshotReader reader = snapshots.Read(file);
                SnapshotHead head = SnapshotLoading.ReadHead(reader);
                starts.Add(new PastStart(file, head.StoreTimeMilliseconds, head.Calendar, retired.Contains(file) ? reader.Length : 0));
            }
            catch (Exception e) when (e is SnapshotFileDamagedException or FileFailedException { Operation: FileOperation.Read })
            {
                // An earlier start may take its place.
            }
        }

        return starts;
    }
}
