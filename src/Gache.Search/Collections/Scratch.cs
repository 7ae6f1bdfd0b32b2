using System.Runtime.CompilerServices;

namespace Gache.Search.Collections;

/// <summary>A growing buffer that is used again for each document. It does not keep the space of an unusually large one.</summary>
internal sealed class Scratch<T> where T : unmanaged
{
    private const int MaxKeptLength = 32 * 1024;

    private T[] items = [];

    public int Length { get; private set; }

    public Span<T> Span => items.AsSpan(0, Length);

    public ref T this[int at] => ref items[at];

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<T> Slice(int start, int length) => items.AsSpan(start, length);

    /// <summary>Returns the items that were added since the buffer had this length.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<T> From(int start) => items.AsSpan(start, Length - start);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Add(T item)
    {
        if (Length == items.Length) Grow(1);
        items[Length++] = item;
    }

    public void Add(ReadOnlySpan<T> more) => more.CopyTo(Extend(more.Length));

    /// <summary>Appends space with any content, and returns it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<T> Extend(int count)
    {
        int start = Length;
        if (start + count > items.Length) Grow(count);
        Length = start + count;
        return items.AsSpan(start, count);
    }

    public void Clear()
    {
        Length = 0;
        if (items.Length > MaxKeptLength) items = [];
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Grow(int count) => Array.Resize(ref items, Math.Max(Length + count, items.Length * 2));
}
