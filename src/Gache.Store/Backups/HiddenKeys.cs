using System.IO.Hashing;
using Gache.Store.Flushes;
using Gache.Store.Moves;
using Gache.Store.Slots;

namespace Gache.Store.Backups;

/// <summary>Counts the keys in the records of a backup that no client sees: gache's own, and flushed ones.</summary>
/// <remarks>The counts in the backup's frames include them, and are a format.</remarks>
internal sealed class HiddenKeys
{
    private readonly Dictionary<int, SlotKeys> bySlot = [];

    /// <summary>Notes the keys in some records of a slot. Malformed records are left to the loader.</summary>
    public void Find(int slot, ReadOnlySpan<byte> records)
    {
        SlotKeys? found = bySlot.GetValueOrDefault(slot);
        ReadOnlySpan<byte> rest = records;
        bool beginsEarly = MovedRecords.TryTake(ref rest, slot, out MovedRecord first) && IsBeforeTombstone(first);
        if (found?.Tombstone is null && !beginsEarly && records.IndexOf(ReservedKeys.Prefix) < 0) return;
        found ??= bySlot[slot] = new SlotKeys();
        while (MovedRecords.TryTake(ref records, slot, out MovedRecord record))
            if (Trees.IsOfKeys(record.Tree)) found.Add(record);
    }

    /// <summary>Frees what only further records of a slot would need.</summary>
    public void Complete(int slot) => bySlot.GetValueOrDefault(slot)?.EarlyRevisions.Clear();

    /// <summary>Forgets the keys of a slot.</summary>
    public void Forget(int slot) => bySlot.Remove(slot);

    /// <summary>Returns the tombstone of a slot, or null.</summary>
    public FlushTombstone? TombstoneOf(int slot) => bySlot.GetValueOrDefault(slot)?.Tombstone;

    /// <summary>Returns the number of keys in a slot.</summary>
    public long CountIn(int slot) => bySlot.GetValueOrDefault(slot)?.Count ?? 0;

    /// <summary>Returns the number of keys in some slots.</summary>
    public long CountIn(SlotSet slots) => bySlot.Keys.Where(slots.Contains).Sum(CountIn);

    private static bool IsBeforeTombstone(scoped in MovedRecord record) =>
        Trees.IsOfKeys(record.Tree) && record.Key.SequenceCompareTo(ReservedKeys.Flush) < 0;

    /// <summary>The hidden keys of one slot. Its records come in byte order if it has a tombstone.</summary>
    private sealed class SlotKeys
    {
        // In the backup of an early version, a slot that changed while it was copied may have several records of one key.
        private readonly HashSet<ulong> internalHashes = [];
        private long flushed;

        public FlushTombstone? Tombstone { get; private set; }

        /// <summary>The revisions of the keys that come before the place of the tombstone, by database.</summary>
        public Dictionary<int, List<ulong>> EarlyRevisions { get; } = [];

        public long Count => internalHashes.Count + flushed;

        public void Add(scoped in MovedRecord record)
        {
            int database = Databases.Of(record.Key);
            if (database == Databases.None) AddInternal(record);
            else if (Tombstone is not null) flushed += Tombstone.Hides(database, record.Revision) ? 1 : 0;
            else if (IsBeforeTombstone(record))
            {
                if (!EarlyRevisions.TryGetValue(database, out List<ulong>? revisions)) EarlyRevisions[database] = revisions = [];
                revisions.Add(record.Revision);
            }
        }

        private void AddInternal(scoped in MovedRecord record)
        {
            if (record.IsRemoved) internalHashes.Remove(XxHash3.HashToUInt64(record.Key));
            else internalHashes.Add(XxHash3.HashToUInt64(record.Key));
            if (!record.Key.StartsWith(ReservedKeys.Flush) || FlushTombstone.Parse(record.Value) is not { } tombstone) return;
            Tombstone = tombstone;
            flushed = EarlyRevisions.Sum(early => early.Value.LongCount(revision => tombstone.Hides(early.Key, revision)));
        }
    }
}
