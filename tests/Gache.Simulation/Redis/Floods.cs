using Gache.Node.Clients;
using Gache.Replication;

namespace Gache.Simulation.Redis;

/// <summary>Many connections send deep pipelines at once, beside a client that sends single commands (P19).</summary>
/// <remarks>Each pipeline counts on a key of its own, so its replies show a command that was lost, repeated or overtaken.</remarks>
internal sealed class Floods(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    /// <summary>A window has 16 commands, and a turn 4.</summary>
    public static readonly TurnLimits TinyTurns = new(MaxCommands: 16);

    private const int Client = 102;
    private const int Depth = 12;

    /// <summary>The most writes that may commit while a single command waits: those of a few windows.</summary>
    private const int MostPassing = 100;

    private bool isFlooding;

    /// <summary>True if nothing else disturbs the world. No command may be refused then.</summary>
    public bool IsStrict { get; init; }

    private int Connections => IsStrict ? 60 : 8;

    /// <summary>Returns options with a queue that the windows of two nodes overfill.</summary>
    public static ReplicaOptions WithTinyQueue(ReplicaOptions replica) => replica with { MaxQueuedRequests = 32, LeastQueuedRequests = 32 };

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        if (isFlooding) return;
        isFlooding = true;
        bool isAtOneNode = IsStrict && random.Chance(0.5);
        string tag = redis.NewTag();
        RedisSocket[] sockets = [.. Enumerable.Range(0, Connections)
            .Select(_ => isAtOneNode ? new RedisSocket(redis, Client, connection.Node, random) : redis.Connect(Client))
            .OfType<RedisSocket>()];
        List<Task> pipelines = [.. sockets.Select(socket => SendPipelineAsync(socket, redis.NewKey(tag), onlyWrites: isAtOneNode))];
        if (isAtOneNode) await AskBesideAsync(connection, redis.NewKey(tag)).ConfigureAwait(false);
        foreach (Task pipeline in pipelines) await pipeline.ConfigureAwait(false);
        redis.Count(RedisCounts.Floods);
        isFlooding = false;
    }

    private async Task SendPipelineAsync(RedisSocket socket, string key, bool onlyWrites)
    {
        // INCR alone takes the shortcut at a leader. With a GET, the pipeline is rehearsed.
        bool hasReads = !onlyWrites && random.Chance(0.5);
        string[] commands = [.. Enumerable.Range(0, Depth).Select(_ => $"{(hasReads && random.Chance(0.4) ? "GET" : "INCR")} {key}")];
        RedisReply[] replies = await socket.SendAsync([.. commands, $"DEL {key}"]).ConfigureAwait(false);
        if (IsStrict && Array.Find(replies, static reply => reply.IsError) is { } error)
            redis.World.Fail(new("load gave a Redis client an error", $"{error}"));

        for (int i = 0, count = 0; i < Depth && !replies[i].IsUnknown; i++)
        {
            if (replies[i].IsRefused) continue;
            if (commands[i].StartsWith("INCR", StringComparison.Ordinal)) count++;
            if (replies[i].IsError) break; // the node or its memory is full, which other workloads check
            if (replies[i].Number != count) redis.World.Fail(new("a pipeline under load lost its order", string.Join("; ", replies)));
        }
    }

    private async Task AskBesideAsync(RedisSocket bystander, string key)
    {
        for (long began = Writes(); Writes() - began < Connections;)
            await redis.DelayAsync(TimeSpan.FromMicroseconds(200)).ConfigureAwait(false);

        long before = Writes();
        RedisReply reply = (await bystander.SendAsync($"DEL {key}").ConfigureAwait(false))[0];
        if (reply.IsError) redis.World.Fail(new("load gave a Redis client an error", $"{reply}"));
        if (Writes() - before > MostPassing)
            redis.World.Fail(new("a single command waited behind deep pipelines", $"{Writes() - before} writes passed it"));

        redis.Count(RedisCounts.Bystanders);

        long Writes() => redis.World.Shards.Sum(static shard => (long)(shard.Leader?.Run?.Store?.Revision ?? 0));
    }
}
