using Gache.Search.Parsing;

namespace Gache.Search.Results;

/// <summary>Runs an FT.SEARCH or FT.AGGREGATE at shards, merges their parts, and runs the remaining stages.</summary>
internal sealed class RowQuery(IndexDefinition definition, Plan plan) : IndexQuery(definition)
{
    public override VectorScan? PrepareScan(SearchIndex index) =>
        Index.IsSameAs(index.Definition) ? VectorScan.Prepare(plan.Query, index) : null;

    private protected override void Run(SearchIndex index, IDocuments documents, VectorScan? scan, bool isOnlyPart, PartWriter part)
    {
        var search = new ShardSearch(plan, index, documents, scan);
        if (plan.GroupsAtShards) search.WriteGroups(part);
        else search.WriteRows(part, isOnlyPart);
    }

    private protected override void Merge(PartReader[] parts, IReplyWriter writer)
    {
        long total = 0;
        List<Row> rows = plan.GroupsAtShards ? [] : MergeRows(parts, out total);
        for (int number = 1; number < plan.Stages.Count; number++)
        {
            Stage stage = plan.Stages[number];
            var groups = new Groups(stage);
            if (number == 1 && plan.GroupsAtShards) Array.ForEach(parts, groups.Merge);
            foreach (Row row in rows) groups.Add(row.Values);
            rows = groups.ToRows();
            total = rows.Count;
            KeepPage(rows, Row.OrderBy(stage.Order, stage.ReversesTies), stage.Page);
        }

        new RowReply(plan, writer).Write(total, rows);
    }

    private static void KeepPage(List<Row> rows, Comparison<Row> order, Page page)
    {
        Limits.Check(Math.Min(rows.Count, page.End), Limits.Rows, "results");
        rows.Sort(order);
        if (rows.Count > page.End) rows.RemoveRange(page.End, rows.Count - page.End);
        rows.RemoveRange(0, Math.Min(page.Offset, rows.Count));
    }

    private List<Row> MergeRows(PartReader[] parts, out long total)
    {
        Stage stage = plan.First;
        List<Row> rows = [];
        bool isPage = false;
        total = 0;
        foreach (PartReader part in parts)
        {
            isPage |= part.Byte() != 0;
            total += part.Count();
            rows.AddRange(part.List(() => Row.Read(part, stage)));
        }

        if (isPage) return parts.Length == 1 ? rows : throw new InvalidOperationException("A part that was made as the only one is not.");
        if (plan.Query.Knn is { Neighbors: int count })
        {
            KeepPage(rows, Row.OrderBy([new SortKey(Plan.KnnColumn, IsDescending: false)], reversesTies: false), new Page(0, count));
            total = rows.Count;
        }

        KeepPage(rows, Row.OrderBy(stage.Order, stage.ReversesTies), stage.Page);
        return rows;
    }
}
