using Gache.Search.Parsing;
using Gache.Search.Results;

namespace Gache.Search.Cursors;

/// <summary>Holds the rows of a finished query, so all pages are of one state.</summary>
public sealed class RowCursor : Cursor
{
    /// <summary>A reply needs up to this many bytes for each byte of an encoded list.</summary>
    private const int ListExpansion = 5;

    /// <summary>Has only the shown columns, because the query and its expressions can be large.</summary>
    private readonly Plan shown;

    internal RowCursor(Plan plan, CursorOptions options, IReadOnlyCollection<Row> rows) : base(plan.Index, options)
    {
        List<Column> columns = plan.Stages[^1].Columns;
        shown = new Plan(plan.Index, new ParsedQuery(Condition.Everything, [], HasText: false));
        shown.First.HasContent = true;
        int[] kept = [.. Enumerable.Range(0, columns.Count).Where(column => columns[column].IsShown)];
        foreach (int column in kept) shown.First.Add(columns[column] with { Clause = null, Path = null, Identifier = [] });
        Bytes = FieldBytes + shown.First.Columns.Sum(static column => (long)FieldBytes + column.Name.Length);
        Keep(rows, (row, chunk) => Write(row, kept, chunk));
    }

    /// <summary>Takes the next rows, and returns the function that writes them with the id for the next read.</summary>
    /// <param name="count">The number of rows of this page and of later ones; 0 keeps the present number.</param>
    public Action<IReplyWriter, long> TakePage(long count)
    {
        if (count > 0) PageRows = count;
        List<Row> rows = [];
        for (long bytes = 0; Chunks.Count > 0 && rows.Count < PageRows && bytes < Limits.PageBytes; bytes += ReplyBytesOf(rows[^1]))
        {
            rows.Add(Row.Read(Chunks.Peek(), shown.First));
            if (!Chunks.Peek().HasMore) Chunks.Dequeue();
        }

        IsDone = Chunks.Count == 0 && rows.Count < PageRows;
        return (writer, id) =>
        {
            writer.Array(2);
            new RowReply(shown, writer).Write(rows.Count, rows);
            writer.Number(id);
        };
    }

    /// <summary>Writes what <see cref="Row.Read(PartReader, Stage)"/> reads. An aggregation shows no keys.</summary>
    private static void Write(Row row, int[] columns, PartWriter chunk)
    {
        chunk.Bytes([]);
        foreach (int column in columns) row.Values[column].Write(chunk);
        row.WriteContent(chunk);
    }

    private long ReplyBytesOf(Row row) => FieldBytes
        + shown.First.Columns.Sum(static column => (long)FieldBytes + column.Name.Length)
        + row.Values.Sum(static value => (long)value.Text.Length * (value.Kind == ValueKind.List ? ListExpansion : 1))
        + row.Content.Sum(static field => (long)FieldBytes + field.Name.Length + field.Text.Length);
}
