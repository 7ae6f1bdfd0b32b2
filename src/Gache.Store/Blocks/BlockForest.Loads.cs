using Gache.Store.Paging;
using Gache.Store.Slots;

namespace Gache.Store.Blocks;

/// <summary>Begins the reads that later searches need. Nothing here waits for the disk, and no block moves.</summary>
internal sealed unsafe partial class BlockForest
{
    /// <summary>Only inner blocks of items have counts.</summary>
    private const int LikelyKeysOfLeaf = 8;

    /// <summary>Finds a record, if it is in memory.</summary>
    /// <param name="tree">Its tree.</param>
    /// <param name="key">Its key.</param>
    /// <param name="leaf">Its leaf, which may be partial.</param>
    /// <returns>Its number in that leaf, or -1.</returns>
    public int FindResident(int tree, ReadOnlySpan<byte> key, out Block leaf)
    {
        nint link = LinkTo(tree, key, out _);
        leaf = LeafLink.IsCold(link) ? default : LeafLink.BlockOf(link);
        return leaf.IsNone ? -1 : BlockSearch.Find(leaf, key, Fingerprint(key));
    }

    /// <summary>Loads what the read or the change of a key needs. Returns its record, if that exists and is in memory now.</summary>
    /// <param name="tree">The tree.</param>
    /// <param name="key">The key.</param>
    /// <param name="loads">Takes the read.</param>
    /// <param name="addedBytes">For a change, the most bytes that it adds to the value; <see cref="int.MaxValue"/> for a removal.</param>
    /// <param name="replaces">True if those bytes replace the value.</param>
    public BlockRecord? Load(int tree, ReadOnlySpan<byte> key, ref Loads loads, int? addedBytes = null, bool replaces = false)
    {
        ref nint link = ref LinkTo(tree, key, out (Block Inner, int Child) above);
        if (link == 0) return null;
        if (!LeafLink.IsWhole(link) && !Suffices(link, key))
        {
            if (!above.Inner.IsNone && !loads.IsScattered) ReadNeighbors(above.Inner, above.Child, StepAt(above.Inner, above.Child));
            if (!TryOpen(ref link, ref loads)) return null;
        }

        Block leaf = LeafLink.BlockOf(link);
        int found = BlockSearch.Find(leaf, key, Fingerprint(key));
        if (!leaf.IsPartial && (found < 0 || addedBytes == int.MaxValue)) leaf.UseWhole();
        return found < 0 ? null : leaf.Use(found)[found];

        bool Suffices(nint part, ReadOnlySpan<byte> wanted)
        {
            if (addedBytes == int.MaxValue || !IsPartialWith(part, wanted)) return false;
            if (addedBytes is not { } bytes) return true;
            Block partial = LeafLink.BlockOf(part);
            BlockRecord record = partial[BlockSearch.Find(partial, wanted, Fingerprint(wanted))];
            FirstDues first = above.Inner.IsNone ? FirstDuesOf(tree) : above.Inner[above.Child].DuesBelow;
            return TakesPut(partial, record, first, replaces ? bytes : bytes + record.ValueLength, due: ulong.MaxValue);
        }
    }

    /// <summary>Loads the leaves of some items, from a key on.</summary>
    public void LoadItems(int tree, ReadOnlySpan<byte> key, long count, ref Loads loads)
    {
        var span = new LeafSpan { Records = count, Bytes = pager.Sizes.ReadBytes / 2 };
        if (roots[tree] != 0) LoadSpan(ref roots[tree], default, 0, key, ref span, ref loads);
        loads.IsIncomplete |= span.Bytes <= 0;
    }

