using System.Globalization;
using Gache.Store.Moves;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store.Backups;

/// <summary>Counts the keys of a backup whose time is over by now. It loads nothing, so a tool can ask before any change.</summary>
/// <param name="age">The backup's age.</param>
public sealed class OverdueKeys(BackupAge age)
{
    private readonly Dictionary<int, List<DueKey>> dues = []; // of the slots whose time is not known yet
    private readonly Dictionary<int, (long Expired, long Revived)> counts = []; // by slot

    /// <summary>Returns true for the stored keys that count. By default, these are all keys of clients.</summary>
    public Func<ReadOnlySpan<byte>, bool> IsChosen { get; init; } = static key => Databases.Of(key) != Databases.None;

    /// <summary>The number of keys that have expired since the backup, by their TTLs or their dates.</summary>
    public long Expired => counts.Values.Sum(static slot => slot.Expired);

    /// <summary>The number of keys that live on only because their TTLs have paused.</summary>
    public long Revived => counts.Values.Sum(static slot => slot.Revived);

    /// <summary>Looks at the present frame of a backup.</summary>
    /// <param name="kind">The frame that <see cref="BackupReader.ReadAsync"/> returned.</param>
    /// <param name="backup">The backup.</param>
    public void Take(BackupFrameKind kind, BackupReader backup)
    {
        ArgumentNullException.ThrowIfNull(backup);
        if (kind == BackupFrameKind.Records) TakeRecords(backup.Slot, backup.IsFirst, backup.Records.Span);
        for (int slot = backup.Slots.First; kind == BackupFrameKind.Slots && slot <= backup.Slots.Last; slot++) Count(slot, backup);
    }

    /// <summary>Returns lines that tell the operator the backup's age, and what happens to these keys.</summary>
    public IEnumerable<string> Describe()
    {
        TimeSpan time = age.Time;
        (double count, string unit) = time.TotalDays >= 2 ? (time.TotalDays, "days")
            : time.TotalHours >= 2 ? (time.TotalHours, "hours")
            : time.TotalMinutes >= 2 ? (time.TotalMinutes, "minutes")
            : (time.TotalSeconds, "s");
        yield return string.Create(
            CultureInfo.InvariantCulture,
            $"The backup is {(long)count:N0} {unit} old by this machine's clock. Keys that have expired since: {Expired:N0}.");
        if (Expired > 0)
            yield return $"They are left out.{(age.CountsDowntime is null ? " --count-downtime=false would pause all TTLs." : "")}";
        if (Revived == 0) yield break;
        yield return string.Create(CultureInfo.InvariantCulture, $"Keys that come back, because their TTLs have paused: {Revived:N0}.");
        yield return "By default the TTLs of the HTTP key API pause, and those from older versions. --count-downtime leaves such keys out.";
    }

    private void TakeRecords(int slot, bool isFirst, ReadOnlySpan<byte> records)
    {
        if (isFirst || !dues.TryGetValue(slot, out List<DueKey>? found)) dues[slot] = found = [];
        while (MovedRecords.TryTake(ref records, slot, out MovedRecord record)) // the loader reports damage
        {
            if (record.Due != 0 && Trees.IsOfKeys(record.Tree) && IsChosen(record.Key))
                found.Add(new DueKey(record.Due, Databases.Of(record.Key), record.Revision));
        }
    }

    private void Count(int slot, BackupReader backup)
    {
        CopiedSlots copied = backup.Slots;
        counts.Remove(slot); // of an earlier copy
        if (!dues.Remove(slot, out List<DueKey>? found) || copied.Keys == 0) return;
        found.RemoveAll(key => backup.IsFlushed(slot, key.Database, key.Revision));
        PassedTime present = age.TimeOf(copied), unpaused = (age with { CountsDowntime = true }).TimeOf(copied);
        long expired = found.Count(key => present.Ends(key.Due));
        counts[slot] = (expired, found.Count(key => unpaused.Ends(key.Due)) - expired);
    }

    private readonly record struct DueKey(ulong Due, int Database, ulong Revision);
}
