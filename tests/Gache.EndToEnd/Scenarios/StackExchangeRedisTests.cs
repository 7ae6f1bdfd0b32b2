using System.Collections.Concurrent;
using Gache.EndToEnd.Harness;
using StackExchange.Redis;

namespace Gache.EndToEnd.Scenarios;

/// <summary>The client that most .NET programs use, at one node and at a cluster whose leader is killed.</summary>
public sealed class StackExchangeRedisTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Values_locks_and_transactions_work(int size)
    {
        await using Shard shard = await Shard.StartAsync(size, Shard.Steady);
        await using ConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync($"{shard.Nodes[^1].Api},{RedisPatience.Options}");
        IDatabase keys = redis.GetDatabase();
        Assert.True(await keys.StringSetAsync("a", "1", TimeSpan.FromMinutes(1)));
        Assert.InRange((await keys.StringGetWithExpiryAsync("a")).Expiry!.Value.TotalSeconds, 1, 60);
        Assert.Equal(6, await keys.StringIncrementAsync("a", 5));

        Assert.True(await keys.LockTakeAsync("lock", "me", TimeSpan.FromSeconds(30)));
        Assert.False(await keys.LockTakeAsync("lock", "you", TimeSpan.FromSeconds(30)));
        Assert.True(await keys.LockExtendAsync("lock", "me", TimeSpan.FromSeconds(60)));
        Assert.False(await keys.LockReleaseAsync("lock", "you"));
        Assert.True(await keys.LockReleaseAsync("lock", "me"));

        foreach (bool holds in (bool[])[true, false])
        {
            ITransaction change = keys.CreateTransaction();
            change.AddCondition(Condition.StringEqual("a", "6"));
            _ = change.StringSetAsync("a", "7");
            Assert.Equal(holds, await change.ExecuteAsync());
        }

        await keys.HashSetAsync("hash", [new HashEntry("absexp", -1), new HashEntry("data", "v")]);
        Assert.Equal(["-1", "v"], (await keys.HashGetAsync("hash", ["absexp", "data"])).Select(value => value.ToString()));
        Assert.Equal(1, await keys.ListRightPushAsync("list", "x"));
        Assert.Equal("x", (await keys.ListRangeAsync("list")).Single().ToString());

        await Task.WhenAll(Enumerable.Range(0, 2_000).Select(i => keys.StringSetAsync($"k{i}", i)));
        RedisValue[] values = await Task.WhenAll(Enumerable.Range(0, 2_000).Select(i => keys.StringGetAsync($"k{i}")));
        Assert.Equal(Enumerable.Range(0, 2_000), values.Select(value => (int)value));
    }

    [Fact]
    public async Task Everything_acknowledged_is_there_after_a_killed_leader()
    {
        await using Shard shard = await Shard.StartAsync();
        await using ConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync(string.Join(',', shard.Nodes.Select(node => node.Api)));
        IDatabase keys = redis.GetDatabase();
        var written = new ConcurrentDictionary<string, int>();
        using var stop = new CancellationTokenSource();
        Task[] writing = [.. Enumerable.Range(0, 8).Select(async writer =>
        {
            for (int i = 0; !stop.IsCancellationRequested; i++)
            {
                try
                {
                    if (await keys.StringSetAsync($"w{writer}:{i}", i)) written[$"w{writer}:{i}"] = i;
                }
                catch (RedisException)
                {
                    await Task.Yield(); // it was not acknowledged
                }
                catch (TimeoutException)
                {
                    await Task.Yield();
                }
            }
        })];
        await Wait.UntilAsync("there are writes", () => Task.FromResult(written.Count > 200));
        await (await shard.LeaderAsync()).Process.KillAsync();
        int before = written.Count;
        await Wait.UntilAsync("the writes go on", () => Task.FromResult(written.Count > before + 200));
        await stop.CancelAsync();
        await Task.WhenAll(writing);

        Node next = await shard.LeaderAsync();
        foreach ((string key, int value) in written) Assert.Equal($"{value}", await shard.ReadAsync(next, key));
    }
}
