using System.Numerics;
using System.Runtime.CompilerServices;

namespace Gache.Search.Collections;

/// <summary>
/// A list of byte strings of one size, side by side in pages. A full page is in the large object heap,
/// so the garbage collector neither visits nor copies the cells.
/// </summary>
internal sealed class Cells(int size)
{
    /// <summary>A page has a power of two of cells, and so more than half of this. Large objects begin at 85,000 bytes.</summary>
    private const int MaxPageBytes = 170_000;

    private readonly int pageShift = BitOperations.Log2((uint)(MaxPageBytes / size));
    private List<byte[]> pages = [];

    public int Count { get; private set; }

    public int Size => size;

    private int PageCells => 1 << pageShift;

    public Span<byte> this[int cell]
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => pages[cell >> pageShift].AsSpan((cell & (PageCells - 1)) * size, size);
    }

    /// <summary>Rounds a positive length up to a multiple of 8 bytes. Above 128 bytes, each doubling has eight sizes.</summary>
    public static (int Number, int CellBytes) SizeClassOf(int length)
    {
        int last = length - 1;
        int shift = Math.Max(3, BitOperations.Log2((uint)last) - 3);
        return (((shift - 3) * 8) + (last >> shift), ((last >> shift) + 1) << shift);
    }

    /// <summary>Returns a cell without some of its first bytes.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ArraySegment<byte> SegmentOf(int cell, int skipped = 0) =>
        new(pages[cell >> pageShift], ((cell & (PageCells - 1)) * size) + skipped, size - skipped);

    /// <summary>Asks the processor for some bytes from the start of a cell on.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Prefetch(int cell, int bytes) => CacheLines.Prefetch(pages[cell >> pageShift], (cell & (PageCells - 1)) * size, bytes);

    /// <summary>Returns a list with the present pages, for another thread. It may read nonsense from a cell that changes later.</summary>
    public Cells Share() => new(size) { pages = [.. pages], Count = Count };

    /// <summary>Appends a cell with any content, and returns its number.</summary>
    public int Add()
    {
        // The first page doubles until it is full, so that a small index stays small.
        if (Count == pages.Count << pageShift) pages.Add(new byte[Count == 0 ? size : PageCells * size]);
        else if (Count < PageCells && Count * size == pages[0].Length) pages[0] = [.. pages[0], .. pages[0]];
        return Count++;
    }

    /// <summary>Removes a cell. Returns true if the last cell has moved into its place.</summary>
    public bool RemoveAt(int cell)
    {
        this[--Count].CopyTo(this[cell]);

        // An empty page stays for a while, or adding and removing one cell could allocate a page each time.
        if (Count == 0) pages.Clear();
        else if (Count + (PageCells / 2) <= (pages.Count - 1) * PageCells) pages.RemoveAt(pages.Count - 1);
        else if (Count * 4L * size <= pages[0].Length) pages[0] = pages[0][..(pages[0].Length / 2)];
        return cell < Count;
    }
}
