using System.Globalization;
using Gache.Commands.Types;
using Gache.Rdb;
using Gache.Store;

namespace Gache.Transfer.Model;

/// <summary>Converts between the keys of a transfer and those of RDB.</summary>
internal static class RdbItems
{
    /// <summary>Returns a key of RDB as one of a transfer.</summary>
    public static SourceKey ToKey(RdbKey key) => key.Value.Kind is { } kind
        ? new(key.Database, key.Name, kind, key.ExpiresAt, key.Value.Items.Select(ToKeyItem))
        : SourceKey.Bad(key.Database, key.Name, $"gache does not have the type {key.Value.OtherType}") with { ExpiresAt = key.ExpiresAt };

    /// <summary>Returns items as a value of RDB.</summary>
    /// <param name="type">The type of their key.</param>
    /// <param name="items">The items.</param>
    /// <param name="now">The date at which consumers count as last seen, in milliseconds since 1970.</param>
    public static RdbValue ToValue(ValueKind type, IEnumerable<KeyItem> items, long now) =>
        new(type, items.Select(item => ToRdbItem(DataType.Of(type).Shape, item, now)));

    /// <summary>Returns an item of RDB as one of a transfer.</summary>
    public static KeyItem ToKeyItem(RdbItem item) => item switch
    {
        RdbElement one => new(KeyItemKind.Plain, one.Bytes),
        RdbField one => new(KeyItemKind.Plain, one.Name, one.Value) { ExpiresAt = one.ExpiresAt },
        RdbMember one => KeyItem.Scored(one.Name, one.Score),
        RdbEntry one => new(KeyItemKind.Entry, [EntryId.Format(one.Id), .. one.Fields]),
        RdbCounters one => new(KeyItemKind.Counters, EntryId.Format(one.LastId), Digits(one.Added), EntryId.Format(one.MaxDeletedId)),
        RdbGroup one => new(KeyItemKind.Group, one.Name, EntryId.Format(one.LastId), Digits(one.EntriesRead)),
        RdbConsumer one => new(KeyItemKind.Consumer, one.Group, one.Name),
        RdbPending one =>
            new(KeyItemKind.Pending, one.Group, EntryId.Format(one.Id), one.Consumer, Digits(one.DeliveredAt), Digits(one.Deliveries)),
        _ => throw new ArgumentOutOfRangeException(nameof(item)),
    };

    private static RdbItem ToRdbItem(ItemShape shape, KeyItem item, long now) => shape switch
    {
        ItemShape.Whole or ItemShape.Element => new RdbElement(item.Values[0]),
        ItemShape.Pair => new RdbField(item.Values[0], item.Values[1], item.ExpiresAt),
        ItemShape.Scored => new RdbMember(item.Values[0], ScoreOf(item.Values[1])),
        ItemShape.Entry => ToStreamItem(item, now),
    };

    private static RdbItem ToStreamItem(KeyItem item, long now)
    {
        byte[][] values = item.Values;
        return item.Kind switch
        {
            KeyItemKind.Entry => new RdbEntry(IdOf(values[0]), values[1..]),
            KeyItemKind.Counters => new RdbCounters(IdOf(values[0]), NumberOf(values[1]) ?? 0, IdOf(values[2])),
            KeyItemKind.Group => new RdbGroup(values[0], IdOf(values[1]), NumberOf(values[2])),
            KeyItemKind.Consumer => new RdbConsumer(values[0], values[1], now, now),
            _ => new RdbPending(values[0], values[2], IdOf(values[1]), NumberOf(values[3]) ?? now, NumberOf(values[4]) ?? 1),
        };
    }

    private static byte[] Digits(long? number) => number is { } known ? KeyItem.Digits(known) : [];

    private static long? NumberOf(byte[] text) => long.TryParse(text, CultureInfo.InvariantCulture, out long number) ? number : null;

    private static UInt128 IdOf(byte[] text) => text.Length == 0 ? 0 : EntryId.Parse(text);

    private static double ScoreOf(byte[] text) => text[^1] != 'f' ? double.Parse(text, CultureInfo.InvariantCulture)
        : text[0] == '-' ? double.NegativeInfinity
        : double.PositiveInfinity;
}
