using Gache.Primitives;

namespace Gache.Redis.Tracking;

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

    private UnreportedChanges Unreported => field ??= new();

    /// <summary>Tracks a key after a read. Invalidates it at once if a later change may have passed while the read ran.</summary>
    /// <param name="reader">The client.</param>
    /// <param name="key">The key.</param>
    /// <param name="revision">The read has seen all changes up to this revision.</param>
    /// <param name="skipsOwnChanges">True if the client's own changes so far are no reason to drop the reply.</param>
    public void Add(Tracker reader, ReadOnlySpan<byte> key, ulong revision, bool skipsOwnChanges)
    {
        ulong hash = HashOf(key);
        (long Sequence, ulong Revision) last = RecentOf(hash);
        bool isStale = Math.Max(gapSequence, reader.GapSequence) > reader.Began
            || (last.Sequence > reader.Began && last.Revision > revision);
        (ulong Revision, int OwnChanges) read = (revision, 0);
        if (skipsOwnChanges && Unreported.CountFor(reader, hash) is { } own) (isStale, read) = (false, own.Count > 0 ? own : read);
        if (Planted.Is(PlantedFault.ChangeDuringReadMissed)) isStale = false;
        if (!isStale && Find(key) is { } known && reader.Reads.ContainsKey(known.Value))
        {
            byAge.Remove(known); // the revision stays: the client may still have the reply to its earlier read
            byAge.AddLast(known);
        }
        else if (isStale || !TryAdd(reader, key, read))
        {
            Remove(reader, key);
            invalidate(reader, key.ToArray());
        }
    }

    /// <summary>Takes a leader's report of a change. Invalidates the key for the clients that have not seen it.</summary>
    public void Reported(ReadOnlySpan<byte> key, ulong revision)
    {
        ulong hash = HashOf(key);
        Changed(key, hash, revision, mayBeOwn: true);
        Unreported.AddReport(hash, revision, Sequence);
    }

    /// <summary>Invalidates a key that a client of this node has changed, before the leader reports that.</summary>
    /// <param name="writer">The client; null if the leader may report no change.</param>
    /// <param name="key">The key.</param>
    /// <param name="revision">The shard's revision before the call.</param>
    public void ChangedBy(Tracker? writer, ReadOnlySpan<byte> key, ulong revision)
    {
        ulong hash = HashOf(key);
        Changed(key, hash, revision + 1, mayBeOwn: false);
        if (writer is not null) Unreported.AddOwn(writer, hash, revision);
    }

    /// <summary>Notes that changes may have been missed, for the reads that are running.</summary>
    public void NoteGap() => Unreported.NoteGap(gapSequence = ++Sequence);

    /// <summary>Does the same for one client.</summary>
    public void NoteGap(Tracker reader) => reader.GapSequence = ++Sequence;

    /// <summary>Queues an invalidation of the keys that each client has read last. They stay in the table.</summary>
    public void NameLatestReads()
    {
        for (LinkedListNode<TrackedKey>? node = byAge.Last; node is not null; node = node.Previous)
        {
            foreach (Tracker reader in node.Value.Readers)
                if (reader.Pending.IsSmall) invalidate(reader, node.Value.Key);
        }
    }

    /// <summary>Invalidates the oldest keys until at most so many are left.</summary>
    public void Shrink(long count)
    {
        while (keys.Count > count) Invalidate(byAge.First!.Value, ulong.MaxValue, mayBeOwn: false);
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

    /// <summary>The hash is the same in every process, so that a seed of the simulation repeats itself.</summary>
    private static ulong HashOf(ReadOnlySpan<byte> key) => System.IO.Hashing.XxHash3.HashToUInt64(key);

    private void Changed(ReadOnlySpan<byte> key, ulong hash, ulong revision, bool mayBeOwn)
    {
        ref (long Sequence, ulong Revision) last = ref RecentOf(hash);
        last = (++Sequence, Math.Max(last.Revision, revision));
        if (Find(key) is { } found) Invalidate(found.Value, revision, mayBeOwn);
    }

    private bool TryAdd(Tracker reader, ReadOnlySpan<byte> key, (ulong Revision, int OwnChanges) read)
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
        reader.Reads.Add(node.Value, read);
        Items++;
        return true;
    }

    private void Invalidate(TrackedKey key, ulong revision, bool mayBeOwn)
    {
        for (int i = key.Readers.Count - 1; i >= 0; i--)
        {
            (ulong readAt, int ownChanges) = key.Readers[i].Reads[key];
            if (readAt >= revision) continue;
            if (mayBeOwn && ownChanges > 0)
            {
                key.Readers[i].Reads[key] = (readAt, ownChanges - 1);
                continue;
            }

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

    private ref (long Sequence, ulong Revision) RecentOf(ulong hash) =>
        ref (recent ??= new (long, ulong)[RecentBuckets])[hash % RecentBuckets];
}

/// <summary>A key with the clients that may have it in their caches.</summary>
internal sealed class TrackedKey(byte[] key)
{
    /// <summary>The stored key.</summary>
    public byte[] Key => key;

    /// <summary>The clients.</summary>
    public List<Tracker> Readers { get; } = new(1);
}
