using Gache.EndToEnd.Harness;
using Gache.EndToEnd.Shards;

namespace Gache.Outside;

/// <summary>Lets collections outgrow each limit of their small forms, beside a real <c>redis-server</c>.</summary>
public sealed class FormBorderTests
{
    private const int Rounds = 5;
    private const int ElementsOfRound = 8;

    /// <summary>A collection begins this many elements below its limit. So it is moved and replayed in both forms.</summary>
    private const int Distance = 20;

    private static readonly int[] KeyLengths = [8, 8, 2_048, 2_056, 2_057, 8, 65_000];

    private static readonly Border[] Borders =
    [
        new("SADD", 512, static i => $"{(i - 200) * 173}"),
        new("SADD", 81, static i => Text(i, 100)), // 8 KiB
        new("SADD", 30, static i => Text(i, 98 + i)), // 127 bytes
        new("ZADD", 128, static i => $"{i}"),
        new("ZADD", 78, static i => Text(i, 100)),
        new("ZADD", 30, static i => Text(i, 98 + i)),
        new("HSET", 512, static i => $"f{i}"),
        new("HSET", 78, static i => Text(i, 100)),
        new("HSET", 60, static i => Text(i, 68 + i)),
        new("HSET", 128, static i => $"{i}") { EndsCompact = true },
        new("HSET", 36, static i => Text(i, 100)) { EndsCompact = true }, // 4 KiB
        new("RPUSH", 128, static i => $"{i}"),
        new("RPUSH", 39, static i => Text(i, 100)),
        new("RPUSH", 128, static i => Text(i, i % 9 == 0 ? 65 : 8)), // runs between other items
        new("RPUSH", 32, static i => $"{i}") { EndsCompact = true },
    ];

    [Fact]
    public async Task Random_commands_cross_each_border_between_two_forms_through_restarts_and_moves()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1, "--request-timeout", "2m");
        await using RealRedis redis = RealRedis.ForComparison(cluster.Folder.Path);
        using RespClient theirs = await redis.ConnectAsync();
        string[] shards = await cluster.ShardIdsAsync();
        var random = new Random(1);
        for (int round = 0, owner = 0; round <= Rounds; round++)
        {
            if (round > 0)
            {
                await cluster.Nodes[owner].Process.KillAsync();
                await cluster.Nodes[owner].StartReadyAsync();
                await cluster.ReadyAsync();
                await cluster.MoveAsync(cluster.Nodes[owner], "[[3300,3300]]", shards[1 - owner]); // the slot of {b}
                await Wait.UntilAsync("the slot has moved", async () => await cluster.MovesLeftAsync() == 0);
                owner = 1 - owner;
            }

            using RespClient ours = await RespClient.OpenAsync(cluster.Nodes[owner].Port);
            ours.Patience = TimeSpan.FromMinutes(2);
            await Wait.UntilAsync("the node takes long keys", async () => await ours.AskAsync("SET", "{b}".PadRight(3_000), "") == "OK");
            foreach ((int number, Border border) in Borders.Index())
            {
                string key = $"{{b}}{number}".PadRight(KeyLengths[number % KeyLengths.Length], '~');
                foreach (string[] command in border.CommandsOf(round, key, random))
                {
                    string what = $"{command[0]} in round {round} at border {number}";
                    string expected = Normalize(command, await theirs.AskAsync(command));
                    Assert.Equal((what, expected), (what, Normalize(command, await ours.RepeatAsync(command))));
                }

                bool isSmall = await ours.RepeatAsync("OBJECT", "ENCODING", key) == "\"listpack\"";
                if (round is 1 or Rounds - 1) Assert.Equal((number, round == 1 || border.EndsCompact), (number, isSmall));
            }
        }
    }

    private static string Text(int number, int length) => $"{number}".PadRight(length, 'x');

    /// <summary>Removes the order of members and fields.</summary>
    private static string Normalize(string[] command, string reply)
    {
        if (command[0] is not ("SMEMBERS" or "HGETALL")) return reply;
        IEnumerable<string[]> elements = reply.Trim('[', ']').Split(' ').Chunk(command[0] == "HGETALL" ? 2 : 1);
        return string.Join(',', elements.Select(static parts => string.Concat(parts)).Order(StringComparer.Ordinal));
    }

    /// <summary>One limit of a small form.</summary>
    /// <param name="Adding">The command that adds elements.</param>
    /// <param name="Elements">About the number of elements that reach the limit.</param>
    /// <param name="NameOf">Returns the name of the element with a number.</param>
    private sealed record Border(string Adding, int Elements, Func<int, string> NameOf)
    {
        /// <summary>True if the next form is small, too.</summary>
        public bool EndsCompact { get; init; }

        /// <summary>Adds the elements of a round, and changes older ones in between. The last command reads them all.</summary>
        public IEnumerable<string[]> CommandsOf(int round, string key, Random random)
        {
            int end = Elements - Distance + (round * ElementsOfRound);
            if (round == 0) yield return Add(Enumerable.Range(0, end));
            for (int next = end - ElementsOfRound; round > 0 && next < end; next++)
            {
                int old = random.Next(next);
                yield return Add([next]);
                string[][] choices = CommandsOn(key, NameOf(old));
                yield return choices[random.Next(choices.Length)];
                if (Adding != "RPUSH") yield return Add([old]);
            }

            yield return Adding switch
            {
                "SADD" => ["SMEMBERS", key],
                "ZADD" => ["ZRANGE", key, "0", "-1", "WITHSCORES"],
                "HSET" => ["HGETALL", key],
                _ => ["LRANGE", key, "0", "-1"],
            };

            string[] Add(IEnumerable<int> numbers) => [Adding, key, .. numbers.SelectMany(ArgumentsOf)];

            string[] ArgumentsOf(int number) => Adding switch
            {
                "ZADD" => [$"{random.Next(1, 300)}", NameOf(number)],
                "HSET" => [NameOf(number), $"{random.Next(-300, 300)}"],
                _ => [NameOf(number)],
            };
        }

        private string[][] CommandsOn(string key, string name) => Adding switch
        {
            "SADD" => [["SREM", key, name], ["SISMEMBER", key, name], ["SMOVE", key, "{b}moved", name]],
            "ZADD" => [["ZREM", key, name], ["ZRANK", key, name], ["ZINCRBY", key, "0.5", name]],
            "HSET" => [["HDEL", key, name], ["HGET", key, name], ["HINCRBY", key, name, "40000"]],
            _ => [["LPOS", key, name], ["LSET", key, "3", name], ["RPOPLPUSH", key, key]],
        };
    }
}
