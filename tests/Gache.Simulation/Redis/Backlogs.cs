using Gache.Replication;
using Gache.Simulation.Nodes;
using Gache.Store;
using Gache.Store.Eviction;

namespace Gache.Simulation.Redis;

/// <summary>Producers fill a queue of <c>--overflow</c>. Only they may be refused for memory (P10).</summary>
internal sealed class Backlogs(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    private static readonly string Job = new('j', 2_000); // a larger one would leave memory

    /// <summary>The list of <c>--overflow</c>.</summary>
    public static CacheKeys Keys { get; } = CacheKeys.ParseOverflow("{q}", out _)!;

    /// <summary>Returns the options of replicas that have about 100 KiB for the queue.</summary>
    public static ReplicaOptions SmallReplica()
    {
        using var empty = new KeyValueStore();
        return NodeSizes.Replica with { MaxStoreBytes = (empty.Bytes + (100 << 10)) / 85 * 100 };
    }

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        if (!redis.IsUpgraded) return;
        for (int i = 0; i < 3; i++)
        {
            RedisReply[] pushed = await connection.SendAsync($"LPUSH {{q}}wait {Job}").ConfigureAwait(false);
            if (IsOutOfMemory(pushed)) redis.Count(RedisCounts.RefusedJobs);
        }

        string[] others = random.Chance(0.7)
            ? [$"SET session:{random.Next(20)} {Job[..random.Next(1, 200)]} EX 60"]
            : ["RPOPLPUSH {q}wait {q}active", $"SET {{q}}lock:{random.Next(5)} worker PX 2000", "LPOP {q}active"];
        foreach (string command in others)
        {
            if (IsOutOfMemory(await connection.SendAsync(command).ConfigureAwait(false)))
                redis.World.Fail(new("a backlog has filled the memory", command));
        }
    }

    private static bool IsOutOfMemory(RedisReply[] replies) => replies[0].Wire.StartsWith("-OOM", StringComparison.Ordinal);
}
