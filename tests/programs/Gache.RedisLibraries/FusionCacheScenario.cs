using Microsoft.Extensions.Caching.StackExchangeRedis;
using ZiggyCreatures.Caching.Fusion;
using ZiggyCreatures.Caching.Fusion.Backplane.StackExchangeRedis;
using ZiggyCreatures.Caching.Fusion.Serialization.SystemTextJson;
using static Gache.RedisLibraries.LibraryScenario;

namespace Gache.RedisLibraries;

/// <summary>Two servers keep values in memory for an hour. Only the backplane can tell one of them that a value has changed.</summary>
internal static class FusionCacheScenario
{
    public static async Task PlayAsync(LibraryScenario scenario)
    {
        FusionCache[] caches = [.. scenario.Connections.Select(Open)];
        await scenario.RepeatAsync(async round =>
        {
            (FusionCache one, FusionCache other) = (caches[round % 2], caches[1 - (round % 2)]);
            string changed = $"changed:{round}", removed = $"removed:{round}";
            foreach (string key in new[] { changed, removed })
            {
                // A late notification of this write could hide that the next one is lost.
                await one.SetAsync(key, "old", options => options.SetSkipBackplaneNotifications(true));
                Expect(await other.GetOrDefaultAsync<string>(key), "old", "the value from the shared cache");
            }

            await one.SetAsync(changed, "new");
            await one.RemoveAsync(removed);
            await UntilAsync("the other server sees the change", async () => await other.GetOrDefaultAsync<string>(changed) == "new");
            await UntilAsync("the other server sees the removal", async () => await other.GetOrDefaultAsync<string>(removed) is null);
        });
    }

    private static FusionCache Open(string connection)
    {
        // By default the library hides errors of the store, and repeats the operation later.
        var cache = new FusionCache(new FusionCacheOptions
        {
            EnableAutoRecovery = false,
            WaitForInitialBackplaneSubscribe = true,
            DefaultEntryOptions = new FusionCacheEntryOptions(TimeSpan.FromHours(1))
            {
                AllowBackgroundBackplaneOperations = false,
                ReThrowBackplaneExceptions = true,
                ReThrowDistributedCacheExceptions = true,
            },
        });
        var shared = new RedisCache(new RedisCacheOptions { Configuration = connection });
        cache.SetupDistributedCache(shared, new FusionCacheSystemTextJsonSerializer());
        cache.SetupBackplane(new RedisBackplane(new RedisBackplaneOptions { Configuration = connection }));
        return cache;
    }
}
