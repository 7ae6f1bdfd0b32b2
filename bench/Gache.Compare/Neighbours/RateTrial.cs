using Gache.Compare.Loads;
using Gache.Compare.Report;

namespace Gache.Compare.Neighbours;

/// <summary>Measures the rate of <c>redis-benchmark</c> at one server. A failure ends this trial, but not the comparison.</summary>
internal sealed class RateTrial(RedisBenchmarkLoad load)
{
    private readonly List<double> rates = [];

    /// <summary>The output of the tool if it failed, or null. The tool exits at the first error reply.</summary>
    public string? Failure { get; private set; }

    /// <summary>Warms all trials up, and then measures them in rounds. Each round starts with another one.</summary>
    public static async Task RunRoundsAsync(RateTrial[] trials, CompareOptions options, CancellationToken stop)
    {
        // The first guess of the rate may be ten times too high, so the first run is short.
        foreach (RateTrial trial in trials) await trial.RunAsync(options.Duration / 20, counts: false, stop).ConfigureAwait(false);
        foreach (RateTrial trial in trials) await trial.RunAsync(options.Duration / 4, counts: false, stop).ConfigureAwait(false);
        for (int round = 0; round < options.Rounds; round++)
        {
            for (int i = 0; i < trials.Length; i++)
                await trials[(i + round) % trials.Length].RunAsync(options.Duration, counts: true, stop).ConfigureAwait(false);
        }
    }

    public string ShowRate() => Failure is null ? Spread.Of(rates).ShowMedian("N0") : "failed";

    public string ShowRatioTo(RateTrial? other) =>
        Failure is null && other is { Failure: null } ? Spread.OfRatios(rates, other.rates).Show("0.00") : "";

    private async Task RunAsync(TimeSpan duration, bool counts, CancellationToken stop)
    {
        if (Failure is not null) return;
        try
        {
            (_, double perSecond) = await load.RunAsync(duration, stop).ConfigureAwait(false);
            if (counts) rates.Add(perSecond);
        }
        catch (CompareException fault)
        {
            Failure = fault.Message;
        }
    }
}
