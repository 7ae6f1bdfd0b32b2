using System.Numerics;
using System.Runtime.CompilerServices;

namespace Gache.Search.Collections;

/// <summary>Holds structs under stable ids. It grows by small pages, so it never copies its items, and it frees empty pages.</summary>
internal sealed class Pool<T> where T : struct
{
    private const int PageShift = 7;
    private const int PageSize = 1 << PageShift;

    private readonly Stack<int> pagesWithSpace = new();
    private T[]?[] pages = [];
    private UInt128[] usedBits = [];

    /// <summary>The last freed page. Without it, adding and removing one item could allocate a page each time.</summary>
    private T[]? spare;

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

    public bool Has(int id) => (uint)id < (uint)IdLimit && (usedBits[id >> PageShift] & BitOf(id)) != UInt128.Zero;

    public int Add(T item)
    {
        if (pagesWithSpace.Count == 0) AddPage();
        int page = pagesWithSpace.Peek();
        if (pages[page] is null)
        {
            pages[page] = spare ?? new T[PageSize];
            spare = null;
        }

        int id = (page << PageShift) + (int)UInt128.TrailingZeroCount(~usedBits[page]);
        usedBits[page] |= BitOf(id);
        if (usedBits[page] == UInt128.MaxValue) pagesWithSpace.Pop();
        this[id] = item;
        IdLimit = Math.Max(IdLimit, id + 1);
        Count++;
        return id;
    }

    public void Remove(int id)
    {
        int page = id >> PageShift;
        if (usedBits[page] == UInt128.MaxValue) pagesWithSpace.Push(page);
        usedBits[page] &= ~BitOf(id);
        this[id] = default;
        Count--;
        if (usedBits[page] != UInt128.Zero) return;
        spare = pages[page];
        pages[page] = null;
    }

    private static UInt128 BitOf(int id) => UInt128.One << (id & (PageSize - 1));

    private void AddPage()
    {
        int page = IdLimit >> PageShift;
        int capacity = (int)BitOperations.RoundUpToPowerOf2((uint)page + 1);
        Array.Resize(ref pages, capacity);
        Array.Resize(ref usedBits, capacity);
        pagesWithSpace.Push(page);
    }
}
