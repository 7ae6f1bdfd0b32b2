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
    private const int MaxBatchValues = 1_024;
    private const int MaxBatchBytes = 64 * 1024;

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
                RdbKind.Set => context.TryOpen(key, ValueKind.Set, out Collection? set) && TryFill(set, value.Items),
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
        long now = (long)context.Keys.Date;
        foreach ((List<RdbItem> batch, RespArgs args) in InBatches(fields.Where(item => !(((RdbField)item).ExpiresAt <= now))))
        {
            hasFields = true;
            if (!Hash.TryOpen(context, key, out Hash hash) || !hash.TrySet(args, out int added) || added < batch.Count) return false;
            for (int i = 0; i < batch.Count && !context.Keys.IsRefused; i++)
            {
                if (batch[i] is RdbField { ExpiresAt: { } date } && Hash.TryOpen(context, key, out Hash changed))
                    changed.SetExpiry(args, 2 + (2 * i), new Expiry(ExpiryKind.AtDate, (ulong)date));
            }
        }

        return true;
    }

    private static bool TryStoreList(CommandContext context, ReadOnlyMemory<byte> key, IEnumerable<RdbItem> elements)
    {
        foreach ((_, RespArgs args) in InBatches(elements))
            if (!StoredList.TryOpen(context, key, out StoredList list) || !list.TryPush(ListEnd.Right, new Elements(args, 2))) return false;

        return true;
    }

    /// <summary>Returns fields or elements as the arguments of <c>HSET</c> or <c>RPUSH</c>. Name and key are left empty.</summary>
    private static IEnumerable<(List<RdbItem> Items, RespArgs Args)> InBatches(IEnumerable<RdbItem> items)
    {
        using IEnumerator<RdbItem> source = items.GetEnumerator();
        for (bool hasMore = source.MoveNext(); hasMore;)
        {
            List<RdbItem> batch = [];
            List<ReadOnlyMemory<byte>> values = new(16) { default, default };
            for (int bytes = 0; hasMore && bytes < MaxBatchBytes && values.Count < MaxBatchValues; hasMore = source.MoveNext())
            {
                batch.Add(source.Current);
                var field = source.Current as RdbField;
                if (field is not null) values.Add(field.Name);
                values.Add(field?.Value ?? ((RdbElement)source.Current).Bytes);
                bytes += values[^1].Length + (field?.Name.Length ?? 0);
            }

            yield return (batch, RespArgs.Of([.. values]));
        }
    }

    private static bool TryFill(Collection set, IEnumerable<RdbItem> members) =>
        members.All(member => SetItems.Add(set, ((RdbElement)member).Bytes));

    private static bool TryStoreSortedSet(CommandContext context, ReadOnlyMemory<byte> key, IEnumerable<RdbItem> members)
    {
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
        stream.Create();
        foreach (RdbItem item in items)
        {
            if (stream.Keys.IsRefused) return false;
            switch (item)
            {
                case RdbEntry entry:
                    stream.Append(entry.Id, stream.Pack(RespArgs.Of([.. entry.Fields]), from: 0));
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
