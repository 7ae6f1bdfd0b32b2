using Gache.Json;
using Gache.Search.Indexing;
using Gache.Search.Matching;
using Gache.Search.Parsing;
using Gache.Search.Schema;
using Gache.Search.Text;

namespace Gache.Search.Results;

/// <summary>Reads the columns of documents, from their records if possible, and otherwise from the store.</summary>
internal sealed class RowLoader(Plan plan, MatchContext context, Matcher filter, IDocuments documents)
{
    private readonly IndexDefinition definition = context.Index.Definition;
    private readonly List<VectorMatcher> distances = plan.Query.Vectors.ConvertAll(context.BindVector);
    private readonly List<KeyValuePair<byte[], byte[]>> fields = [];
    private readonly PathFinder finder = new();
    private int openedId = -1;
    private bool isOpen;

    public Value Read(int id, int columnNumber)
    {
        context.Meter.Spend(1);
        Column column = plan.First.Columns[columnNumber];
        Record record = context.Index.RecordOf(id);
        return column.Source switch
        {
            ColumnSource.Key => Value.Of(record.Key),
            ColumnSource.Score => Value.Of(definition.Score * (plan.Query.HasText ? filter.Score(record) : 1)),
            ColumnSource.Distance => distances[column.Clause!.Number].DistanceOf(record) is { } distance ? Value.Of(distance) : default,
            ColumnSource.Record => FromRecord(record, column.Field!),
            _ when !TryOpen(id) => default,
            _ => definition.IsOnJson ? FromJson(column.Path) : FromHash(column),
        };
    }

    /// <summary>Writes the key, the columns and the content of a document.</summary>
    public void Write(int id, PartWriter part)
    {
        int start = part.Written.Length;
        part.Bytes(context.Index.KeyOf(id));
        for (int column = 0; column < plan.First.Columns.Count; column++) Read(id, column).Write(part);
        if (plan.First.HasContent) WriteContent(id, part);
        context.Meter.SpendOnBytes(part.Written.Length - start);
    }

    private void WriteContent(int id, PartWriter part)
    {
        if (TryOpen(id) && definition.IsOnJson)
        {
            part.Count(1);
            part.Bytes("$"u8);
            part.Bytes(documents.Json);
            return;
        }

        fields.Clear();
        if (isOpen) documents.ReadFields(fields);
        part.Count(fields.Count);
        foreach ((byte[] name, byte[] value) in fields)
        {
            part.Bytes(name);
            part.Bytes(value);
        }
    }

    private bool TryOpen(int id)
    {
        if (id != openedId) isOpen = documents.TryOpen(context.Index.KeyOf(id), definition.IsOnJson);
        openedId = id;
        return isOpen;
    }

    private Value FromRecord(Record record, Field field)
    {
        if (!field.HasSortText)
        {
            return RangeIndex.KeysIn(record.Section(field.Number)) is [ulong first, ..] ? Value.Of(Numbers.FromKey(first)) : default;
        }

        int position = 0;
        while (definition.SortTextFields[position].Number != field.Number) position++;
        return record.TryGetText(definition.Fields.Length + position, out ReadOnlyMemory<byte> text) ? Value.Of(text) : default;
    }

    private Value FromHash(Column column)
    {
        if (!documents.TryGetField(column.Identifier, out ReadOnlySpan<byte> text)) return default;
        context.Meter.SpendOnBytes(text.Length);
        bool isNumeric = column.Field?.Type == FieldType.Numeric;
        return isNumeric && Numbers.TryParse(text, out double number) ? Value.Of(number) : Value.Of(text.ToArray());
    }

    private Value FromJson(JsonPath? path)
    {
        if (path is null) return default;
        ReadOnlySpan<byte> json = documents.Json;
        context.Meter.SpendOnBytes(json.Length);
        if (!finder.TryFind(path, json, out ReadOnlySpan<JsonMatch> matches))
        {
            throw new RefusedException("ERR a JSONPath of the search takes too much work: use a simpler one");
        }

        if (matches.IsEmpty) return default;
        ReadOnlySpan<byte> value = matches[0].In(json);
        return JsonText.KindOf(value) switch
        {
            JsonKind.Null => Value.Null,
            JsonKind.Boolean => Value.Of(value[0] == 't' ? 1 : 0),
            JsonKind.Whole or JsonKind.Fraction => Value.Of(JsonText.NumberOf(value)),
            JsonKind.Text => Value.Of(JsonText.StringOf(value).ToArray()),
            JsonKind.List or JsonKind.Map => Value.Of(value.ToArray()),
        };
    }
}
