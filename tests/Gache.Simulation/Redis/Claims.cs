using Gache.Store.Commands;

namespace Gache.Simulation.Redis;

/// <summary>Workers claim the next job with <c>WATCH</c> on a marker that is missing between jobs. No job may be claimed twice.</summary>
/// <remarks>The counter of jobs is not watched. Only the marker, which comes and goes, tells that it has changed.</remarks>
internal sealed class Claims(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    private readonly string tag = redis.NewTag();

    private string Marker => field ??= redis.NewKey(tag);

    private string Jobs => field ??= redis.NewKey(tag);

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        if (!redis.World.Shards.All(static shard => shard.Leader?.Run?.Store?.FeatureLevel >= FeatureGates.WatchesMissingKeys)) return;
        if (await connection.WatchAsync(Marker).ConfigureAwait(false)
            && (await connection.SendAsync($"GET {Jobs}").ConfigureAwait(false))[0] is { IsExecuted: true, Number: var seen })
        {
            for (int i = random.Next(8); i > 0; i--) await connection.SendAsync($"EXISTS {Jobs}").ConfigureAwait(false); // a slow worker
            string claim = random.Chance(0.3) ? $"SET {Marker} 1 PX 1" : $"SET {Marker} 1";
            RedisReply[] replies = await connection.ExecAsync(claim, $"INCR {Jobs}").ConfigureAwait(false);
            if (replies[^1] is { IsExecuted: true, Number: var claimed } && claimed != seen + 1)
                redis.World.Fail(new("a job was claimed twice", $"{Jobs} was {seen} after WATCH {Marker}, and INCR gave {claimed}"));
        }

        await connection.SendAsync("UNWATCH", random.Chance(0.5) ? $"DEL {Marker}" : $"GETDEL {Marker}").ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public Task<bool> TryFinishAsync(RedisSocket connection) => Task.FromResult(true);
}
