using Gache.Client;

namespace Gache.Examples;

/// <summary>
/// <c>leader NAME MYSELF</c>: prints "leads TERM" when it becomes leader and "follows" when it is no longer leader; see
/// <c>shell/leader-election.sh</c>.
/// </summary>
internal static class LeaderExample
{
    public static async Task<int> RunAsync(IGacheClient gache, string name, string myself, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            // Disposing resigns, so that the next one leads at once.
            await using IGacheLock term = await gache.LockAsync(name, new() { Ttl = Settings.Ttl, Holder = myself }, stop);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(term.Lost, stop);
            Console.WriteLine($"leads {term.Token}");
            await Task.Delay(Timeout.Infinite, end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // the leader's work
            Console.WriteLine("follows");
        }

        return 0;
    }
}
