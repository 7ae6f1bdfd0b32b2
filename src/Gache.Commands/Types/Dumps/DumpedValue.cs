using Gache.Commands.Scratch;
using Gache.Commands.Types.Hashes;
using Gache.Commands.Types.Sets;
using Gache.Commands.Types.SortedSets;
using Gache.Commands.Types.Streams;
using Gache.Rdb;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types.Dumps;

/// <summary>Reads a stored key of any type as the items of RDB.</summary>
public static class DumpedValue
{
    private const int PieceBytes = 64 * 1024;
    private const int MaxPageItems = 256;

    /// <summary>The work of copying and encoding an item, beside its bytes (see <see cref="Keyspace.Spend"/>).</summary>
    private const int WorkOfItem = 512;

    /// <summary>Returns the value of a key; null if it is missing. No key may change while its items are read.</summary>
    /// <remarks>The items end early if the command is refused.</remarks>
    public static RdbValue? Read(CommandContext context, ReadOnlyMemory<byte> key)
    {
        StoredKey found = context.Keys.Find(key);
        if (!found.Exists) return null;
        ValueKind kind = context.KindOf(found);
        Collection? items = found.Head is null ? null : context.Keys.Open(key, kind);
        RdbValue value = (kind, items) switch
        {
            (ValueKind.String, null) => new(RdbKind.Bytes, [new RdbElement(found.Value.ToArray())]),
            (_, null) => Unpack(context.Keys, new PackedValue(found.Value)),
            (ValueKind.String, _) => new(RdbKind.Bytes, PiecesOf(items)),
            (ValueKind.Hash, _) => new(RdbKind.Hash, FieldsOf(context, items)) { MayHaveExpiringFields = items.MayExpire },
            (ValueKind.List, _) => new(RdbKind.List, Read(items, 0, items.Items, ElementsOf).SelectMany(static some => some)),
            (ValueKind.Set, _) => new(RdbKind.Set, Read(items, 0, items.Items, static one => new RdbElement([.. SetItems.MemberOf(one)]))),
            (ValueKind.SortedSet, _) => new(RdbKind.SortedSet, Read(items, 0, items.Count, MemberOf)),
            _ => new(RdbKind.Stream, ItemsOf(new StoredStream(items, context.Keys))),
        };
        return value with { Items = value.Items.TakeWhile(_ => TrySpend(context.Keys)) };
    }

    /// <summary>Returns an expiry in milliseconds since 1970, given the date from which a time to live counts; null for none.</summary>
    public static long? DateOf(Expiry expiry, ulong date) => expiry.Kind == ExpiryKind.Never ? null
        : (long)Math.Min(long.MaxValue, expiry.Milliseconds + (expiry.Kind == ExpiryKind.After ? date : 0));

    private static bool TrySpend(DatabaseKeys keys)
    {
        keys.Spend(WorkOfItem);
        return !keys.IsRefused;
    }

    /// <remarks>A packed hash may have a field twice, which Redis refuses. The first one counts.</remarks>
    private static RdbValue Unpack(DatabaseKeys keys, PackedValue packed)
    {
        List<RdbItem> items = [];
        var names = new DistinctValues(keys.Stored);
        while (!packed.IsAtEnd && TrySpend(keys))
        {
            byte[] first = packed.Next().ToArray();
            if (packed.Kind == ValueKind.List) items.Add(new RdbElement(first));
            else if (names.Add(first)) items.Add(new RdbField(first, packed.Next().ToArray()));
            else packed.Next();
        }

        return new RdbValue(packed.Kind == ValueKind.List ? RdbKind.List : RdbKind.Hash, items);
    }

    private static IEnumerable<RdbItem> PiecesOf(Collection items)
    {
        int length = (int)items.Count;
        int step = length <= StoreLimits.ReleasedMaxValueBytes ? StoreLimits.ReleasedMaxValueBytes : PieceBytes;
        for (int start = 0; start == 0 || start < length; start += step)
        {
            byte[] bytes = new byte[Math.Min(step, length - start)];
            foreach (StringPiece piece in new StringPieces(items, start, start + bytes.Length))
                piece.Bytes.CopyTo(bytes.AsSpan(piece.Start - start));

            yield return new RdbElement(bytes);
        }
    }

    private static IEnumerable<RdbItem> FieldsOf(CommandContext context, Collection hash)
    {
        long[] ranks = HashItems.RanksByAge(context, hash);
        ItemsByRank items = hash.ByRank(ranks);
        return ranks.Select(rank =>
        {
            Item item = items.At(rank);
            var field = new HashItem(hash, item);
            return new RdbField(field.Field.ToArray(), field.Value.ToArray(), DateOf(hash.ExpiryOf(item), context.Keys.Date));
        });
    }

    private static RdbElement[] ElementsOf(Item item)
    {
        if (!item.IsRun) return [new RdbElement(item.Value.ToArray())];
        var elements = new RdbElement[item.Elements];
        var run = new ListRun(item.Value, skipped: 0, stackalloc byte[DecimalText.MaxBytes]);
        for (int i = 0; i < elements.Length; i++) elements[i] = new RdbElement(run.Next().ToArray());
        return elements;
    }

    private static RdbMember MemberOf(Item item) => new(new ScoredMember(item).Name.ToArray(), new ScoredMember(item).Score);

    private static IEnumerable<RdbItem> ItemsOf(StoredStream stream)
    {
        Collection items = stream.Items;
        byte[] shared = stream.SharedFields.ToArray();
        RdbEntry EntryOf(Item item) => new(StreamEntry.IdOf(item.Key), StoredStream.Unpack(new StreamEntry(item.Value, shared)));
        foreach (RdbEntry entry in Read(items, items.Items - stream.Length, stream.Length, EntryOf)) yield return entry;
        yield return new RdbCounters(stream.State.LastId, stream.State.Added, stream.State.MaxDeletedId);
        foreach (ConsumerGroup group in Read(items, ConsumerGroup.AllOf(stream), item => ConsumerGroup.Of(stream, item)))
        {
            byte[] name = group.Name.ToArray();
            yield return new RdbGroup(name, group.LastId, group.EntriesRead < 0 ? null : group.EntriesRead);
            foreach (Consumer consumer in Read(items, group.Consumers, static item => Consumer.Parse(item.Value)))
            {
                byte[] owner = group.NameOf(consumer.Number).ToArray();
                yield return new RdbConsumer(name, owner, consumer.SeenAt, consumer.ActiveAt);
                foreach (PendingEntry entry in Read(items, group.Pending(consumer), group.PendingOf))
                    yield return new RdbPending(name, owner, entry.Id, entry.DeliveredAt, entry.Deliveries);
            }
        }
    }

    private static IEnumerable<T> Read<T>(Collection items, Ranks ranks, Func<Item, T> copy) => Read(items, ranks.First, ranks.Count, copy);

    /// <summary>Copies items page by page, because an iterator cannot hold the store's reader.</summary>
    private static IEnumerable<T> Read<T>(Collection items, long first, long count, Func<Item, T> copy)
    {
        for (List<T> page = []; count > 0; first += page.Count, count -= page.Count)
        {
            page.Clear();
            int bytes = 0;
            foreach (Item item in items.Read(first, Math.Min(count, MaxPageItems)))
            {
                page.Add(copy(item));
                if ((bytes += item.Value.Length) >= PieceBytes) break;
            }

            if (page.Count == 0) yield break; // the command is refused
            foreach (T one in page) yield return one;
        }
    }
}
