using Gache.Commands.Scratch;
using Gache.Commands.Types.Hashes;
using Gache.Commands.Types.Lists;
using Gache.Commands.Types.Sets;
using Gache.Commands.Types.SortedSets;
using Gache.Commands.Types.Streams;
using Gache.Rdb;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types.Dumps;

/// <summary>Builds a key from the items of a payload. Only the code of each type writes heads and items, as for its own commands.</summary>
internal static class RestoredValue
{
    /// <summary>Sorting so few members costs more than it saves.</summary>
    private const int FewMembers = 16;

    /// <summary>Creates a missing key from a <see cref="CheckedPayload"/>. A name that comes twice refuses the command.</summary>
    /// <returns>False if all its fields have expired, or if the command is refused.</returns>
    public static bool TryStore(CommandContext context, ReadOnlyMemory<byte> key, RdbValue value)
    {
        try
        {
            bool hasItems = true;
            bool isValid = value.Kind switch
            {
                RdbKind.Bytes => TryStoreString(context, key, value.Items),
                RdbKind.Hash => TryStoreHash(context, key, value.Items, out hasItems),
                RdbKind.List => TryStoreList(context, key, value.Items),
                RdbKind.Set => context.TryOpen(key, ValueKind.Set, out Collection? set) && TryFill(context, set, value.Items),
                RdbKind.SortedSet => TryStoreSortedSet(context, key, value.Items),
                _ => StoredStream.TryOpen(context, key, out StoredStream stream) && TryFill(stream, value.Items),
            };
            return isValid ? hasItems : context.Refuse(CheckedPayload.BadFormat);
        }
        catch (RdbException) when (context.Keys.IsRefused)
        {
            return false;
        }
    }

    private static bool TryStoreString(CommandContext context, ReadOnlyMemory<byte> key, IEnumerable<RdbItem> pieces)
    {
        long length = 0;
        foreach (RdbElement piece in pieces.Cast<RdbElement>())
        {
            if (length == 0 && piece.Bytes.Length <= context.MaxValueBytes) context.Keys.Put(key, piece.Bytes, Expiry.Never);
            else if (!context.TryFindString(key, out StoredString text) || !text.TryWrite(length, piece.Bytes)) return false;
            length += piece.Bytes.Length;
        }

        return true;
    }

    private static bool TryStoreHash(CommandContext context, ReadOnlyMemory<byte> key, IEnumerable<RdbItem> fields, out bool hasFields)
    {
        hasFields = false;
        using ItemBatch batch = ItemBatch.Rent();
        List<(int Index, long Date)>? dates = null;
        foreach (RdbItem item in fields)
        {
            var field = (RdbField)item;
            if (field.ExpiresAt <= (long)context.Keys.Date) continue;
            if (batch.IsFull && !TrySet()) return false;
            if (field.ExpiresAt is { } date) (dates ??= []).Add((ItemBatch.First + batch.Count, date));
            batch.Add(field.Name);
            batch.Add(field.Value);
            hasFields = true;
        }

        return !hasFields || TrySet();

        bool TrySet()
        {
            (int count, RespArgs args) = (batch.Count / 2, batch.Take());
            if (!Hash.TryOpen(context, key, out Hash hash) || !hash.TrySet(args, out int added) || added < count) return false;
            for (int i = 0; i < dates?.Count && !context.Keys.IsRefused; i++)
            {
                if (Hash.TryOpen(context, key, out Hash changed))
                    changed.SetExpiry(args, dates[i].Index, new Expiry(ExpiryKind.AtDate, (ulong)dates[i].Date));
            }

            dates?.Clear();
            return true;
        }
    }

    private static bool TryStoreList(CommandContext context, ReadOnlyMemory<byte> key, IEnumerable<RdbItem> elements)
    {
        using ItemBatch batch = ItemBatch.Rent();
        foreach (RdbItem element in elements)
        {
            if (batch.IsFull && !TryPush()) return false;
            batch.Add(((RdbElement)element).Bytes);
        }

        return TryPush();

        bool TryPush() => StoredList.TryOpen(context, key, out StoredList list)
            && list.TryPush(ListEnd.Right, new Elements(batch.Take(), ItemBatch.First));
    }

