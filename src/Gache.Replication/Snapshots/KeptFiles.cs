using System.Globalization;
using Gache.Log;
using Gache.Log.Files;
using Gache.Log.Past;
using Gache.Log.Snapshots;

namespace Gache.Replication.Snapshots;

/// <summary>Checks that the files on disk can still be read, while there is another copy in memory or in an older file.</summary>
/// <remarks>From time to time, all snapshots and the log are read again, slowly. A snapshot is also read before it is sent. The next snapshot repairs
/// all damage: it is taken from memory, and is due at once. Owned by the step; the background thread reads the files.</remarks>
internal sealed class KeptFiles(
    SnapshotFolder snapshots, WriteAheadLog log, IBackground background, Action<Action> post, long checkEveryTicks)
{
    private const int PieceBytes = 1 << 20;
    private const int PieceEveryTicks = 20; // 5 MiB a second
    private const int MaxAlarms = 4;

    private readonly List<Damage> damages = []; // one for each damaged file, which is reported once
    private long nextTick = checkEveryTicks / FirstAfter;
    private LogCheck? logCheck;
    private IEnumerator<LogDamage?>? pastCheck;
    private Queue<SnapshotFile>? toCheck; // null while no check is under way
    private bool isBusy;

    private const int FirstAfter = 24; // with a check every day, the first comes an hour after the start

    /// <summary>True if a new snapshot is due because of damage.</summary>
    public bool WantsSnapshot => damages.Exists(damage => !damage.IsPutRight);

    /// <summary>The number of damaged files that were found since the process began.</summary>
    public int Found => damages.Count;

    /// <summary>The last entry that a damaged segment may have lost; 0 if none is damaged. No replay can begin before it.</summary>
    public ulong LogDamagedUpTo { get; private set; }

    /// <summary>Called for a snapshot that cannot be read and was set aside.</summary>
    public Action<SnapshotFile> Lost { get; set; } = static _ => { };

    /// <summary>The warnings for operators.</summary>
    public IEnumerable<Alarm> Alarms => damages.TakeLast(MaxAlarms).Select(damage => damage.IsPutRight
        ? new Alarm(
            AlarmCode.FileRepaired,
            $"{damage.What}. Nothing was lost: a new snapshot has all data. Check the disk. "
            + "gache deletes the damaged file automatically. After that, a restart of the node clears this alarm")
        {
            Subject = damage.File,
        }
        : new Alarm(AlarmCode.FileDamaged, $"{damage.What}. A new snapshot is being taken from memory") { Subject = damage.File });

    /// <summary>Records damage. A file has only one alarm.</summary>
    /// <param name="file">The file.</param>
    /// <param name="what">The damage, without a full stop at the end.</param>
    /// <param name="lastIndex">A snapshot at this index or a later one repairs the damage.</param>
    public void Note(string file, string what, ulong lastIndex)
    {
        if (damages.Find(damage => damage.File == file) is { } before)
        {
            before.ReachesTo(lastIndex);
            return;
        }

        damages.Add(new Damage(file, what, lastIndex));
    }

    /// <summary>Records damage of the log.</summary>
    public void Note(LogDamage damage)
    {
        if (SnapshotFolder.Among([damage.File]) is []) LogDamagedUpTo = Math.Max(LogDamagedUpTo, damage.LastIndex);
        Note(damage.File, string.Create(CultureInfo.InvariantCulture, $"{damage.File} cannot be read at offset {damage.Offset}"), damage.LastIndex);
    }

    /// <summary>Checks that there is still a snapshot from which the log continues. A start would need it.</summary>
    /// <param name="latest">The index of the latest snapshot.</param>
    public void LookForSnapshot(ulong latest)
    {
        if (latest == 0 || WantsSnapshot) return; // known damage has its own alarm, and the same repair
        try
        {
            if (snapshots.List().Any(snapshot => snapshot.Index + 1 >= log.FirstIndex)) return;
            if (snapshots.ListSetAside().Any()) return; // the report of that damage is on its way from the background thread
        }
        catch (FileFailedException)
        {
            if (snapshots.Exists) return; // the disk or the system has another problem, and the next write finds it
        }

        Note(snapshots.Location, $"the snapshots in {snapshots.Location} were deleted while the node was running", latest + 1);
    }

    /// <summary>Records that a snapshot is complete, and that a start would load it.</summary>
    public void SnapshotTaken(ulong index)
    {
        foreach (Damage damage in damages) damage.SnapshotTaken(index);
    }

    /// <summary>Reads a whole snapshot to check it. It does so in pieces, so that other background work can run in between.</summary>
    /// <param name="file">The snapshot.</param>
    /// <param name="done">Called in the step: true if the snapshot is whole. A damaged one was set aside by then.</param>
    public void Verify(SnapshotFile file, Action<bool> done)
    {
        SnapshotReader? reader = null;
        background.Run(Piece);

        void Piece()
        {
            try
            {
                reader ??= snapshots.Read(file);
                if (TryReadPiece(reader))
                {
                    background.Run(Piece);
                    return;
                }

                reader.Dispose();
                post(() => done(true));
            }
            catch (Exception e) // without damage, the snapshot was superfluous and is deleted, or the process ends
            {
                reader?.Dispose();
                bool isDamaged = e is SnapshotFileDamagedException or FileFailedException { Operation: FileOperation.Read };
                if (isDamaged) SetAside(file);
                post(() =>
                {
                    if (isDamaged)
                    {
                        Lost(file);
                        Note(file.Path, $"{file.Path} cannot be read any more", file.Index + 1);
                    }

                    done(false);
                });
            }
        }
    }

    /// <summary>Continues the check if it is time.</summary>
    public void Tick(long tick)
    {
        if (isBusy || tick < nextTick) return;
        nextTick = tick + PieceEveryTicks;
        isBusy = true;
        if (toCheck is null)
        {
            background.Run(Begin);
        }
        else if (toCheck.TryDequeue(out SnapshotFile? next))
        {
            Verify(next, _ => isBusy = false);
        }
        else if (logCheck is { IsThrough: false } check)
        {
            background.Run(() => CheckLog(check));
        }
        else if (pastCheck is { } ofPast)
        {
            background.Run(() => CheckPast(ofPast));
        }
        else
        {
            (toCheck, logCheck, isBusy) = (null, null, false);
            nextTick = tick + checkEveryTicks;
        }
    }

    private void Begin()
    {
        Queue<SnapshotFile> files;
        IEnumerator<LogDamage?>? ofPast = null;
        try
        {
            KeptLog kept = log.ListKept();
            files = new Queue<SnapshotFile>(snapshots.List().Concat(SnapshotFolder.Among(kept.RetiredFiles)));
            if (kept.Segments[0].IsRetired) ofPast = kept.CheckRetired().GetEnumerator();
        }
        catch (Exception) // the next write reports a disk that fails
        {
            files = [];
        }

        post(() => (toCheck, logCheck, pastCheck, isBusy) = (files, log.Check(), ofPast, false));
    }

    private void CheckPast(IEnumerator<LogDamage?> check)
    {
        bool hasRead = false;
        try
        {
            hasRead = check.MoveNext();
        }
        catch (Exception)
        {
            // The rest of the past was deleted meanwhile, or the process ends.
        }

        post(() =>
        {
            (pastCheck, isBusy) = (hasRead ? check : null, false);
            if (hasRead && check.Current is { } damage) Note(damage);
        });
    }

    private void CheckLog(LogCheck check)
    {
        LogDamage? found = null;
        try
        {
            found = check.Next(PieceBytes);
        }
        catch (FileFailedException e) when (e.Operation == FileOperation.Read)
        {
            found = new LogDamage(e.Path, 0, log.LastIndex);
        }
        catch (Exception) // the segment was superfluous and is deleted, or the process ends
        {
            check = log.Check();
            post(() => logCheck = check);
        }

        post(() =>
        {
            isBusy = false;
            if (found is not null) Note(found);
        });
    }

    // Returns true if there is more.
    private static bool TryReadPiece(SnapshotReader reader)
    {
        for (long read = 0; read < PieceBytes;)
        {
            if (!reader.TryReadChunk(out ReadOnlyMemory<byte> chunk)) return false;
            read += chunk.Length;
        }

        return true;
    }

    private void SetAside(SnapshotFile file)
    {
        try
        {
            snapshots.SetAside(file);
        }
        catch (FileFailedException)
        {
            // the next one that reads it finds it damaged again
        }
    }

    private sealed class Damage(string file, string what, ulong lastIndex)
    {
        private ulong last = lastIndex;

        public string File => file;

        public string What => what;

        public bool IsPutRight { get; private set; }

        /// <summary>Records that another place in the same file cannot be read either.</summary>
        public void ReachesTo(ulong index)
        {
            if (index <= last) return;
            (last, IsPutRight) = (index, false);
        }

        public void SnapshotTaken(ulong index) => IsPutRight |= index >= last;
    }
}
