namespace Gache.Simulation.Redis;

/// <summary>Reads a large value while it renews its TTL. A lost answer must be rebuilt from a receipt that only names the value.</summary>
internal sealed class SlidingSessions(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        string key = redis.NewKey(), value = key.PadRight(random.Next(2_100, 2_400), 'v');
        if ((await connection.SendAsync($"SET {key} {value} EX 600").ConfigureAwait(false)) is not [{ IsError: false }]) return;

        // The last command may share the entry of the second read. Then no member has the value after that entry.
        string[][] pipelines = [[$"GETEX {key} EX 700"], [$"GETEX {key} EX 800", $"SET {key} over EX 1"]];
        foreach (string[] commands in pipelines)
        {
            RedisReply read = (await connection.SendAsync(commands).ConfigureAwait(false))[0];
            if (read.IsError) return;
            if (read.Text != value) redis.World.Fail(new("a session was misread", $"{commands[0]} gave {read}"));
        }
    }
}
