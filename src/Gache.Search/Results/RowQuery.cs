using Gache.Search.Parsing;

namespace Gache.Search.Results;

/// <summary>Runs an FT.SEARCH or FT.AGGREGATE at shards, merges their parts, and runs the remaining stages.</summary>
internal sealed class RowQuery(IndexDefinition definition, Plan plan) : IndexQuery(definition)
{
    public override bool IsCostlyToMerge => plan.HasSteps;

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
        rows = LaterStages.Run(plan, parts, rows, ref total);
        new RowReply(plan, writer).Write(total, rows);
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
            Comparison<Row> nearest = Row.OrderBy([new SortKey(Plan.KnnColumn, IsDescending: false)], reversesTies: false);
            LaterStages.KeepPage(rows, nearest, new Page(0, count));
            total = rows.Count;
        }

        LaterStages.KeepPage(rows, Row.OrderBy(stage.Order, stage.ReversesTies), stage.Page);
        return rows;
    }
}
