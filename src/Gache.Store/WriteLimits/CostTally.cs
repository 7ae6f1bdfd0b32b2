using Gache.Store.Backlogs;
using Gache.Store.Blocks;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Settings;

namespace Gache.Store.WriteLimits;

/// <summary>Computes the cost of a plain write or a rehearsed command from the sizes of the keys that it changes.</summary>
/// <remarks>The order is <see cref="Begin"/>, <see cref="NoteGrowth"/>, each <see cref="NoteKey"/>, and <see cref="End"/>.</remarks>
internal sealed class CostTally(KeyValueStore store)
{
    /// <summary>A hash with no more fields is a job or a session. Its new fields are no backlog.</summary>
    private const int SmallHashFields = 128;

    private BatchLimits limits = BatchLimits.None;
    private long farBytes = long.MaxValue;
    private bool isAlwaysOn;
    private WriteCost cost;
    private Facts facts;

    /// <summary>The limits at the beginning of the batch.</summary>
    public BatchLimits Limits
    {
        get => limits;
        set => (limits, farBytes, isAlwaysOn) = (value, value.FarBytes, value.Indexed is not null || store.Applications.HasQuotas);
    }

    /// <summary>The limits of the present command.</summary>
    public BatchLimits Present => limits.After(BatchBytes);

    /// <summary>The net growth by the commands of the batch that were not refused, in bytes.</summary>
    public long BatchBytes { get; set; }

    /// <summary>True if the limits need to know of each changed key.</summary>
    public bool IsOn => isAlwaysOn || IsNear;

    /// <summary>True if the present command has shortened a list, blocked on one, or read as a consumer group.</summary>
    public bool Pops { get => facts.Pops; set => facts.Pops = value; }

    private bool IsNear => ComesNear(0);

    private bool Removes => facts.Removes || facts.RemovedItems > 0;

    /// <summary>Returns false if a command of one entry with this growth passes, whatever its keys are.</summary>
    public bool MayRefuse(long growthBytes) => IsOn || ComesNear(growthBytes);

    /// <summary>Returns true if the store is near the node's limit after this growth.</summary>
    public bool ComesNear(long growthBytes) => Math.Max(0, BatchBytes) + growthBytes >= farBytes;

    /// <summary>Begins a command.</summary>
    public void Begin() => facts = new Facts { OfApplications = store.Table.Applications.Total };

    /// <summary>Notes that a part of the command has moved or claimed items, and has grown the records by so many bytes.</summary>
    public void NoteMove(long growthBytes) => facts.MovedBytes = (facts.MovedBytes ?? 0) + Math.Max(0, growthBytes);

    /// <inheritdoc cref="Keyspace.NoteMovedItems"/>
    public void NoteMovedItems() => facts.HasMovedItems = true;

    /// <summary>Notes that the command removes a key or an entry of a stream, even if it adds that again.</summary>
    public void NoteRemoval() => facts.Removes = true;

    /// <summary>Notes that the command has trimmed so many items. Producers trim, too, so that counts as no removal.</summary>
    public void NoteTrim(long items) => facts.RemovedItems -= items;

    /// <summary>Returns the size that a key would have with a string or a head of this length, without items.</summary>
    public KeySize SizeOf(ReadOnlySpan<byte> key, ValueKind kind, int valueBytes, bool expires) => new(
        kind, expires, Items: 1, KeyMemory.OfKey(key.Length, valueBytes, expires), IsIndexed(key, kind) ? key.Length + valueBytes : 0);

    /// <summary>Returns the size of a stored key.</summary>
    public KeySize SizeOf(BlockRecord record)
    {
        CollectionHead? head = record.IsHead ? record.Head : null;
        CollectionSize items = head?.Size ?? new StoredBytes(record).Size(out _);
        KeySize size = SizeOf(record.Key, items.Kind, record.ValueLength, record.Expires);
        return size with
        {
            Items = items.Kind is ValueKind.String or ValueKind.Json ? 1 : items.Count,
            Bytes = size.Bytes + (head?.ItemBytes ?? 0),
            IndexedBytes = size.IndexedBytes == 0 ? 0 : size.IndexedBytes + (head?.ItemBytes ?? 0),
        };
    }

    /// <summary>Returns the size of a stored key; the default if no limit needs it.</summary>
    public KeySize CountedSizeOf(BlockRecord record) =>
        IsNear || QuotaOwnerOf(record.Key) is not null
        || (limits.Indexed is not null && IsIndexed(record.Key, KeyValueStore.KindOf(record)))
            ? SizeOf(record)
            : default;

