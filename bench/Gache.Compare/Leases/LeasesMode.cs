using Gache.Compare.Loads;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Web;
using Gache.Compare.Wires;

namespace Gache.Compare.Leases;

/// <summary>Compares <c>--redis-reads follower-lease</c> with <c>lease</c>: the gain for reads, and the cost for writes.</summary>
internal sealed class LeasesMode(CompareOptions options, LeasedShard holders, LeasedShard control)
{
    /// <summary>A grant lasts 15 ms and is renewed after 5, so a write that waits for its end takes longer than this.</summary>
    private const int StallMilliseconds = 8;

    private static readonly (HolderFault Fault, string Title)[] Faults =
    [
        (HolderFault.None, "is healthy"),
        (HolderFault.Killed, "is killed"),
        (HolderFault.Paused, "is paused"),
        (HolderFault.SlowDisk, $"needs {LeasedShard.SlowSyncMilliseconds} ms for each fsync"),
    ];

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        options.CheckWorks(["get", "set", "faults"]);
        if (options.Only is not null) throw new CompareException("leases needs all its contestants. Choose tables with --works");
        string circumstances = bench.Circumstances(options);
        var mode = new LeasesMode(
            options,
            await LeasedShard.StartAsync(bench, leasesFollowers: true, stop).ConfigureAwait(false),
            await LeasedShard.StartAsync(bench, leasesFollowers: false, stop).ConfigureAwait(false));
        List<MarkdownTable> tables = [];
        if (options.Works?.Contains("get") ?? true) tables.Add(await mode.MeasureReadsAsync(bench, stop).ConfigureAwait(false));
        if (options.Works?.Contains("set") ?? true) tables.Add(await mode.MeasureWritesAsync(stop).ConfigureAwait(false));
        if (options.Works?.Contains("faults") ?? true) tables.Add(await mode.MeasureFaultsAsync(stop).ConfigureAwait(false));
        PerformancePage.Write(bench, options, "leases", $"{circumstances}\n\n{string.Join('\n', tables)}", PerformancePage.Methods);
    }

    private static double StallsOf(WriteRound round) => round.Milliseconds.Count(static time => time > StallMilliseconds);

    private async Task<MarkdownTable> MeasureReadsAsync(Workbench bench, CancellationToken stop)
    {
        RedisProgram peer = RedisProgram.FindFirst();
        string valkey = Workbench.Local((await peer.StartAsync(bench, [], stop).ConfigureAwait(false)).Port);
        using RespConnection connection = await RespConnection.OpenAsync(valkey, stop).ConfigureAwait(false);
        await AppClient.SetKeysAsync(connection, stop).ConfigureAwait(false);
        RedisWork get = RedisWork.All.Single(static work => work.Name == "get") with { Clients = 1, Keys = AppClient.KeyCount };
        RateCell[] cells =
        [
            CellAt(peer.Title, valkey),
            CellAt("a follower, `follower-lease`", await holders.FollowerAsync(stop).ConfigureAwait(false)),
            CellAt("a follower, `lease`", await control.FollowerAsync(stop).ConfigureAwait(false)),
        ];
        for (int round = 0; round <= options.Rounds; round++)
        {
            for (int i = 0; i < cells.Length; i++)
                await cells[(i + round) % cells.Length].RunAsync(options.Duration, counts: round > 0, stop).ConfigureAwait(false);
        }

        var table = new MarkdownTable("`GET`, one client", "a second", "relative");
        foreach (RateCell cell in cells)
            table.Add(cell.Name, Spread.Of([cell.PerSecond]).ShowMedian("N0"), cell.RatioTo(cells[0]).Show("0.00"));

        return table;

        RateCell CellAt(string name, string address) => new(name, [], new RedisBenchmarkLoad(RedisBenchmarkLoad.FindTool(), address, get));
    }

    private async Task<MarkdownTable> MeasureWritesAsync(CancellationToken stop)
    {
        var table = new MarkdownTable(
            "`SET` beside reads: `follower-lease`; `lease`", "a second", "ratio", "p99, ms", "ratio", "reads a second at each follower");
        foreach (int writers in (int[])[1, LoadProgram.Clients])
        {
            Comparison both = await CompareAsync(writers, HolderFault.None, stop).ConfigureAwait(false);
            table.Add(
                writers == 1 ? "one client" : $"{writers} clients",
                both.Medians(static round => round.PerSecond, "N0"), both.Ratio(static round => round.PerSecond),
                both.Medians(static round => round.P99, "0.00"), both.Ratio(static round => round.P99),
                both.Medians(static round => round.ReadsPerSecond, "N0"));
        }

        return table;
    }

    private async Task<MarkdownTable> MeasureFaultsAsync(CancellationToken stop)
    {
        var table = new MarkdownTable(
            "a follower that serves reads: `follower-lease`; `lease`", "the slowest write, ms", $"writes over {StallMilliseconds} ms",
            "% of all writes");
        foreach ((HolderFault fault, string title) in Faults)
        {
            Comparison both = await CompareAsync(writers: 1, fault, stop).ConfigureAwait(false);
            table.Add(
                title, both.Spreads(static round => round.Milliseconds[^1], "0.0"), both.Spreads(StallsOf, "0"),
                both.Medians(static round => 100 * StallsOf(round) / round.Milliseconds.Length, "0.00"));
        }

        return table;
    }

    private async Task<Comparison> CompareAsync(int writers, HolderFault fault, CancellationToken stop)
    {
        Console.Error.WriteLine($"bench/compare: writers: {writers}, fault: {fault}");
        var both = new Comparison([], []);
        (LeasedShard Shard, List<WriteRound> Rounds)[] order = [(holders, both.Holders), (control, both.Control)];
        foreach ((LeasedShard shard, _) in order) // warms up
            await shard.RunAsync(writers, HolderFault.None, options.Duration / 4, stop).ConfigureAwait(false);

        for (int round = 0; round < options.Rounds; round++)
        {
            Array.Reverse(order);
            foreach ((LeasedShard shard, List<WriteRound> rounds) in order)
                rounds.Add(await shard.RunAsync(writers, fault, options.Duration, stop).ConfigureAwait(false));
        }

        return both;
    }

    private sealed record Comparison(List<WriteRound> Holders, List<WriteRound> Control)
    {
        public string Ratio(Func<WriteRound, double> figure) =>
            Spread.OfRatios(Holders.Select(figure), Control.Select(figure)).Show("0.00");

        public string Medians(Func<WriteRound, double> figure, string format) =>
            $"{Spread.Of(Holders.Select(figure)).ShowMedian(format)}; {Spread.Of(Control.Select(figure)).ShowMedian(format)}";

        public string Spreads(Func<WriteRound, double> figure, string format) =>
            $"{Spread.Of(Holders.Select(figure)).Show(format)}; {Spread.Of(Control.Select(figure)).Show(format)}";
    }
}
