using Gache.Search.Expressions;
using Gache.Search.Parsing;

namespace Gache.Search.Results;

/// <summary>Runs the stages after the first one, at the node that merges the parts.</summary>
internal sealed class LaterStages
{
    private readonly WorkMeter meter;
    private long work;
    private long computedBytes;

    /// <summary>No timeout ends a merge, so its work has a limit.</summary>
    private LaterStages() => meter = new WorkMeter(units => Limits.Check(work += units, Limits.MergeWork, "operations after the search"));

    /// <summary>Returns the rows of the reply.</summary>
    /// <param name="plan">The plan.</param>
    /// <param name="parts">The parts, which are read only if they hold groups.</param>
    /// <param name="rows">The page of the first stage, in its order.</param>
    /// <param name="total">The number of rows before the last page was cut.</param>
    public static List<Row> Run(Plan plan, PartReader[] parts, List<Row> rows, ref long total)
    {
        var run = new LaterStages();
        for (int number = 1; number < plan.Stages.Count; number++)
        {
            Stage stage = plan.Stages[number];
            if (stage.IsGrouping)
            {
                var groups = new Groups(stage);
                if (number == 1 && plan.GroupsAtShards) Array.ForEach(parts, groups.Merge);
                foreach (Row row in rows) run.meter.Spend(groups.Add(row.Values));
                rows = groups.ToRows();
                total = rows.Count;
            }

            total -= run.RunSteps(stage, rows);
            KeepPage(rows, stage.IsGrouping || stage.Order is not [] ? Row.OrderBy(stage.Order, stage.ReversesTies) : null, stage.Page);
        }

        return rows;
    }

    /// <summary>Sorts rows if there is an order, and removes those outside a page.</summary>
    public static void KeepPage(List<Row> rows, Comparison<Row>? order, Page page)
    {
        Limits.Check(Math.Min(rows.Count, page.End), Limits.Rows, "results");
        if (order is not null) rows.Sort(order);
        if (rows.Count > page.End) rows.RemoveRange(page.End, rows.Count - page.End);
        rows.RemoveRange(0, Math.Min(page.Offset, rows.Count));
    }

    /// <summary>Returns the number of rows that filters have removed.</summary>
    private int RunSteps(Stage stage, List<Row> rows)
    {
        var evaluation = new Evaluation(stage.Steps, meter);
        return rows.RemoveAll(row =>
        {
            if (!evaluation.Run(row.Values))
            {
                Array.Clear(row.Values);
                return true;
            }

            foreach (Step step in stage.Steps) computedBytes += step.Target is int column ? row.Values[column].Text.Length : 0;
            Limits.Check(computedBytes, Limits.PartBytes, "bytes in the results of expressions");
            return false;
        });
    }
}
