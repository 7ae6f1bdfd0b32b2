namespace Gache.Search.Collections;

/// <summary>A growing buffer that is used again for each document. It does not keep the space of an unusually large one.</summary>
internal sealed class Scratch<T> where T : unmanaged
{
    private const int MaxKeptLength = 32 * 1024;

    private T[] items = [];

    public int Length { get; private set; }

    public Span<T> Span => items.AsSpan(0, Length);

    public void Add(T item) => Extend(1)[0] = item;

    public void Add(ReadOnlySpan<T> more) => more.CopyTo(Extend(more.Length));

    /// <summary>Appends space with any content, and returns it.</summary>
    public Span<T> Extend(int count)
    {
        if (Length + count > items.Length) Array.Resize(ref items, Math.Max(Length + count, items.Length * 2));
        Length += count;
        return items.AsSpan(Length - count, count);
    }

    public void Clear()
    {
        Length = 0;
        if (items.Length > MaxKeptLength) items = [];
    }
}
