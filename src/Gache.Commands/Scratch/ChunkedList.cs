namespace Gache.Commands.Scratch;

/// <summary>A list that grows in small pieces. So a command's memory is measured in between, and never doubles at once.</summary>
internal sealed class ChunkedList<T>
    where T : unmanaged
{
    private const int ChunkItems = 1_024;

    private T[] first = [];
    private List<T[]>? further;

    /// <summary>The number of items.</summary>
    public int Count { get; private set; }

    /// <summary>Returns an item. The reference is valid until the next <see cref="Add"/>.</summary>
    public ref T this[int index] => ref index < ChunkItems ? ref first[index] : ref further![(index / ChunkItems) - 1][index % ChunkItems];

    /// <summary>Appends an item.</summary>
    public void Add(T item)
    {
        if (Count > 0 && Count % ChunkItems == 0) (further ??= []).Add(new T[ChunkItems]);
        else if (Count == first.Length) Array.Resize(ref first, Math.Max(4, 4 * Count));
        this[Count++] = item;
    }
}
