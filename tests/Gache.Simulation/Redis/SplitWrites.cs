namespace Gache.Simulation.Redis;

/// <summary>Clients in standalone mode set keys of several shards with one <c>MSET</c>.</summary>
/// <remarks>The keys of a slot change together, an OK covers all keys, and a refusal covers none (P11).</remarks>
internal sealed class SplitWrites(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    private readonly string[][] shared = NewPairs(redis);
    private readonly HashSet<long> refused = [], seen = [];
    private long writes;

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        await connection.SendAsync("CLIENT STANDALONE").ConfigureAwait(false);
        bool isOwn = random.Chance(0.3); // no other client writes these keys, so their values are known
        string[][] pairs = isOwn ? NewPairs(redis) : shared;
        string[] keys = [.. pairs.Select(static pair => pair[0]), .. pairs.Select(static pair => pair[1])];
        long value = ++writes;
        string write = $"MSET {string.Join(' ', keys.Select(key => $"{key} {value}"))}";
        string[] reads = [.. pairs.Select(static pair => $"MGET {pair[0]} {pair[1]}")];
        RedisReply[] replies = await connection.SendAsync([write, .. reads]).ConfigureAwait(false);

        bool isWritten = replies[0].IsExecuted;
        if (isWritten) redis.Count(RedisCounts.SplitWrites);
        if (replies[0].IsRefused) refused.Add(value);
        if (isWritten && replies[0].Wire != "+OK\r\n") Fail("MSET has a wrong reply");
        foreach (RedisReply[] values in replies.Skip(1).Where(static read => read.IsExecuted).Select(static read => read.Items()))
        {
            seen.Add(values[0].Number);
            if (values[0].Number != values[1].Number) Fail("MSET has torn the keys of a slot");
            if (isOwn && isWritten && values[0].Number != value) Fail("an acknowledged MSET has left a key out");
        }

        if (refused.Overlaps(seen)) Fail("a refused MSET had an effect");

        void Fail(string rule) => redis.World.Fail(new(rule, $"{write} -> {string.Join("; ", replies.AsEnumerable())}"));
    }

    private static string[][] NewPairs(RedisWorld redis) =>
        [.. redis.Keys.Select(tag => (string[])[redis.NewKey(tag), redis.NewKey(tag)])];
}
