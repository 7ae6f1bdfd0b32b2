namespace Gache.Simulation.Redis;

/// <summary>A client adds an item for a blocked reader, and removes it at once. As in Redis, the reader must get it.</summary>
/// <param name="redis">The clients of the world.</param>
/// <param name="random">The random source.</param>
internal sealed class LastItems(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    /// <summary>So many readers of one stream read at their own nodes, where the leader does not see them.</summary>
    private const int ManyReaders = 30;

    private static readonly TimeSpan UntilBlocked = TimeSpan.FromMilliseconds(50);

    /// <summary>A reader that answers must not cost the remover its whole wait of 100 ms.</summary>
    private static readonly TimeSpan LongestRemoval = TimeSpan.FromMilliseconds(80);

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        string key = redis.NewKey();
        if (random.Chance(0.05)) await PopBesideWorkersAsync(connection).ConfigureAwait(false);
        (string wait, string add, string take) = random.Next(4) switch
        {
            0 => ($"BLPOP {key} 1", $"RPUSH {key} item", $"LPOP {key}"),
            1 => ($"BZPOPMIN {key} 1", $"ZADD {key} 1 item", $"ZREM {key} item"),
            2 => ($"XREAD BLOCK 1000 STREAMS {key} $", $"XADD {key} 1 f item", $"XTRIM {key} MAXLEN 0"),
            _ => ($"XREADGROUP GROUP g c BLOCK 1000 STREAMS {key} >", $"XADD {key} 1 f item", $"XDEL {key} 1"),
        };
        string remove = random.Pick([take, $"DEL {key}", $"SET {key} v", $"PEXPIRE {key} 0"]);
        int count = wait.EndsWith('$') && random.Chance(0.3) ? ManyReaders : 1;
        RedisSocket[] readers = [.. Enumerable.Range(0, count).Select(_ => redis.Connect(connection.Client)).OfType<RedisSocket>()];
        if (wait.EndsWith('>')) await connection.SendAsync($"XGROUP CREATE {key} g $ MKSTREAM").ConfigureAwait(false);
        Task<RedisReply>[] readings = Array.ConvertAll(readers, reader => reader.BlockAsync(wait));
        await redis.DelayAsync(UntilBlocked).ConfigureAwait(false);

        TimeSpan began = redis.Now;
        string[][] pipelines = random.Chance(0.5) ? [[add, remove]] : [[add], [remove]];
        foreach (string[] pipeline in pipelines) await connection.SendAsync(pipeline).ConfigureAwait(false);
        if (redis.Now - began > LongestRemoval) redis.World.Fail(new("a removal waits for nobody", $"{remove} after {wait}"));
        foreach (Task<RedisReply> reading in readings)
        {
            RedisReply reply = await reading.ConfigureAwait(false);
            if (reply.Wire.Contains("item", StringComparison.Ordinal)) redis.Count(RedisCounts.LastItems);
            else redis.World.Fail(new("a blocked client missed its item", $"{wait} -> {reply}, before {remove}"));
        }
    }

    /// <summary>In a busy queue some job is always due to a worker. A plain pop must wait only for those that were due before it.</summary>
    private async Task PopBesideWorkersAsync(RedisSocket connection)
    {
        (string key, bool isBusy) = (redis.NewKey(), true);
        for (int i = 0; i < 24; i++) redis.Launch(() => RepeatAsync(i < 4 ? $"RPUSH {key} job" : $"BLPOP {key} 1"));
        await redis.DelayAsync(UntilBlocked).ConfigureAwait(false);
        TimeSpan began = redis.Now;
        await connection.SendAsync($"LPOP {key}").ConfigureAwait(false);
        isBusy = false;
        if (redis.Now - began > LongestRemoval) redis.World.Fail(new("a pop starves beside workers", $"{redis.Now - began}"));

        async Task RepeatAsync(string command)
        {
            while (isBusy && redis.Connect(connection.Client) is { } own) await own.BlockAsync(command).ConfigureAwait(false);
        }
    }
}
