using System.Collections.Concurrent;

namespace Gache.Replication.History;

/// <summary>The data that the chunks of one history share: their memory, and the file for chunks that memory has no room for.</summary>
internal sealed class HistorySpace(HistoryFile? file)
{
    /// <summary>The usual length of a chunk, in bytes.</summary>
    public const int ChunkBytes = 256 * 1024;

    // A new chunk is a large object, and a few of those cause a full collection. Freed chunks stay in memory until then anyway.
    private readonly ConcurrentStack<WeakReference<byte[]>> freed = new();
    private long inMemory;
    private int losses;

    /// <summary>The file for older chunks, or null if all of them stay in memory.</summary>
    public HistoryFile? File => file;

    /// <summary>The memory that the chunks take, in bytes.</summary>
    public long InMemory => Interlocked.Read(ref inMemory);

    /// <summary>The number of chunks that could not be read back.</summary>
    public int Losses => Volatile.Read(ref losses);

    public byte[] Take(int size)
    {
        Interlocked.Add(ref inMemory, size);
        while (size == ChunkBytes && freed.TryPop(out WeakReference<byte[]>? chunk))
            if (chunk.TryGetTarget(out byte[]? bytes)) return bytes;

        return GC.AllocateUninitializedArray<byte>(size);
    }

    /// <summary>Frees memory that has no readers any more.</summary>
    public void GiveBack(byte[] bytes)
    {
        Interlocked.Add(ref inMemory, -bytes.Length);
        if (bytes.Length == ChunkBytes) freed.Push(new(bytes));
    }

    public void NoteLoss() => Interlocked.Increment(ref losses);
}
