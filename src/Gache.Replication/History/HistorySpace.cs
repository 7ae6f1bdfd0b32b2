using System.Collections.Concurrent;

namespace Gache.Replication.History;

/// <summary>The data that the chunks of one history share: their memory, and the file for chunks that memory has no room for.</summary>
internal sealed class HistorySpace(HistoryFile? file)
{
    /// <summary>The usual length of a chunk, in bytes.</summary>
    public const int ChunkBytes = 256 * 1024;

    /// <summary>A batch of large values fills several chunks before the file frees one. New ones would cause full collections.</summary>
    private const int MaxSpares = 4;

    private readonly ConcurrentQueue<byte[]> spares = new();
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
        return size == ChunkBytes && spares.TryDequeue(out byte[]? spare) ? spare : GC.AllocateUninitializedArray<byte>(size);
    }

    /// <summary>Frees memory that has no readers any more.</summary>
    public void GiveBack(byte[] bytes)
    {
        Interlocked.Add(ref inMemory, -bytes.Length);
        if (bytes.Length == ChunkBytes && spares.Count < MaxSpares) spares.Enqueue(bytes);
    }

    public void NoteLoss() => Interlocked.Increment(ref losses);
}
