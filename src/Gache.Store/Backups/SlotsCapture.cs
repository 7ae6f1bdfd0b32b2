using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Memory;
using Gache.Store.Moves;
using Gache.Store.Paging;
using Gache.Store.Slots;
using Gache.Store.Snapshots;

namespace Gache.Store.Backups;

/// <summary>Writes slots into a backup as they all were at one index, while the store continues to change.</summary>
/// <remarks>Keeps old records like a <see cref="SnapshotCapture"/>, but walks slot by slot. Several can run beside a snapshot.</remarks>
internal sealed class SlotsCapture
{
    private const int PageBytes = 256 << 10;
    private const int RecordsAPage = 2_048;

    private readonly SlotTable table;
    private readonly Preimages preimages;
    private readonly long maxKeptBytes;
    private readonly long maxCopyBytes;
    private readonly Queue<CopiedSlots> left; // the first one is being written
    private readonly SlotSet unwritten = new(); // those of them that have records
    private readonly ByteWriter records = new(1 << 14);
    private readonly byte[] lastKey = new byte[StoreLimits.MaxLongKeyBytes];
    private int lastKeyLength;
    private int tree = -1; // -1 between two slots
    private bool isFirst;
    private long keptBytes;
    private LoadRounds rounds;

    /// <summary>Begins to keep old records.</summary>
    /// <param name="slots">The slots as they are now, in ascending order.</param>
    /// <param name="table">The records.</param>
    /// <param name="ledger">Counts the memory.</param>
    /// <param name="maxKeptBytes">The limit for old records, in bytes. Removed ones count only in <see cref="GiveUpIfLarge"/>.</param>
    /// <param name="coldBytes">The data on disk. Old records go there, too, so their limit grows with it while the store has space.</param>
    public SlotsCapture(IEnumerable<CopiedSlots> slots, SlotTable table, NativeLedger ledger, long maxKeptBytes, long coldBytes)
    {
        maxCopyBytes = Math.Max(maxKeptBytes, coldBytes / 2);
        (this.table, this.maxKeptBytes, preimages, left) = (table, maxKeptBytes, new Preimages(ledger), new Queue<CopiedSlots>(slots));
        foreach (CopiedSlots one in left)
        {
            if (table.RecordCountOf(one.First) > 0) unwritten.Add(one.First);
        }

        table.Backups = [.. table.Backups, this];
    }

    /// <summary>The size of the old records, in bytes. Any thread may read it.</summary>
    public long KeptBytes => Volatile.Read(ref keptBytes);

    /// <summary>The part of <see cref="KeptBytes"/> that is not in large values.</summary>
    public long KeptBlockBytes => preimages.Records.UsedBytes;

    /// <summary>True if the old records have needed too much memory. The capture cannot continue.</summary>
    public bool IsOvertaken { get; private set; }

    /// <summary>True after <see cref="End"/>.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>The first slot that is not complete in the backup, or null if all are.</summary>
    public int? NextSlot => left.TryPeek(out CopiedSlots next) ? next.First : null;

    /// <summary>The old records.</summary>
    public Preimages Preimages => preimages;

    private ReadOnlySpan<byte> LastKey => lastKey.AsSpan(0, lastKeyLength);

    /// <summary>Begins to read the records of the next pages. Returns a read that the next one should wait for, or null.</summary>
    public PageJob? Load()
    {
        if (HasEnded || IsOvertaken) return null;
        if (rounds.Awaited is { } awaited) return awaited;
        Loads needed = Load(pages: 1.25, isGuess: false);
        Load(pages: 3, isGuess: true);
        return rounds.Await(needed);
    }

    /// <summary>Writes the next page, with about half a millisecond of work.</summary>
    public void WritePage(BackupWriter target)
    {
        rounds = default;
        long end = target.Length + PageBytes;
        int recordsLeft = RecordsAPage;
        while (target.Length < end && recordsLeft-- > 0 && left.TryPeek(out CopiedSlots next))
        {
            if (unwritten.Contains(next.First) && !TryWriteSlot(next.First, target, (int)(end - target.Length), ref recordsLeft)) break;
            target.WriteSlots(left.Dequeue());
        }

        Volatile.Write(ref keptBytes, preimages.Bytes);
    }

