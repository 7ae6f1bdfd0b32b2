using Gache.Search.Collections;
using Gache.Search.Expressions;
using Gache.Search.Parsing;

namespace Gache.Search.Results;

/// <summary>Runs the stages after the first one, at the node that merges the parts.</summary>
internal sealed class LaterStages(WorkMeter meter)
{
    private long computedBytes;
    private bool isGrouped;

    /// <summary>Gets or sets the number of rows before the last page was cut.</summary>
    public long Total { get; set; }

    /// <summary>Returns the rows of the reply.</summary>
    /// <param name="plan">The plan.</param>
    /// <param name="parts">The parts, which are read only if they hold groups.</param>
    /// <param name="rows">The page of the first stage, in its order.</param>
    public List<Row> Run(Plan plan, PartReader[] parts, List<Row> rows)
    {
        for (int number = 1; number < plan.Stages.Count; number++)
        {
            Stage stage = plan.Stages[number];
            IEnumerable<Row> input = rows;
            if (stage.IsGrouping)
            {
                var groups = new Groups(stage, meter);
                foreach (Row row in rows) meter.Spend(groups.Add(row.Values));
                (input, Total) = (number == 1 && plan.GroupsAtShards ? Groups.Merge(stage, parts, meter) : groups.ToRows(), 0);
                isGrouped = true;
            }

            Comparison<Row>? order = stage.IsGrouping || stage.Order is not [] ? Row.OrderBy(stage.Order, stage.ReversesTies) : null;
            rows = KeepPage(RunSteps(stage, input), order, stage.Page);
        }

        return rows;
    }

    /// <summary>Reads all rows, and returns a page of them. It holds only the rows that can still reach the page.</summary>
    /// <param name="rows">The rows.</param>
    /// <param name="order">Their order; null to keep the present one.</param>
    /// <param name="page">The page.</param>
    public List<Row> KeepPage(IEnumerable<Row> rows, Comparison<Row>? order, Page page)
    {
        List<Row> kept = [];
        Top<Row>? best = order is null || page.End == 0 ? null : new Top<Row>(page.End, order);
        foreach (Row row in rows)
        {
            Row? dropped = best is not null ? best.Offer(row) : kept.Count < page.End ? null : row;
            if (best is null && dropped is null) kept.Add(row);
            Limits.Check(best?.Count ?? kept.Count, Limits.Rows, "results");
            meter.Hold(BytesOf(row) - (dropped is null ? 0 : BytesOf(dropped)));
            meter.Spend(1);
        }

        while (best?.Count > 0) kept.Add(best.TakeLast());
        if (best is not null) kept.Reverse();
        kept.RemoveRange(0, Math.Min(page.Offset, kept.Count));
        return kept;

        // The texts of a document lie in its part, but a group may outlive its table.
        long BytesOf(Row row) => row.Bytes + (isGrouped ? row.Values.Sum(static value => (long)value.Text.Length) : 0);
    }

    private IEnumerable<Row> RunSteps(Stage stage, IEnumerable<Row> rows)
    {
        var evaluation = new Evaluation(stage.Steps, meter);
        foreach (Row row in rows)
        {
            if (stage.IsGrouping) Total++;
            if (!evaluation.Run(row.Values))
            {
                Array.Clear(row.Values);
                Total--;
                continue;
            }

            int bytes = 0;
            foreach (Step step in stage.Steps) bytes += step.Target is int column ? row.Values[column].Text.Length : 0;
            Limits.Check(computedBytes += bytes, Limits.PartBytes, "bytes in the results of expressions");
            meter.Hold(bytes);
            yield return row;
        }
    }
}
