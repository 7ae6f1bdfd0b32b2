using System.Runtime.CompilerServices;
using Gache.Store.Backlogs;
using Gache.Store.Blocks;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Overflow;
using Gache.Store.Settings;
using Gache.Store.Slots;

namespace Gache.Store.WriteLimits;

/// <summary>Computes the cost of a plain write or a rehearsed command from the sizes of the keys that it changes.</summary>
internal sealed class CostTally(KeyValueStore store)
{
    /// <summary>So many items of a dropped collection tell which share of it was in large values.</summary>
    private const int MaxSampledItems = 64;

    /// <summary>A collection with no more items is no backlog, but a marker, a job's log or the jobs in progress.</summary>
    private const int ShortQueueItems = 100;

    private WriteCost cost;
    private (int Keys, long Items, long HiddenBytes, bool GrowsQueue, bool GrowsStream, bool HasNewJob, bool IsOnlyForWorkers) listed;

    /// <summary>The limits of the rehearsal.</summary>
    public BatchLimits Limits
    {
        get;
        set
        {
            (field, IsOn) = (value, value.Backlog is not null || value.Indexed is not null || store.Applications.HasQuotas);
            MayRefuse = IsOn || value.IsShort;
        }
    } = BatchLimits.None;

    /// <summary>True if the limits need to know of each changed key.</summary>
    public bool IsOn { get; private set; }

    /// <summary>False if every command of one entry passes, whatever its cost.</summary>
    public bool MayRefuse { get; private set; }

    /// <summary>True with <c>--overflow</c> or a quota.</summary>
    public bool HasListedKeys => Limits.Backlog is not null || store.Applications.HasQuotas;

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

    /// <summary>Notes that the command puts a popped job back, in a way that no producer uses.</summary>
    public void NoteReturnedJob() => listed.IsOnlyForWorkers = true;

    /// <summary>Returns true if a limit of listed or indexed keys counts a key that has a value of this type.</summary>
    public bool Counts(ReadOnlySpan<byte> key, ValueKind kind) => IsListed(key) || IsIndexed(key, kind);

    /// <summary>Returns the size that a key would have with a string or a head of this length, without items.</summary>
    public KeySize SizeOf(ReadOnlySpan<byte> key, ValueKind kind, int valueBytes, bool expires) => new(
        kind, expires, Items: 1, KeyMemory.OfKey(key.Length, valueBytes, expires),
        OverflowBytes: kind != ValueKind.Json && store.Cold.MayHold(key) ? ColdValues.BytesThatMayLeave(valueBytes) : 0,
        IndexedBytes: IsIndexed(key, kind) ? key.Length + valueBytes : 0);

    /// <summary>Returns the size of a stored key. An old value knows whether it may leave memory, and a new one not yet.</summary>
    public KeySize SizeOf(int slot, BlockRecord record, bool isOld)
    {
        CollectionHead? head = record.IsHead ? CollectionHead.Parse(record.Value) : null;
        CollectionSize items = head?.Size ?? new StoredBytes(record).Size(out _);
        KeySize size = SizeOf(record.Key, items.Kind, record.ValueLength, record.Expires);
        return size with
        {
            Items = items.Kind is ValueKind.String or ValueKind.Json ? 1 : items.Count,
            Bytes = KeyMemory.Of(store.Table, slot, record),
            OverflowBytes = record.IsHead || (isOld && !new ValueRef(record, store.Ledger).MayLeaveMemory) ? 0 : size.OverflowBytes,
            IndexedBytes = size.IndexedBytes == 0 ? 0 : size.IndexedBytes + (head?.ItemBytes ?? 0),
        };
    }

    /// <summary>Returns a growth of a key that the memory limit, its quota and the limit of listed keys allow any writer.</summary>
    public long FreeBytesFor(ReadOnlySpan<byte> key) => Math.Min(
        Limits.WritableBytes,
        QuotaOwnerOf(key) is { } owner ? (owner.MaxBytes / 100 * BatchLimits.ProducerPercent) - store.Table.Applications.Of(owner.Id)
        : Limits.Backlog is { } backlog && IsListed(key) ? (backlog.LimitBytes / 100 * BatchLimits.ProducerPercent) - backlog.UsedBytes
        : long.MaxValue);

    /// <summary>Returns the size of a stored key; the default if neither a quota nor a limit of listed or indexed keys counts it.</summary>
    public KeySize CountedSizeOf(int slot, BlockRecord record, bool isOld) =>
        IsOn && (IsListed(record.Key) || QuotaOwnerOf(record.Key) is not null
            || (Limits.Indexed is not null && IsIndexed(record.Key, KeyValueStore.KindOf(record))))
            ? SizeOf(slot, record, isOld)
            : default;

