using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Gache.Search.Collections;

/// <summary>
/// Gives each name a stable id. An entry has a content that begins with the name, and two integers for the owner.
/// A content lies behind its id in a cell of about its size. Any change of the table may move it.
/// The table uses extendible hashing: a full segment splits alone, so no insertion rehashes more than one segment.
/// </summary>
internal sealed class NameTable
{
    /// <summary>A processor can wait for about this many cache misses at once.</summary>
    public const int MaxPrefetched = 16;

    private const int IdBytes = sizeof(int);
    private const int MinSlots = 8;

    /// <summary>A segment of this size is in the large object heap, so the garbage collector does not copy it.</summary>
    private const int MaxSlots = 8192;

    /// <summary>Two slots, since segments are about half full.</summary>
    private const int OverheadBytes = 24;

    private readonly Pool<Entry> entries = new();
    private Segment[] directory = [new Segment(MinSlots, 0)];
    private Cells?[] sizeClasses = [];
    private long contentBytes;
    private long nameBytes;

    public int Count => entries.Count;

    public int IdLimit => entries.IdLimit;

    public long Bytes => entries.Bytes + contentBytes + ((long)Count * OverheadBytes);

    /// <summary>Gets the bytes that the table would have if each content were only its name.</summary>
    public long BytesOfNames => Bytes - contentBytes + nameBytes;

    public ref Entry this[int id] => ref entries[id];

    /// <summary>Returns the first multiple of four that is behind the name in a content.</summary>
    public static int RestAt(in Entry entry) => (entry.NameLength + 3) & ~3;

    public bool Has(int id) => entries.Has(id);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ArraySegment<byte> ContentOf(in Entry entry) => sizeClasses[entry.SizeClass]!.SegmentOf(entry.Cell, skipped: IdBytes);

    /// <summary>Returns a content from <see cref="RestAt"/> on.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<byte> RestOf(in Entry entry) => sizeClasses[entry.SizeClass]![entry.Cell][(IdBytes + RestAt(entry))..];

    public ReadOnlySpan<byte> NameOf(int id) => NameOf(entries[id]);

    /// <summary>Returns the id of a name, or -1.</summary>
    public int Find(ReadOnlySpan<byte> name) => Find(name, BytesComparer.Hash(name));

    /// <summary>Does the same for a caller that has the name's hash. A short name costs one cache miss, and a longer one three.</summary>
    public int Find(ReadOnlySpan<byte> name, ulong hash)
    {
        Slot[] slots = SegmentOf(hash).Slots;
        for (int at = Segment.Home(slots, hash); slots[at].IsUsed; at = Segment.After(slots, at))
        {
            if (slots[at].Hash != hash) continue;
            if (name.Length <= BytesComparer.MaxExactBytes || NameOf(slots[at].Id).SequenceEqual(name)) return slots[at].Id;
        }

        return -1;
    }

    /// <summary>Asks the processor for the slot of a hash. That is all that a short name needs.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Prefetch(ulong hash)
    {
        Slot[] slots = SegmentOf(hash).Slots;
        CacheLines.Prefetch(slots, Segment.Home(slots, hash));
    }

    /// <summary>Reads the start of some contents into the processor's cache. In loops this short, the cache misses overlap.</summary>
    public void Prefetch(ReadOnlySpan<int> ids)
    {
        foreach (int id in ids) CacheLines.Prefetch(ref entries[id].Cell);
        foreach (int id in ids)
        {
            ref Entry entry = ref entries[id];
            Cells cells = sizeClasses[entry.SizeClass]!;
            cells.Prefetch(entry.Cell, Math.Min(2 * cells.Size, 4 * CacheLines.Bytes));
        }
    }

    /// <summary>Reads the contents of up to <see cref="MaxPrefetched"/> names into the cache, given their hashes.</summary>
    public void Prefetch(ReadOnlySpan<ulong> hashes)
    {
        foreach (ulong hash in hashes) Prefetch(hash);
        Span<int> ids = stackalloc int[MaxPrefetched];
        int count = 0;
        foreach (ulong hash in hashes)
            if (SegmentOf(hash).FirstWith(hash) is { IsUsed: true } slot) ids[count++] = slot.Id;

        Prefetch(ids[..count]);
    }

    /// <summary>Adds a name that the table lacks.</summary>
    public int Add(ReadOnlySpan<byte> name)
    {
        ulong hash = BytesComparer.Hash(name);
        while (SegmentOf(hash).IsFull) Grow(hash);
        int id = entries.Add(new Entry { NameLength = name.Length });
        Place(id, name, name.Length);
        nameBytes += SizeClassOf(name.Length).CellBytes;
        SegmentOf(hash).Add(new Slot(hash, id));
        return id;
    }

    /// <summary>Gives a content at least this length. Only its name is kept.</summary>
    public void Resize(int id, int length)
    {
        if (SizeClassOf(length).Number != entries[id].SizeClass) Free(Move(id, length));
    }

