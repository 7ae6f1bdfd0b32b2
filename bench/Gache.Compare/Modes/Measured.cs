using Gache.Bench;
using Gache.Bench.Measure;
using Gache.Compare.Report;
using Gache.Compare.Subjects;

namespace Gache.Compare.Modes;

/// <summary>One case: a subject, a kind of request and a number of callers, with the figures of every round.</summary>
internal sealed class Measured(ISubject subject, Part part, int callers, bool mayBeRefused = false)
{
    private readonly List<(LoadResult Result, double ServerMicroseconds)> rounds = [];

    public ISubject Subject => subject;

    public Part Part => part;

    public int Callers => callers;

    public string Operation => part.Reads ? "GET" : "POST";

    public Spread Rate => Spread.Of(rounds.Select(round => round.Result.PerSecond));

    public Spread Milliseconds(double percentile) => Spread.Of(rounds.Select(round => Latencies.At(round.Result.All, percentile).TotalMilliseconds));

    public Spread ServerMicroseconds => Spread.Of(rounds.Select(round => round.ServerMicroseconds));

    /// <summary>The percentage of answers that were refusals.</summary>
    public Spread RefusedPercent => Spread.Of(rounds.Select(round => 100.0 * round.Result.Refused / (round.Result.Right + round.Result.Refused)));

    /// <summary>The ratio of this case's rate to another's, taken within each round.</summary>
    public Spread RatioTo(Measured other) => Spread.Of(rounds.Zip(other.rounds, (mine, theirs) => mine.Result.PerSecond / theirs.Result.PerSecond));

    /// <summary>Measures one more round.</summary>
    /// <exception cref="CompareException">An answer was wrong, so no figure counts.</exception>
    public async Task RunAsync(TimeSpan duration, bool counts, CancellationToken stop)
    {
        double before = subject.Processes.Sum(process => process.ProcessorTime.TotalMicroseconds);
        LoadResult result = await subject.RunAsync(part, callers, duration, stop).ConfigureAwait(false);
        stop.ThrowIfCancellationRequested();
        double used = subject.Processes.Sum(process => process.ProcessorTime.TotalMicroseconds) - before;
        long bad = result.Wrong + result.Unanswered + (mayBeRefused ? 0 : result.Refused);
        if (bad > 0 || result.Right == 0)
            throw new CompareException($"{subject.Name} {Operation} c={callers}: {bad} of {result.Right + bad} answers were wrong or missing: {string.Join("; ", result.WrongReasons.Concat(result.Failures))}");
        if (counts) rounds.Add((result, used / result.Right));
    }

    /// <summary>Warms up all cases and then measures them in rounds. Each round starts with another case.</summary>
    public static async Task RunRoundsAsync(IReadOnlyList<Measured> cases, CompareOptions options, CancellationToken stop)
    {
        Console.Error.WriteLine("bench/compare: warming up");
        foreach (Measured each in cases) await each.RunAsync(TimeSpan.FromSeconds(Math.Min(2, options.Duration.TotalSeconds)), counts: false, stop).ConfigureAwait(false);
        for (int round = 0; round < options.Rounds; round++)
        {
            Console.Error.WriteLine($"bench/compare: round {round + 1} of {options.Rounds}");
            for (int i = 0; i < cases.Count; i++) await cases[(i + round) % cases.Count].RunAsync(options.Duration, counts: true, stop).ConfigureAwait(false);
        }
    }
}
