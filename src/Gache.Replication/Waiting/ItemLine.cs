namespace Gache.Replication.Waiting;

/// <summary>The commands that wait for the same items of one key. It is a binary heap, with the oldest command on top.</summary>
internal sealed class ItemLine(byte[] key, byte[] question)
{
    private (ItemWait Wait, int Index)[] heap = [];

    public byte[] Key => key;

    public byte[] Question => question;

    public int Slot { get; } = Store.Slots.Slot.Of(key);

    /// <summary>The number of commands.</summary>
    public int Count { get; private set; }

    /// <summary>The oldest command, with the index of this key among its own.</summary>
    public (ItemWait Wait, int Index) First => heap[0];

    /// <summary>The number of the wait that was added last. A command that names a key twice stands in its line once.</summary>
    public long LastAdded { get; private set; }

    /// <summary>The number of commands that were woken, and have not tried yet.</summary>
    public int Turns { get; set; }

    /// <summary>The number of turns in a row that ended without a try.</summary>
    public int Misses { get; set; }

    public bool IsDue { get; set; }

    /// <summary>Adds a command for its key with this index.</summary>
    public void Add(ItemWait wait, int index)
    {
        if (Count == heap.Length) Array.Resize(ref heap, Math.Max(1, 2 * Count));
        (LastAdded, wait.Lines[index]) = (wait.Number, this);
        Settle((wait, index), Count++);
    }

    /// <summary>Removes the command at a position of the heap.</summary>
    public void RemoveAt(int position)
    {
        (ItemWait, int) last = heap[--Count];
        heap[Count] = default;
        if (position < Count) Settle(last, position);
        if (Count < heap.Length / 4) Array.Resize(ref heap, heap.Length / 2);
    }

    /// <summary>Empties the line, and returns its commands.</summary>
    public IEnumerable<ItemWait> TakeAll()
    {
        IEnumerable<ItemWait> all = heap.Take(Count).Select(static one => one.Wait);
        (heap, Count) = ([], 0);
        return all;
    }

    private static bool IsOlder(ItemWait a, ItemWait b) => a.Arrival < b.Arrival || (a.Arrival == b.Arrival && a.Number < b.Number);

    /// <summary>Moves a free position up or down until a command belongs there, and puts it there.</summary>
    private void Settle((ItemWait Wait, int Index) one, int free)
    {
        for (int parent; free > 0 && IsOlder(one.Wait, heap[parent = (free - 1) / 2].Wait); free = parent) Put(heap[parent], free);
        for (int child; (child = (2 * free) + 1) < Count; free = child)
        {
            if (child + 1 < Count && IsOlder(heap[child + 1].Wait, heap[child].Wait)) child++;
            if (!IsOlder(heap[child].Wait, one.Wait)) break;
            Put(heap[child], free);
        }

        Put(one, free);
    }

    private void Put((ItemWait Wait, int Index) one, int position) => (heap[position], one.Wait.Positions[one.Index]) = (one, position);
}
