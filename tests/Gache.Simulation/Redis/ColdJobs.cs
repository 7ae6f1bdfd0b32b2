using System.Globalization;
using Gache.Store.Eviction;

namespace Gache.Simulation.Redis;

/// <summary>Keeps a backlog of large jobs, which leave memory. Each job shows whether it is read as it was written.</summary>
internal sealed class ColdJobs(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    /// <summary>The tag of the queue. Its slot moves, too.</summary>
    public const string Tag = "{cold}";

    private const int MaxBacklog = 40;
    private const int JobKeys = 12;

    private int lastJob;

    /// <summary>The list of <c>--overflow</c>. So the large values of all other clients leave memory, too.</summary>
    public static CacheKeys Keys { get; } = CacheKeys.ParseOverflow("db0", out _)!;

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        if (!redis.IsUpgraded) return;
        int key = random.Next(JobKeys);
        string[] writes =
        [
            $"LPUSH {Tag}wait {Job(++lastJob)}", $"SET {Tag}text:{key} {Job(++lastJob)}", $"HSET {Tag}hash:{key} data {Job(++lastJob)}",
            $"HINCRBY {Tag}hash:{key} attempts 1", $"COPY {Tag}text:{key} {Tag}text:{random.Next(JobKeys) + JobKeys} REPLACE",
        ];
        RedisReply pushed = (await connection.SendAsync(writes[0], random.Pick(writes)).ConfigureAwait(false))[0];
        bool isLong = pushed.Wire[0] == ':' && pushed.Number > MaxBacklog;
        string[] reads =
        [
            $"LINDEX {Tag}wait {random.Next(MaxBacklog)}", $"GET {Tag}text:{random.Next(2 * JobKeys)}", $"HGET {Tag}hash:{key} data",
        ];
        string[] commands = isLong ? [$"RPOP {Tag}wait", $"RPOP {Tag}wait", $"RPOP {Tag}wait", random.Pick(reads)] : [random.Pick(reads)];
        foreach (RedisReply reply in await connection.SendAsync(commands).ConfigureAwait(false)) Check(reply);
    }

    /// <summary>Returns a job of 2 to 6 kB that repeats its number. So a hash with one is packed, or has items.</summary>
    private static string Job(int number) =>
        string.Concat(Enumerable.Repeat(FormattableString.Invariant($"{number:D7}."), 260 + (number * 37 % 480)));

    private void Check(RedisReply reply)
    {
        if (reply.IsError || reply.IsNull) return;
        bool isJob = int.TryParse(reply.Text.AsSpan(0, Math.Min(7, reply.Text.Length)), CultureInfo.InvariantCulture, out int number);
        if (!isJob || reply.Text != Job(number)) redis.World.Fail(new("a job is read with other bytes", reply.ToString()));
        if (redis.World.Shards.Exists(static shard => shard.Leader?.Run?.Replica?.Status.ColdBytes > 0)) redis.Count(RedisCounts.ColdJobs);
    }
}
