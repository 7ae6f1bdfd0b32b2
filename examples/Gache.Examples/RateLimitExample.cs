using Gache.Client;

namespace Gache.Examples;

/// <summary><c>rate-limit NAME LIMIT WINDOW</c>: limits the number of calls in a time window; see <c>shell/rate-limit.sh</c>.</summary>
internal static class RateLimitExample
{
    public static async Task<int> RunAsync(IGacheClient gache, string name, long limit, TimeSpan window, CancellationToken stop)
    {
        // The time to live counts only if the addition creates the counter, so no window is longer. The server refuses a sum above max,
        // so no window has more calls.
        GacheResult call = await gache.AddAsync(name, 1, max: limit, ttl: window, cancel: stop);
        Console.WriteLine(call.Succeeded ? call.Sum : limit);
        return call.Succeeded ? 0 : 1;
    }
}
