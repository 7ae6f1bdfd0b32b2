using Gache.Store.Slots;

namespace Gache.Commands.Indexes;

/// <summary>The keys that a build has found, but not indexed yet. Each slot has them in byte order, in small pages.</summary>
/// <remarks>A hash set would need several times the memory, and would stop the replica's step whenever it grows.</remarks>
internal sealed class WaitingKeys
{
    private const int BytesOfPage = 160;

    private readonly Dictionary<int, SlotKeys> bySlot = [];
    private int firstSlot; // no lower slot has keys

    /// <summary>The number of keys.</summary>
    public long Count { get; private set; }

    /// <summary>The memory of the keys, in bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>Adds keys to a slot. They must be in byte order, and come after those that it has.</summary>
    public void Add(int slot, List<ReadOnlyMemory<byte>> names)
    {
        if (names.Count == 0) return;
        if (!bySlot.TryGetValue(slot, out SlotKeys? keys)) bySlot[slot] = keys = new SlotKeys();
        var page = new Page(names);
        keys.Pages.Add(page);
        keys.Count += names.Count;
        (Count, Bytes, firstSlot) = (Count + names.Count, Bytes + page.Bytes, Math.Min(firstSlot, slot));
    }

    /// <summary>Returns true if one of these slots has keys.</summary>
    public bool AreIn(SlotSet slots) => Count > 0 && bySlot.Keys.Any(slots.Contains);

    /// <summary>Returns the number of keys in some slots.</summary>
    public long CountIn(SlotSet slots) =>
        slots.Count == Slot.Count ? Count : bySlot.Where(one => slots.Contains(one.Key)).Sum(static one => one.Value.Count);

    /// <summary>Returns the next key to index. There must be one. It stays here until it is removed.</summary>
    public ReadOnlySpan<byte> First()
    {
        SlotKeys? keys;
        while (!bySlot.TryGetValue(firstSlot, out keys)) firstSlot++;
        while (true)
        {
            Page page = keys.Pages[^1];
            int at = Array.IndexOf(page.IsGone, false);
            if (at >= 0) return page[at];
            keys.Pages.RemoveAt(keys.Pages.Count - 1);
            Bytes -= page.Bytes;
        }
    }

    /// <summary>Lists the keys in the order of <see cref="First"/>.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Next()
    {
        for (int slot = firstSlot; slot < Slot.Count; slot++)
        {
            if (!bySlot.TryGetValue(slot, out SlotKeys? keys)) continue;
            for (int i = keys.Pages.Count - 1; i >= 0; i--)
            {
                for (int at = 0; at < keys.Pages[i].IsGone.Length; at++)
                    if (!keys.Pages[i].IsGone[at]) yield return keys.Pages[i][at].ToArray();
            }
        }
    }

    /// <summary>Removes a key, if it is here.</summary>
    public void Remove(int slot, ReadOnlySpan<byte> name)
    {
        if (!bySlot.TryGetValue(slot, out SlotKeys? keys) || !keys.TryRemove(name)) return;
        Count--;
        if (keys.Count == 0) Forget(slot);
    }

    /// <summary>Removes the keys of a slot.</summary>
    public void Forget(int slot)
    {
        if (!bySlot.Remove(slot, out SlotKeys? keys)) return;
        (Count, Bytes) = (Count - keys.Count, Bytes - keys.Pages.Sum(static page => page.Bytes));
        if (Count == 0) bySlot.TrimExcess();
    }

    private sealed class SlotKeys
    {
        public List<Page> Pages { get; } = [];

        public long Count { get; set; }

        public bool TryRemove(ReadOnlySpan<byte> name)
        {
            int low = 0; // the last page that begins at or before the name
            for (int high = Pages.Count - 1; low < high;)
            {
                int middle = (low + high + 1) / 2;
                (low, high) = Pages[middle][0].SequenceCompareTo(name) <= 0 ? (middle, high) : (low, middle - 1);
            }

            Page page = Pages[low];
            for (int at = 0; at < page.IsGone.Length; at++)
            {
                if (page.IsGone[at] || !page[at].SequenceEqual(name)) continue;
                page.IsGone[at] = true;
                Count--;
                return true;
            }

            return false;
        }
    }

    private sealed class Page
    {
        private readonly byte[] names;
        private readonly int[] starts;

        public Page(List<ReadOnlyMemory<byte>> keys)
        {
            (names, starts, IsGone) = (new byte[keys.Sum(static key => key.Length)], new int[keys.Count + 1], new bool[keys.Count]);
            for (int i = 0; i < keys.Count; i++)
            {
                keys[i].Span.CopyTo(names.AsSpan(starts[i]));
                starts[i + 1] = starts[i] + keys[i].Length;
            }
        }

        public bool[] IsGone { get; }

        public long Bytes => BytesOfPage + names.Length + ((sizeof(int) + sizeof(bool)) * IsGone.Length);

        public ReadOnlySpan<byte> this[int at] => names.AsSpan(starts[at]..starts[at + 1]);
    }
}
