using Gache.Search.Expressions;
using Gache.Search.Parsing;

namespace Gache.Search.Results;

/// <summary>Merges the parts of an FT.SEARCH or FT.AGGREGATE, and runs the stages after the first one.</summary>
internal sealed class RowMerge(Plan plan, PartReader[] parts, WorkMeter meter)
{
    private long computedBytes;

    public Plan Plan => plan;

    public PartReader[] Parts => parts;

    public WorkMeter Meter => meter;

    /// <summary>Gets the number of rows before the last page was cut.</summary>
    public long Total { get; private set; }

    /// <summary>Returns the rows of the reply.</summary>
    public IReadOnlyCollection<Row> Run()
    {
        IReadOnlyCollection<Row> rows = plan.GroupsAtShards ? [] : MergeFirstStage();
        for (int number = 1; number < plan.Stages.Count; number++)
        {
            Stage stage = plan.Stages[number];
            IEnumerable<Row> input = number == 1 && plan.Scorer.IsNormalized ? NormalizeScores(rows) : rows;
            if (stage.IsGrouping)
            {
                var groups = new Groups(stage, meter);
                foreach (Row row in input) meter.Spend(groups.Add(row.Values));
                (input, Total) = (number == 1 && plan.GroupsAtShards ? Groups.Merge(stage, parts, meter) : groups.ToRows(), 0);
            }

            var order = new RowOrder(stage.Order, stage.ReversesTies) { IsOfGroups = stage.Columns != plan.First.Columns };
            rows = new KeptRows(this, stage, RunSteps(stage, input), stage.IsGrouping || stage.Order is not [] ? order : null, stage.Page);
        }

        return rows;
    }

    private KeptRows MergeFirstStage()
    {
        Stage stage = plan.First;
        bool isPage = false;
        foreach (PartReader part in parts)
        {
            isPage |= part.Byte() != 0;
            Total += part.Count();
        }

        if (isPage && parts.Length > 1) throw new InvalidOperationException("A part that was made as the only one is not.");
        IEnumerable<Row> rows = ReadParts();
        if (isPage) return new KeptRows(this, stage, rows, order: null, Page.All);
        if (plan.Query.Knn is { Neighbors: int count })
        {
            var nearest = new KeptRows(this, stage, rows, RowOrder.ByDistance, new Page(0, count));
            (rows, Total) = (nearest, nearest.Count);
        }

        return new KeptRows(this, stage, rows, new RowOrder(stage.Order, stage.ReversesTies), stage.Page);
    }

    private IEnumerable<Row> ReadParts()
    {
        for (int part = 0; part < parts.Length; part++)
        {
            for (int remaining = parts[part].Length(); remaining > 0; remaining--)
            {
                int position = parts[part].Position;
                var row = Row.Read(parts[part], plan.First);
                row.Origin = (part, position);
                yield return row;
            }
        }
    }

    private IEnumerable<Row> NormalizeScores(IReadOnlyCollection<Row> rows)
    {
        List<Column> columns = plan.First.Columns;
        int[] scores = [.. Enumerable.Range(0, columns.Count).Where(column => columns[column].Source == ColumnSource.Score)];
        double[] highest = Array.ConvertAll(scores, column => rows.Count == 0 ? 0 : rows.Max(row => row.Values[column].Number));
        foreach (Row row in rows)
        {
            for (int i = 0; i < scores.Length; i++)
                if (highest[i] > 0) row.Values[scores[i]] = Value.Of(row.Values[scores[i]].Number / highest[i]);

            row.Origin = null;
            yield return row;
        }
    }

    private IEnumerable<Row> RunSteps(Stage stage, IEnumerable<Row> rows)
    {
        var evaluation = new Evaluation(stage.Steps, meter);
        foreach (Row row in rows)
        {
            if (stage.IsGrouping) Total++;
            if (!evaluation.Run(row.Values))
            {
                Total--;
                continue;
            }

            int bytes = 0;
            foreach (Step step in stage.Steps)
            {
                if (step.Target is not int column) continue;
                bytes += row.Values[column].Text.Length;
                row.Origin = null;
            }

            Limits.Check(computedBytes += bytes, Limits.PartBytes, "bytes in the results of expressions");
            yield return row;
        }
    }
}