    /// <summary>Gives a name a new content of at least this length. The old one stays readable until it is freed.</summary>
    /// <returns>The old entry. Pass it to <see cref="Free"/> before any other change.</returns>
    public Entry Move(int id, int length)
    {
        Entry old = entries[id];
        Place(id, NameOf(old), length);
        return old;
    }

    public void Free(Entry old)
    {
        Cells cells = sizeClasses[old.SizeClass]!;
        if (cells.RemoveAt(old.Cell)) entries[MemoryMarshal.Read<int>(cells[old.Cell])].Cell = old.Cell;
        contentBytes -= cells.Size;
    }

    public void Remove(int id)
    {
        ulong hash = BytesComparer.Hash(NameOf(id));
        SegmentOf(hash).Remove(new Slot(hash, id));
        nameBytes -= SizeClassOf(entries[id].NameLength).CellBytes;
        Free(entries[id]);
        entries.Remove(id);
    }

    private static (int Number, int CellBytes) SizeClassOf(int length) => Cells.SizeClassOf(IdBytes + length);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Segment SegmentOf(ulong hash) => directory[(int)hash & (directory.Length - 1)];

    private ReadOnlySpan<byte> NameOf(in Entry entry) => ContentOf(entry).AsSpan(0, entry.NameLength);

    private void Place(int id, ReadOnlySpan<byte> name, int length)
    {
        (int number, int cellBytes) = SizeClassOf(length);
        if (number >= sizeClasses.Length) Array.Resize(ref sizeClasses, number + 1);
        Cells cells = sizeClasses[number] ??= new Cells(cellBytes);
        int cell = cells.Add();
        MemoryMarshal.Write(cells[cell], id);
        name.CopyTo(cells[cell][IdBytes..]);
        entries[id] = entries[id] with { SizeClass = number, Cell = cell };
        contentBytes += cellBytes;
    }

    private void Grow(ulong hash)
    {
        Segment full = SegmentOf(hash);
        if (full.Slots.Length < MaxSlots)
        {
            full.Resize(full.Slots.Length * 2);
            return;
        }

        int bit = 1 << full.Depth;
        if (bit == directory.Length) directory = [.. directory, .. directory];
        var low = new Segment(MaxSlots, full.Depth + 1);
        var high = new Segment(MaxSlots, full.Depth + 1);
        for (int at = (int)hash & (bit - 1); at < directory.Length; at += bit) directory[at] = (at & bit) == 0 ? low : high;
        foreach (Slot slot in full.Slots)
            if (slot.IsUsed) SegmentOf(slot.Hash).Add(slot);
    }

    internal struct Entry
    {
        public int SizeClass;
        public int Cell;
        public int NameLength;

        /// <summary>For a term, its only document. With several, the words of their bitmap, or 0 if they are in a table.</summary>
        public int Head;

        /// <summary>For a term, its number of documents. For a document, its number of words.</summary>
        public int Count;
    }

    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private readonly record struct Slot(ulong Hash, int Id)
    {
        public bool IsUsed => Hash != 0;
    }

    /// <summary>A table with linear probing. The low bits of a hash choose the segment, and the high bits choose the slot.</summary>
    private sealed class Segment(int capacity, int depth)
    {
        private int count;

        public Slot[] Slots { get; private set; } = new Slot[capacity];

        public int Depth => depth;

        public bool IsFull => count * 4 >= Slots.Length * 3;

        public static int Home(Slot[] slots, ulong hash) => (int)(((hash >> 32) * (uint)slots.Length) >> 32);

        public static int After(Slot[] slots, int at) => (at + 1) & (slots.Length - 1);

        /// <summary>Returns the first slot with a hash, or an unused one.</summary>
        public Slot FirstWith(ulong hash)
        {
            int at = Home(Slots, hash);
            while (Slots[at].IsUsed && Slots[at].Hash != hash) at = After(Slots, at);
            return Slots[at];
        }

        public void Add(Slot slot)
        {
            int at = Home(Slots, slot.Hash);
            while (Slots[at].IsUsed) at = After(Slots, at);
            Slots[at] = slot;
            count++;
        }

        public void Remove(Slot slot)
        {
            int gap = Home(Slots, slot.Hash);
            while (Slots[gap] != slot) gap = After(Slots, gap);

            // A later slot moves into the gap if a search for it would otherwise stop there.
            int mask = Slots.Length - 1;
            for (int at = After(Slots, gap); Slots[at].IsUsed; at = After(Slots, at))
            {
                if (((at - Home(Slots, Slots[at].Hash)) & mask) < ((at - gap) & mask)) continue;
                Slots[gap] = Slots[at];
                gap = at;
            }

            Slots[gap] = default;
            count--;
            if (Slots.Length > MinSlots && count * 8 < Slots.Length) Resize(Slots.Length / 2);
        }

        public void Resize(int length)
        {
            Slot[] old = Slots;
            Slots = new Slot[length];
            count = 0;
            foreach (Slot slot in old)
                if (slot.IsUsed) Add(slot);
        }
    }
}