    /// <summary>Frees the old records, and keeps no more.</summary>
    public void End()
    {
        if (HasEnded) return;
        HasEnded = true;
        table.Backups = [.. table.Backups.Where(other => other != this)];
        preimages.Clear();
    }

    /// <summary>Keeps a record that is about to change, if it is not written yet.</summary>
    public void BeforeChange(int changedTree, ReadOnlySpan<byte> key, in BlockPath present, long newWeight)
    {
        int slot = changedTree % Slot.Count;
        if (IsOvertaken || !unwritten.Contains(slot)) return;
        bool isBegun = tree >= 0 && slot == tree % Slot.Count;
        if (isBegun && (changedTree < tree || (changedTree == tree && key.SequenceCompareTo(LastKey) <= 0))) return;
        preimages.Keep(changedTree, key, in present, newWeight);
        Volatile.Write(ref keptBytes, preimages.Bytes);
        IsOvertaken = preimages.CopyBytes > maxCopyBytes;
    }

    /// <summary>Frees the old records if they exceed their limit together with the removed ones. The capture is then overtaken.</summary>
    public void GiveUpIfLarge()
    {
        if (keptBytes <= maxKeptBytes) return;
        IsOvertaken = true;
        preimages.Clear();
        Volatile.Write(ref keptBytes, 0);
    }

    private Loads Load(double pages, bool isGuess)
    {
        var ahead = new WalkAhead((long)(pages * RecordsAPage), (long)(pages * PageBytes), withValues: true, isGuess);
        WalkAhead ofOld = ahead;
        foreach (CopiedSlots next in left)
        {
            if (ahead.IsFull) break;
            bool isBegun = tree >= 0 && tree % Slot.Count == next.First;
            for (int one = isBegun ? tree : next.First; one < Trees.Count && unwritten.Contains(next.First); one += Slot.Count)
            {
                if (!ahead.IsFull) ofOld.Add(preimages.Records, one, one == tree ? LastKey : default);
                ahead.Add(table.Blocks, one, one == tree ? LastKey : default);
            }
        }

        return ahead.Loads.Awaited is null ? ofOld.Loads : ahead.Loads;
    }

    /// <summary>Writes the next records of a slot. Returns true if they were the last.</summary>
    private bool TryWriteSlot(int slot, BackupWriter target, int maxBytes, ref int recordsLeft)
    {
        if (tree < 0) (tree, isFirst) = (slot, true);
        records.ClearAndTrim(PageBytes);
        for (; tree < Trees.Count && TryWalkTree(maxBytes, ref recordsLeft); tree += Slot.Count)
        {
            preimages.ForgetUpTo(tree, default);
            lastKeyLength = 0;
        }

        if (records.Length > 0)
        {
            target.WriteRecords(slot, isFirst, records.Written);
            isFirst = false;
        }

        if (tree < Trees.Count)
        {
            if (lastKeyLength > 0) preimages.ForgetUpTo(tree, LastKey);
            return false;
        }

        unwritten.Remove(slot);
        tree = -1;
        return true;
    }

    /// <summary>Merges the present records of the tree with the old ones, which go first. Returns true at the end of the tree.</summary>
    private bool TryWalkTree(int maxBytes, ref int recordsLeft)
    {
        if (table.Blocks.IsEmpty(tree) && preimages.Records.IsEmpty(tree)) return true;
        var present = default(BlockCursor);
        var old = default(BlockCursor);
        present.SeekBehind(table.Blocks, tree, LastKey);
        old.SeekBehind(preimages.Records, tree, LastKey);
        while (!present.IsAtEnd || !old.IsAtEnd)
        {
            if (recordsLeft-- <= 0) return false;
            int order = present.IsAtEnd ? 1 : old.IsAtEnd ? -1 : present.Record.Key.SequenceCompareTo(old.Record.Key);
            BlockRecord record = order < 0 ? present.Record : old.Record;
            if (!record.IsAbsent && !MovedRecords.TryAppend(records, tree, record, maxBytes)) return false;
            record.Key.CopyTo(lastKey);
            lastKeyLength = record.Key.Length;
            if (order <= 0) present.MoveNext();
            if (order >= 0) old.MoveNext();
        }

        return true;
    }
}
