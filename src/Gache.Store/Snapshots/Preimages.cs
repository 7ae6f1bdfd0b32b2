using System.Runtime.CompilerServices;
using Gache.Store.Blocks;
using Gache.Store.Memory;

namespace Gache.Store.Snapshots;

/// <summary>The old records of keys that changed after a snapshot started and before it captured them. They are in byte order within a slot.</summary>
/// <remarks>
/// Single records are kept, not whole blocks. Otherwise a random write of 100 bytes would keep 4 KiB, and blocks could not split, merge or move without regard to the
/// snapshot. A key that did not exist is kept as absent.
/// </remarks>
internal sealed class Preimages(NativeLedger ledger)
{
    private long largeBytes;

    /// <summary>The old records.</summary>
    public BlockForest Records { get; } = new(ledger);

    /// <summary>The size of the kept records, in bytes. It includes large values that perhaps only the snapshot still needs.</summary>
    public long Bytes => Records.UsedBytes + largeBytes;

    /// <summary>Keeps the record at <paramref name="present"/>, unless an old record of the key is already kept.</summary>
    [SkipLocalsInit]
    public void Keep(int slot, ReadOnlySpan<byte> key, in BlockPath present)
    {
        Unsafe.SkipInit(out BlockPath path);
        Records.Seek(slot, key, ref path);
        if (path.IsFound) return;

        if (present.IsFound)
        {
            BlockRecord old = present.Record;
            if (old.IsLarge)
            {
                old.Large.AddReference();
                largeBytes += LargeBytes.SizeOf(old.OutsideBytes);
            }

            Records.Put(ref path, new RecordDraft(key, old.Flags, old.Revision, old.Tail, old.Due));
        }
        else Records.Put(ref path, new RecordDraft(key, BlockRecord.AbsentFlag, 0, default));

        Records.Settle();
    }

    /// <summary>Removes the slot's records up to <paramref name="lastKey"/>, because they are captured. An empty key removes all of them.</summary>
    [SkipLocalsInit]
    public void ForgetUpTo(int slot, ReadOnlySpan<byte> lastKey)
    {
        Unsafe.SkipInit(out BlockPath path);
        while (!Records.IsEmpty(slot))
        {
            Records.Seek(slot, default, ref path);
            BlockRecord first = path.Record;
            if (!lastKey.IsEmpty && first.Key.SequenceCompareTo(lastKey) > 0) return;

            if (first.IsLarge)
            {
                largeBytes -= LargeBytes.SizeOf(first.OutsideBytes);
                first.Large.Release(ledger); // it may hold the key, which the removal does not read
            }

            Records.Remove(ref path);
            Records.Settle();
        }
    }

    public void Clear()
    {
        if (largeBytes > 0) Records.ReleaseLargeValues(ledger);
        Records.Clear();
        largeBytes = 0;
    }
}
