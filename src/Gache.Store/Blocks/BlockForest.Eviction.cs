using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Gache.Store.Paging;
using Gache.Store.Slots;

namespace Gache.Store.Blocks;

/// <summary>Lets leaves and their large values leave memory, as <see cref="PagerClock"/> asks.</summary>
internal sealed unsafe partial class BlockForest
{
    /// <summary>A longer key may be outside its block. The copy on disk would then keep its address for longer than it lives.</summary>
    private const int MaxPartialKeyBytes = 512;

    private const int EvictedInTurn = 32;
    private const int PassedInTurn = 512;

    private int[]? handPath; // the child on each level
    private int handTree;
    private (int Evicted, int Passed) turn;
    private bool isRegistered;

    /// <summary>True if the hot records of a cold leaf of keys may stay in memory. Keys are hashed, so hot ones are no neighbors.</summary>
    public bool TakesPartialLeaves { get; init; }

    /// <summary>Fills the places of freed blocks, and evicts nothing.</summary>
    public void SettleBlocks()
    {
        if (completed.Count > 0)
        {
            foreach (nint partial in completed) blocks.Discard(LeafLink.BlockOf(partial));
            completed.Clear();
        }

        blocks.Settle(this);
    }

    /// <summary>Moves the hand over some leaves, in the order of trees and keys. Returns false at the end of a lap.</summary>
    public bool Sweep()
    {
        (turn, handPath) = (default, handPath ?? new int[BlockPath.MaxLevels]);
        for (int tree; (tree = NextFilled(handTree, Trees.Count)) < Trees.Count; handTree = tree + 1)
        {
            if (tree != handTree) Array.Clear(handPath);
            handTree = tree;
            if (Trees.IsOfIdempotency(tree)) tree = Trees.ItemsOf(0) - 1;
            else if (!SweepBelow(ref roots[tree])) break;
        }

        bool goesOn = NextFilled(handTree, Trees.Count) < Trees.Count;
        if (!goesOn) handTree = 0;
        SettleBlocks();
        return goesOn;
    }

    /// <summary>Lets a leaf keep only the records that it should.</summary>
    /// <param name="note">The leaf.</param>
    /// <param name="isTrial">True if it was just read. Records that came with it must be used again before the hand comes.</param>
    public void Reduce(in LeafNote note, bool isTrial)
    {
        ref nint link = ref LinkTo(note.Tree, note.Key, out _);
        if (link == 0 || LeafLink.IsCold(link) || LeafLink.IsWhole(link) != isTrial) return;
        ref uint used = ref LeafLink.BlockOf(link).Used32;
        if (note.IsPassed) used &= note.Kept;
        if (!isTrial) Reduce(ref link, used | note.Kept, used);
        else if ((used & Block.WholeBit) == 0) Reduce(ref link, Admit(LeafLink.BlockOf(link), note.Kept), used & note.Kept);
        else if (!note.IsSecondTrial)
        {
            // The use for which the leaf was read says nothing. It stays whole only if another one follows.
            used &= ~Block.WholeBit;
            pager.Clock.BeginTrial(note with { IsSecondTrial = true });
        }

        SettleBlocks();
    }

    /// <summary>Returns the records that stay after a trial. Most cold keys are read once, so only a second miss admits a key.</summary>
    /// <remarks>A written key stays at once, because a read often follows. So does the record of a large value, which is small.</remarks>
    private uint Admit(Block leaf, uint kept)
    {
        if (!TakesPartialLeaves || !Trees.IsOfKeys(leaf.Slot)) return leaf.Used32 | kept;
        uint admitted = 0;
        for (int i = 0; i < leaf.Count; i++)
        {
            bool isCandidate = leaf.IsUsed(i) && (kept & Block.BitOf(i)) == 0;
            if (isCandidate && (leaf.IsChanged(i) || leaf[i].IsLarge || !pager.Misses.Add(leaf[i].Key))) admitted |= Block.BitOf(i);
        }

        return kept | admitted;
    }

    /// <summary>Returns false if the turn has ended before the last leaf below a link.</summary>
    private bool SweepBelow(ref nint link)
    {
        Block block = LeafLink.IsCold(link) ? default : LeafLink.BlockOf(link);
        if (block.IsNone || block.Level == 0)
        {
            if (++turn.Passed > PassedInTurn || turn.Evicted == EvictedInTurn) return false;
            if (block.IsNone) return true;
            uint used = block.Used32;
            if (pager.Clock.WantsMore && Reduce(ref link, used, used: 0)) turn.Evicted++;
            else if (!pager.Clock.WantsMore)
            {
                block.Used32 = used; // the next turn begins here
                return false;
            }

            return true;
        }

        BlockRecords entries = block.Records;
        for (ref int i = ref handPath![block.Level]; i < block.Count; i++)
            if (!SweepBelow(ref entries[i].Link)) return false;

        handPath[block.Level] = 0;
        return true;
    }

