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
                string line = "gone";
                await foreach (GacheEvent change in gache.WatchAsync(key, new() { IsSingleKey = true, WithInitialValues = true }, stop))
                {
                    if (change.Kind == GacheEventKind.Put) line = $"{change.Entry!.Revision} {change.Entry.Value}";
                    else if (change.Kind != GacheEventKind.Ready) line = "gone";
                    if (!change.HasMore && line != shown) Console.WriteLine(shown = line);
                }
            }
            catch (GacheException error)
            {
                // No node answered at the start, or the login was refused. Keep the value, and begin again.
                Console.Error.WriteLine(error.Message);
                await Task.Delay(TimeSpan.FromSeconds(1), stop);
            }
        }
    }
}
