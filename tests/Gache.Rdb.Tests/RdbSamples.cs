using System.Text;
using Gache.Store;

namespace Gache.Rdb.Tests;

/// <summary>Makes files and payloads, and shows their content as text.</summary>
internal static class RdbSamples
{
    /// <summary>Values in the encodings that the saved files lack, with their items.</summary>
    public static readonly (string Hex, string Items)[] Rare =
    [
        ("01 02 0161 C1D4FE", "a, -300"),
        ("03 03 0161 03312E35 0162 FE 0163 FF", "a:1.5, b:Infinity, c:-Infinity"),
        ("09 0D 01 0161 FE01000000 02 62 0000 FF", "a=b"),
        ("0A 18 18000000 11000000 0200 00 8000000001 61 FE07000000 F3 FF", "a, 2"),
        ("0B 10 08000000 01000000 FEFFFFFFFFFFFFFF", "-2"),
        ("12 02 01 0161 02 0E 0E000000 FFFF F001000000 62 06 FF", "a, b"),
        ("16 01 05 0161 0162", "a=b@5"),
        ("17 0F 0F000000 0300 816102 816202 0501 FF", "a=b@5"),
        ("1D 00 0A 0A000000 0100 816102 FF 0C 0C000000 0200 0701 816202 FF", "a=b"),
        ("1F 01 01 0161 0162", "a=b"),
        ("F1 00 0161", "a"),
        ("23 0500000000000000 01 01 0161", "set with expiring members"),
        ("F3 01 6E616D65 0205 00 00 0161", "a"),
    ];

    /// <summary>A file with the records that the saved files lack, and without a checksum.</summary>
    public static readonly byte[] RareRecords =
    [
        .. "REDIS0015"u8,
        .. Hex("F2 07 01 0161  F7 01 0202 0300000000 050161 00  F4 010203  FD 02000000 F8 05 F9 05  20 0178 07 0162"),
        .. Hex("1E 0179 0C 0C000000 0200 0701 816302 FF  FF 0000000000000000"),
    ];

    public static byte[] Hex(string text) => Convert.FromHexString(text.Replace(" ", "", StringComparison.Ordinal));

    public static byte[] Bytes(string text) => Encoding.Latin1.GetBytes(text);

    public static byte[] Sealed(byte[] value, byte version = 15) =>
        [.. value, version, 0, .. BitConverter.GetBytes(RdbChecksum.Of([.. value, version, 0]))];

    public static IEnumerable<RdbKey> KeysOf(byte[] file) => new RdbReader(new MemoryStream(file)).ReadAll().OfType<RdbKey>();

    public static string Show(RdbKey key) =>
        $"{key.Database} {Text(key.Name)}{At(key.ExpiresAt)} {key.Value.Kind?.ToString() ?? "Other"}: {Show(key.Value)}";

    public static string Show(RdbValue value)
    {
        IEnumerable<string> items = value.Items.Select(Show);
        return value.OtherType ?? string.Join(", ", value.Kind == ValueKind.Hash ? items.Order(StringComparer.Ordinal) : items);
    }

    private static string Show(RdbItem item) => item switch
    {
        RdbElement one => Text(one.Bytes),
        RdbField one => $"{Text(one.Name)}={Text(one.Value)}{At(one.ExpiresAt)}",
        RdbMember one => $"{Text(one.Name)}:{one.Score}",
        RdbEntry one => $"{Id(one.Id)} {string.Join(' ', one.Fields.Select(Text))}",
        RdbCounters one => $"last {Id(one.LastId)} added {one.Added} deleted {Id(one.MaxDeletedId)}",
        RdbGroup one => $"{Text(one.Name)} at {Id(one.LastId)} read {one.EntriesRead}",
        RdbConsumer one => $"{Text(one.Group)}/{Text(one.Name)}",
        RdbPending one => $"{Text(one.Group)}/{Text(one.Consumer)} {Id(one.Id)}@{one.DeliveredAt} x{one.Deliveries}",
        _ => throw new ArgumentOutOfRangeException(nameof(item)),
    };

    private static string Text(byte[] bytes) => Encoding.Latin1.GetString(bytes);

    private static string Id(UInt128 id) => $"{id >> 64}-{(ulong)id}";

    private static string At(long? date) => date is null ? "" : $"@{date}";
}
