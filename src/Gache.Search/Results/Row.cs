using Gache.Search.Parsing;

namespace Gache.Search.Results;

/// <summary>A document or a group, with a value for each column of its stage. The key is unique, and decides ties.</summary>
internal sealed class Row(int columns)
{
    /// <summary>Gets or sets the id of the document, which only its shard knows.</summary>
    public int Id { get; set; }

    public ReadOnlyMemory<byte> Key { get; set; }

    public Value[] Values { get; } = columns == 0 ? [] : new Value[columns];

    public (ReadOnlyMemory<byte> Name, ReadOnlyMemory<byte> Text)[] Content { get; private set; } = [];

    /// <summary>Gets about the memory of a row that is kept, without its texts.</summary>
    public int Bytes => 192 + (32 * (Values.Length + Content.Length));

    /// <summary>Reads what <see cref="RowLoader.Write"/> wrote.</summary>
    public static Row Read(PartReader part, Stage stage)
    {
        var row = new Row(stage.Columns.Count) { Key = part.Bytes() };
        for (int i = 0; i < row.Values.Length; i++) row.Values[i] = Value.Read(part);
        if (stage.HasContent) row.Content = part.List(() => (part.Bytes(), part.Bytes()));
        return row;
    }

    public static Comparison<Row> OrderBy(SortKey[] keys, bool reversesTies) => (a, b) =>
    {
        foreach ((int column, bool isDescending) in keys)
        {
            int order = Value.Compare(a.Values[column], b.Values[column], isDescending);
            if (order != 0) return order;
        }

        return reversesTies ? b.Key.Span.SequenceCompareTo(a.Key.Span) : a.Key.Span.SequenceCompareTo(b.Key.Span);
    };
}
