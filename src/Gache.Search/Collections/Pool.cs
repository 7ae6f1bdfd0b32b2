using System.Numerics;
using System.Runtime.CompilerServices;

namespace Gache.Search.Collections;

/// <summary>
/// Holds structs under stable ids. It grows by pages, and frees empty ones. A full page is in the large object heap, as in
/// <see cref="Cells"/>. A page doubles until it is full, so a reference to an item is valid only until the next addition.
/// </summary>
internal sealed class Pool<T> where T : struct
{
    private const int PageShift = 13;
    private const int PageSize = 1 << PageShift;
    private const int PageWords = PageSize / 64;

    private readonly Stack<int> pagesWithSpace = new();
    private T[]?[] pages = [];
    private int[] counts = [];
    private ulong[] usedBits = [];

    public int Count { get; private set; }

    /// <summary>Gets a bound above all ids. It never falls.</summary>
    public int IdLimit { get; private set; }

    /// <summary>Gets the size of the present items. Free places do not count, because new items take them first.</summary>
    public long Bytes => (long)Count * Unsafe.SizeOf<T>();

    public ref T this[int id]
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => ref pages[id >> PageShift]![id & (PageSize - 1)];
    }

    public bool Has(int id) => (uint)id < (uint)IdLimit && (usedBits[id / 64] & (1UL << id)) != 0;

    public int Add(T item)
    {
        if (pagesWithSpace.Count == 0) AddPage();
        int page = pagesWithSpace.Peek(), id = Count == IdLimit ? Count : FirstFreeIn(page);
        int length = pages[page]?.Length ?? 0;
        if (id % PageSize == length) Array.Resize(ref pages[page], Math.Max(1, 2 * length));
        usedBits[id / 64] |= 1UL << id;
        if (++counts[page] == PageSize) pagesWithSpace.Pop();
        this[id] = item;
        IdLimit = Math.Max(IdLimit, id + 1);
        Count++;
        return id;
    }

    public void Remove(int id)
    {
        int page = id >> PageShift;
        if (counts[page] == PageSize) pagesWithSpace.Push(page);
        usedBits[id / 64] &= ~(1UL << id);
        this[id] = default;
        Count--;
        if (--counts[page] == 0) pages[page] = null;
    }

    private int FirstFreeIn(int page)
    {
        int word = (page * PageWords) + usedBits.AsSpan(page * PageWords, PageWords).IndexOfAnyExcept(ulong.MaxValue);
        return (64 * word) + BitOperations.TrailingZeroCount(~usedBits[word]);
    }

    private void AddPage()
    {
        int page = IdLimit >> PageShift;
        int capacity = (int)BitOperations.RoundUpToPowerOf2((uint)page + 1);
        Array.Resize(ref pages, capacity);
        Array.Resize(ref counts, capacity);
        Array.Resize(ref usedBits, capacity * PageWords);
        pagesWithSpace.Push(page);
    }
}
