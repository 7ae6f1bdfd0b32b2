namespace Gache.Simulation.Redis;

/// <summary>Clients raise one counter and read it in quick succession, so that leases are held. No read may go back (P6).</summary>
/// <param name="redis">The clients of the world.</param>
/// <param name="random">The random source.</param>
/// <param name="coups">Deposes leaders during the reads; null if the world has only its usual faults.</param>
internal sealed class FreshReads(RedisWorld redis, SeededRandom random, Coups? coups) : IRedisWorkload
{
    private const int MostRequests = 16;

    private readonly string key = $"{redis.Keys[0]}fresh";
    private readonly HashSet<long> written = [];
    private long highest; // of all replies so far

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        coups?.Plan();
        for (int left = 1 + random.Next(MostRequests); left > 0; left--)
        {
            (long least, long? leased) = (highest, connection.Machine.Run?.Replica?.Counters.LeasedReads);
            (string command, bool mayUseLease, Task<RedisReply[]> asking) = Ask(connection);
            RedisReply reply = (await asking.ConfigureAwait(false))[0];
            if (!reply.IsExecuted) return;
            if (mayUseLease && connection.Machine is { IsLeader: false } asked && asked.Run?.Replica?.Counters.LeasedReads > leased)
                redis.Count(RedisCounts.FollowerLeaseReads);

            long value = (reply.Wire[0] == '*' ? reply.Items()[0] : reply).Number;
            highest = Math.Max(highest, value);
            if (command.StartsWith("INCR", StringComparison.Ordinal)) SeeWritten(value);
            if (value >= least) redis.Count(RedisCounts.FreshReads);
            else if (mayUseLease && coups is { FreezesClocks: true }) redis.Count(RedisCounts.FrozenReads);
            else redis.World.Fail(new("a read went back", $"{command} -> {reply} at {connection.Machine.Name}, after a reply of {least}"));
        }

        if (random.Chance(0.3)) await AddUnderWatchAsync(connection).ConfigureAwait(false);
    }

    private (string Command, bool MayUseLease, Task<RedisReply[]> Asking) Ask(RedisSocket connection)
    {
        (string command, bool mayUseLease) = random.Next(10) switch
        {
            0 or 1 => ($"INCR {key}", false),
            2 => ($"EVAL read 1 {key} {key}", false),
            3 => ($"SET {key} 0 NX GET", false), // a write that changes nothing
            4 or 5 => ($"MGET {key} {key}", true),
            _ => ($"GET {key}", true),
        };
        return (command, mayUseLease, random.Chance(0.1) ? connection.ExecAsync(command) : connection.SendAsync(command));
    }

    /// <summary>Adds one to a value that the client has read. No write may depend on the lease, whatever the clocks do.</summary>
    private async Task AddUnderWatchAsync(RedisSocket connection)
    {
        bool isWatched = await connection.WatchAsync(key).ConfigureAwait(false);
        if (isWatched && (await connection.SendAsync($"GET {key}").ConfigureAwait(false))[0] is { IsExecuted: true, Number: var value }
            && (await connection.ExecAsync($"SET {key} {value + 1}").ConfigureAwait(false))[0].IsExecuted)
        {
            SeeWritten(value + 1);
        }

        await connection.SendAsync("UNWATCH").ConfigureAwait(false);
    }

    private void SeeWritten(long value)
    {
        highest = Math.Max(highest, value);
        if (!written.Add(value)) redis.World.Fail(new("an update is lost", $"two clients have raised {key} to {value}"));
    }
}
