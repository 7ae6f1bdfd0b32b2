using Gache.EndToEnd.Harness;
using Gache.EndToEnd.Shards;

namespace Gache.Outside;

/// <summary>P5: renames, copies, stores and trims of large keys agree with a real <c>redis-server</c>, at every replica.</summary>
public sealed class BulkComparisonTests
{
    private const int Rounds = 3;
    private const int CallsOfRound = 120;
    private const string Types = "zshlxv";

    /// <summary>Runs commands that are separated by commas. It goes on after an error, and returns all replies.</summary>
    private const string Script = """
        local replies = {}
        for line in ARGV[1]:gmatch('[^,]+') do
            local arguments = {}
            for one in line:gmatch('%S+') do arguments[#arguments + 1] = one end
            local reply = redis.pcall(unpack(arguments))
            replies[#replies + 1] = type(reply) == 'table' and (reply.ok or reply.err:sub(1, 12)) or reply
        end
        return replies
        """;

    [Fact]
    public async Task Random_bulk_commands_agree_with_a_real_server_through_failovers_and_backups()
    {
        await using Shard shard = await Shard.StartAsync(3, [.. Shard.Steady, "--redis-mode", "standalone"]);
        await using RealRedis redis = RealRedis.ForComparison(shard.Folder.Path);
        using RespClient theirs = await redis.ConnectAsync();
        var random = new Random(1);
        for (int round = 0; round < Rounds; round++)
        {
            Node leader = await shard.LeaderAsync();
            using RespClient ours = await RespClient.OpenAsync(shard.Nodes.First(node => node != leader).Port);
            ours.Patience = TimeSpan.FromMinutes(2);
            string file = shard.Folder[$"{round}.gache"];
            Task backup = RunAsync(shard, "backup", file, "--at", leader.Api);
            for (int call = 0; call < CallsOfRound; call++)
            {
                string[] lines = [.. Enumerable.Range(0, random.Next(1, 5)).Select(_ => Next(random))];
                await CompareAsync(theirs, ours, call % 3 == 0 ? Fill(random, (round * CallsOfRound) + call) : lines[0].Split(' '));
                await CompareAsync(theirs, ours, ["EVAL", Script, "0", string.Join(',', lines[1..])]);
            }

            await backup;
            await RunAsync(shard, "backup", "--verify", file);
            await leader.Process.KillAsync();
            await shard.LeaderAsync();
            await CompareAllAsync(theirs, ours);
            await leader.StartReadyAsync();
        }
    }

    private static async Task RunAsync(Shard shard, params string[] arguments)
    {
        await using var process = new ChildProcess(arguments[0], ServerBinary.Path, arguments, shard.Folder.Path);
        Assert.True(await process.ExitAsync(TimeSpan.FromMinutes(2)) == 0, process.Log.ToString());
    }

    private static async Task CompareAsync(RespClient theirs, RespClient ours, string[] command)
    {
        string what = command[0] == "EVAL" ? command[^1] : string.Join(' ', command.Take(6));
        Assert.Equal((what, Normalize(await theirs.AskAsync(command))), (what, Normalize(await ours.RepeatAsync(command))));

        string Normalize(string reply) => command[0] is "SMEMBERS" or "HGETALL" ? string.Join(
            ',', reply.Trim('[', ']').Split(' ').Chunk(command[0] == "HGETALL" ? 2 : 1).Select(static parts => string.Concat(parts))
                .Order(StringComparer.Ordinal)) : reply;
    }

    private static async Task CompareAllAsync(RespClient theirs, RespClient ours)
    {
        string[] reads = ["ZRANGE # 0 -1 WITHSCORES", "SMEMBERS #", "HGETALL #", "LRANGE # 0 -1", "XRANGE # - +", "GET #"];
        foreach (string database in (string[])["1", "0"])
        {
            await CompareAsync(theirs, ours, ["SELECT", database]);
            foreach ((char type, string read) in Types.Zip(reads))
            {
                foreach (string key in KeysOf(type))
                    await CompareAsync(theirs, ours, [.. read.Split(' ').Select(part => part == "#" ? key : part)]);
            }
        }
    }

    /// <summary>The first two share a slot.</summary>
    private static string[] KeysOf(char type) => [$"{type}{{1}}", $"{{1}}{type}", $"{type}2", $"{type}3"];

    private static string[] Fill(Random random, int number)
    {
        char type = Types[random.Next(Types.Length)];
        string key = KeysOf(type)[random.Next(4)];
        string[] names = [.. Enumerable.Range(0, random.Next(600, 1_500)).Select(_ => NameOf(random.Next(3_000)))];
        return type switch
        {
            'z' => ["ZADD", key, .. names.SelectMany(name => new[] { $"{random.Next(1_000)}", name })],
            's' => ["SADD", key, .. names],
            'h' => ["HSET", key, .. names.SelectMany(name => new[] { name, $"{number}" })],
            'l' => ["RPUSH", key, .. names.Select(name => random.Next(2) == 0 ? name : NameOf(0))],
            'x' => ["EVAL", $"for i = 1, 400 do redis.call('XADD', KEYS[1], '{number + 1}-' .. i, 'f', i) end", "1", key],
            _ => ["SET", key, string.Concat(names)],
        };
    }

    /// <summary>Some names are too long for a run, and some for a block.</summary>
    private static string NameOf(int number) => $"{number}".PadRight(number % 500 == 1 ? 2_500 : number % 10 == 0 ? 70 : 1, 'x');

    private static string Next(Random random)
    {
        char any = Types[random.Next(Types.Length)];
        return random.Next(24) switch
        {
            < 4 => $"{Pick("RENAME", "RENAME", "RENAMENX")} {Key(any)} {Key(any)}",
            < 10 => $"COPY {Key(any)} {Key(any)}{Pick(" REPLACE", " REPLACE", "", " DB 1 REPLACE")}",
            10 => $"MOVE {Key(any)} 1",
            11 => Pick($"EXPIRE {Key(any)} 100000", $"PERSIST {Key(any)}", $"APPEND {Key('v')} a"),
            12 or 13 => $"{Pick("ZUNIONSTORE", "ZINTERSTORE", "ZDIFFSTORE")} {Key('z')} 2 {Key('z')} {Key(Pick('z', 's'))}",
            14 => $"ZRANGESTORE {Key('z')} {Key('z')} {Range()}{Pick("", " REV")}",
            15 or 16 => $"{Pick("SUNIONSTORE", "SUNIONSTORE", "SINTERSTORE", "SDIFFSTORE")} {Key('s')} {Key('s')} {Key('s')}",
            17 or 18 => $"{Pick("ZREMRANGEBYRANK", "ZREMRANGEBYSCORE")} {Key('z')} {random.Next(200)} {random.Next(200, 900)}",
            19 => $"LTRIM {Key('l')} {Range()}",
            20 => $"LREM {Key('l')} {Pick(0, 200, -200)} {NameOf(0)}",
            21 => $"XTRIM {Key('x')} MAXLEN {random.Next(1, 600)}",
            _ => Pick($"ZCARD {Key('z')}", $"SCARD {Key('s')}", $"ZRANK {Key('z')} {NameOf(10 * random.Next(300))}"),
        };

        T Pick<T>(params T[] from) => from[random.Next(from.Length)];

        string Key(char type) => Pick(KeysOf(type));

        string Range() => $"{random.Next(300)} {-random.Next(1, 300)}";
    }
}
