namespace Gache.Search.Collections;

/// <summary>
/// Gives each name a stable id. An entry is one array that begins with the name, and two integers for the owner.
/// The table uses extendible hashing: a full segment splits alone, so no insertion rehashes more than one segment.
/// </summary>
internal sealed class NameTable
{
    private const int MinSlots = 8;
    private const int MaxSlots = 2048;

    /// <summary>An array's header and padding, and two slots, since segments are about half full.</summary>
    private const int OverheadBytes = 28 + 16;

    private readonly Pool<Entry> entries = new();
    private Segment[] directory = [new Segment(MinSlots, 0)];
    private long contentBytes;

    public int Count => entries.Count;

    public int IdLimit => entries.IdLimit;

    public long Bytes => entries.Bytes + contentBytes + ((long)Count * OverheadBytes);

    public ref Entry this[int id] => ref entries[id];

    public bool Has(int id) => entries.Has(id);

    /// <summary>Returns the id of a name, or -1.</summary>
    public int Find(ReadOnlySpan<byte> name)
    {
        uint hash = HashOf(name);
        Segment segment = SegmentOf(hash);
        for (int at = segment.Home(hash); segment.Slots[at].IsUsed; at = segment.After(at))
        {
            Slot slot = segment.Slots[at];
            if (slot.Hash == hash && entries[slot.Id].Name.SequenceEqual(name)) return slot.Id;
        }

        return -1;
    }

    /// <summary>Adds a name that the table lacks. The caller must give it a content before the next search.</summary>
    public int Add(ReadOnlySpan<byte> name)
    {
        uint hash = HashOf(name);
        while (SegmentOf(hash).IsFull) Grow(hash);
        int id = entries.Add(new Entry { Content = [], NameLength = name.Length, Head = -1 });
        SegmentOf(hash).Add(new Slot(hash, id));
        return id;
    }

    public void SetContent(int id, byte[] content)
    {
        contentBytes += content.Length - entries[id].Content.Length;
        entries[id].Content = content;
    }

    public void Remove(int id)
    {
        uint hash = HashOf(entries[id].Name);
        SegmentOf(hash).Remove(new Slot(hash, id));
        contentBytes -= entries[id].Content.Length;
        entries.Remove(id);
    }

    private static uint HashOf(ReadOnlySpan<byte> name) => Math.Max(1, (uint)BytesComparer.Hash(name));

    private Segment SegmentOf(uint hash) => directory[hash & (uint)(directory.Length - 1)];

    private void Grow(uint hash)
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
        for (int at = (int)(hash & (bit - 1)); at < directory.Length; at += bit) directory[at] = (at & bit) == 0 ? low : high;
        foreach (Slot slot in full.Slots)
        {
            if (slot.IsUsed) SegmentOf(slot.Hash).Add(slot);
        }
    }

    internal struct Entry
    {
        public byte[] Content;
        public int NameLength;

        /// <summary>For a term, its first posting, or -1.</summary>
        public int Head;

        /// <summary>For a term, its number of documents. For a document, its number of words.</summary>
        public int Count;

        public readonly ReadOnlySpan<byte> Name => Content.AsSpan(0, NameLength);
    }

    private readonly record struct Slot(uint Hash, int Id)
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

        public int Home(uint hash) => (int)(((long)hash * Slots.Length) >> 32);

        public int After(int at) => (at + 1) & (Slots.Length - 1);

        public void Add(Slot slot)
        {
            int at = Home(slot.Hash);
            while (Slots[at].IsUsed) at = After(at);
            Slots[at] = slot;
            count++;
        }

        public void Remove(Slot slot)
        {
            int gap = Home(slot.Hash);
            while (Slots[gap] != slot) gap = After(gap);

            // A later slot moves into the gap if a search for it would otherwise stop there.
            int mask = Slots.Length - 1;
            for (int at = After(gap); Slots[at].IsUsed; at = After(at))
            {
                if (((at - Home(Slots[at].Hash)) & mask) < ((at - gap) & mask)) continue;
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
            {
                if (slot.IsUsed) Add(slot);
            }
        }
    }
}
