using System.Numerics;
using Gache.Search.Collections;
using Gache.Search.Schema;

namespace Gache.Search.Indexing;

/// <summary>
/// Holds the vectors of a field side by side in pages, without gaps. A section has a count, and the slots of the document's vectors.
/// Each write stamps its slot with a new version, so that a search can tell which distances of an earlier scan still hold.
/// </summary>
internal sealed class VectorIndex(Field definition, NameTable records) : FieldIndex
{
    /// <summary>A full page is in the large object heap, where the garbage collector does not copy it.</summary>
    private const int PageBytes = 256 * 1024;

    private readonly int size = definition.Space!.StoredBytes;
    private readonly int pageShift = BitOperations.Log2((uint)(PageBytes / definition.Space!.StoredBytes));
    private readonly List<byte[]> pages = [];
    private readonly List<Stamp[]> stamps = [];

    public int Count { get; private set; }

    public long Version { get; private set; }

    public override long Bytes => Count * (size + 16L);

    private int PageSlots => 1 << pageShift;

    public static Span<int> SlotsIn(Span<int> section) => section.IsEmpty ? [] : section[1..];

    public ref Stamp StampAt(int slot) => ref stamps[slot >> pageShift][slot & (PageSlots - 1)];

    public Span<byte> VectorAt(int slot) => pages[slot >> pageShift].AsSpan((slot & (PageSlots - 1)) * size, size);

    /// <summary>Returns the present pages, for another thread. It may read nonsense from a slot that is written later.</summary>
    public View TakeView() => new([.. pages], pageShift, size);

    public override void Replace(int document, Span<int> old, FieldValues values, Scratch<int> draft)
    {
        // A removal can move another vector of this document, and then changes its slot in the old section.
        Span<int> slots = SlotsIn(old);
        for (int i = slots.Length - 1; i >= values.Count; i--) RemoveAt(slots[i]);
        if (values.IsPresent) draft.Add(values.Count);
        for (int i = 0; i < values.Count; i++)
        {
            int slot = i < slots.Length ? slots[i] : AddSlot();
            if (i >= slots.Length || !values[i].SequenceEqual(VectorAt(slot))) Write(slot, document, i, values[i]);
            draft.Add(slot);
        }
    }

    private void Write(int slot, int document, int position, ReadOnlySpan<byte> vector)
    {
        vector.CopyTo(VectorAt(slot));
        StampAt(slot) = new Stamp(document, position, ++Version);
    }

    private int AddSlot()
    {
        if (Count == pages.Count << pageShift)
        {
            int slots = Count == 0 ? 1 : PageSlots;
            pages.Add(new byte[slots * size]);
            stamps.Add(new Stamp[slots]);
        }
        else if (Count < PageSlots && Count == stamps[0].Length)
        {
            // The first page doubles until it is full, so that a small index stays small.
            pages[0] = [.. pages[0], .. pages[0]];
            stamps[0] = [.. stamps[0], .. stamps[0]];
        }

        return Count++;
    }

    private void RemoveAt(int slot)
    {
        int last = --Count;
        if (slot != last)
        {
            Stamp moved = StampAt(last);
            Write(slot, moved.Document, moved.Position, VectorAt(last));
            SlotsIn(new Record(records[moved.Document]).Section(definition.Number))[moved.Position] = slot;
        }

        // An empty page stays until the one before it is empty, too.
        if (Count > (pages.Count - 2) * PageSlots) return;
        pages.RemoveAt(pages.Count - 1);
        stamps.RemoveAt(stamps.Count - 1);
    }

    /// <summary>Says which vector of which document a slot holds, and since which version.</summary>
    internal readonly record struct Stamp(int Document, int Position, long Version);

    internal sealed class View(byte[][] pages, int pageShift, int size)
    {
        public ReadOnlySpan<byte> this[int slot] => pages[slot >> pageShift].AsSpan((slot & ((1 << pageShift) - 1)) * size, size);
    }
}
