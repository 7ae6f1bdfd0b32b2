using System.Collections;
using Gache.Search.Collections;
using Gache.Search.Parsing;

namespace Gache.Search.Results;

/// <summary>Holds the page of one stage of a merge. Its rows are encoded, and each enumeration decodes them anew (P18).</summary>
internal sealed class KeptRows : IReadOnlyCollection<Row>
{
    private readonly Plan plan;
    private readonly Stage stage;
    private readonly PartReader[] parts;
    private readonly Page page;
    private readonly Top kept;
    private readonly int keptCount;

    /// <summary>Reads all rows. It holds only those that can still reach the page.</summary>
    /// <param name="merge">The merge.</param>
    /// <param name="stage">The stage of the rows.</param>
    /// <param name="rows">The rows.</param>
    /// <param name="order">Their order; null to keep the present one.</param>
    /// <param name="page">The page.</param>
    public KeptRows(RowMerge merge, Stage stage, IEnumerable<Row> rows, RowOrder? order, Page page)
    {
        (plan, parts, this.stage, this.page) = (merge.Plan, merge.Parts, stage, page);
        kept = new Top(Math.Max(1, page.End));
        (PartWriter rank, PartWriter payload) = (new(), new());
        foreach (Row row in rows)
        {
            merge.Meter.Spend(1);
            if (page.End == 0 || (order is null && kept.IsFull)) continue;

            // Items with empty ranks never move, so they keep the order of their arrival.
            rank.Clear();
            order?.Write(row, rank);
            if (kept.Excludes(rank.Written)) continue;
            long before = kept.Bytes;
            kept.Add(rank.Written, Encode(row, payload));
            merge.Meter.Hold(kept.Bytes - before);
            Limits.Check(kept.Count, plan.MaxRows, Limits.OfRows);
        }

        keptCount = kept.Count;
        while (order is not null && kept.Count > 0) kept.TakeLast();
    }

    public int Count => Math.Max(0, keptCount - page.Offset);

    public IEnumerator<Row> GetEnumerator()
    {
        var reader = new PartReader(default);
        for (int position = page.Offset; position < keptCount; position++)
        {
            reader.Reset(kept.PayloadAt(position));
            int part = (int)reader.Count() - 1;
            yield return part < 0 ? Row.Read(reader, stage.Columns.Count, hasContent: true) : ReadFromPart(part, (int)reader.Count());
        }
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>An unchanged row is only a position in its part, so that the merge holds no second copy of its documents.</summary>
    private static ReadOnlySpan<byte> Encode(Row row, PartWriter payload)
    {
        payload.Clear();
        if (row.Origin is (int part, int position))
        {
            payload.Count(part + 1);
            payload.Count(position);
            return payload.Written;
        }

        payload.Count(0);
        payload.Bytes(row.Key.Span);
        foreach (Value value in row.Values) value.Write(payload);
        row.WriteContent(payload);
        return payload.Written;
    }

    private Row ReadFromPart(int part, int position)
    {
        var row = Row.Read(parts[part].CopyAt(position), plan.First);
        row.Origin = (part, position);
        return row;
    }
}
