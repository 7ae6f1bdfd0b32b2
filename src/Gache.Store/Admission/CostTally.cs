using System.Runtime.CompilerServices;
using Gache.Store.Backlogs;
using Gache.Store.Blocks;
using Gache.Store.Items;
using Gache.Store.Overflow;
using Gache.Store.Slots;

namespace Gache.Store.Admission;

/// <summary>Computes the cost of a rehearsed command from the records that it changes.</summary>
internal sealed class CostTally(KeyValueStore store)
{
    /// <summary>So many items of a dropped collection tell which share of it was in large values.</summary>
    private const int MaxSampledItems = 64;

    /// <summary>A collection with no more items is no backlog, but a marker, a job's log or the jobs in progress.</summary>
    private const int ShortQueueItems = 100;

    private WriteCost cost;
    private (int Keys, long Items, bool GrowsQueue, bool GrowsStream, bool IsOnlyForWorkers) listed;

    /// <summary>The limits of the rehearsal.</summary>
    public WriteLimits Limits { get; set => (field, IsOn) = (value, value.Backlog is not null || value.Indexed is not null); } =
        WriteLimits.None;

    /// <summary>True if the limits need to know of each changed key.</summary>
    public bool IsOn { get; private set; }

    /// <summary>Begins a command.</summary>
    public void Begin() => (cost, listed) = (default, default);

    /// <summary>Lets the command use a share of the reserve, unless it may use more already.</summary>
    public void Allow(ReserveShare share, bool movesJobs = false)
    {
        if (share > cost.Reserve) cost.Reserve = share;
        cost.MovesJobs |= movesJobs;
    }

    /// <summary>Notes that the command removes a key, even if it creates that key again.</summary>
    public void NoteRemoved(ReadOnlySpan<byte> key) => cost.IsOfWorker |= IsOn && IsListed(key);

    /// <summary>Notes the record that a key has before the command changes it. Give the result to <see cref="NoteNew"/>.</summary>
    public OldKey NoteOld(int slot, BlockRecord record) =>
        IsOn ? new(IsListed(record.Key) ? CountListed(slot, record, sign: -1).Count : 0, IndexedBytesOf(record)) : default;

    /// <summary>Notes the record of a changed key after the command; null if there is none. An expiry changes no value.</summary>
    public void NoteNew(int slot, ReadOnlySpan<byte> key, BlockRecord? record, OldKey old, bool hasNewValue)
    {
        long indexedBytes = record is { } indexed ? IndexedBytesOf(indexed) : 0;
        if (hasNewValue && old.IndexedBytes + indexedBytes > 0)
            cost.IndexedBytes = (cost.IndexedBytes ?? 0) + indexedBytes - old.IndexedBytes;

        if (!IsListed(key)) return;
        listed.Keys++;
        cost.ListedBytes ??= 0;
        cost.Expires |= record is { Expires: true };
        (ValueKind kind, long count) = record is { } now ? CountListed(slot, now, sign: 1) : default;
        cost.IsOfWorker |= count < old.Items && kind != ValueKind.Stream; // producers trim streams
        listed.IsOnlyForWorkers |= QueueLibraries.IsOnlyForWorkers(key, kind);
        if (count <= Math.Max(old.Items, ShortQueueItems)) return;
        listed.GrowsQueue |= kind is ValueKind.List or ValueKind.SortedSet;
        listed.GrowsStream |= kind is ValueKind.Stream;
    }

    /// <summary>Notes that an item of a key has changed its length. A missing one has the length 0.</summary>
    public void NoteItem(ReadOnlySpan<byte> key, int oldLength, int newLength)
    {
        int bytes = ColdValues.BytesThatMayLeave(newLength) - ColdValues.BytesThatMayLeave(oldLength);
        if (bytes != 0 && store.Cold.MayHold(key)) cost.OverflowBytes += bytes;
    }

