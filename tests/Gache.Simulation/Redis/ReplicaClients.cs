using Gache.Simulation.Nodes;

namespace Gache.Simulation.Redis;

/// <summary>Clients increment a key, sometimes wait for replicas, and read it at any node after <c>READONLY</c> (P6).</summary>
internal sealed class ReplicaClients(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>A node's second, with a margin for a fast clock.</summary>
    private static readonly TimeSpan LeastSilence = TimeSpan.FromMilliseconds(700);

    private readonly Dictionary<Machine, TimeSpan> heardAt = [], leaderlessAt = [];
    private string? key;
    private long acknowledged;

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        if (key is null)
        {
            key = redis.NewKey();
            Poll();
        }

        await WriteAsync(connection).ConfigureAwait(false);
        if (redis.Connect(connection.Client) is { } reader) await ReadAsync(reader).ConfigureAwait(false);
    }

    private void Poll()
    {
        foreach (Machine machine in redis.World.Machines)
        {
            if (machine.Run?.Shard?.Status.IsLeaderHeard is true) heardAt[machine] = redis.Now;
            else if (redis.Now - heardAt.GetValueOrDefault(machine, -LeastSilence) >= LeastSilence) leaderlessAt[machine] = redis.Now;
        }

        redis.World.Scheduler.After(PollInterval, Poll);
    }

    private async Task WriteAsync(RedisSocket connection)
    {
        SimulatedNode?[] runs = [.. redis.World.Machines.Select(static machine => machine.Run)];
        ulong before = runs.Max(static run => run?.Core?.CommitIndex ?? 0);
        string[] commands = random.Chance(0.5) ? [$"INCR {key}"] : [$"INCR {key}", $"WAIT 2 {random.Next(1, 200)}"];
        RedisReply[] replies = await connection.SendAsync(commands).ConfigureAwait(false);
        if (replies[0].IsError) return;
        acknowledged = Math.Max(acknowledged, replies[0].Number);
        if (replies is not [_, { IsError: false, Number: var followers }] || redis.World.Shards.Count > 1) return;

        // A machine that has restarted may have lost its copy since.
        int copies = redis.World.Machines.Count(one => !runs.Contains(one.Run) || !(one.Run?.Core?.DurableIndex <= before));
        copies += runs.Count(static run => run is { Machine.IsGone: true }); // the world no longer lists a machine that has died since
        if (copies <= followers) redis.World.Fail(new("WAIT counted too many", $"{followers} followers, but {copies} machines have {key}"));
        if (followers >= 2) redis.Count(RedisCounts.ReplicaWaits);
    }

    private async Task ReadAsync(RedisSocket reader)
    {
        (long least, TimeSpan began) = (acknowledged, redis.Now);
        string[] commands = random.Chance(0.5) ? [$"GET {key}"] : [$"EXISTS {key}", $"GET {key}"]; // the second takes no shortcut
        RedisReply[] replies = await reader.SendAsync(["READONLY", .. commands]).ConfigureAwait(false);
        if (replies[^1] is not { IsError: false, Number: var found }) return;
        bool wasLeaderless = leaderlessAt.GetValueOrDefault(reader.Machine, TimeSpan.MinValue) >= began - PollInterval;
        if (found >= least) redis.Count(RedisCounts.ReplicaReads);
        else if (wasLeaderless || reader.Node.Host.Settings.HasStaleReplicaReads) redis.Count(RedisCounts.StaleReads);
        else redis.World.Fail(new("a read after READONLY was stale", $"{key} was {least}, and then {found} at {reader.Machine.Name}"));
    }
}
