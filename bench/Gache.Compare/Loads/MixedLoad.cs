namespace Gache.Compare.Loads;

/// <summary>Sends several loads at once. Each aims at the same duration, and the slowest one sets the time of all.</summary>
internal sealed class MixedLoad(params ILoad[] loads) : ILoad
{
    /// <inheritdoc/>
    public async Task<(long Requests, double PerSecond)> RunAsync(TimeSpan duration, CancellationToken stop)
    {
        (long Requests, double PerSecond)[] runs =
            await Task.WhenAll(loads.Select(load => load.RunAsync(duration, stop))).ConfigureAwait(false);
        long requests = runs.Sum(static run => run.Requests);
        return (requests, requests / runs.Max(static run => run.Requests / run.PerSecond));
    }
}
