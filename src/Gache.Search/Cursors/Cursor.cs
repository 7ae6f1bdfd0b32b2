using Gache.Search.Results;

namespace Gache.Search.Cursors;

/// <summary>Holds what a WITHCURSOR has not read yet. That is encoded, so its memory is known. It is not thread-safe.</summary>
public abstract class Cursor
{
    /// <summary>At least the bytes that a reply or the heap needs for a name and a value, besides their text.</summary>
    private protected const int FieldBytes = 128;

    /// <summary>A chunk of this size is in the large object heap, so the garbage collector does not copy it.</summary>
    private const int ChunkBytes = 96 * 1024;

    private protected Cursor(IndexDefinition index, CursorOptions options) =>
        (Index, PageRows, MaxIdle) = (index, options.PageRows, options.MaxIdle);

    /// <summary>Gets the memory of all rows, including those that were read.</summary>
    public long Bytes { get; private protected set; }

    /// <summary>Gets how long the cursor must be kept after a read.</summary>
    public TimeSpan MaxIdle { get; }

    /// <summary>Gets the definition of the index at the time of the query.</summary>
    public IndexDefinition Index { get; }

    /// <summary>Gets whether the last page was taken. As in RediSearch, a full page is never the last one.</summary>
    public bool IsDone { get; private protected set; }

    private protected Queue<PartReader> Chunks { get; } = [];

    private protected long PageRows { get; set; }

    /// <summary>Encodes rows into <see cref="Chunks"/>.</summary>
    private protected void Keep(IReadOnlyCollection<Row> rows, Action<Row, PartWriter> write)
    {
        var chunk = new PartWriter();
        int remaining = rows.Count;
        foreach (Row row in rows)
        {
            write(row, chunk);
            if (--remaining > 0 && chunk.Written.Length < ChunkBytes) continue;
            Chunks.Enqueue(new PartReader(chunk.ToArray()));
            Bytes += FieldBytes + chunk.Written.Length;
            chunk.Clear();
        }
    }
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
