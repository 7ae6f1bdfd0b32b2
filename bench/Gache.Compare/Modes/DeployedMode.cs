using Gache.Compare.Loads;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Modes;

/// <summary>Compares the leader and a follower of three nodes with a primary of Valkey that has two replicas.</summary>
internal static class DeployedMode
{
    private const int Items = 500;

    private const string SlidingWindow = "local t = redis.call('TIME') local now = t[1] * 1000 + math.floor(t[2] / 1000) "
        + "redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, now - 10000) if redis.call('ZCARD', KEYS[1]) >= 100 then return 0 end "
        + "redis.call('ZADD', KEYS[1], now, t[1] .. t[2]) return redis.call('PEXPIRE', KEYS[1], 10000)";

    private static readonly string Large = new('v', 50_000);

    public static Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop) =>
        RunAsync(bench, options, "deployed", stop);

    /// <summary>Adds 2 ms to each sync of every server, as on a cloud's disk.</summary>
    public static Task RunWithSlowDiskAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        bench.SlowDownSyncs();
        return RunAsync(bench, options with { Works = options.Works ?? ["set", "setlarge", "window"] }, "slowdisk", stop);
    }

    private static async Task RunAsync(Workbench bench, CompareOptions options, string mode, CancellationToken stop)
    {
        options.CheckWorks([.. WorksWith(script: "").Select(static work => work.Name)]);
        string tool = RedisBenchmarkLoad.FindTool();
        string circumstances = bench.Circumstances(options);
        ThreeNodes servers = await ThreeNodes.StartAsync(bench, options, secret: null, stop).ConfigureAwait(false);
        string script = "";
        foreach (Target target in servers.Targets) script = await FillAsync(target.Address, stop).ConfigureAwait(false);
        IEnumerable<TargetWork> works = WorksWith(script)
            .Select(work => new TargetWork(work.Name, work.Title, at => new RedisBenchmarkLoad(tool, at.Address, work)));
        MarkdownTable table = await servers.MeasureAsync(works, stop).ConfigureAwait(false);
        PerformancePage.Write(bench, options, mode, $"{circumstances} {LoadProgram.Clients} clients unless stated.\n\n{table}");
    }

    private static RedisWork[] WorksWith(string script) =>
    [
        .. RedisWork.All.Where(static work => work.Name is "set" or "get" or "get16"),
        new("get1", "`GET`, one client", "GET", "key:__rand_int__") { Clients = 1 },
        new("hset16", "`HSET` on many keys, 16 in a pipeline", "HSET", "hash:__rand_int__", "field", "__rand_int__") { Pipeline = 16 },
        new("zrange", "`ZRANGE` of 100 with scores", "ZRANGE", "board", "0", "99", "WITHSCORES"),
        new("fractions", "the same with scores such as 7501.5", "ZRANGE", "fractions", "0", "99", "WITHSCORES"),
        new("hgetall", "`HGETALL` of 500 fields, 16 clients", "HGETALL", "fields") { Clients = 16 },
        new("getlarge", "`GET` of 50 kB, 16 clients", "GET", "large") { Clients = 16 },
        new("setlarge", "`SET` of 50 kB, 16 clients", "SET", "large", Large) { Clients = 16 },
        new("window", "a sliding window's script, many keys", "EVALSHA", script, "1", "window:__rand_int__"),
    ];

    /// <summary>Stores what the works read, and returns the hash of the script.</summary>
    private static async Task<string> FillAsync(string address, CancellationToken stop)
    {
        await RedisWork.SetKeysAsync(address, stop).ConfigureAwait(false);
        using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
        string[] pairs = [.. Enumerable.Range(0, Items).SelectMany(static i => new[] { $"{i}", $"member:{i:D12}" })];
        await connection.AskAsync(["ZADD", "board", .. pairs], stop).ConfigureAwait(false);
        IEnumerable<string> fractions = Enumerable.Range(0, Items).SelectMany(static i => new[] { $"{7_501 + i}.5", $"member:{i:D12}" });
        await connection.AskAsync(["ZADD", "fractions", .. fractions], stop).ConfigureAwait(false);
        await connection.AskAsync(["HSET", "fields", .. pairs], stop).ConfigureAwait(false);
        await connection.AskAsync(["SET", "large", Large], stop).ConfigureAwait(false);
        return (await connection.AskAsync(["SCRIPT", "LOAD", SlidingWindow], stop).ConfigureAwait(false)).Split("\r\n")[1];
    }
}
