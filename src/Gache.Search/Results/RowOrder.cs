using System.Buffers.Binary;
using Gache.Search.Parsing;
using Gache.Search.Text;

namespace Gache.Search.Results;

/// <summary>The order of rows. It turns a row into a rank: bytes that sort as <see cref="Value.Compare"/> sorts its values.</summary>
/// <remarks>No encoded value is the beginning of another one. So the first values alone can show that a row comes later.</remarks>
/// <param name="Keys">The columns to sort by.</param>
/// <param name="ReversesTies">Whether rows that sort alike come in falling order of their keys.</param>
internal sealed record RowOrder(SortKey[] Keys, bool ReversesTies)
{
    private const byte Missing = byte.MaxValue;

    /// <summary>Gets the order of a KNN.</summary>
    public static RowOrder ByDistance { get; } = new([new SortKey(Plan.KnnColumn, IsDescending: false)], ReversesTies: false);

    /// <summary>Gets whether NaN sorts last, like a missing value. It is the average of a group without numbers.</summary>
    public bool IsOfGroups { get; init; }

    /// <summary>Returns the distance in a rank of <see cref="ByDistance"/>.</summary>
    public static double DistanceIn(ReadOnlySpan<byte> rank) => Numbers.FromKey(BinaryPrimitives.ReadUInt64BigEndian(rank[1..]));

    /// <summary>Appends one value to a rank.</summary>
    public static void Write(Value value, bool isDescending, PartWriter rank)
    {
        while (value.Kind > ValueKind.Text) value = value.First();
        if (value.IsMissing)
        {
            rank.Byte(Missing);
            return;
        }

        if (value.Kind == ValueKind.Number)
        {
            ulong key = double.IsNaN(value.Number) ? 0 : Numbers.ToKey(value.Number);
            Span<byte> bytes = rank.Extend(1 + sizeof(ulong));
            bytes[0] = isDescending ? (byte)~(int)value.Kind : (byte)value.Kind;
            BinaryPrimitives.WriteUInt64BigEndian(bytes[1..], isDescending ? ~key : key);
            return;
        }

        int start = rank.Written.Length;
        rank.Byte((byte)value.Kind);
        if (value.Kind == ValueKind.Text) WriteText(value.Text.Span, rank);
        if (isDescending) rank.InvertFrom(start);
    }

    /// <summary>Appends the key of a row, which ends its rank.</summary>
    public void WriteTie(ReadOnlyMemory<byte> key, PartWriter rank) => Write(Value.Of(key), ReversesTies, rank);

    /// <summary>Appends the whole rank of a row.</summary>
    public void Write(Row row, PartWriter rank)
    {
        foreach ((int column, bool isDescending) in Keys)
            Write(IsOfGroups && double.IsNaN(row.Values[column].Number) ? default : row.Values[column], isDescending, rank);

        WriteTie(row.Key, rank);
    }

    /// <summary>Ends a text with two zeros. A zero within it is followed by 255, so that a shorter text comes first.</summary>
    private static void WriteText(ReadOnlySpan<byte> text, PartWriter rank)
    {
        for (int zero; (zero = text.IndexOf((byte)0)) >= 0; text = text[(zero + 1)..])
        {
            rank.Raw(text[..(zero + 1)]);
            rank.Byte(byte.MaxValue);
        }

        rank.Raw(text);
        rank.Raw("\0\0"u8);
    }
}
