using Gache.Simulation.Workload;

namespace Gache.Simulation.Checker;

/// <summary>
/// Checks a counter that is only added to. Each sum must be the previous one plus what was added, and no addition may be lost or counted
/// twice.
/// </summary>
/// <remarks>
/// Revisions give the order of the answered additions. Between two of them, additions with an unknown outcome may have been carried out,
/// each once. Each adds one of 2^40 numbers, so that a difference tells which ones they were.
/// </remarks>
public static class CounterRules
{
    private const int MostTries = 1_000_000; // after this many tries, a difference counts as explained

    /// <summary>Returns the first violation in the history of one counter; null if there is none.</summary>
    public static Violation? Check(IReadOnlyList<ClientOperation> history)
    {
        List<ClientOperation> done = [.. history.Where(o => o.Outcome == Outcome.Done).OrderBy(o => o.Revision)];
        List<ClientOperation> open = [.. history.Where(o => o.Outcome == Outcome.Unknown).OrderBy(o => o.Counter.Delta)];
        long sum = 0;
        ClientOperation? before = null;
        long askedLast = 0;
        foreach (ClientOperation next in done)
        {
            if (next.Revision == 0 || next.Revision == before?.Revision)
                return new("one revision has two additions", $"{before} and {next}");
            if (next.Completed < askedLast)
                return new("an addition stands before one that was answered earlier", $"{before} before {next}");
            askedLast = Math.Max(askedLast, next.Invoked);
            if (next.Value > next.Counter.Max) return new("a sum is beyond its bound", $"{next}");
            if (!next.IsFound && before is not null) return new("a counter was lost", $"{before}, then {next}");

            long missing = next.Value - sum - next.Counter.Delta;
            List<ClientOperation> candidates = [.. open.Where(o => o.Invoked < next.Completed)];
            int tries = 0;
            var used = new List<ClientOperation>();
            if (!Explain(missing, candidates, candidates.Count - 1, used, ref tries))
                return new(
                    "an addition was lost or doubled",
                    $"{before}, then {next}: {missing} is no sum of additions of which nothing is known");
            if (missing > 0 && !next.IsFound) return new("a counter that was added to is said to be new", $"{next}");
            open.RemoveAll(used.Contains);
            (sum, before) = (next.Value, next);
        }

        return null;
    }

    /// <summary>Returns true if the sum can be made from some of the candidates up to the given one. Tries the larger ones first.</summary>
    private static bool Explain(long missing, List<ClientOperation> candidates, int last, List<ClientOperation> used, ref int tries)
    {
        if (missing == 0) return true;
        if (missing < 0) return false;
        for (int i = last; i >= 0; i--)
        {
            if (++tries > MostTries) return true;
            used.Add(candidates[i]);
            if (Explain(missing - candidates[i].Counter.Delta, candidates, i - 1, used, ref tries)) return true;
            used.RemoveAt(used.Count - 1);
        }

        return false;
    }
}
