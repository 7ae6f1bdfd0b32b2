using Gache.Primitives;

namespace Gache.Node.Tracking;

/// <summary>The stored keys that clients have read and may have cached. The <see cref="TrackingHub"/>'s lock guards it.</summary>
/// <param name="budget">Limits the memory. The keys that were read longest ago are invalidated to keep it (P10).</param>
/// <param name="invalidate">Queues an invalidation.</param>
internal sealed class TrackedKeys(ByteBudget budget, Action<Tracker, byte[]> invalidate)
{
    private const int BytesOfKey = 256;
    private const int BytesOfReader = 80;
    private const int RecentBuckets = 16 * 1024;

    private readonly Dictionary<byte[], LinkedListNode<TrackedKey>> keys = new(ByteKeys.Instance);
    private readonly LinkedList<TrackedKey> byAge = [];
    private (long Sequence, ulong Revision)[]? recent; // the latest change, and the highest revision, of the keys with a hash
    private long gapSequence;

    /// <summary>Rises with each change and each gap.</summary>
    public long Sequence { get; private set; }

    /// <summary>The number of keys.</summary>
    public int Count => keys.Count;

    /// <summary>The number of pairs of a key and a client.</summary>
    public long Items { get; private set; }

    /// <summary>Tracks a key after a read. Invalidates it at once if a later change may have passed while the read ran.</summary>
    /// <param name="reader">The client.</param>
    /// <param name="key">The key.</param>
    /// <param name="revision">The read has seen all changes up to this revision.</param>
    /// <param name="began">The <see cref="Sequence"/> before the read began.</param>
    public void Add(Tracker reader, ReadOnlySpan<byte> key, ulong revision, long began)
    {
        (long Sequence, ulong Revision) last = RecentOf(key);
        bool isStale = gapSequence > began || (last.Sequence > began && last.Revision > revision);
        if (Planted.Is(PlantedFault.ChangeDuringReadMissed)) isStale = false;
        if (!isStale && Find(key) is { } known && reader.Reads.ContainsKey(known.Value))
        {
            byAge.Remove(known); // the revision stays: the client may still have the reply to its earlier read
            byAge.AddLast(known);
        }
        else if (isStale || !TryAdd(reader, key, revision))
        {
            Remove(reader, key);
            invalidate(reader, key.ToArray());
        }
    }

    /// <summary>Invalidates a key for the clients that have read it before a revision.</summary>
    public void Changed(ReadOnlySpan<byte> key, ulong revision)
    {
        ref (long Sequence, ulong Revision) last = ref RecentOf(key);
        last = (++Sequence, Math.Max(last.Revision, revision));
        if (Find(key) is { } found) Invalidate(found.Value, revision);
    }

    /// <summary>Notes that changes may have been missed, for the reads that are running.</summary>
    public void NoteGap() => gapSequence = ++Sequence;

    /// <summary>Invalidates the oldest keys until at most so many are left.</summary>
    public void Shrink(long count)
    {
        while (keys.Count > count) Invalidate(byAge.First!.Value, ulong.MaxValue);
    }

    /// <summary>Forgets that a client has read a key. Returns false if it has not.</summary>
    public bool Remove(Tracker reader, ReadOnlySpan<byte> key)
    {
        if (Find(key)?.Value is not { } found || !reader.Reads.ContainsKey(found)) return false;
        RemoveAt(found, found.Readers.IndexOf(reader));
        return true;
    }

    /// <summary>Forgets all that a client has read.</summary>
    public void Remove(Tracker reader)
    {
        foreach (TrackedKey key in reader.Reads.Keys.ToArray()) RemoveAt(key, key.Readers.IndexOf(reader));
    }

    private static void TrimIfSparse<TKey, TValue>(Dictionary<TKey, TValue> map)
        where TKey : notnull
    {
        if (map.Capacity > 64 + (4L * map.Count)) map.TrimExcess();
    }

    private bool TryAdd(Tracker reader, ReadOnlySpan<byte> key, ulong revision)
    {
        while (!budget.TryTake(BytesOfKey + key.Length + BytesOfReader))
        {
            if (keys.Count == 0) return false;
            Shrink(keys.Count - 1);
        }

        if (Find(key) is { } node)
        {
            budget.Return(BytesOfKey + key.Length);
            byAge.Remove(node);
        }
        else
        {
            node = new(new TrackedKey(key.ToArray()));
            keys.Add(node.Value.Key, node);
        }

        byAge.AddLast(node);
        node.Value.Readers.Add(reader);
        reader.Reads.Add(node.Value, revision);
        Items++;
        return true;
    }

    private void Invalidate(TrackedKey key, ulong revision)
    {
        for (int i = key.Readers.Count - 1; i >= 0; i--)
        {
            if (key.Readers[i].Reads[key] >= revision) continue;
            invalidate(key.Readers[i], key.Key);
            RemoveAt(key, i);
        }
    }

    private void RemoveAt(TrackedKey key, int reader)
    {
        key.Readers[reader].Reads.Remove(key);
        TrimIfSparse(key.Readers[reader].Reads);
        key.Readers.RemoveAt(reader);
        Items--;
        budget.Return(BytesOfReader);
        if (key.Readers.Count > 0 || !keys.Remove(key.Key, out LinkedListNode<TrackedKey>? node)) return;
        byAge.Remove(node);
        TrimIfSparse(keys);
        budget.Return(BytesOfKey + key.Key.Length);
    }

    private LinkedListNode<TrackedKey>? Find(ReadOnlySpan<byte> key) =>
        keys.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out LinkedListNode<TrackedKey>? node) ? node : null;

    /// <summary>The hash is the same in every process, so that a seed of the simulation repeats itself.</summary>
    private ref (long Sequence, ulong Revision) RecentOf(ReadOnlySpan<byte> key) =>
        ref (recent ??= new (long, ulong)[RecentBuckets])[System.IO.Hashing.XxHash3.HashToUInt64(key) % RecentBuckets];
}

/// <summary>A key with the clients that may have it in their caches.</summary>
internal sealed class TrackedKey(byte[] key)
{
    /// <summary>The stored key.</summary>
    public byte[] Key => key;

    /// <summary>The clients.</summary>
    public List<Tracker> Readers { get; } = new(1);
}
