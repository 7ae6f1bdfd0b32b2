using Gache.Search.Parsing;
using Gache.Search.Results;

namespace Gache.Search;

/// <summary>Holds the unread rows of a WITHCURSOR. They are encoded, so their memory is known. It is not thread-safe.</summary>
public sealed class Cursor
{
    /// <summary>A chunk of this size is in the large object heap, so the garbage collector does not copy it.</summary>
    private const int ChunkBytes = 96 * 1024;

    /// <summary>A page ends early at this size, so that it fits into a message between nodes.</summary>
    private const int PageBytes = 8 * 1024 * 1024;

    /// <summary>At least the bytes that a reply or the heap needs for a name and a value, besides their text.</summary>
    private const int FieldBytes = 128;

    /// <summary>A reply needs up to this many bytes for each byte of an encoded list.</summary>
    private const int ListExpansion = 5;

    private readonly Queue<PartReader> chunks = [];

    /// <summary>Has only the shown columns, because the query and its expressions can be large.</summary>
    private readonly Plan shown;
    private long pageRows;

    internal Cursor(Plan plan, CursorOptions options, IReadOnlyCollection<Row> rows)
    {
        (pageRows, MaxIdle) = (options.PageRows, options.MaxIdle);
        List<Column> columns = plan.Stages[^1].Columns;
        shown = new Plan(plan.Index, new ParsedQuery(Condition.Everything, [], HasText: false));
        shown.First.HasContent = true;
        int[] kept = [.. Enumerable.Range(0, columns.Count).Where(column => columns[column].IsShown)];
        foreach (int column in kept) shown.First.Add(columns[column] with { Clause = null, Path = null, Identifier = [] });
        Bytes = FieldBytes + shown.First.Columns.Sum(static column => (long)FieldBytes + column.Name.Length);

        var chunk = new PartWriter();
        int remaining = rows.Count;
        foreach (Row row in rows)
        {
            Write(row, kept, chunk);
            if (--remaining > 0 && chunk.Written.Length < ChunkBytes) continue;
            chunks.Enqueue(new PartReader(chunk.ToArray()));
            Bytes += FieldBytes + chunk.Written.Length;
            chunk.Clear();
        }
    }

    /// <summary>Gets the memory of all rows, including those that were read.</summary>
    public long Bytes { get; }

    /// <summary>Gets how long the cursor must be kept after a read.</summary>
    public TimeSpan MaxIdle { get; }

    /// <summary>Gets the definition of the index at the time of the query.</summary>
    public IndexDefinition Index => shown.Index;

    /// <summary>Gets whether the last page was taken. As in RediSearch, a full page is never the last one.</summary>
    public bool IsDone { get; private set; }

    /// <summary>Takes the next rows, and returns the function that writes them with the id for the next read.</summary>
    /// <param name="count">The number of rows of this page and of later ones; 0 keeps the present number.</param>
    public Action<IReplyWriter, long> TakePage(long count)
    {
        if (count > 0) pageRows = count;
        List<Row> rows = [];
        for (long bytes = 0; chunks.Count > 0 && rows.Count < pageRows && bytes < PageBytes; bytes += ReplyBytesOf(rows[^1]))
        {
            rows.Add(Row.Read(chunks.Peek(), shown.First));
            if (!chunks.Peek().HasMore) chunks.Dequeue();
        }

        IsDone = chunks.Count == 0 && rows.Count < pageRows;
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

/// <summary>The options of WITHCURSOR, with the defaults of RediSearch.</summary>
internal sealed record CursorOptions(long PageRows, TimeSpan MaxIdle)
{
    public static CursorOptions Read(ArgumentReader reader)
    {
        (long rows, long idle) = (1000, Limits.CursorIdleMilliseconds);
        while (true)
        {
            if (reader.Take("COUNT")) rows = Positive("COUNT");
            else if (reader.Take("MAXIDLE")) idle = Math.Min(Positive("MAXIDLE"), Limits.CursorIdleMilliseconds);
            else return new CursorOptions(rows, TimeSpan.FromMilliseconds(idle));
        }

        long Positive(string option) => reader.Count(option) is > 0 and long count
            ? count
            : throw new RefusedException($"Bad arguments for {option}: Value is outside acceptable bounds");
    }
}
