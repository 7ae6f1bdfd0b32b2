using System.IO.Hashing;
using Gache.Store.Moves;
using Gache.Store.Slots;

namespace Gache.Store.Backups;

/// <summary>Counts gache's own keys in the records of a backup. The counts in its frames include them, and are a format.</summary>
internal sealed class InternalKeys
{
    // A slot that changed while it was copied may have several records of one key.
    private readonly Dictionary<int, HashSet<ulong>> hashesBySlot = [];

    /// <summary>Notes the keys in some records of a slot. Malformed records are left to the loader.</summary>
    public void Find(int slot, ReadOnlySpan<byte> records)
    {
        if (records.IndexOf(ReservedKeys.Prefix) < 0) return;
        while (MovedRecords.TryTake(ref records, slot, out MovedRecord record))
        {
            if (!Trees.IsOfKeys(record.Tree) || Databases.Of(record.Key) != Databases.None) continue;
            if (!hashesBySlot.TryGetValue(slot, out HashSet<ulong>? hashes)) hashesBySlot[slot] = hashes = [];
            if (record.IsRemoved) hashes.Remove(XxHash3.HashToUInt64(record.Key));
            else hashes.Add(XxHash3.HashToUInt64(record.Key));
        }
    }

    /// <summary>Forgets the keys of a slot.</summary>
    public void Forget(int slot) => hashesBySlot.Remove(slot);

    /// <summary>Returns the number of keys in a slot.</summary>
    public int CountIn(int slot) => hashesBySlot.GetValueOrDefault(slot)?.Count ?? 0;

    /// <summary>Returns the number of keys in some slots.</summary>
    public long CountIn(SlotSet slots) => hashesBySlot.Keys.Where(slots.Contains).Sum(CountIn);
}