    /// <summary>Notes the sizes of a key before and after the command. If only its expiry changes, no size counts.</summary>
    public void NoteKey(ReadOnlySpan<byte> key, in KeySize old, in KeySize now, bool hasNewValue)
    {
        if (hasNewValue && old.IndexedBytes + now.IndexedBytes > 0)
            cost.IndexedBytes = (cost.IndexedBytes ?? 0) + now.IndexedBytes - old.IndexedBytes;

        if (QuotaOwnerOf(key) is { } owner)
        {
            long growth = (cost.Quota?.GrowthBytes ?? 0) + (hasNewValue ? now.Bytes - old.Bytes : 0);
            long used = cost.Quota?.UsedBytes ?? store.Table.Applications.Of(owner.Id); // that count includes the rehearsed command
            cost.Quota = new QuotaUse(owner.Id, owner.MaxBytes, growth, used - (now.Bytes - old.Bytes));
        }

        if (!IsListed(key)) return;
        listed.Keys++;
        cost.ListedBytes = (cost.ListedBytes ?? 0) + (hasNewValue ? now.Bytes - old.Bytes : 0);
        if (old.IsHidden && hasNewValue) listed.HiddenBytes += old.Bytes;
        cost.OverflowBytes += hasNewValue ? now.OverflowBytes - old.OverflowBytes : 0;
        cost.Expires |= now.Expires;
        cost.IsOfWorker |= now.Items < old.Items && now.Kind != ValueKind.Stream; // producers trim streams
        listed.Items += now.QueuedItems - old.QueuedItems;
        listed.IsOnlyForWorkers |= QueueLibraries.IsOnlyForWorkers(key, now.Kind);
        listed.HasNewJob |= old.Items == 0 && QueueLibraries.IsJob(key, now.Kind);

        // A quota is small, so a few short queues could take the space that a worker needs to start.
        bool isQueue = now.Items > ShortQueueItems || (cost.Quota is not null && !QueueLibraries.HoldsNoJobs(key));
        if (!isQueue || now.Items <= old.Items) return;
        listed.GrowsQueue |= now.Kind is ValueKind.List or ValueKind.SortedSet;
        listed.GrowsStream |= now.Kind is ValueKind.Stream;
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
    /// <param name="credit">The credit of its connection; null if it has none.</param>
    /// <param name="creditChange">The argument for <see cref="WorkerCredit.Note"/>, if the command takes effect.</param>
    public WriteCost End(long growthBytes, bool stores, WorkerCredit? credit, out int creditChange)
    {
        (cost.Stores, cost.Bytes, creditChange) = (stores, growthBytes - Math.Min(0, cost.OverflowBytes), 0);
        if (cost.ListedBytes is not { } listedBytes) return cost;
        long bytes = Math.Min(listedBytes, growthBytes); // a move from an unlisted key does not grow the store
        cost.ListedBytes = cost.Quota is null ? bytes : null; // the limits of --overflow do not hold for an application

        // A stream beside other keys is a log of events, and no queue.
        cost.LengthensQueue = listed.HasNewJob || (listed.Items > 0 && (listed.GrowsQueue || (listed.GrowsStream && listed.Keys == 1)));

        // The memory that hidden or unlisted keys free holds no job, so a credit gets none of it.
        long jobBytes = Math.Min(listedBytes + listed.HiddenBytes, Math.Max(0, growthBytes + listed.HiddenBytes));
        bool counts = jobBytes < 0 ? cost.IsOfWorker : !listed.IsOnlyForWorkers;
        cost.IsOfWorker |= listed.IsOnlyForWorkers || (bytes > 0 && credit?.PaysFor(bytes) is true);
        if (credit is null) return cost;

        // A worker that adds follow-up jobs must keep its allowance for the day on which it needs it.
        if (counts) creditChange = (int)Math.Clamp(jobBytes, -int.MaxValue, int.MaxValue);
        if (creditChange > credit.TakenBytes && Limits.Decide(cost, null) == CommandEnd.Done) creditChange = credit.TakenBytes;
        return cost with { IsAllowed = credit.Allows(bytes) };
    }

    /// <summary>Returns true for a key that may hold jobs: one of <c>--overflow</c>, or one under a quota that is not evicted.</summary>
    private bool IsListed(ReadOnlySpan<byte> key) =>
        QuotaOwnerOf(key) is { } owner ? owner.Evict?.Names(key) is not true : Limits.Backlog?.Keys.Contains(key) is true;

    private ApplicationOptions? QuotaOwnerOf(ReadOnlySpan<byte> key) =>
        Databases.ApplicationOf(key) is > 0 and var id && store.Applications.Find(id) is { MaxBytes: > 0 } owner ? owner : null;

    private bool IsIndexed(ReadOnlySpan<byte> key, ValueKind kind) => Limits.Indexed is not null && store.Indexes!.Cover(key, kind);
}

/// <summary>The amounts of one key that the limits count. A missing key has the default.</summary>
/// <param name="Kind">Its type.</param>
/// <param name="Expires">True if it has an expiry.</param>
/// <param name="Items">The number of its items; 1 if it is no collection.</param>
/// <param name="Bytes">Its memory, with its items.</param>
/// <param name="OverflowBytes">The length of its string, if that may leave memory.</param>
/// <param name="IndexedBytes">The length of its name, value and items; 0 if no index takes it.</param>
internal readonly record struct KeySize(ValueKind Kind, bool Expires, long Items, long Bytes, int OverflowBytes, long IndexedBytes)
{
    /// <summary>The number of its items if it can be a queue; else 0.</summary>
    public long QueuedItems => Kind is ValueKind.List or ValueKind.SortedSet or ValueKind.Stream ? Items : 0;

    /// <summary>True if the key is flushed or has expired, and is not deleted yet.</summary>
    public bool IsHidden { get; private init; }

    /// <summary>Returns the size of a hidden key. A write that replaces it frees its memory, but takes no item from it.</summary>
    public KeySize AsHidden() => this with { Items = 0, IsHidden = true };
}
