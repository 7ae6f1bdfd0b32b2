using Gache.Store.Memory;
using Slab = Gache.Store.Blocks.SlabPool.Slab;

namespace Gache.Store.Blocks;

/// <summary>All blocks of one size, as a stack over linked slabs. The allocator closes its gaps.</summary>
internal unsafe struct SlabStack
{
    private Slab* top;

    /// <summary>The number of places.</summary>
    public long Count { get; private set; }

    /// <summary>Adds a place at the end and returns it.</summary>
    public byte* Push(int blockBytes, SlabPool pool)
    {
        if (top == null || top->Count == PerSlab(blockBytes)) top = pool.Take(top);
        top->Count++;
        Count++;
        return Last(blockBytes);
    }

    /// <summary>Returns the last place, which <see cref="Pop"/> removes.</summary>
    public readonly byte* Last(int blockBytes) => (byte*)top + Slab.HeadBytes + (long)blockBytes * (top->Count - 1);

    /// <summary>Removes the last place.</summary>
    public void Pop(SlabPool pool)
    {
        Count--;
        if (--top->Count == 0) Drop(pool);
    }

    /// <summary>Returns the pages behind the last place to the system.</summary>
    public readonly void Trim(int blockBytes)
    {
        if (top == null) return;
        int usedBytes = Slab.HeadBytes + (blockBytes * top->Count);
        Pages.Discard((byte*)top + usedBytes, SlabPool.SlabBytes - usedBytes);
    }

    public void Clear(SlabPool pool)
    {
        while (top != null) Drop(pool);
        Count = 0;
    }

    private void Drop(SlabPool pool)
    {
        Slab* dropped = top;
        top = dropped->Below;
        pool.Return(dropped);
    }

    private static int PerSlab(int blockBytes) => (SlabPool.SlabBytes - Slab.HeadBytes) / blockBytes;
}
