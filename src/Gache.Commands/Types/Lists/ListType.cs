using Gache.Commands.Types.Dumps;
using Gache.Rdb;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types.Lists;

/// <summary>Describes lists.</summary>
internal sealed class ListType() : DataType(ValueKind.List, "list")
{
    /// <inheritdoc/>
    public override ItemShape Shape => ItemShape.Element;

    /// <inheritdoc/>
    public override IReadOnlyList<string> PartNames { get; } = ["value"];

    /// <inheritdoc/>
    public override Paging Paging => Paging.ByRank;

    /// <inheritdoc/>
    public override CommandTemplate SizeCommand { get; } = new("LLEN");

    /// <inheritdoc/>
    public override CommandTemplate ReadCommand { get; } = new("LRANGE", "0", "-1");

    /// <inheritdoc/>
    public override CommandTemplate AddCommand { get; } = new("RPUSH");

    /// <inheritdoc/>
    internal override IEnumerable<CommandRow> Rows => ListCommands.All;

    /// <inheritdoc/>
    public override CommandTemplate PageCommand(UInt128 position, uint count) =>
        new("LRANGE", $"{position}", $"{position + count - 1}");

    /// <inheritdoc/>
    internal override ReadOnlySpan<byte> EncodingOf(CollectionHead? head) =>
        head is null or { IsSmallList: true, Bytes: <= PackedValue.MaxSmallBytes } ? "listpack"u8 : "quicklist"u8;

    /// <inheritdoc/>
    internal override RdbValue Dump(CommandContext context, StoredKey found, Collection? items) => items is null
        ? new(Kind, Unpack(context.Keys, new PackedValue(found.Value)))
        : new(Kind, DumpedValue.Pages(context.Keys, items, items.Items, AddElements));

    /// <inheritdoc/>
    internal override bool TryRestore(CommandContext context, ReadOnlyMemory<byte> key, IEnumerable<RdbItem> items, out bool isCreated)
    {
        isCreated = true;
        using ItemBatch batch = ItemBatch.Rent();
        foreach (RdbItem element in items)
        {
            if (batch.IsFull && !TryPush()) return false;
            batch.Add(((RdbElement)element).Bytes);
        }

        return TryPush();

        bool TryPush() => StoredList.TryOpen(context, key, out StoredList list)
            && list.TryPush(ListEnd.Right, new Elements(batch.Take(), ItemBatch.First));
    }

    private static List<RdbItem> Unpack(DatabaseKeys keys, PackedValue packed)
    {
        List<RdbItem> elements = [];
        while (!packed.IsAtEnd && DumpedValue.TrySpend(keys)) elements.Add(new RdbElement(packed.Next().ToArray()));
        return elements;
    }

    private static void AddElements(Item item, RdbSink sink)
    {
        if (!item.IsRun)
        {
            sink.AddElement(item.Value);
            return;
        }

        var run = new ListRun(item.Value, skipped: 0, stackalloc byte[DecimalText.MaxBytes]);
        while (run.HasNext) sink.AddElement(run.Next());
    }
}
