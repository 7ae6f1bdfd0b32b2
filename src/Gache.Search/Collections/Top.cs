namespace Gache.Search.Collections;

/// <summary>Keeps the items with the lowest keys, up to a limit of at least one. Keys and payloads are bytes, in large pages.</summary>
/// <remarks>The items form a binary heap with the highest key at its root. No item may be added after one was taken.</remarks>
internal sealed class Top(int limit)
{
    private readonly Blobs blobs = new();
    private readonly Pool<Item> items = new();

    /// <summary>The key of the root while the limit is reached. Most items are compared only with it.</summary>
    private ArraySegment<byte> bound;

    /// <summary>Gets the number of items that were not taken.</summary>
    public int Count { get; private set; }

    public bool IsFull => Count == limit;

    public long Bytes => blobs.Bytes + items.Bytes;

    /// <summary>Gets the key of the item that the next better one would replace.</summary>
    public ReadOnlySpan<byte> LastKey => KeyAt(0);

    public ReadOnlySpan<byte> LastPayload => PayloadAt(0).Span;

    /// <summary>Returns true if no item can get in whose key begins with these bytes.</summary>
    public bool Excludes(ReadOnlySpan<byte> start) => IsFull && start.SequenceCompareTo(bound) > 0;

    /// <summary>Adds an item that is not excluded. It replaces the last one if the limit is reached.</summary>
    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> payload)
    {
        if (IsFull) blobs.Free(items[0].Bytes);
        var item = new Item(blobs.Add(key, payload), key.Length);
        if (IsFull) Sink(item);
        else Append(item);
        if (IsFull) bound = blobs.SegmentOf(items[0].Bytes)[..items[0].KeyLength];
    }

    /// <summary>Takes the last item out. It stays readable at the position <see cref="Count"/>, so taking all items sorts them.</summary>
    public void TakeLast()
    {
        Item last = items[0];
        Sink(items[--Count]);
        items[Count] = last;
    }

    public ReadOnlySpan<byte> KeyAt(int position) => KeyOf(items[position]);

    public ReadOnlyMemory<byte> PayloadAt(int position) => blobs.SegmentOf(items[position].Bytes)[items[position].KeyLength..];

    private ReadOnlySpan<byte> KeyOf(Item item) => blobs[item.Bytes][..item.KeyLength];

    /// <summary>Puts an item at the end, and moves it up.</summary>
    private void Append(Item item)
    {
        ReadOnlySpan<byte> key = KeyOf(item);
        int at = items.Add(item);
        Count++;
        for (; at > 0 && KeyAt((at - 1) / 2).SequenceCompareTo(key) < 0; at = (at - 1) / 2) items[at] = items[(at - 1) / 2];
        items[at] = item;
    }

    /// <summary>Puts an item in place of the root, and moves it down.</summary>
    private void Sink(Item item)
    {
        ReadOnlySpan<byte> key = KeyOf(item);
        int at = 0;
        for (int child = 1; child < Count; child = (2 * at) + 1)
        {
            if (child + 1 < Count && KeyAt(child + 1).SequenceCompareTo(KeyAt(child)) > 0) child++;
            if (KeyAt(child).SequenceCompareTo(key) <= 0) break;
            items[at] = items[child];
            at = child;
        }

        items[at] = item;
    }

    private readonly record struct Item(Blob Bytes, int KeyLength);
}
