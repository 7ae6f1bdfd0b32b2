using Gache.Search.Parsing;

namespace Gache.Search.Results;

/// <summary>A document or a group, with a value for each column of its stage. The key is unique, and decides ties.</summary>
/// <remarks>A row lives only while it passes a stage. <see cref="KeptRows"/> holds rows for longer.</remarks>
internal sealed class Row(int columns)
{
    public ReadOnlyMemory<byte> Key { get; init; }

    public Value[] Values { get; } = columns == 0 ? [] : new Value[columns];

    public (ReadOnlyMemory<byte> Name, ReadOnlyMemory<byte> Text)[] Content { get; private set; } = [];

    /// <summary>Gets or sets where a part has this row. It must be null once a value has changed.</summary>
    public (int Part, int Position)? Origin { get; set; }

    /// <summary>Reads what <see cref="RowLoader.Write"/> wrote.</summary>
    public static Row Read(PartReader part, Stage stage) => Read(part, stage.Columns.Count, stage.HasContent);

    public static Row Read(PartReader part, int columns, bool hasContent)
    {
        var row = new Row(columns) { Key = part.Bytes() };
        for (int i = 0; i < row.Values.Length; i++) row.Values[i] = Value.Read(part);
        if (hasContent) row.Content = part.List(() => (part.Bytes(), part.Bytes()));
        return row;
    }

    public void WriteContent(PartWriter part)
    {
        part.Count(Content.Length);
        foreach ((ReadOnlyMemory<byte> name, ReadOnlyMemory<byte> text) in Content)
        {
            part.Bytes(name.Span);
            part.Bytes(text.Span);
        }
    }
}
