using System.Globalization;
using Gache.Compare.Loads;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Shards;

/// <summary>Measures the time of a rebalance beside a cluster of Valkey, and the cost of a request at three shards.</summary>
internal static class ShardsMode
{
    private const int Keys = 1_000_000;
    private const int Shards = 3;

    private static readonly RedisWork[] Works =
        [new("set", "`SET`", "SET", "key:{tag}", LoadProgram.Value), new("get", "`GET`", "GET", "key:{tag}")];

    /// <summary>Measures a rebalance from one shard to three.</summary>
    public static async Task RunRebalanceAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string circumstances = bench.Circumstances(options);
        RedisProgram peer = RedisProgram.FindFirst();
        List<double> own = [], other = [];
        for (int round = 0; round < options.Rounds; round++)
        {
            using (var cluster = new GacheCluster(bench)) own.Add(await RebalanceAsync(cluster, stop).ConfigureAwait(false));
            using (var cluster = new ValkeyCluster(bench, peer)) other.Add(await RebalanceAsync(cluster, stop).ConfigureAwait(false));
        }

        var times = new MarkdownTable("from one shard to three", "gache", peer.Title, "ratio");
        times.Add(
            "seconds for a rebalance with a million keys", Spread.Of(own).Show("0.0"), Spread.Of(other).Show("0.0"),
            Spread.Of(own.Zip(other, static (mine, theirs) => mine / theirs)).Show("0.00"));
        PerformancePage.Write(bench, options, "rebalance", $"{circumstances} Values of 100 bytes.\n\n{times}");
    }

    /// <summary>Measures requests at one shard and at three.</summary>
    /// <remarks>Three separate clusters show what it costs that nine nodes share the machine, without any work of shards.</remarks>
    public static async Task RunRequestsAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string circumstances = bench.Circumstances(options);
        string tool = RedisBenchmarkLoad.FindTool();
        using GacheCluster first = new(bench), second = new(bench), third = new(bench), sharded = new(bench);
        GacheCluster[] separate = [first, second, third];
        foreach (GacheCluster cluster in separate.Append(sharded)) await cluster.AddShardAsync(stop).ConfigureAwait(false);
        await sharded.GrowAsync(stop).ConfigureAwait(false);

        var table = new MarkdownTable(
            "gache's CPU a request, us", "one shard", "three shards", "three clusters", "÷ one shard", "÷ three clusters");
        foreach (RedisWork work in Works)
        {
            RateCell[] cells = [CellOf([first], work), CellOf([sharded], work), CellOf(separate, work)];
            for (int round = 0; round <= options.Rounds; round++)
            {
                for (int i = 0; i < cells.Length; i++)
                    await cells[(i + round) % cells.Length].RunAsync(options.Duration, counts: round > 0, stop).ConfigureAwait(false);
            }

            IEnumerable<string> costs = cells.Select(static cell => cell.Microseconds.ToString("0.0", CultureInfo.InvariantCulture));
            table.Add([work.Title, .. costs, cells[1].CostRatioTo(cells[0]).Show("0.00"), cells[1].CostRatioTo(cells[2]).Show("0.00")]);
        }

        PerformancePage.Write(bench, options, "shards", $"{circumstances} Values of 100 bytes.\n\n{table}", PerformancePage.Methods);

        RateCell CellOf(GacheCluster[] clusters, RedisWork work) => new(
            work.Name,
            [.. clusters.SelectMany(static cluster => cluster.Processes)],
            new LoadsAtOnce([.. clusters.Select(cluster => LoadOf(cluster, work))]));

        RedisBenchmarkLoad LoadOf(GacheCluster cluster, RedisWork work) =>
            new(tool, cluster.Leaders[0], work with { Clients = work.Clients * cluster.Leaders.Count });
    }

    /// <summary>Fills one shard, and returns the seconds of a rebalance to three.</summary>
    private static async Task<double> RebalanceAsync(MeasuredCluster cluster, CancellationToken stop)
    {
        await cluster.AddShardAsync(stop).ConfigureAwait(false);

        // Valkey compresses what it moves, so one repeated letter would cost it next to nothing.
        string value = new Random(1).GetString("abcdefghijklmnopqrstuvwxyz0123456789", LoadProgram.Value.Length);
        using (RespConnection connection = await RespConnection.OpenAsync(cluster.Leaders[0], stop).ConfigureAwait(false))
            await connection.SetAsync(Keys, n => (RedisWork.KeyOf(n), value), stop).ConfigureAwait(false);

        double seconds = await cluster.GrowAsync(stop).ConfigureAwait(false);
        List<int> counts = [];
        foreach (string leader in cluster.Leaders)
        {
            string reply = await MeasuredCluster.AskAsync(leader, ["DBSIZE"], stop).ConfigureAwait(false);
            counts.Add(int.Parse(reply.AsSpan(1), CultureInfo.InvariantCulture));
        }

        if (counts.Sum() != Keys || counts.Min() < 0.99 * Keys / Shards)
            throw new CompareException($"after the rebalance the shards have {string.Join(", ", counts)} keys");
        Console.Error.WriteLine($"bench/compare: {cluster.Processes[0].Name} took {seconds:0.0} s for a rebalance");
        return seconds;
    }

    private sealed class LoadsAtOnce(ILoad[] loads) : ILoad
    {
        public async Task<(long Requests, double PerSecond)> RunAsync(TimeSpan duration, CancellationToken stop)
        {
            (long Requests, double PerSecond)[] runs =
                await Task.WhenAll(loads.Select(load => load.RunAsync(duration, stop))).ConfigureAwait(false);
            return (runs.Sum(static run => run.Requests), runs.Sum(static run => run.PerSecond));
        }
    }
}
