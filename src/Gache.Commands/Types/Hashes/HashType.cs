using Gache.Commands.Scratch;
using Gache.Commands.Types.Dumps;
using Gache.Rdb;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types.Hashes;

/// <summary>Describes hashes.</summary>
internal sealed class HashType() : DataType(ValueKind.Hash, "hash")
{
    /// <inheritdoc/>
    public override ItemShape Shape => ItemShape.Pair;

    /// <inheritdoc/>
    public override IReadOnlyList<string> PartNames { get; } = ["field", "value"];

    /// <inheritdoc/>
    public override Paging Paging => Paging.ByScan;

    /// <inheritdoc/>
    public override CommandTemplate SizeCommand { get; } = new("HLEN");

    /// <inheritdoc/>
    public override CommandTemplate ReadCommand { get; } = new("HGETALL");

    /// <inheritdoc/>
    public override CommandTemplate AddCommand { get; } = new("HSET");

    /// <inheritdoc/>
    internal override IEnumerable<CommandRow> Rows => HashCommands.All;

    /// <inheritdoc/>
    public override CommandTemplate PageCommand(UInt128 position, uint count) =>
        new("HSCAN", $"{position}", "COUNT", $"{count}");

    /// <inheritdoc/>
    internal override ReadOnlySpan<byte> EncodingOf(CollectionHead? head) =>
        head is null or { IsCompact: true } ? "listpack"u8 : "hashtable"u8;

    /// <inheritdoc/>
    internal override RdbValue Dump(CommandContext context, StoredKey found, Collection? items) => items is null
        ? new(Kind, Unpack(context.Keys, new PackedValue(found.Value)))
        : new(Kind, FieldsOf(context, items)) { MayHaveExpiringFields = items.MayExpire };

    /// <inheritdoc/>
    internal override bool TryRestore(CommandContext context, ReadOnlyMemory<byte> key, IEnumerable<RdbItem> items, out bool isCreated)
    {
        isCreated = false;
        using ItemBatch batch = ItemBatch.Rent();
        List<(int Index, long Date)>? dates = null;
        foreach (RdbItem item in items)
        {
            var field = (RdbField)item;
            if (field.ExpiresAt <= (long)context.Keys.Date) continue;
            if (batch.IsFull && !TrySet()) return false;
            if (field.ExpiresAt is { } date) (dates ??= []).Add((ItemBatch.First + batch.Count, date));
            batch.Add(field.Name);
            batch.Add(field.Value);
            isCreated = true;
        }

        return !isCreated || TrySet();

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

    /// <remarks>A packed hash may have a field twice, which Redis refuses. The first one counts.</remarks>
    private static List<RdbItem> Unpack(DatabaseKeys keys, PackedValue packed)
    {
        List<RdbItem> fields = [];
        var names = new DistinctValues(keys.Stored);
        while (!packed.IsAtEnd && DumpedValue.TrySpend(keys))
        {
            byte[] name = packed.Next().ToArray();
            if (names.Add(name)) fields.Add(new RdbField(name, packed.Next().ToArray()));
            else packed.Next();
        }

        return fields;
    }

    private static RdbPages FieldsOf(CommandContext context, Collection hash)
    {
        long[] ranks = HashItems.RanksByAge(context, hash);
        ItemsByRank items = hash.ByRank(ranks);
        return new RdbPages(ranks.Length, (first, sink) =>
        {
            (int read, int most) = (0, (int)Math.Min(ranks.Length - first, DumpedValue.MaxPageItems));
            for (int bytes = 0; read < most && bytes < DumpedValue.PieceBytes && DumpedValue.TrySpend(context.Keys); read++)
            {
                Item item = items.At(ranks[first + read]);
                var field = new HashItem(hash, item);
                sink.AddField(field.Field, field.Value, hash.MayExpire ? DumpedValue.DateOf(hash.ExpiryOf(item), context.Keys.Date) : null);
                bytes += item.Bytes.Length;
            }

            return read;
        });
    }
}
