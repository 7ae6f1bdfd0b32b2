using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Memory;
using Gache.Store.Slots;

namespace Gache.Store.Effects;

/// <summary>Keeps records as they were before a rehearsal changed them, and puts them back.</summary>
internal sealed class UndoLog(SlotTable table)
{
    private const int KeptBytes = 64 * 1024;
    private const int KeptRecords = 1_024;

    private readonly List<OldRecord> records = [];
    private readonly ByteWriter bytes = new(); // for each record its key, and its value unless that is large

    /// <summary>The number of kept records.</summary>
    public int Count => records.Count;

    /// <summary>Keeps a record before it changes. A large value is kept by a reference.</summary>
    /// <returns>The record; null if there is none.</returns>
    public BlockRecord? Keep(int tree, ReadOnlySpan<byte> key) =>
        Keep(tree, key, table.Blocks.TryFind(tree, key, out BlockRecord old) ? old : null);

    /// <summary>Keeps the record that was found for a key, or that it has none. Returns that record.</summary>
    public BlockRecord? Keep(int tree, ReadOnlySpan<byte> key, BlockRecord? found)
    {
        if (found is { } old)
        {
            Keep(tree, old);
            return old;
        }

        records.Add(new OldRecord(tree, bytes.Length, key.Length));
        bytes.WriteBytes(key);
        return null;
    }

    /// <summary>Keeps a record that was found already.</summary>
    public void Keep(int tree, BlockRecord old)
    {
        int at = bytes.Length;
        records.Add(new OldRecord(tree, at, old.Key.Length, old.Revision, old.Due, old.IsLarge ? old.Large.Address : 0, old.IsHead));
        bytes.WriteBytes(old.Key);
        if (old.IsLarge) old.Large.AddReference();
        else bytes.WriteBytes(old.Value);
    }

    /// <summary>Puts records back, the latest first, until this many are left.</summary>
    /// <param name="count">The number of records that stay.</param>
    /// <param name="willBeApplied">True if apply will make the same changes. Blocks that have grown then keep their size for it.</param>
    public void UndoTo(int count, bool willBeApplied)
    {
        for (int i = records.Count - 1; i >= count; bytes.Truncate(records[i--].At))
        {
            OldRecord old = records[i];
            ReadOnlySpan<byte> key = bytes.Written.Slice(old.At, old.KeyLength);
            if (Planted.Is(PlantedFault.RemovalNotUndone) && !table.Blocks.TryFind(old.Tree, key, out _)) continue;
            if (old.Revision == 0) table.Remove(old.Tree, key, mayReturn: willBeApplied);
            else if (old.Large != 0) table.Set(old.Tree, key, old.Revision, new LargeBytes(old.Large), old.Due, old.IsHead);
            else table.Set(old.Tree, key, old.Revision, bytes.Written[(old.At + old.KeyLength)..], old.Due, old.IsHead);
        }

        records.RemoveRange(count, records.Count - count);
        if (count > 0) return;
        bytes.ClearAndTrim(KeptBytes);
        if (records.Capacity > KeptRecords) records.Capacity = KeptRecords;
    }

    /// <summary>A record as it was before a change. Its revision is 0 if it did not exist.</summary>
    private readonly record struct OldRecord(
        int Tree, int At, int KeyLength, ulong Revision = 0, ulong Due = 0, nint Large = 0, bool IsHead = false);
}
