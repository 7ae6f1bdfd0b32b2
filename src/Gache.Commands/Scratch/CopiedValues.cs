using Gache.Store.Effects;

namespace Gache.Commands.Scratch;

/// <summary>A list of byte strings in shared chunks. An object for each would make the collector pause the whole node.</summary>
/// <param name="keys">Counts the work, and measures the memory.</param>
internal sealed class CopiedValues(Keyspace keys)
{
    private const int MinChunkBytes = 128;

    /// <summary>Chunks of this size are large objects, which the collector does not copy from generation to generation.</summary>
    private const int MaxChunkBytes = 256 * 1024;

    private const int WorkOfValue = 128;

    private readonly List<byte[]> chunks = [];
    private readonly ChunkedList<(int Chunk, int At, int Length)> places = new();
    private int used; // of the last chunk

    /// <summary>The number of values.</summary>
    public int Count => places.Count;

    /// <summary>Returns a value. It stays valid.</summary>
    public ReadOnlySpan<byte> this[int index]
    {
        get
        {
            (int chunk, int at, int length) = places[index];
            return chunks[chunk].AsSpan(at, length);
        }
    }

    /// <summary>Appends a copy, and returns its index. The copy is empty if the command is refused.</summary>
    public int Add(ReadOnlySpan<byte> value)
    {
        keys.Spend(WorkOfValue + (4L * value.Length));
        if (keys.IsRefused || (value.Length > MaxChunkBytes && !keys.MayAllocate(value.Length))) value = default;
        if (chunks.Count == 0 || value.Length > chunks[^1].Length - used)
        {
            int size = chunks.Count == 0 ? MinChunkBytes : (int)Math.Min(MaxChunkBytes, 2L * chunks[^1].Length);
            chunks.Add(new byte[value.Length > MaxChunkBytes / 8 ? value.Length : Math.Max(size, value.Length)]);
            used = 0;
        }

        value.CopyTo(chunks[^1].AsSpan(used));
        places.Add((chunks.Count - 1, used, value.Length));
        used += value.Length;
        return Count - 1;
    }

    /// <summary>Compares two values by their bytes, and counts the work.</summary>
    public int Compare(int one, int other)
    {
        ReadOnlySpan<byte> value = this[one];
        keys.Spend(value.Length / 4);
        return value.SequenceCompareTo(this[other]);
    }
}
