using System.Runtime.InteropServices;

namespace Gache.Store.Memory;

/// <summary>
/// Allocates the memory for slabs of values and for very large values. Freed memory goes back to the system. Not thread-safe.
/// </summary>
/// <remarks>The last few freed chunks are kept, so that a value that replaces another needs no new pages.</remarks>
internal sealed unsafe class ValueChunks
{
    private const int MostSpares = 64;
    private const long LeastSpareBytes = 2 << 20;

    private readonly List<(nint Address, int Bytes)> spares = []; // the oldest first
    private long usedBytes;
    private long spareBytes;

    /// <summary>The memory of all chunks, with the spare ones, in bytes.</summary>
    public long Bytes => usedBytes + spareBytes;

    public byte* Take(int bytes)
    {
        usedBytes += bytes;
        for (int i = spares.Count - 1; i >= 0; i--)
            if (spares[i].Bytes == bytes) return RemoveSpare(i);

        return (byte*)NativeMemory.Alloc((nuint)bytes);
    }

    public void Return(byte* address, int bytes)
    {
        usedBytes -= bytes;
        spareBytes += bytes;
        spares.Add(((nint)address, bytes));

        // A rehearsal frees a whole batch of values, also in a small store. The last value frees all, because nobody disposes this.
        long mostBytes = usedBytes == 0 ? 0 : Math.Max(Math.Min(bytes, usedBytes), LeastSpareBytes + (usedBytes / 64));
        while (spares.Count > MostSpares || spareBytes > mostBytes)
        {
            int length = spares[0].Bytes;
            byte* oldest = RemoveSpare(0);
            Pages.Discard(oldest, length); // malloc would keep the pages, and only smaller chunks could use them
            NativeMemory.Free(oldest);
        }
    }

    private byte* RemoveSpare(int index)
    {
        (nint address, int bytes) = spares[index];
        spares.RemoveAt(index);
        spareBytes -= bytes;
        return (byte*)address;
    }
}