    /// <summary>Returns a growth of a key that the node's limit and its quota allow any writer.</summary>
    public long FreeBytesFor(ReadOnlySpan<byte> key) => Math.Min(
        limits.Node.MaxBytes - Present.Node.UsedBytes,
        QuotaOwnerOf(key) is { } owner
            ? Limit.OfQuota(store.QuotaBytesOf(owner.Id), owner.MaxBytes).BytesUntilNear
            : long.MaxValue);

    /// <summary>Notes the net growth of the records by the command.</summary>
    /// <param name="growthBytes">The growth.</param>
    /// <param name="isMade">True if the table has the command's changes.</param>
    public void NoteGrowth(long growthBytes, bool isMade) => (cost, facts.IsMade) = (new WriteCost { Bytes = growthBytes }, isMade);

    /// <summary>Notes the sizes of a key before and after the command. If only its expiry changes, it adds to no group.</summary>
    public void NoteKey(ReadOnlySpan<byte> key, in KeySize old, in KeySize now, bool hasNewValue)
    {
        if (hasNewValue && old.IndexedBytes + now.IndexedBytes > 0)
        {
            cost.IndexedBytes = (cost.IndexedBytes ?? 0) + now.IndexedBytes - old.IndexedBytes;
            cost.IsAtIndexShare = store.Indexes!.IsAtShare(key);
        }

        facts.Keys++;
        facts.ReplacesHidden |= old is { IsHidden: true, Bytes: > 0 } && hasNewValue;
        if (old.Kind != ValueKind.Stream || now.Items == 0) facts.RemovedItems += Math.Max(0, old.Items - now.Items);
        facts.ListItems += now.ListItems - old.ListItems;
        bool isLonger = now.Items > old.Items;
        cost.LengthensQueue |= isLonger && now.Kind is ValueKind.List or ValueKind.SortedSet or ValueKind.Stream;
        facts.LengthensStream |= isLonger && now.Kind == ValueKind.Stream;
        bool grows = hasNewValue && (now.Bytes > old.Bytes || (old.IsHidden && now.Bytes > 0));
        facts.AddsData |= grows && (isLonger || now.Kind is not (ValueKind.List or ValueKind.Stream));
        if (grows && cost.BigGroup is null) cost.BigGroup = FindBigGroup(GroupCensus.AllKeys, Present.Node, cost.Bytes, key, old, now);
        if (QuotaOwnerOf(key) is not { } owner) return;

        // All keys of a command belong to one application, and its count has the rehearsed changes.
        long madeBytes = store.Table.Applications.Total - facts.OfApplications;
        var limit = Limit.OfQuota(store.QuotaBytesOf(owner.Id) - madeBytes, owner.MaxBytes);
        QuotaUse quota = cost.Quota ?? new(owner.Id, limit, facts.IsMade ? madeBytes : cost.Bytes, BigGroup: null);
        if (!hasNewValue) quota = quota with { GrowthBytes = quota.GrowthBytes - (now.Bytes - old.Bytes) };

        // Writes can get from near the quota to its end before the next status. Without a count, each small key would be refused then.
        // A cache is always near its quota, so it is counted only when a write needs that.
        if (grows && owner.Evict is null && quota.GrowthBytes >= limit.BytesUntilNear) store.Groups.Want(owner.Id);
        KeyGroup? big = quota.BigGroup ?? (grows ? FindBigGroup(owner.Id, limit, quota.GrowthBytes, key, old, now) : null);
        cost.Quota = quota with { BigGroup = big };
    }

    /// <summary>Returns the cost of the command.</summary>
    /// <param name="stores">False if it only removes keys.</param>
    /// <param name="credit">The credit of its connection; null if it has none.</param>
    public WriteCost End(bool stores, WorkerCredit? credit)
    {
        cost.Stores = stores;

        // A claim that finds nothing can be repeated for ever. It may register its consumer, but no other data may come with it.
        cost.IsMove = cost.Bytes <= facts.MovedBytes + GrowthRule.BytesBesideMove && (facts.HasMovedItems || !facts.AddsData);
        cost.IsPaid = Removes || (cost.Bytes > 0 && credit?.PaysFor(cost.Bytes) is true);
        cost.Enqueues = facts.ListItems > 0 || (facts.LengthensStream && facts.Keys == 1);
        cost.HasPopped = (cost.BigGroup ?? cost.Quota?.BigGroup) is not null && credit is { HasPopped: true };
        cost.OverdraftBytes = credit?.OverdraftBytes;
        return cost;
    }