    private static bool TryFill(CommandContext context, Collection set, IEnumerable<RdbItem> members)
    {
        if (members is List<RdbItem> { Count: <= FewMembers }) return members.All(one => SetItems.Add(set, ((RdbElement)one).Bytes));
        var names = new CopiedValues(context.Stored);
        foreach (RdbElement member in members.Cast<RdbElement>()) names.Add(member.Bytes);

        // A compact set keeps the order of the payload.
        bool isCompact = set.PreferCompact(names.Count) is not null;
        for (int i = 0; isCompact && i < names.Count && !context.Keys.IsRefused; i++) SetItems.Add(set, names[i]);
        if (!isCompact) SetItems.AddAll(context.Stored, set, names);
        return set.Count == names.Count;
    }

    private static bool TryStoreFewMembers(CommandContext context, ReadOnlyMemory<byte> key, List<RdbItem> members)
    {
        if (!SortedSetItems.TryCreate(context, key, members.Count, out SortedSetItems set)) return false;
        Span<byte> buffer = stackalloc byte[SortedSetItems.KeyBytes];
        foreach (RdbItem item in members)
        {
            (byte[] name, double score) = (RdbMember)item;
            if (context.Keys.IsRefused || set.Find(name, buffer) is not { Score: null } place) return false;
            set.Put(place, score);
        }

        return true;
    }

    private static bool TryStoreSortedSet(CommandContext context, ReadOnlyMemory<byte> key, IEnumerable<RdbItem> members)
    {
        if (members is List<RdbItem> { Count: <= FewMembers } few) return TryStoreFewMembers(context, key, few);
        var names = new CopiedValues(context.Stored);
        var scores = new ChunkedList<double>();
        foreach (RdbMember member in members.Cast<RdbMember>())
        {
            names.Add(member.Name);
            scores.Add(member.Score);
        }

        if (!SortedSetItems.TryCreate(context, key, scores.Count, out SortedSetItems set)) return false;
        Weighed[] order = MergeSort.Sort(context.Stored, scores.Count, i => Scores.ToOrdered(scores[i]), names.Compare);
        var writer = new SortedSetWriter(context.Keys, set);
        for (int i = 0; i < order.Length && !context.Keys.IsRefused; i++) writer.Add(names[order[i].Index], scores[order[i].Index]);
        writer.Finish();
        return set.Count == scores.Count;
    }

    /// <remarks>The reader has checked ids and counters, and gives each pending entry behind its consumer.</remarks>
    private static bool TryFill(StoredStream stream, IEnumerable<RdbItem> items)
    {
        (ConsumerGroup? group, ulong owner) = (null, 0);
        using ItemBatch batch = ItemBatch.Rent();
        stream.Create();
        foreach (RdbItem item in items)
        {
            if (stream.Keys.IsRefused) return false;
            switch (item)
            {
                case RdbEntry entry:
                    foreach (byte[] value in entry.Fields) batch.Add(value);
                    stream.Append(entry.Id, stream.Pack(batch.Take(), ItemBatch.First));
                    break;
                case RdbCounters(var lastId, var added, var maxDeletedId):
                    stream.State = stream.State with { LastId = lastId, Added = added, MaxDeletedId = maxDeletedId };
                    break;
                case RdbGroup(var name, var lastId, var read) when ConsumerGroup.Find(stream, name) is null:
                    ConsumerGroup.Create(stream, name, lastId, read ?? ConsumerGroup.Unknown);
                    group = ConsumerGroup.Find(stream, name);
                    break;
                case RdbConsumer(_, var name, var seenAt, var activeAt) when group!.FindConsumer(name) is null:
                    owner = group.Join(name).Number;
                    group.Put(name, new Consumer(owner, seenAt, activeAt));
                    break;
                case RdbPending pending:
                    ulong number = pending.Consumer is [] ? group!.Join([]).Number : owner; // released entries come last
                    group!.PutPending(new PendingEntry(pending.Id, number, pending.DeliveredAt, pending.Deliveries), old: null);
                    break;
                default:
                    return false;
            }
        }

        return true;
    }
}
