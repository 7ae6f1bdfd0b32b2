using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;
using Gache.Store.Slots;

namespace Gache.Store.Blocks;

internal sealed unsafe partial class BlockForest
{
    private const int CacheLineBytes = 64;
    private const int UsualLeafBytes = 3 * 1024;

    /// <summary>
    /// Reads the memory that is needed to find these keys, level by level for all keys together. So the processor waits for many reads at the same time.
    /// </summary>
    /// <param name="keys">The keys.</param>
    /// <param name="expected">One for each key that is not empty.</param>
    /// <param name="areWritten">True if the keys will be set. A new key moves most of its leaf, so then the whole leaf is read.</param>
    /// <returns>A number without meaning. The caller must store it, so that the compiler does not remove the reads.</returns>
    public int ReadAhead(ReadOnlySpan<ReadOnlyMemory<byte>> keys, Span<ExpectedKey> expected, bool areWritten)
    {
        foreach (ref ExpectedKey each in expected) each.Block = roots[each.Slot];
        for (bool isOnTheWay = true; isOnTheWay;)
        {
            isOnTheWay = false;
            foreach (ref ExpectedKey each in expected)
            {
                var block = new Block((byte*)each.Block);
                if (block.IsNone || block.Level == 0) continue;
                each.Block = (nint)block[BlockSearch.ChildFor(block, keys[each.Number].Span)].Child;
                isOnTheWay = true;
            }
        }

        int read = 0;
        foreach (ref ExpectedKey each in expected)
        {
            var leaf = new Block((byte*)each.Block);
            if (leaf.IsNone) continue;
            int likely = leaf.Fingerprints.IndexOf(Fingerprint(keys[each.Number].Span));
            if (likely >= 0)
            {
                ReadOnlySpan<byte> record = leaf[likely].Bytes;
                read += record[0] + record[^1];
            }
            else if (areWritten)
            {
                for (int at = 0; at < leaf.Capacity; at += CacheLineBytes) read += leaf.Address[at];
            }
        }

        return read;
    }

    /// <summary>Returns a child of an inner block. A leaf of items is asked for at once, or its search would wait line by line.</summary>
    /// <remarks>Nobody knows an item's key early enough for <see cref="ReadAhead"/>. A prefetch may pass the end of memory.</remarks>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Block Descend(Block inner, int i)
    {
        byte* child = inner[i].Child;
        if (Sse.IsSupported && inner.Level == 1 && Trees.IsOfItems(inner.Slot))
            for (int at = 0; at < UsualLeafBytes; at += CacheLineBytes) Sse.Prefetch0(child + at);

        return new Block(child);
    }
}
