using Medallion.Threading.Redis;
using RedLockNet;
using RedLockNet.SERedis;
using RedLockNet.SERedis.Configuration;
using StackExchange.Redis;
using static Gache.RedisLibraries.LibraryScenario;

namespace Gache.RedisLibraries;

/// <summary>Checks that a lock never has two holders. Both libraries renew a held lock in the background.</summary>
internal static class LockScenarios
{
    private static readonly TimeSpan LockTime = TimeSpan.FromSeconds(10);

    /// <summary>Tries once to take a lock. Returns null if that fails.</summary>
    public delegate Task<IAsyncDisposable?> TryLock();

    public static TryLock DistributedLock(ConnectionMultiplexer redis, string name)
    {
        var mutex = new RedisDistributedLock(name, redis.GetDatabase(), options => options.Expiry(LockTime));
        return async () => await mutex.TryAcquireAsync();
    }

    public static TryLock RedLockNet(ConnectionMultiplexer redis, string name)
    {
        var factory = RedLockFactory.Create([new RedLockMultiplexer(redis)]);
        return async () =>
        {
            IRedLock attempt = await factory.CreateLockAsync(name, LockTime);
            if (attempt.IsAcquired) return attempt;
            await attempt.DisposeAsync();
            return null;
        };
    }

    /// <summary>Both servers want the lock at once, and add to a counter with a read and a write.</summary>
    public static async Task TakeTurnsAsync(LibraryScenario scenario, Func<ConnectionMultiplexer, string, TryLock> library)
    {
        ConnectionMultiplexer[] servers = await ConnectAsync(scenario);
        TryLock[] locks = [.. servers.Select(redis => library(redis, scenario.Name))];
        string counter = $"{scenario.Name}:count";
        int holders = 0;
        await scenario.RepeatAsync(_ => Task.WhenAll(servers.Zip(locks, async (redis, tryLock) =>
        {
            await using IAsyncDisposable held = await TakeAsync(tryLock);
            Expect(Interlocked.Increment(ref holders), 1, "the holders of the lock");
            IDatabase keys = redis.GetDatabase();
            await keys.StringSetAsync(counter, (int)await keys.StringGetAsync(counter) + 1);
            Interlocked.Decrement(ref holders);
        })));
        Expect((int)await servers[0].GetDatabase().StringGetAsync(counter), scenario.Rounds * servers.Length, "the count under the lock");
    }

    /// <summary>One server holds the lock for longer than its time, while the other one tries to take it.</summary>
    public static async Task HoldAsync(LibraryScenario scenario, Func<ConnectionMultiplexer, string, TryLock> library)
    {
        TryLock[] locks = [.. (await ConnectAsync(scenario)).Select(redis => library(redis, scenario.Name))];
        await using (await TakeAsync(locks[0]))
        {
            await scenario.RepeatAsync(
                async _ => Expect(await locks[1]() is not null, false, "a rival gets the held lock"),
                LockTime + TimeSpan.FromSeconds(1));
        }

        await using IAsyncDisposable released = await TakeAsync(locks[1]);
    }

    private static Task<ConnectionMultiplexer[]> ConnectAsync(LibraryScenario scenario) =>
        Task.WhenAll(scenario.Connections.Select(connection => ConnectionMultiplexer.ConnectAsync(connection)));

    private static async Task<IAsyncDisposable> TakeAsync(TryLock tryLock)
    {
        IAsyncDisposable? held = null;
        await UntilAsync("the lock is free", async () => (held = await tryLock()) is not null);
        return held!;
    }
}
