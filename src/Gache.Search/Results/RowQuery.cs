using Gache.Search.Matching;
using Gache.Search.Parsing;

namespace Gache.Search.Results;

/// <summary>Runs an FT.SEARCH or FT.AGGREGATE at shards, merges their parts, and runs the remaining stages.</summary>
internal sealed class RowQuery(IndexDefinition definition, Plan plan) : IndexQuery(definition)
{
    public override bool IsCostlyToMerge => plan.HasSteps;

    public override (int Offset, int Count) LargestPage => (
        plan.Stages.Max(static stage => stage.Page.Offset), plan.Stages.Max(static stage => stage.Page == Page.All ? 0 : stage.Page.Count));

    public override byte[][]? ToLegacyScorer(byte[][] args) => plan.Scorer.Formula == Formula.LegacyBm25
        ? [.. args[..plan.ScorerAt], [.. "BM25STD"u8], .. args[(plan.ScorerAt + 1)..]]
        : null;

    internal override VectorScan? PrepareScan(SearchIndex index) => VectorScan.Prepare(plan.Query, index);

    internal override ShardScan Bind(MatchContext context, IDocuments documents, bool isOnlyPart) =>
        plan.GroupsAtShards ? new GroupScan(plan, context, documents) : new PageScan(plan, context, documents, isOnlyPart);

    private protected override void Merge(PartReader[] parts, IReplyWriter writer, WorkMeter meter)
    {
        var stages = new LaterStages(meter);
        List<Row> rows = plan.GroupsAtShards ? [] : MergeRows(parts, stages);
        if (plan.Scorer.IsNormalized) NormalizeScores(rows);
        rows = stages.Run(plan, parts, rows);
        new RowReply(plan, writer).Write(stages.Total, rows);
    }

    private void NormalizeScores(List<Row> rows)
    {
        for (int column = 0; column < plan.First.Columns.Count && rows.Count > 0; column++)
        {
            double highest = plan.First.Columns[column].Source == ColumnSource.Score ? rows.Max(row => row.Values[column].Number) : 0;
            if (highest > 0) rows.ForEach(row => row.Values[column] = Value.Of(row.Values[column].Number / highest));
        }
    }

    private List<Row> MergeRows(PartReader[] parts, LaterStages stages)
    {
        Stage stage = plan.First;
        bool isPage = false;
        foreach (PartReader part in parts)
        {
            isPage |= part.Byte() != 0;
            stages.Total += part.Count();
        }

        if (isPage && parts.Length > 1) throw new InvalidOperationException("A part that was made as the only one is not.");
        IEnumerable<Row> rows = parts.SelectMany(part => Enumerable.Range(0, part.Length()).Select(_ => Row.Read(part, stage)));
        if (isPage) return stages.KeepPage(rows, order: null, Page.All);
        if (plan.Query.Knn is { Neighbors: int count })
        {
            Comparison<Row> byDistance = Row.OrderBy([new SortKey(Plan.KnnColumn, IsDescending: false)], reversesTies: false);
            List<Row> nearest = stages.KeepPage(rows, byDistance, new Page(0, count));
            (rows, stages.Total) = (nearest, nearest.Count);
        }

        return stages.KeepPage(rows, Row.OrderBy(stage.Order, stage.ReversesTies), stage.Page);
    }
}
