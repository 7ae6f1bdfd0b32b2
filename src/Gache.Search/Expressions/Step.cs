using Gache.Search.Results;

namespace Gache.Search.Expressions;

/// <summary>Computes a value from the current row.</summary>
internal delegate Value Expression(Evaluation evaluation);

/// <summary>An APPLY, which writes a column, or a FILTER, which has no target.</summary>
/// <param name="Expression">The expression.</param>
/// <param name="Target">The column that gets the result.</param>
/// <param name="Work">The work for each row, apart from the row's text.</param>
internal sealed record Step(Expression Expression, int? Target, int Work);

/// <summary>Runs the steps of a stage on one row after another.</summary>
internal sealed class Evaluation(List<Step> steps, WorkMeter meter)
{
    private long bytesOfRow;

    public Value[] Row { get; private set; } = [];

    /// <summary>Changes a row by each APPLY. Returns false as soon as a FILTER drops it.</summary>
    public bool Run(Value[] row)
    {
        (Row, bytesOfRow) = (row, 0);
        foreach ((Expression expression, int? target, int work) in steps)
        {
            meter.Spend(work);
            Value result = expression(this);
            if (target is int column) row[column] = result;
            else if (!Operators.IsTrue(result)) return false;
        }

        return true;
    }

    /// <summary>Counts text that is about to be read or made. A search cannot pause within a row, so each row has a limit.</summary>
    public void Spend(long bytes)
    {
        Limits.Check(bytesOfRow += bytes, Limits.ExpressionBytes, "bytes of text in the expressions of one row");
        meter.SpendOnBytes((int)bytes);
    }
}
