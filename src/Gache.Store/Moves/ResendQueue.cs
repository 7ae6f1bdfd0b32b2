using Gache.Primitives;

namespace Gache.Store.Moves;

/// <summary>The keys of the records that an export must read again, in the order of their changes.</summary>
/// <remarks>
/// The first keys are in a set, so a hot key is queued once. One command may change millions of records, and the export must survive
/// that. So all further keys are packed into pages, where each takes little more than its bytes.
/// </remarks>
internal sealed class ResendQueue
{
    private const int MaxSetKeys = 65_536;
    private const int MaxSetBytes = 8 << 20;
    private const int PageBytes = 32 * 1024;

    private readonly HashSet<byte[]> set = new(ByteKeys.Instance);
    private readonly Queue<byte[]> order = new(); // the keys of the set
    private readonly Queue<byte[]> pages = new();
    private readonly ByteWriter lastPage = new();
    private int setBytes;

    /// <summary>The number of keys.</summary>
    public long Count { get; private set; }

    /// <summary>The size of the keys, in bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>True if more keys wait than the set holds.</summary>
    public bool HasOverflowed => Count > set.Count;

    /// <summary>The first keys. There is at least one, unless the queue is empty.</summary>
    public IEnumerable<byte[]> First => order;

    /// <summary>Adds a key. Returns false if it is known to be queued already.</summary>
    public bool Add(ReadOnlySpan<byte> key)
    {
        if (set.GetAlternateLookup<ReadOnlySpan<byte>>().Contains(key)) return false;
        if (HasOverflowed || set.Count >= MaxSetKeys || setBytes >= MaxSetBytes) Pack(key);
        else AddToSet(key);
        (Count, Bytes) = (Count + 1, Bytes + key.Length);
        return true;
    }

    /// <summary>Returns the first key.</summary>
    public byte[] Peek() => order.Peek();

    /// <summary>Removes the first key.</summary>
    public void Dequeue()
    {
        byte[] key = order.Dequeue();
        set.Remove(key);
        (Count, Bytes, setBytes) = (Count - 1, Bytes - key.Length, setBytes - key.Length);
        while (HasOverflowed && set.Count < MaxSetKeys / 2 && setBytes < MaxSetBytes / 2) UnpackPage();
    }

    /// <summary>Removes all keys.</summary>
    public void Clear()
    {
        set.Clear();
        order.Clear();
        pages.Clear();
        lastPage.Clear();
        (Count, Bytes, setBytes) = (0, 0, 0);
    }

    private void AddToSet(ReadOnlySpan<byte> key)
    {
        byte[] kept = key.ToArray();
        set.Add(kept);
        order.Enqueue(kept);
        setBytes += kept.Length;
    }

    private void Pack(ReadOnlySpan<byte> key)
    {
        lastPage.WriteBlob(key);
        if (lastPage.Length >= PageBytes) EndPage();
    }

    private void EndPage()
    {
        pages.Enqueue(lastPage.Written.ToArray());
        lastPage.Clear();
    }

    private void UnpackPage()
    {
        if (pages.Count == 0) EndPage();
        var reader = new ByteReader(pages.Dequeue());
        while (reader.Remaining > 0)
        {
            ReadOnlySpan<byte> key = reader.ReadBlob();
            if (set.GetAlternateLookup<ReadOnlySpan<byte>>().Contains(key)) (Count, Bytes) = (Count - 1, Bytes - key.Length);
            else AddToSet(key);
        }
    }
}