    /// <summary>Loads the records of a tree from a key on. Returns the bytes that are left for the next tree.</summary>
    /// <param name="tree">The tree.</param>
    /// <param name="key">The first key.</param>
    /// <param name="bytes">The length of the records to load.</param>
    /// <param name="withValues">True to load large values, too, as far as their leaves are in memory.</param>
    /// <param name="loads">Takes the reads.</param>
    public long LoadFrom(int tree, ReadOnlySpan<byte> key, long bytes, bool withValues, ref Loads loads)
    {
        var span = new LeafSpan { Records = long.MaxValue, Bytes = bytes, HasValues = withValues && pager.Values.Exist };
        if (roots[tree] != 0) LoadSpan(ref roots[tree], default, 0, key, ref span, ref loads);
        return span.Bytes;
    }

    /// <summary>Loads the records of a tree from a key on, as far as they begin with a prefix, and a span lasts.</summary>
    public void LoadPrefix(int tree, ReadOnlySpan<byte> key, ReadOnlySpan<byte> prefix, ref LeafSpan span, ref Loads loads)
    {
        if (roots[tree] != 0) LoadSpan(ref roots[tree], default, 0, key, ref span, ref loads, prefix);
    }

    /// <summary>Returns true if a link leads to a whole block now. Otherwise that is being read.</summary>
    private bool TryOpen(ref nint link, ref Loads loads)
    {
        if (LeafLink.IsWhole(link)) return true;
        if (!pager.Load(LeafLink.PlaceOf(LeafLink.CopyOf(link)), ref loads) || loads.IsGuess || loads.IsScattered) return false;
        Fault(ref link);
        return true;
    }

    private ref nint LinkTo(int tree, ReadOnlySpan<byte> key, out (Block Inner, int Child) above)
    {
        above = default;
        ref nint link = ref roots[tree];
        while (link != 0 && LeafLink.IsWhole(link) && LeafLink.BlockOf(link) is { Level: > 0 } inner)
        {
            above = (inner, BlockSearch.ChildFor(inner, key));
            link = ref inner[above.Child].Link;
        }

        return ref link;
    }

    private void LoadSpan(
        ref nint link, Block parent, int child, ReadOnlySpan<byte> from, ref LeafSpan span, ref Loads loads,
        ReadOnlySpan<byte> prefix = default)
    {
        if (!LeafLink.IsWhole(link) && !parent.IsNone && !from.IsEmpty) ReadNeighbors(parent, child, StepAt(parent, child));
        if (!TryOpen(ref link, ref loads))
        {
            bool isCounted = from.IsEmpty && !parent.IsNone && Trees.IsOfItems(parent.Slot);
            span.Records -= isCounted ? parent[child].Below : from.IsEmpty ? LikelyKeysOfLeaf : 1;
            span.Bytes -= from.IsEmpty ? LeafLink.PlaceOf(LeafLink.CopyOf(link)).Bytes : 0;
            return;
        }

        Block block = LeafLink.BlockOf(link);
        if (block.Level > 0)
        {
            for (int i = BlockSearch.ChildFor(block, from); !span.IsOver && !loads.IsCut; from = default)
            {
                LoadSpan(ref block[i].Link, block, i, from, ref span, ref loads, prefix);
                if (++i == block.Count || !block[i].Key.StartsWith(prefix)) break;
            }

            return;
        }

        RetireCopy(block);
        int first = from.IsEmpty ? 0 : BlockSearch.LowerBound(block, from), end = prefix.IsEmpty ? block.Count : first;
        while (end < block.Count && block[end].Key.StartsWith(prefix)) end++;
        for (int i = first; span.HasValues && i < end && i - first < span.Records && !span.IsOver; i++)
        {
            pager.Values.Load(block[i], ref loads);
            span.Bytes -= block[i].OutsideBytes;
        }

        span.Records -= end - first;
        span.Bytes -= (long)block.Used * (end - first) / block.Count;
    }

    /// <summary>The records and the bytes that are still to be loaded.</summary>
    public struct LeafSpan
    {
        public long Records;
        public long Bytes;
        public bool HasValues;

        public readonly bool IsOver => Records <= 0 || Bytes <= 0;
    }
}
