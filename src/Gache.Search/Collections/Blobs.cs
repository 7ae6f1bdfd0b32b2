using System.Runtime.InteropServices;

namespace Gache.Search.Collections;

/// <summary>The place of a byte string in <see cref="Blobs"/>. It has no reference, so the garbage collector does not visit it.</summary>
internal readonly record struct Blob(int SizeClass, int Cell, int Length);

/// <summary>
/// Holds the byte strings that a query keeps, in <see cref="Cells"/> of about their size. As objects of their own, the garbage collector
/// would copy them again and again, and stop the node meanwhile (P18). A string does not change until it is freed.
/// </summary>
internal sealed class Blobs
{
    private SizeClass[] classes = [];

    /// <summary>Gets the size of all cells, including freed ones.</summary>
    public long Bytes { get; private set; }

    public Span<byte> this[Blob blob] => classes[blob.SizeClass].Cells![blob.Cell][..blob.Length];

    public ArraySegment<byte> SegmentOf(Blob blob) => classes[blob.SizeClass].Cells!.SegmentOf(blob.Cell)[..blob.Length];

    /// <summary>Adds a string, which may come in two pieces.</summary>
    public Blob Add(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second = default)
    {
        int length = first.Length + second.Length;
        (int number, int cellBytes) = Cells.SizeClassOf(Math.Max(1, length));
        if (number >= classes.Length) Array.Resize(ref classes, number + 1);
        ref SizeClass sizeClass = ref classes[number];
        Cells cells = sizeClass.Cells ??= new Cells(cellBytes);
        int cell;
        if (sizeClass.FreeCount > 0)
        {
            cell = sizeClass.FirstFree;
            sizeClass.FirstFree = MemoryMarshal.Read<int>(cells[cell]);
            sizeClass.FreeCount--;
        }
        else
        {
            cell = cells.Add();
            Bytes += cellBytes;
        }

        first.CopyTo(cells[cell]);
        second.CopyTo(cells[cell][first.Length..]);
        return new Blob(number, cell, length);
    }

    public void Free(Blob blob)
    {
        ref SizeClass sizeClass = ref classes[blob.SizeClass];
        MemoryMarshal.Write(sizeClass.Cells![blob.Cell], sizeClass.FirstFree);
        sizeClass.FirstFree = blob.Cell;
        sizeClass.FreeCount++;
    }

    /// <summary>The cells of one size. Each free cell begins with the number of the next one.</summary>
    private struct SizeClass
    {
        public Cells? Cells;
        public int FirstFree;
        public int FreeCount;
    }
}
