namespace Gache.Simulation.Redis;

/// <summary>
/// Checks the order of a pipeline on two keys of a shard, as other clients see it (P14). One client increments the first key and then the
/// second. The others read the second key and then the first, and must never find the second one ahead.
/// </summary>
internal sealed class OrderedPairs(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    private Pair pair = new(redis);

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        Pair used = pair;
        await (used.IsWritten ? ReadAsync(connection, used) : WriteAsync(connection, used)).ConfigureAwait(false);
        if (used is { IsWritten: false, Disorder: { } seen })
            redis.World.Fail(new("the commands of a connection changed their order", seen));
    }

    private async Task WriteAsync(RedisSocket connection, Pair used)
    {
        string[] increments = [$"INCR {used.First}", $"INCR {used.Second}"];
        string[] commands = random.Pick<string[]>(
        [
            [.. increments, .. increments],
            [.. increments, $"GET {used.First}", .. increments],
            ["MULTI", increments[0], "EXEC", increments[1], increments[0], "MULTI", $"GET {used.First}", increments[1], "EXEC"],
        ]);
        used.IsWritten = true;
        RedisReply[] replies = await connection.SendAsync(commands).ConfigureAwait(false);
        used.IsWritten = !Array.TrueForAll(replies, static reply => reply.IsExecuted); // later commands may pass such a one
        if (!used.IsWritten) return;
        pair = new Pair(redis);
        await connection.SendAsync($"DEL {used.First} {used.Second}").ConfigureAwait(false);
    }

    private async Task ReadAsync(RedisSocket connection, Pair used)
    {
        string[] reads = [$"GET {used.Second}", $"GET {used.First}"];
        if (random.Chance(0.5)) reads = [$"PERSIST {used.Second}", .. reads]; // so that they are rehearsed
        RedisReply[] replies = await connection.SendAsync(reads).ConfigureAwait(false);
        if (replies is not [.., { IsExecuted: true } second, { IsExecuted: true } first]) return;
        redis.Count(RedisCounts.Orders);
        if (second.Number > first.Number) used.Disorder ??= $"{used.Second} was {second.Number}, and then {used.First} was {first.Number}";
    }

    private sealed class Pair
    {
        public Pair(RedisWorld redis)
        {
            string? tag = redis.World.IsCluster ? redis.NewTag() : null;
            (First, Second) = (redis.NewKey(tag), redis.NewKey(tag));
        }

        public string First { get; }

        public string Second { get; }

        /// <summary>True while a write is not acknowledged. It stays true if one never is.</summary>
        public bool IsWritten { get; set; }

        public string? Disorder { get; set; }
    }
}
