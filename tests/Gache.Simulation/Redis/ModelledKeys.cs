using Gache.Commands;
using Gache.Simulation.Nodes;
using Gache.Store.Settings;

namespace Gache.Simulation.Redis;

/// <summary>
/// Each client sends all kinds of commands on keys of its own. It runs the same functions on a lone store, in the order of its connection,
/// and leaves out the refused ones. The replies must be equal. So this checks the way of a command, and not its function.
/// </summary>
internal sealed class ModelledKeys(RedisWorld redis, SeededRandom random) : IRedisWorkload, IDisposable
{
    private const int MostCommands = 8;
    private const double Grows = 0.15;
    private const double UsesDocuments = 0.25;

    private readonly LoneStore model = new();
    private readonly CommandSamples samples = new(redis, random);
    private readonly Dictionary<int, string[]> keysOfClients = [];
    private bool hasLibrary; // from then on every node must find its functions

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        if (!keysOfClients.TryGetValue(connection.Client, out string[]? keys))
        {
            string? tag = random.Chance(0.5) ? redis.NewTag() : null;
            keysOfClients[connection.Client] = keys = [.. Enumerable.Range(0, CommandSamples.Keys).Select(_ => redis.NewKey(tag))];
        }

        int count = random.Chance(0.2) ? 1 : 1 + random.Next(MostCommands);
        Func<string[], string> draw = HasJson(connection) && random.Chance(UsesDocuments) ? samples.DrawOnDocuments : samples.Draw;
        string[] commands = random.Chance(Grows) ? [samples.Growth(keys)] : [.. Enumerable.Range(0, count).Select(_ => draw(keys))];
        if (!hasLibrary && Array.Exists(commands, static line => line.StartsWith("FCALL", StringComparison.Ordinal)))
        {
            if (!(await connection.SendAsync("FUNCTION LOAD REPLACE").ConfigureAwait(false))[0].IsExecuted) return;
            hasLibrary = true;
        }

        bool isTransaction = random.Chance(0.25);
        RedisReply[] replies =
            await (isTransaction ? connection.ExecAsync(commands) : connection.SendAsync(commands)).ConfigureAwait(false);
        for (int i = 0; i < commands.Length && !replies[i].IsUnknown; i++)
            if (replies[i].IsExecuted) Compare(commands[i], replies[i], isTransaction);

        if (!Array.Exists(replies, static reply => reply.IsUnknown)) return;
        keysOfClients.Remove(connection.Client); // the command may take effect at any later time
        await connection.SendAsync($"DEL {string.Join(' ', keys)}").ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public void Dispose() => model.Dispose();

    /// <summary>For a command that has chosen at random, returns one that finds the same choice in the model, with the reply 1.</summary>
    private static string? ProofOf(string line, RedisReply reply) => reply.IsNull || reply.IsError ? null : line.Split(' ') switch
    {
        ["SPOP", var key] => $"SREM {key} {reply.Text}",
        ["SRANDMEMBER", var key] => $"SISMEMBER {key} {reply.Text}",
        ["HRANDFIELD", var key] => $"HEXISTS {key} {reply.Text}",
        ["ZRANDMEMBER", var key] => $"EVAL has-member 1 {key} {reply.Text}",
        _ => null,
    };

    /// <summary>Returns true if a node takes JSON commands. After an upgrade it turns them on first, as an operator would.</summary>
    private bool HasJson(RedisSocket connection)
    {
        if (connection.Node.Host.HasJson) return true;
        foreach (SimulatedNode? leader in redis.World.Shards.Select(static shard => shard.Leader?.Run))
            leader?.Run(() => leader.Settings?.Merge(ClusterSettings.OfNewCluster));

        return false;
    }

    private void Compare(string line, RedisReply reply, bool isInTransaction)
    {
        Invocation command = RedisSocket.Parse(line);
        redis.Count(command.Row.Name);
        string? proof = ProofOf(line, reply);
        RedisReply expected = model.Execute(proof is null ? command : RedisSocket.Parse(proof));
        if (expected.IsNull && command.Row.Blocking is not null && !isInTransaction) expected = new("*-1\r\n"); // its wait has timed out
        bool mayDiffer = command.Row.Name is "TTL" or "PTTL" or "EXPIRETIME" or "PEXPIRETIME" or "MEMORY";
        if (command.Row.Name is "HTTL" or "HPTTL" or "HEXPIRETIME" or "HPEXPIRETIME" && !expected.IsError && !reply.IsError)
            (mayDiffer, expected, reply) = (true, new(expected.Wire["*1\r\n".Length..]), new(reply.Wire["*1\r\n".Length..]));

        bool isRight = proof is not null ? expected.Wire == ":1\r\n"
            : expected.Wire == reply.Wire || (mayDiffer && expected.Number > 0 && reply.Number > 0);
        isRight |= command.Row.Name == "DUMP" && HasDates(expected) && HasDates(reply);
        if (!isRight) redis.World.Fail(new("a reply differs from the model", $"{line} -> {reply}, but {proof ?? "there"} -> {expected}"));
        if (line.Split(' ') is ["ZRANGE", .., "WITHSCORES"] && !reply.IsError && !IsInOrder(reply.Items()))
            redis.World.Fail(new("a sorted set is out of order", $"{line} -> {reply}"));

        // The model has the same functions, so it would not show a wrong order of long members.
        static bool IsInOrder(RedisReply[] pairs) => Enumerable.Range(1, Math.Max(0, (pairs.Length / 2) - 1)).All(i =>
            pairs[(2 * i) - 1].Text != pairs[(2 * i) + 1].Text || string.CompareOrdinal(pairs[(2 * i) - 2].Text, pairs[2 * i].Text) < 0);

        // Only the payloads of these versions hold dates, of deliveries or of fields. The checksum and the line end follow the version.
        static bool HasDates(RedisReply dump) => dump.Wire is ['$', ..] and { Length: > 12 } && dump.Wire[^12] is (char)10 or (char)12;
    }
}
