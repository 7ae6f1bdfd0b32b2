using Gache.Compare.Loads;

namespace Gache.Compare.Commands;

/// <summary>The rows of <see cref="CpuMode"/>.</summary>
internal static class CpuWorks
{
    /// <summary>The name in <c>--works</c> for all of <see cref="Costly"/>.</summary>
    public const string AllCostly = "costly";

    /// <summary>Lua code that stores the data of <see cref="Costly"/>.</summary>
    public const string Fill = "local r = redis.call "
        + "r('SET', 'bits1', string.rep('a', 125000)) r('SET', 'bits2', string.rep('b', 125000)) r('SET', 'large', string.rep('v', 50000)) "
        + "for i = 1, 5000 do r('HSET', 'hash', 'field' .. i, 'value' .. i) r('SADD', 'set1', 'm' .. i) r('SADD', 'set2', 'm' .. 2 * i) "
        + "r('ZADD', 'zset1', i, 'm' .. i) r('ZADD', 'zset2', i, 'm' .. 2 * i) "
        + "r('PFADD', 'hll1', i, i .. 'a', i .. 'b') r('PFADD', 'hll2', -i, i .. 'c', i .. 'd') end return 1";

    private const int Million = 1_000_000;
    private const int Depth = 16;

    /// <summary>The usual works of one server.</summary>
    public static IReadOnlyList<RedisWork> Usual { get; } =
    [
        Named("get"), Named("set"), Deep("get", Million), Deep("set", Million),
        Named("hset"), Named("zadd"), Deep("hset"), Deep("zadd"), Deep("lpush"),

        // gache does not log a field that is set to its own value.
        Deep("hset") with
        {
            Name = "hset-changes", Title = "the same `HSET`, with values that change",
            Command = ["HSET", RedisWork.HotKey, "item__rand_int__", "value__rand_int__"],
        },
    ];

    /// <summary>The works of three nodes, and of a primary with two replicas.</summary>
    public static IReadOnlyList<RedisWork> Replicated { get; } =
    [
        .. new[] { Deep("set", Million), Deep("hset") }
            .Select(static work => work with { Name = $"{work.Name}x3", Title = $"{work.Title}, on three servers" }),
    ];

    /// <summary>Commands on large values, and others that cost much. A result meets the same one in its target, unless it is new.</summary>
    public static IReadOnlyList<RedisWork> Costly { get; } =
    [
        Slow("scan", "SCAN 0 MATCH nothing* COUNT 1000"), Slow("keys", "KEYS nothing*"),
        .. Storing("bitop", "BITOP OR target bits1 bits2"),
        Slow("dump", "DUMP hash"), Line("pfcount", "PFCOUNT hll1"),
        .. Storing("pfmerge", "PFMERGE target hll1 hll2"),
        Line("getex", "GETEX large EX 1000"), Slow("sintercard", "SINTERCARD 2 set1 set2"),
        .. Storing("sunionstore", "SUNIONSTORE target set1 set2"),
        .. Storing("zinterstore", "ZINTERSTORE target 2 zset1 zset2"),
        .. Storing("zrangestore", "ZRANGESTORE target zset1 0 -1"),
        Slow("hkeys", "HKEYS hash"), Slow("sinter", "SINTER set1 set2"),
        Line("setnx", "SET large v NX"), Line("publish", "PUBLISH channel message"),
    ];

    private static RedisWork Named(string name) => RedisWork.All.Single(work => work.Name == name);

    private static RedisWork Deep(string name, int keys = RedisWork.KeyCount) => Named(name) with
    {
        Name = $"{name}{Depth}",
        Title = $"{Named(name).Title}{(keys == Million ? " on a million keys" : "")}, {Depth} in a pipeline",
        Pipeline = Depth,
        Keys = keys,
    };

    private static RedisWork Line(string name, string line) => new(name, $"`{line}`", line.Split(' ')) { Clients = 4, Pipeline = Depth };

    private static RedisWork Slow(string name, string line) => Line(name, line) with { IsSlow = true };

    /// <summary>Returns a command that stores a result, and a script that removes the target first.</summary>
    private static RedisWork[] Storing(string name, string line)
    {
        RedisWork again = Slow(name, line);
        again = again with { Command = [.. again.Command.Select(argument => argument == "target" ? name : argument)] };
        const string Script = "redis.call('DEL', KEYS[1]) return redis.call(unpack(ARGV))";
        string[] anew = ["EVAL", Script, "1", name, .. again.Command];
        return [again, again with { Name = $"{name}-new", Title = "the same into a new key", Command = anew }];
    }
}
