using Gache.Commands.Types.Dumps;
using Gache.Rdb;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types.Streams;

/// <summary>Describes streams.</summary>
internal sealed class StreamType() : DataType(ValueKind.Stream, "stream")
{
    /// <inheritdoc/>
    public override ItemShape Shape => ItemShape.Entry;

    /// <inheritdoc/>
    public override IReadOnlyList<string> PartNames { get; } = ["id", "fields"];

    /// <inheritdoc/>
    public override Paging Paging => Paging.ById;

    /// <inheritdoc/>
    public override CommandTemplate SizeCommand { get; } = new("XLEN");

    /// <inheritdoc/>
    public override CommandTemplate ReadCommand { get; } = new("XINFO", "FULL", "COUNT", "0") { Subcommand = "STREAM" };

    /// <inheritdoc/>
    public override CommandTemplate AddCommand { get; } = new("XADD");

    /// <inheritdoc/>
    internal override IEnumerable<CommandRow> Rows => StreamCommands.All;

    /// <inheritdoc/>
    public override CommandTemplate PageCommand(UInt128 position, uint count) =>
        new("XRANGE", $"{position >> 64}-{(ulong)position}", "+", "COUNT", $"{count}");

    /// <inheritdoc/>
    internal override ReadOnlySpan<byte> EncodingOf(CollectionHead? head) => "stream"u8;

    /// <inheritdoc/>
    internal override RdbValue Dump(CommandContext context, StoredKey found, Collection? items) =>
        new(Kind, ItemsOf(new StoredStream(items!, context.Keys)));

    /// <inheritdoc/>
    internal override bool TryRestore(CommandContext context, ReadOnlyMemory<byte> key, IEnumerable<RdbItem> items, out bool isCreated)
    {
        isCreated = true;
        return StoredStream.TryOpen(context, key, out StoredStream stream) && TryFill(stream, items);
    }

    private static IEnumerable<RdbItem> ItemsOf(StoredStream stream)
    {
        Collection items = stream.Items;
        byte[] shared = stream.SharedFields.ToArray();
        RdbEntry EntryOf(Item item) => new(StreamEntry.IdOf(item.Key), StoredStream.Unpack(new StreamEntry(item.Value, shared)));
        foreach (RdbEntry entry in DumpedValue.Copy(items, items.Items - stream.Length, stream.Length, EntryOf)) yield return entry;
        yield return new RdbCounters(stream.State.LastId, stream.State.Added, stream.State.MaxDeletedId);
        foreach (ConsumerGroup group in Copy(items, ConsumerGroup.AllOf(stream), item => ConsumerGroup.Of(stream, item)))
        {
            byte[] name = group.Name.ToArray();
            yield return new RdbGroup(name, group.LastId, group.EntriesRead < 0 ? null : group.EntriesRead);
            foreach (Consumer consumer in Copy(items, group.Consumers, static item => Consumer.Parse(item.Value)))
            {
                byte[] owner = group.NameOf(consumer.Number).ToArray();
                yield return new RdbConsumer(name, owner, consumer.SeenAt, consumer.ActiveAt);
                foreach (PendingEntry entry in Copy(items, group.Pending(consumer), group.PendingOf))
                    yield return new RdbPending(name, owner, entry.Id, entry.DeliveredAt, entry.Deliveries);
            }
        }
    }

    private static IEnumerable<T> Copy<T>(Collection items, Ranks ranks, Func<Item, T> copy) =>
        DumpedValue.Copy(items, ranks.First, ranks.Count, copy);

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
