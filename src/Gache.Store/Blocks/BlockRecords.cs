using System.Runtime.CompilerServices;

namespace Gache.Store.Blocks;

/// <summary>The records of a <see cref="Block"/> by their numbers, without a look at its head for each. Valid until it changes.</summary>
/// <param name="ends">The end of each record, counted from <paramref name="heap"/>.</param>
/// <param name="heap">The start of the first record.</param>
/// <param name="headBytes">The bytes before each key.</param>
internal readonly unsafe struct BlockRecords(byte* ends, byte* heap, int headBytes)
{
    public BlockRecord this[int i]
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get
        {
            int start = i == 0 ? 0 : Unsafe.ReadUnaligned<ushort>(ends + (2 * (i - 1)));
            return new BlockRecord(heap + start, Unsafe.ReadUnaligned<ushort>(ends + (2 * i)) - start, headBytes);
        }
    }

    /// <summary>Returns the flags that any record has, from the first up to the end.</summary>
    public int FlagsOf(int first, int end)
    {
        int flags = 0;
        for (int i = first; i < end; i++) flags |= this[i].Flags;
        return flags;
    }
}
