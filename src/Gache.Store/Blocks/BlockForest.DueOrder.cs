using Gache.Store.Paging;
using Gache.Store.Time;

namespace Gache.Store.Blocks;

/// <summary>Passes the keys whose time has come, in the order in which apply deletes them. Nothing here waits for the disk.</summary>
internal sealed unsafe partial class BlockForest
{
    private PriorityQueue<DueEntry, DueEntry>? dueOrder;

    /// <summary>Looks at a record whose time has come. Returns false to end the search.</summary>
    public delegate bool DueVisitor(int slot, BlockRecord record, ref Loads loads);

    /// <summary>Passes the overdue keys of a slot in the order of <see cref="DueKeys"/>, and loads their leaves.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="now">The time.</param>
    /// <param name="count">Limits the keys.</param>
    /// <param name="visit">Gets each key that is in memory.</param>
    /// <param name="loads">Takes the reads.</param>
    /// <returns>False if the visitor has ended the search.</returns>
    public bool VisitDue(int slot, PassedTime now, ref DueCount count, DueVisitor visit, ref Loads loads)
    {
        if (!FirstDuesOf(slot).IsAnyOver(now)) return true;
        (dueOrder ??= new()).Clear();
        OpenDue(ref roots[slot], now, ref count, ref loads);
        while (count.Left > 0 && dueOrder.TryDequeue(out DueEntry next, out _))
        {
            if (next.Block.Level > 0)
            {
                OpenDue(ref next.Record.Link, now, ref count, ref loads);
                continue;
            }

            count.AddKey();
            if (!visit(slot, next.Record, ref loads)) return false;
        }

        return true;
    }

    private void OpenDue(ref nint link, PassedTime now, ref DueCount count, ref Loads loads)
    {
        if (!TryOpen(ref link, ref loads))
        {
            count.AddColdLeaf();
            return;
        }

        Block block = LeafLink.BlockOf(link);
        if (block.Level == 0) count.AddLeaf();
        for (int i = 0; i < block.Count; i++)
        {
            var entry = new DueEntry(DuesOf(block[i], block.Level).FirstOver(now), block, i);
            if (entry.Due != 0) dueOrder!.Enqueue(entry, entry);
        }
    }

    /// <summary>A record or a child, with its first time that has come.</summary>
    private readonly record struct DueEntry(ulong Due, Block Block, int Index) : IComparable<DueEntry>
    {
        public BlockRecord Record => Block[Index];

        public int CompareTo(DueEntry other) =>
            Due != other.Due ? Due.CompareTo(other.Due) : Record.Key.SequenceCompareTo(other.Record.Key);
    }
}

/// <summary>Counts overdue keys up to a limit. A leaf on disk counts as many as the leaves in memory have had.</summary>
/// <remarks>Too few reads only cost another round. Too many would delay the reads that clients wait for.</remarks>
/// <param name="most">The limit.</param>
internal struct DueCount(int most)
{
    private const int KeysOfFirstLeaves = 16;

    private int keys;
    private int leaves;

    /// <summary>The keys up to the limit.</summary>
    public int Left { get; set; } = most;

    public void AddKey() => (keys, Left) = (keys + 1, Left - 1);

    public void AddLeaf() => leaves++;

    public void AddColdLeaf() => Left -= leaves == 0 ? KeysOfFirstLeaves : Math.Max(1, keys / leaves);
}
