using Gache.Bench.Measure;
using Gache.Compare.Subjects;

namespace Gache.Compare.Loads;

/// <summary>Sends writes with the callers of <c>gache bench</c>, which verify each answer.</summary>
internal sealed class OwnSetLoad(WireSubject subject) : ILoad
{
    public async Task<(long Requests, double PerSecond)> RunAsync(TimeSpan duration, CancellationToken stop)
    {
        LoadResult result = await subject.SetAsync(LoadProgram.Clients, duration, null, stop).ConfigureAwait(false);

        // The wait for the last answers does not count. Without further writes a replica reports its sync only once a second.
        return (result.Right, result.Right / duration.TotalSeconds);
    }
}
