using System.Collections.Concurrent;
using Gache.Compare.Report;

namespace Gache.Compare.Network;

/// <summary>Collects the figures of all rounds, and formats them as two tables with their method.</summary>
internal sealed class NetworkReport(string circumstances, IReadOnlyList<NetworkContestant> contestants, IReadOnlyList<TimeSpan> roundTrips)
{
    /// <summary>The number of callers that throughput is measured with.</summary>
    public const int Callers = 64;

    private readonly Dictionary<TimeSpan, double> measuredMilliseconds = [];
    private readonly List<(string Title, TimeSpan RoundTrip, double Milliseconds, double PerSecond)> speeds = [];
    private readonly ConcurrentQueue<(string Title, LeaderFault Fault, TimeSpan RoundTrip, FailoverResult Result)> failovers = new();

    public void AddMeasuredRoundTrip(TimeSpan roundTrip, double milliseconds) => measuredMilliseconds[roundTrip] = milliseconds;

    public void AddSpeed(string title, TimeSpan roundTrip, double milliseconds, double perSecond) =>
        speeds.Add((title, roundTrip, milliseconds, perSecond));

    /// <summary>Adds the result of one trial. Several threads may call this at once.</summary>
    public void AddFailover(string title, LeaderFault fault, TimeSpan roundTrip, FailoverResult result) =>
        failovers.Enqueue((title, fault, roundTrip, result));

    public override string ToString()
    {
        string measured = string.Join(", ", roundTrips.Select(roundTrip => $"{measuredMilliseconds[roundTrip]:0.00}"));
        string settings = string.Join(' ', contestants.Select(contestant => contestant.Settings).Distinct());
        string limits = string.Join(", ", roundTrips.Select(roundTrip => $"{Callers / roundTrip.TotalSeconds:N0}"));
        return $"""
            {circumstances}

            The measured round trips between the hosts are {measured} ms. Each server syncs every write. Callers are on the leader's host.
            Latency is the median of one caller, in ms (and in round trips). The rate is that of {Callers} callers;
            at one round trip for each request they would reach {limits} a second.

            {SpeedTable()}
            The gap is the longest time between two acknowledged writes, in ms.
            A client starts a write every {FailoverTrial.WriteInterval.TotalMilliseconds:0} ms. After the fault it tries the other hosts.
            {settings}

            {FailoverTable()}
            """;
    }

    private static string Name(TimeSpan roundTrip) => $"{roundTrip.TotalMilliseconds:0} ms";

    private static string Gap(TimeSpan roundTrip, IEnumerable<FailoverResult> results)
    {
        string Show(double milliseconds) =>
            double.IsFinite(milliseconds) ? $"{milliseconds:N0}" : $"over {FailoverTrial.Deadline(roundTrip).TotalMilliseconds:N0}";

        var gap = Spread.Of(results.Select(result => result.GapMilliseconds));
        return $"{Show(gap.Median)} [{Show(gap.Least)}-{Show(gap.Most)}]";
    }

    private MarkdownTable SpeedTable()
    {
        var table = new MarkdownTable(["request", .. roundTrips.SelectMany(each => (string[])[$"{Name(each)}: latency", "per second"])]);
        foreach (var row in speeds.GroupBy(speed => speed.Title))
        {
            var cells = new List<string> { row.Key };
            foreach (var rounds in row.GroupBy(speed => speed.RoundTrip))
            {
                double milliseconds = Spread.Of(rounds.Select(round => round.Milliseconds)).Median;
                string latency = milliseconds < 1 ? $"{milliseconds:0.00}" : $"{milliseconds:0.0}";
                cells.Add($"{latency} ({milliseconds / measuredMilliseconds[rounds.Key]:0.0})");
                cells.Add($"{Spread.Of(rounds.Select(round => round.PerSecond)).Median:N0}");
            }

            table.Add([.. cells]);
        }

        return table;
    }

    private MarkdownTable FailoverTable()
    {
        IEnumerable<string> gaps = roundTrips.Select(each => $"{Name(each)}: gap");
        var table = new MarkdownTable(["program", "leader", .. gaps, "acknowledged writes lost"]);
        foreach (NetworkContestant contestant in contestants)
        {
            foreach (LeaderFault fault in Enum.GetValues<LeaderFault>())
            {
                ILookup<TimeSpan, FailoverResult> results = failovers
                    .Where(trial => trial.Title == contestant.Title && trial.Fault == fault)
                    .ToLookup(trial => trial.RoundTrip, trial => trial.Result);
                FailoverResult[] all = [.. results.SelectMany(each => each)];
                table.Add(
                [
                    contestant.Title,
                    fault == LeaderFault.Killed ? "killed" : "cut off",
                    .. roundTrips.Select(roundTrip => Gap(roundTrip, results[roundTrip])),
                    $"{all.Sum(result => result.Lost):N0} of {all.Sum(result => result.Acknowledged):N0}",
                ]);
            }
        }

        return table;
    }
}