    /// <summary>Lets some records of a leaf stay in memory, or none. Returns false if the leaf stays as it is.</summary>
    /// <param name="link">The link to the leaf.</param>
    /// <param name="keep">A bit for each record that stays.</param>
    /// <param name="used">The bits of those that count as used afterwards.</param>
    private bool Reduce(ref nint link, uint keep, uint used)
    {
        Block leaf = LeafLink.BlockOf(link);
        leaf.Used32 = used;
        if (!TryWrapValues(leaf, keep) || pager.Clock.SparesLeaves) return false;
        if ((keep & Block.WholeBit) != 0 || (keep != 0 && !(TakesPartialLeaves && Trees.IsOfKeys(leaf.Slot)))) return false;
        (int count, int bytes) = (0, Block.HeadBytes);
        for (int i = 0; keep != 0 && i < leaf.Count; i++)
        {
            if ((keep & Block.BitOf(i)) == 0) continue;
            if (leaf[i].Key.Length > MaxPartialKeyBytes) return false;
            (count, bytes) = (count + 1, bytes + Block.IndexBytes + leaf[i].Length);
        }

        bool savesLittle = count == leaf.Count || (!leaf.IsPartial && count > 0 && bytes > leaf.Used / 4 * 3);
        if (savesLittle || count > Block.MaxPartialRecords || !(leaf.IsPartial ? TryMerge(link, keep) : TryCopy(leaf))) return false;
        if (!handle.IsAllocated) handle = new GCHandle<BlockForest>(this);
        (link, ColdBytes) = (count == 0 ? leaf.Copy : LeafLink.To(KeepPart(leaf, keep, bytes)), ColdBytes + leaf.Capacity);
        if (count > 0) ColdBytes -= LeafLink.BlockOf(link).Capacity;
        NoteStubs(leaf, areOnDisk: true);
        leaf.Copy = 0;
        blocks.Discard(leaf);
        return true;
    }

    /// <summary>Gives stubs to the large values of all records that do not stay. Returns false if one still lacks it.</summary>
    private bool TryWrapValues(Block leaf, uint keep)
    {
        BlockRecords records = leaf.Records;
        for (int i = 0; i < leaf.Count; i++)
        {
            if (!records[i].IsLarge || records[i].Large.IsStub || (keep & Block.BitOf(i)) != 0) continue;
            if (!pager.Clock.MovesValues || !pager.Clock.WantsMore || !pager.Values.TryWrap(leaf.Slot, records[i])) return false;
            leaf.MarkChanged(i);
        }

        return true;
    }

    private Block KeepPart(Block leaf, uint keep, int bytes)
    {
        Block partial = blocks.Allocate(leaf.Slot, 0, bytes);
        for (int i = 0; i < leaf.Count; i++)
        {
            if ((keep & Block.BitOf(i)) == 0) continue;
            if (leaf.IsUsed(i)) partial.Use(partial.Count);
            if (leaf.IsChanged(i)) partial.MarkChanged(partial.Count);
            partial.Append(leaf, i, i + 1);
        }

        (partial.Copy, partial.WholeBytes) = (leaf.Copy, leaf.IsPartial ? leaf.WholeBytes : (ushort)leaf.Used);
        return partial;
    }

    /// <summary>Makes sure that the disk has a whole leaf as it is.</summary>
    private bool TryCopy(Block leaf) => (leaf.Copy != 0 && leaf.Changed == 0) || TryWrite(leaf, owner: leaf);

    /// <summary>Makes sure that the disk has the records of a partial leaf that do not stay.</summary>
    [SkipLocalsInit]
    private bool TryMerge(nint link, uint keep)
    {
        Block partial = LeafLink.BlockOf(link);
        if ((partial.Changed & ~keep) == 0) return true;
        var loads = new Loads(isGuess: false);
        if (!pager.Load(LeafLink.PlaceOf(partial.Copy), ref loads))
        {
            pager.Clock.AwaitMerge(new LeafNote(this, partial.Slot, partial.First.Key.ToArray(), keep), loads.Awaited!);
            return false;
        }

        byte* buffer = stackalloc byte[BlockSizes.MaxBytes];
        var whole = new Block(buffer);
        int capacity = ReadWhole(link, whole, out _);
        if (!TryWrite(whole, partial, Math.Max(capacity, whole.Used))) return false;
        ColdBytes += BlockSizes.CapacityOf(BlockSizes.ClassOf(Math.Max(capacity, whole.Used))) - capacity;
        return true;
    }

    /// <summary>Writes a whole leaf, and gives the copy to the block that stands for it.</summary>
    private bool TryWrite(Block whole, Block owner, int? capacity = null)
    {
        nint copy = LeafImages.TryWrite(pager, whole, capacity ?? whole.Capacity);
        if (copy == 0) return false;
        if (owner.Copy != 0) pager.Free(LeafLink.PlaceOf(owner.Copy));
        (owner.Copy, owner.Changed) = (copy, 0);
        return true;
    }

    /// <summary>Ends a change of a forest whose leaves may leave memory.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void TrimAfterChange()
    {
        if (!isRegistered) pager.Clock.Add(this);
        isRegistered = true;
        if (pager.LeafBytes > pager.Clock.MaxLeafBytes) pager.Clock.TrimWithinChange(this);
    }

    /// <summary>Frees the places of all leaves.</summary>
    private void LeavePager()
    {
        for (int tree = 0; handle.IsAllocated && !pager.IsClearing && (tree = NextFilled(tree, Trees.Count)) < Trees.Count; tree++)
            FreePlaces(roots[tree]);

        if (isRegistered) pager.Clock.Remove(this);
        if (handle.IsAllocated) handle.Dispose();
        completed.Clear();
        (ColdBytes, handTree, handle, isRegistered, stubsOnDisk) = (0, 0, default, false, null);
    }

    private void FreePlaces(nint link)
    {
        if (LeafLink.IsWhole(link) && LeafLink.BlockOf(link) is { Level: > 0 } inner)
        {
            for (int i = 0; i < inner.Count; i++) FreePlaces(inner[i].Link);
        }
        else if (LeafLink.CopyOf(link) is not 0 and nint copy) pager.Free(LeafLink.PlaceOf(copy));
    }
}
