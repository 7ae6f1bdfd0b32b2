using System.Text;
using Gache.Search.Cursors;
using Gache.Search.Parsing;
using Gache.Search.Text;

namespace Gache.Search.Results;

/// <summary>Writes rows in the forms of RediSearch: one flat array in RESP2, and maps in RESP3.</summary>
internal sealed class RowReply(Plan plan, IReplyWriter writer)
{
    private readonly List<Column> columns = plan.Stages[^1].Columns;
    private readonly List<int> shown = [];

    private int ItemsPerRow =>
        (plan.ShowsKeys ? 1 : 0) + (plan.ScoreColumn is null ? 0 : 1) + (plan.SortKeyColumn is null ? 0 : 1) + (plan.ShowsFields ? 1 : 0);

    public void Write(long total, IReadOnlyCollection<Row> rows)
    {
        if (plan.Cursor is { } options)
        {
            writer.Open(
                plan.QueryOfKeys is { } query ? new KeyCursor(plan.Index, options, query, rows) : new RowCursor(plan, options, rows));
            return;
        }

        if (!writer.IsResp3)
        {
            writer.Array(1 + (rows.Count * ItemsPerRow));
            writer.Number(total);
            foreach (Row row in rows) WriteItems(row);
            return;
        }

        writer.Map(5);
        writer.Key("attributes"u8).Array(0);
        writer.Key("format"u8).Status("STRING"u8);
        writer.Key("results"u8).Array(rows.Count);
        foreach (Row row in rows)
        {
            writer.Map(ItemsPerRow + 1);
            WriteItems(row);
            writer.Key("values"u8).Array(0);
        }

        writer.Key("total_results"u8).Number(total);
        writer.Key("warning"u8).Array(0);
    }

    private IReplyWriter Item(ReadOnlySpan<byte> name) => writer.IsResp3 ? writer.Key(name) : writer;

    private void WriteItems(Row row)
    {
        if (plan.ShowsKeys) Item("id"u8).Bulk(row.Key.Span);
        if (plan.ScoreColumn is int score) Item("score"u8).Fraction(row.Values[score].Number);
        if (plan.SortKeyColumn is int sortKey) WriteSortKey(sortKey < 0 ? default : row.Values[sortKey].Plain);
        if (plan.ShowsFields) WriteFields(row);
    }

    private void WriteSortKey(Value value)
    {
        Item("sortkey"u8);
        if (value.Kind == ValueKind.Text) writer.Bulk([(byte)'$', .. value.Text.Span]);
        else if (value.Kind == ValueKind.Number) writer.Bulk(Encoding.ASCII.GetBytes("#" + Numbers.Format(value.Number, "g17")));
        else writer.Null();
    }

    private void WriteValue(Value value)
    {
        if (value.Kind == ValueKind.List)
        {
            writer.Array(value.Items().Count());
            foreach (Value item in value.Items()) WriteValue(item);
        }
        else if (value.Kind == ValueKind.Null)
        {
            writer.Null();
        }
        else
        {
            writer.Bulk(value.ToText().Span);
        }
    }

    /// <summary>Writes the columns, and then the content. A hash field replaces a column of its name, unless the query made that.</summary>
    private void WriteFields(Row row)
    {
        shown.Clear();
        for (int i = 0; i < columns.Count; i++)
        {
            if (columns[i].IsShown && !row.Values[i].IsMissing) shown.Add(i);
        }

        int count = shown.Count;
        foreach ((ReadOnlyMemory<byte> name, ReadOnlyMemory<byte> text) in row.Content)
        {
            if (ShownAs(name) is not int column) count++;
            else if (columns[column] is { Source: not ColumnSource.Distance, IsApplied: false }) row.Values[column] = Value.Of(text);
        }

        Item("extra_attributes"u8).Map(count);
        foreach (int column in shown)
        {
            writer.Bulk(columns[column].Name);
            WriteValue(row.Values[column]);
        }

        foreach ((ReadOnlyMemory<byte> name, ReadOnlyMemory<byte> text) in row.Content)
        {
            if (ShownAs(name) is not null) continue;
            writer.Bulk(name.Span);
            writer.Bulk(text.Span);
        }
    }

    private int? ShownAs(ReadOnlyMemory<byte> name)
    {
        foreach (int column in shown)
        {
            if (name.Span.SequenceEqual(columns[column].Name)) return column;
        }

        return null;
    }
}
