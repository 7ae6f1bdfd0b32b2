using System.Runtime.InteropServices;
using Gache.Store.Slots;

namespace Gache.Store.Blocks;

/// <summary>Counts the records below each child in item trees. So a rank and the record at a rank cost O(log n).</summary>
/// <remarks>The counts are derived, and in no format.</remarks>
internal sealed unsafe partial class BlockForest
{
    /// <summary>Returns the number of records of an item tree whose keys are less than the given one.</summary>
    public long RankOf(int tree, ReadOnlySpan<byte> key)
    {
        var block = new Block((byte*)roots[tree]);
        if (block.IsNone) return 0;
        long rank = 0;
        while (block.Level > 0)
        {
            int child = BlockSearch.ChildFor(block, key);
            for (int i = 0; i < child; i++) rank += block[i].Below;
            block = new Block(block[child].Child);
        }

        return rank + BlockSearch.LowerBound(block, key);
    }

    /// <summary>Finds the record of an item tree that has this many records before it. It must exist.</summary>
    public void SeekRank(int tree, long rank, ref BlockPath path)
    {
        var block = new Block((byte*)roots[tree]);
        Primitives.Invariant.Holds(!block.IsNone && rank >= 0, "a rank is outside its tree");
        (path.Slot, path.RootLevel, path.IsFound) = (tree, block.Level, true);
        while (block.Level > 0)
        {
            int child = 0;
            for (int last = block.Count - 1; child < last && rank >= block[child].Below; child++) rank -= block[child].Below;
            path.Set(block.Level, block, child);
            block = new Block(block[child].Child);
        }

        Primitives.Invariant.Holds(rank < block.Count, "a rank is outside its tree");
        path.Set(0, block, (int)rank);
    }

    /// <summary>Changes the counts on a path, before a record is added to its leaf or removed.</summary>
    private static void CountOnPath(in BlockPath path, int change, int fromLevel = 1)
    {
        if (!Trees.IsOfItems(path.Slot)) return;
        for (int level = fromLevel; level <= path.RootLevel; level++)
        {
            BlockRecord entry = path.BlockAt(level)[path.IndexAt(level)];
            entry.Below += change;
        }
    }

    /// <summary>Counts the records below an entry again, after its child has lost or gained many.</summary>
    private static void Recount(BlockRecord entry)
    {
        var child = new Block(entry.Child);
        if (Trees.IsOfItems(child.Slot)) entry.Below = RecordsOf(child);
    }

    /// <summary>Returns the entry for a child in its parent: all keys from the separator on are below it.</summary>
    /// <param name="separator">The key of the entry.</param>
    /// <param name="child">The child.</param>
    /// <param name="count">The space for the child's count, until the entry is written.</param>
    private static RecordDraft EntryFor(ReadOnlySpan<byte> separator, Block child, Span<long> count)
    {
        bool isCounted = Trees.IsOfItems(child.Slot);
        if (isCounted) count[0] = RecordsOf(child);
        return new RecordDraft(separator, 0, (ulong)child.Address, isCounted ? MemoryMarshal.AsBytes(count) : default);
    }

    private static long RecordsOf(Block block)
    {
        if (block.Level == 0) return block.Count;
        long records = 0;
        for (int i = 0; i < block.Count; i++) records += block[i].Below;
        return records;
    }
}
