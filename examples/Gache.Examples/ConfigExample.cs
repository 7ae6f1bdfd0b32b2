using Gache.Client;

namespace Gache.Examples;

/// <summary><c>config KEY</c>: prints "REVISION VALUE", and again as soon as it changes; see <c>shell/config-reload.sh</c>.</summary>
/// <remarks>An application with a host needs none of this: <c>configuration.AddGache</c> of Gache.Extensions does it.</remarks>
internal static class ConfigExample
{
    public static async Task<int> RunAsync(IGacheClient gache, string key, CancellationToken stop)
    {
        string? shown = null;
        while (true)
        {
            try
            {
                ulong known = 0;
                await foreach (GacheEvent change in gache.WatchAsync(key, new() { IsSingleKey = true }, stop))
                {
                    // The read after Ready has all changes before the watch, and perhaps the first ones of the watch.
                    GacheEntry? entry = change.Kind == GacheEventKind.Ready ? await gache.GetAsync(key, stop) : change.Entry;
                    if (entry?.Revision <= known) continue;
                    known = entry?.Revision ?? 0;
                    bool isGone = entry is null || change.Kind is GacheEventKind.Delete or GacheEventKind.Expire;
                    string line = isGone ? "gone" : $"{known} {entry!.Value}";
                    if (line != shown) Console.WriteLine(shown = line);
                }
            }
            catch (GacheException error)
            {
                // The history is gone, the cluster is a new one, or no node answered at the start. Keep the value, and begin again.
                Console.Error.WriteLine(error.Message);
                await Task.Delay(TimeSpan.FromSeconds(1), stop);
            }
        }
    }
}
