using System.Globalization;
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
        string library = Workbench.Built("GACHE_COMPARE_SLOW_SYNC");
        bench.Launcher = ["env", $"LD_PRELOAD={library}", $"LD_AUDIT={library}"];
        return RunAsync(bench, options with { Works = options.Works ?? ["set", "setlarge", "window"] }, "slowdisk", stop);
    }

    private static async Task RunAsync(Workbench bench, CompareOptions options, string mode, CancellationToken stop)
    {
        options.CheckWorks([.. WorksWith(script: "").Select(static work => work.Name)]);
        string tool = RedisBenchmarkLoad.FindTool();
        string circumstances = bench.Circumstances(options);
        RedisProgram peer = RedisProgram.FindAll().FirstOrDefault(static program => program.HasWaitAof)
            ?? throw new CompareException("valkey-server is not installed; bench/README.md says where to get it");
        (MeasuredServer[] servers, string primary) = await peer.StartReplicatedAsync(bench, stop).ConfigureAwait(false);
        GacheNodes nodes = await GacheNodes.StartAsync(bench, "own", Workbench.Built("GACHE_COMPARE_NODE"), 3, stop).ConfigureAwait(false);
        int leader = await nodes.LeaderAsync(stop).ConfigureAwait(false);
        string[] addresses = [primary, nodes.Addresses[leader], nodes.Addresses[(leader + 1) % 3]];
        string script = "";
        foreach (string address in addresses) script = await FillAsync(address, stop).ConfigureAwait(false);

        var table = new MarkdownTable(
            "work", $"{peer.Title}, requests a second", "gache's leader ÷ that", "a follower ÷ that", "CPU a request, us, in this order");
        foreach (RedisWork work in WorksWith(script).Where(work => options.Works?.Contains(work.Name) ?? true))
        {
            RateCell[] cells = [.. addresses.Select(address => CellOf(address, work))];
            for (int round = 0; round <= options.Rounds; round++)
            {
                for (int i = 0; i < cells.Length; i++)
                    await cells[(i + round) % cells.Length].RunAsync(options.Duration, counts: round > 0, stop).ConfigureAwait(false);
            }

            table.Add(
                work.Title, cells[0].PerSecond.ToString("N0", CultureInfo.InvariantCulture),
                cells[1].RatioTo(cells[0]).Show("0.00"), cells[2].RatioTo(cells[0]).Show("0.00"),
                string.Join(", ", cells.Select(static cell => cell.Microseconds.ToString("0.0", CultureInfo.InvariantCulture))));
        }

        PerformancePage.Write(bench, options, mode, $"{circumstances} {LoadProgram.Clients} clients unless stated.\n\n{table}");

        RateCell CellOf(string address, RedisWork work) =>
            new(address, address == primary ? servers : nodes.Processes, new RedisBenchmarkLoad(tool, address, work));
    }

    private static RedisWork[] WorksWith(string script) =>
    [
        .. RedisWork.All.Where(static work => work.Name is "set" or "get" or "get16"),
        new("hset16", "`HSET` on many keys, 16 in a pipeline", "HSET", "hash:__rand_int__", "field", "__rand_int__") { Pipeline = 16 },
        new("zrange", "`ZRANGE` of 100 with scores", "ZRANGE", "board", "0", "99", "WITHSCORES"),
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
        await connection.AskAsync(["HSET", "fields", .. pairs], stop).ConfigureAwait(false);
        await connection.AskAsync(["SET", "large", Large], stop).ConfigureAwait(false);
        return (await connection.AskAsync(["SCRIPT", "LOAD", SlidingWindow], stop).ConfigureAwait(false)).Split("\r\n")[1];
    }
}
