using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Gache.Primitives;
using Gache.Store.Paging;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store.Blocks;

/// <summary>Brings leaves back into memory. No block moves for that. A <i>partial</i> leaf has some records of a cold leaf.</summary>
internal sealed unsafe partial class BlockForest
{
    private const int LeavesAhead = 32;

    private readonly Pager pager = ledger.Pager;
    private readonly List<nint> completed = []; // partial leaves; their records stay valid until Settle
    private GCHandle<BlockForest> handle;

    /// <summary>The part of <see cref="UsedBytes"/> that is only on disk.</summary>
    public long ColdBytes { get; private set; }

    /// <summary>Stands for this forest in a cursor, once a leaf has left memory. A reference would have each cursor cleared.</summary>
    public GCHandle<BlockForest> Handle => handle;

    /// <summary>Returns a child for a cursor. If it is cold, the next ones in the cursor's direction are read, too.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Block OpenNext(GCHandle<BlockForest> forest, Block inner, int i, int step) =>
        inner[i].Link is var link && LeafLink.IsWhole(link) ? new Block((byte*)link) : forest.Target.FaultInOrder(inner, i, step);

    /// <summary>Returns a whole child of an inner block.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Block Open(Block inner, int i) =>
        inner[i].Link is var link && LeafLink.IsWhole(link) ? new Block((byte*)link) : FaultChild(inner, i, key: default);

    /// <summary>Lets the record at the end of a path be replaced. A partial leaf is completed if that needs the other records.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public void PreparePut(ref BlockPath path, ReadOnlySpan<byte> key, int valueBytes, ulong due)
    {
        FirstDues first = path.RootLevel == 0 ? FirstDuesOf(path.Slot) : path.BlockAt(1)[path.IndexAt(1)].DuesBelow;
        if (path.Leaf.Copy == 0 || !TakesPut(path.Leaf, path.Record, first, valueBytes, due)) Seek(path.Slot, key, ref path);
    }

    /// <summary>Returns true if the whole leaf would neither split nor lose its first expiry.</summary>
    private static bool TakesPut(Block partial, BlockRecord record, FirstDues first, int valueBytes, ulong due)
    {
        int tailBytes = record.Key.Length + valueBytes > BlockRecord.InlineBytesMax ? sizeof(ulong) : valueBytes;
        int growth = tailBytes - record.Tail.Length + (due != 0 && !record.Expires ? sizeof(ulong) : 0);
        return partial.WholeBytes + growth <= BlockSizes.MaxBytes
            && (!record.Expires || due == record.Due || record.Due != first.Get(DueKinds.Of(record.Due)));
    }

    private static bool IsPartialWith(nint link, ReadOnlySpan<byte> key) =>
        !key.IsEmpty && !LeafLink.IsCold(link) && BlockSearch.Find(LeafLink.BlockOf(link), key, Fingerprint(key)) >= 0;

