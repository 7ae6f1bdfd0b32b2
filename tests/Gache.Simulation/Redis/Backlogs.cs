using Gache.Replication;
using Gache.Simulation.Nodes;
using Gache.Store;

namespace Gache.Simulation.Redis;

/// <summary>Producers fill a queue. Only they may be refused for memory (P10).</summary>
internal sealed class Backlogs(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    private static readonly string Job = new('j', 600); // the queue must get over 100 items

    private bool isFull;

    /// <summary>Returns the options of replicas that have about 150 KiB for the queue.</summary>
    public static ReplicaOptions SmallReplica()
    {
        using var empty = new KeyValueStore();
        return NodeSizes.Replica with { MaxStoreBytes = empty.Bytes + (150 << 10) };
    }

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        if (connection.Client % 2 == 0) await ProduceAsync(connection).ConfigureAwait(false);
        else await PutBackAsync(connection).ConfigureAwait(false);
        string[] others = random.Chance(0.7)
            ? [$"SET session:{random.Next(20)} {Job[..random.Next(1, 200)]} EX 60"]
            : ["RPOPLPUSH {q}wait {q}active", $"SET {{q}}lock:{random.Next(5)} worker PX 2000", "LPOP {q}active"];
        foreach (string command in others)
        {
            if (IsOutOfMemory(await connection.SendAsync(command).ConfigureAwait(false)))
                redis.World.Fail(new("a backlog has filled the memory", command));
        }
    }

    private async Task ProduceAsync(RedisSocket connection)
    {
        for (int i = 0; i < 3; i++)
        {
            isFull = IsOutOfMemory(await connection.SendAsync($"LPUSH {{q}}wait {Job} {Job} {Job} {Job}").ConfigureAwait(false));
            if (isFull) redis.Count(RedisCounts.RefusedJobs);
        }
    }

    /// <summary>Pops jobs, and puts them back with a second command. Producers take their place meanwhile.</summary>
    private async Task PutBackAsync(RedisSocket connection)
    {
        RedisReply popped = (await connection.SendAsync("RPOP {q}wait 5").ConfigureAwait(false))[0];
        if (popped.IsError || popped.IsNull) return;
        string push = $"RPUSH {{q}}wait {string.Join(' ', popped.Items().Select(static job => job.Text))}";
        if (IsOutOfMemory(await connection.SendAsync(push).ConfigureAwait(false)))
            redis.World.Fail(new("a full backlog has lost a job", $"client {connection.Client} could not put its jobs back"));

        if (isFull) redis.Count(RedisCounts.ReturnedJobs);
    }

    private static bool IsOutOfMemory(RedisReply[] replies) => replies[0].Wire.StartsWith("-OOM", StringComparison.Ordinal);
}