    /// <summary>Notes the large values of a key's collection that is dropped. For one with many items, this is an estimate.</summary>
    [SkipLocalsInit]
    public void NoteDropped(int slot, ReadOnlySpan<byte> key, in CollectionHead head)
    {
        if (head.IsCompact || head.Bytes <= BlockRecord.InlineBytesMax || !store.Cold.MayHold(key)) return;
        Span<byte> prefix = ItemKeys.Prefix(head.Id, stackalloc byte[ItemKeys.MaxPrefixBytes]);
        Unsafe.SkipInit(out BlockCursor cursor);
        cursor.SeekFrom(store.Table.Blocks, Trees.ItemsOf(slot), prefix);
        (long sampledBytes, long largeBytes) = (0, 0);
        for (int left = MaxSampledItems; left > 0 && cursor.IsAtPrefix(prefix); left--, cursor.MoveNext())
        {
            sampledBytes += CollectionHead.BytesOfItem(cursor.Record.Key.Length, cursor.Record.ValueLength);
            largeBytes += ColdValues.BytesThatMayLeave(cursor.Record.ValueLength);
        }

        if (largeBytes > 0) cost.OverflowBytes -= (long)(largeBytes * (head.Bytes / (double)sampledBytes));
    }

    /// <summary>Returns the cost of the command.</summary>
    /// <param name="growthBytes">Its net growth of the state.</param>
    /// <param name="stores">False if it only removes keys.</param>
    /// <param name="mark">The mark of its connection; null if it has none.</param>
    /// <param name="markedBytes">The argument for <see cref="WorkerMark.Note"/>, if the command takes effect.</param>
    public WriteCost End(long growthBytes, bool stores, WorkerMark? mark, out int markedBytes)
    {
        (cost.Stores, cost.Bytes, markedBytes) = (stores, growthBytes - Math.Min(0, cost.OverflowBytes), 0);
        if (cost.ListedBytes is not { } listedBytes) return cost;
        long bytes = Math.Min(listedBytes, growthBytes); // a move from an unlisted key does not grow the store
        cost.ListedBytes = bytes;

        // A stream beside other keys is a log of events, and no queue.
        cost.LengthensQueue = listed.Items > 0 && (listed.GrowsQueue || (listed.GrowsStream && listed.Keys == 1));
        bool counts = bytes < 0 ? cost.IsOfWorker : !listed.IsOnlyForWorkers;
        if (counts && mark is not null) markedBytes = (int)Math.Clamp(bytes, -int.MaxValue, int.MaxValue);
        cost.IsOfWorker |= listed.IsOnlyForWorkers || (bytes > 0 && mark?.PaysFor(bytes) is true);
        cost.IsAllowed = mark?.Allows(bytes) is true;
        return cost;
    }

    private bool IsListed(ReadOnlySpan<byte> key) => Limits.Backlog?.Keys.Contains(key) is true;

    /// <summary>Returns the type of a key and the number of its items; 1 if it is no collection.</summary>
    private (ValueKind Kind, long Count) CountListed(int slot, BlockRecord record, int sign)
    {
        CollectionSize size = record.IsHead ? CollectionHead.Parse(record.Value).Size : new StoredBytes(record).Size(out _);
        cost.ListedBytes = (cost.ListedBytes ?? 0) + (sign * KeyMemory.Of(store.Table, slot, record));
        if (!record.IsHead && store.Cold.MayHold(record.Key)) cost.OverflowBytes += sign * ColdValues.BytesThatMayLeave(record.ValueLength);
        if (size.Kind is ValueKind.List or ValueKind.SortedSet or ValueKind.Stream) listed.Items += sign * size.Count;
        return (size.Kind, size.Kind is ValueKind.String or ValueKind.Json ? 1 : size.Count);
    }

    /// <summary>Returns the memory of a key with its items, but without its expiry; 0 if no index takes it.</summary>
    private long IndexedBytesOf(BlockRecord record) =>
        Limits.Indexed is null || !store.Indexes!.Cover(record.Key, KeyValueStore.KindOf(record)) ? 0
        : record.Key.Length + record.ValueLength + (record.IsHead ? CollectionHead.Parse(record.Value).ItemBytes : 0);

    /// <summary>A key before the command: the number of its items if it is listed, and its memory if an index takes it.</summary>
    public readonly record struct OldKey(long Items, long IndexedBytes);
}