    /// <summary>Returns the root of a tree. With a key, it may be a partial leaf that has this key.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Block Root(int tree, ReadOnlySpan<byte> key)
    {
        BeginAccess(tree);
        return PresentRoot(tree, key);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Block PresentRoot(int tree, ReadOnlySpan<byte> key) =>
        roots[tree] is var link && LeafLink.IsWhole(link) ? new Block((byte*)link) : FaultRoot(tree, key);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private Block FaultRoot(int tree, ReadOnlySpan<byte> key) =>
        IsPartialWith(roots[tree], key) ? LeafLink.BlockOf(roots[tree]) : Fault(ref roots[tree]);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private Block FaultChild(Block inner, int i, ReadOnlySpan<byte> key) =>
        IsPartialWith(inner[i].Link, key) ? LeafLink.BlockOf(inner[i].Link) : FaultInOrder(inner, i, StepAt(inner, i));

    [MethodImpl(MethodImplOptions.NoInlining)]
    private Block FaultInOrder(Block inner, int i, int step)
    {
        ReadNeighbors(inner, i, step);
        return Fault(ref inner[i].Link);
    }

    /// <summary>Returns the direction in which single searches pass the leaves of items, as at the end of a queue; 0 for none.</summary>
    private int StepAt(Block inner, int i) => !Trees.IsOfItems(inner.Slot) ? 0
        : pager.Neighbors.Follow(ColdUnitAt(inner, i), ColdUnitAt(inner, i - 1), ColdUnitAt(inner, i + 1));

    private static long ColdUnitAt(Block inner, int i) =>
        (uint)i < inner.Count && LeafLink.IsCold(inner[i].Link) ? LeafLink.PlaceOf(inner[i].Link).Unit : 0;

    private void ReadNeighbors(Block inner, int i, int step)
    {
        var loads = new Loads(isGuess: true);
        for (int left = LeavesAhead; step != 0 && left > 0 && (uint)(i += step) < inner.Count && !loads.IsCut; left--)
            TryOpen(ref inner[i].Link, ref loads);
    }

    [SkipLocalsInit]
    private Block Fault(ref nint link)
    {
        byte* buffer = stackalloc byte[BlockSizes.MaxBytes];
        var whole = new Block(buffer);
        int capacity = ReadWhole(link, whole, out uint kept);
        Block leaf = blocks.Allocate(whole.Slot, 0, Math.Max(capacity, whole.Used));
        leaf.Append(whole, 0, whole.Count);
        (leaf.Copy, leaf.Used32, leaf.Changed) = (LeafLink.CopyOf(link), whole.Used32, whole.Changed);
        ColdBytes -= capacity;
        if (!LeafLink.IsCold(link))
        {
            Block partial = LeafLink.BlockOf(link);
            (partial.Copy, ColdBytes) = (0, ColdBytes + partial.Capacity);
            completed.Add(link);
        }

        link = (nint)leaf.Address;
        RetireCopy(leaf);
        NoteStubs(leaf, areOnDisk: false);
        pager.Clock.BeginTrial(new LeafNote(this, leaf.Slot, leaf.First.Key.ToArray(), kept, pager.IsPassed));
        return leaf;
    }

    private void RetireCopy(Block whole)
    {
        if (whole.Copy != 0 && pager.TryRetire(LeafLink.PlaceOf(whole.Copy))) whole.Copy = 0;
    }

    /// <summary>Reads a leaf that is not whole in memory, and puts in the records of a partial one.</summary>
    /// <param name="link">The link to the leaf.</param>
    /// <param name="whole">A buffer of the largest size.</param>
    /// <param name="kept">A bit for each record that was in memory.</param>
    /// <returns>The capacity that the leaf had when it was written.</returns>
    private int ReadWhole(nint link, Block whole, out uint kept)
    {
        int capacity = LeafImages.Read(pager, LeafLink.CopyOf(link), whole);
        (kept, uint used) = (0, 0);
        Block partial = LeafLink.IsCold(link) ? default : LeafLink.BlockOf(link);
        for (int pass = 0; pass < 2 && !partial.IsNone; pass++) // records that have shrunk go first, so that all fit
        {
            for (int i = 0; i < partial.Count; i++)
            {
                BlockRecord record = partial[i];
                int at = BlockSearch.Find(whole, record.Key, partial.Fingerprints[i]);
                Invariant.Holds(at >= 0, "a partial leaf has a key that its copy lacks");
                (kept, used) = (kept | Block.BitOf(at), used | (partial.IsUsed(i) ? Block.BitOf(at) : 0));
                if (Planted.Is(PlantedFault.PartialLeafChangeLost) && record.Length == whole[at].Length && !record.IsLarge) continue;
                if ((pass == 0 && record.Length > whole[at].Length) || record.Bytes.SequenceEqual(whole[at].Bytes)) continue;
                record.Bytes.CopyTo(whole.Resize(at, record.Length).Bytes);
            }
        }

        whole.Used32 = used;
        return capacity;
    }
}
