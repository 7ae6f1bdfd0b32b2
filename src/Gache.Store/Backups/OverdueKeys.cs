using System.Globalization;
using Gache.Store.Moves;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store.Backups;

/// <summary>Counts the keys of a backup whose time is over by now. It loads nothing, so a tool can ask before any change.</summary>
/// <param name="age">The backup's age.</param>
public sealed class OverdueKeys(BackupAge age)
{
    private readonly Dictionary<int, SlotDues> dues = []; // of the slots whose time is not known yet
    private readonly Dictionary<int, (long Expired, long Revived)> counts = []; // by slot
    private readonly List<ulong> ofFrame = [];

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
        if (kind == BackupFrameKind.Records) TakeRecords(backup);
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

    private void TakeRecords(BackupReader backup)
    {
        int slot = backup.Slot;
        if (backup.IsFirst || !dues.TryGetValue(slot, out SlotDues? found)) dues[slot] = found = new SlotDues([], []);
        ofFrame.Clear();
        ReadOnlySpan<byte> records = backup.Records.Span;
        while (MovedRecords.TryTake(ref records, slot, out MovedRecord record)) // the loader reports damage
        {
            if (record.Due == 0 || !Trees.IsOfKeys(record.Tree) || !IsChosen(record.Key)) continue;
            var key = new DueKey(record.Due, Databases.Of(record.Key), record.Revision);
            if (record.Key.SequenceCompareTo(ReservedKeys.Flush) < 0) found.BeforeTombstone.Add(key);
            else if (!backup.IsFlushed(slot, key.Database, key.Revision)) ofFrame.Add(key.Due);
        }

        found.Unflushed.Add([.. ofFrame]);
    }

    private void Count(int slot, BackupReader backup)
    {
        CopiedSlots copied = backup.Slots;
        counts.Remove(slot); // of an earlier copy
        if (!dues.Remove(slot, out SlotDues? found) || copied.Keys == 0) return;
        IEnumerable<ulong> all = found.BeforeTombstone.Where(key => !backup.IsFlushed(slot, key.Database, key.Revision))
            .Select(static key => key.Due).Concat(found.Unflushed.SelectMany(static some => some));
        PassedTime present = age.TimeOf(copied), unpaused = (age with { CountsDowntime = true }).TimeOf(copied);
        long expired = all.LongCount(due => present.Ends(due));
        counts[slot] = (expired, all.LongCount(due => unpaused.Ends(due)) - expired);
    }

    private readonly record struct DueKey(ulong Due, int Database, ulong Revision);

    /// <summary>The expiries of a slot. It may hold a whole application, so a key costs only eight bytes if possible.</summary>
    /// <param name="BeforeTombstone">The keys of which a later record may say that they are flushed.</param>
    /// <param name="Unflushed">The times of the other keys, by frame. The keys of all applications are here.</param>
    private sealed record SlotDues(List<DueKey> BeforeTombstone, List<ulong[]> Unflushed);
}
