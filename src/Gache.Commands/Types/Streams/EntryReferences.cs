using Gache.Store.Items;

namespace Gache.Commands.Types.Streams;

/// <summary>Says how the removal of an entry treats the groups of its stream.</summary>
internal enum RemovalMode
{
    /// <summary><c>KEEPREF</c>: the entry goes, and its id stays pending.</summary>
    KeepReferences,

    /// <summary><c>DELREF</c>: the entry goes, and is pending in no group afterwards.</summary>
    DeleteReferences,

    /// <summary><c>ACKED</c>: the entry goes only if all groups have read and acknowledged it.</summary>
    OnlyAcknowledged,
}

/// <summary>Finds and removes the references that all groups of a stream have to its entries. No group may read meanwhile.</summary>
internal sealed class EntryReferences
{
    /// <summary>The options that name a <see cref="RemovalMode"/>.</summary>
    public const string Syntax = "[KEEPREF \\| DELREF \\| ACKED]";

    private const int BatchEntries = 512;

    private readonly StoredStream stream;
    private readonly List<ConsumerGroup> withPending = [];

    /// <summary>Opens the groups of a stream.</summary>
    public EntryReferences(StoredStream stream)
    {
        this.stream = stream;
        Ranks all = ConsumerGroup.AllOf(stream);
        foreach (Item item in stream.Items.Read(all.First, all.Count))
        {
            var group = ConsumerGroup.Of(stream, item);
            ReadByAll = UInt128.Min(ReadByAll, group.LastId);
            if (group.Pending().Count > 0) withPending.Add(group);
        }
    }

    /// <summary>All groups have read the entries up to this id.</summary>
    public UInt128 ReadByAll { get; } = UInt128.MaxValue;

    /// <summary>Returns the mode that an argument names; null for another argument.</summary>
    public static RemovalMode? ModeOf(in RespArgs args, int index) =>
        args.Is(index, "KEEPREF"u8) ? RemovalMode.KeepReferences
        : args.Is(index, "DELREF"u8) ? RemovalMode.DeleteReferences
        : args.Is(index, "ACKED"u8) ? RemovalMode.OnlyAcknowledged
        : null;

    /// <summary>Returns true if some group has not read an id, or has not acknowledged it.</summary>
    public bool IsNeeded(UInt128 id)
    {
        if (id > ReadByAll) return true;
        foreach (ConsumerGroup group in withPending)
            if (stream.Keys.IsRefused || group.FindPending(id) is not null) return true;

        return false;
    }

    /// <summary>Removes an id from the pending entries of all groups.</summary>
    public void Remove(UInt128 id)
    {
        for (int i = 0; i < withPending.Count && !stream.Keys.IsRefused; i++)
            if (withPending[i].FindPending(id) is { } pending) withPending[i].RemovePending(pending);
    }

    /// <summary>Removes the references to the oldest entries. Those to entries that are gone already stay, as in Redis.</summary>
    public void RemoveOfOldest(long count)
    {
        (UInt128 first, UInt128 last) = (stream.IdAt(0), stream.IdAt(count - 1));
        foreach (ConsumerGroup group in withPending)
        {
            for (UInt128? from = first; from is not null && !stream.Keys.IsRefused;)
            {
                List<UInt128> ids = group.IdsOf(group.Pending(owner: null, from.Value, last).Take(BatchEntries));
                foreach (UInt128 id in ids)
                    if (stream.Has(id) && group.FindPending(id) is { } pending) group.RemovePending(pending);

                from = ids.Count == BatchEntries && ids[^1] < last ? ids[^1] + 1 : null;
            }
        }
    }

    /// <summary>Returns how many entries in a row are pending in no group, from an index up to an end.</summary>
    public long CountNotPending(long index, long end)
    {
        UInt128 first = stream.IdAt(index);
        for (int i = 0; i < withPending.Count && end > index && !stream.Keys.IsRefused; i++)
        {
            foreach (Item item in withPending[i].Read(withPending[i].Pending(owner: null, first, stream.IdAt(end - 1))))
            {
                UInt128 id = StreamIds.AtEndOf(item.Key);
                if (!stream.Has(id)) continue;
                end = stream.CountBefore(id);
                break;
            }
        }

        return end - index;
    }
}