    /// <summary>Returns the effect that the command has on the credit of its connection, if it is not refused.</summary>
    public CreditChange ChangeOf(in WriteCost ended, WorkerCredit credit)
    {
        // The bytes that hidden keys free held no job, so the credit gets none of them.
        long bytes = ended.Bytes > 0 ? Math.Min(ended.Bytes, credit.TakenBytes) : Removes && !facts.ReplacesHidden ? ended.Bytes : 0;
        BatchLimits present = Present;
        bool overdraws = present.AtNode(ended) == Admission.Overdraws || BatchLimits.AtQuota(ended) == Admission.Overdraws;

        // Only growth shows that there is space again. A command that changes no key, such as a repeated SADD, sees no quota.
        bool isBelow = ended.Bytes > 0 && !present.Node.IsReached && ended.Quota is not { Limit.IsReached: true };
        long overdraft = overdraws ? ended.Bytes : isBelow ? -credit.OverdraftBytes : 0;
        return new CreditChange((int)Math.Max(bytes, -int.MaxValue), (int)Math.Min(overdraft, int.MaxValue));
    }

    /// <summary>Tells the census which group a refused write would have grown.</summary>
    public void NoteEnd(in WriteCost ended, CommandEnd end)
    {
        if (end == CommandEnd.NoQuota && ended.Quota is { BigGroup: { } own } quota) store.Groups.Refused?.Invoke(quota.Application, own);
        if (end is CommandEnd.NoSpace or CommandEnd.NoBacklogDisk && ended.BigGroup is { } group && !limits.IsDiskLow)
            store.Groups.Refused?.Invoke(GroupCensus.AllKeys, group);
    }

    private KeyGroup? FindBigGroup(
        int application, in Limit limit, long growthBytes, ReadOnlySpan<byte> key, in KeySize old, in KeySize now)
    {
        if (limit.UsedBytes + growthBytes <= limit.MaxBytes) return null;
        long bigBytes = GrowthRule.BigBytesAt(limit);
        if (now.Bytes > bigBytes) return KeyGroup.Of(key, now.Kind);
        bool isSmallHash = now is { Kind: ValueKind.Hash, Items: <= SmallHashFields } && old.Items > 0;
        return isSmallHash ? null : store.Groups.FindBig(application, key, now.Kind, isNew: old.Items == 0, bigBytes);
    }

    private bool IsIndexed(ReadOnlySpan<byte> key, ValueKind kind) => limits.Indexed is not null && store.Indexes!.Cover(key, kind);

    private ApplicationOptions? QuotaOwnerOf(ReadOnlySpan<byte> key) =>
        Databases.ApplicationOf(key) is > 0 and var id && store.Applications.Find(id) is { MaxBytes: > 0 } owner ? owner : null;

    /// <summary>The facts about the present command.</summary>
    /// <remarks><c>MovedBytes</c> is null unless it moves or claims. <c>OfApplications</c> is their size before the command.</remarks>
    private record struct Facts(
        int Keys, long RemovedItems, long ListItems, long? MovedBytes, long OfApplications, bool Removes, bool ReplacesHidden,
        bool LengthensStream, bool Pops, bool IsMade, bool HasMovedItems, bool AddsData);
}

/// <summary>The amounts of one key that the limits count. A missing key has the default.</summary>
/// <param name="Kind">Its type.</param>
/// <param name="Expires">True if it has an expiry.</param>
/// <param name="Items">The number of its items; 1 if it is no collection.</param>
/// <param name="Bytes">Its size, with its items.</param>
/// <param name="IndexedBytes">The length of its name, value and items; 0 if no index takes it.</param>
internal readonly record struct KeySize(ValueKind Kind, bool Expires, long Items, long Bytes, long IndexedBytes)
{
    /// <summary>The number of its items if it is a list; else 0.</summary>
    public long ListItems => Kind == ValueKind.List ? Items : 0;

    /// <summary>True if the key is flushed or has expired, and is not deleted yet.</summary>
    public bool IsHidden { get; private init; }

    /// <summary>Returns the size of a hidden key. A write that replaces it frees its memory, but takes no item from it.</summary>
    public KeySize AsHidden() => this with { Items = 0, IsHidden = true };
}
