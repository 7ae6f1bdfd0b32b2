using System.Globalization;
using Gache.Compare.Loads;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Modes;

/// <summary>Compares Redis clients at a follower of three nodes with those at the leader, and both with another build.</summary>
internal static class FollowersMode
{
    private static readonly string Large = new('v', 50_000);
    private static readonly string[] SmallKeys = [.. Enumerable.Range(0, 10_000).Select(RedisWork.KeyOf)];
    private static readonly string[] LargeKeys = [.. Enumerable.Range(0, 100).Select(static number => $"large:{number}")];

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        if (options.Other is not null && !File.Exists(options.Other))
            throw new CompareException($"the program {options.Other} does not exist");

        string circumstances = bench.Circumstances(options);
        Row[] rows = await StartAsync(bench, "own", Workbench.Built("GACHE_COMPARE_NODE"), stop).ConfigureAwait(false);
        Row[] others = options.Other is { } other ? await StartAsync(bench, "other", other, stop).ConfigureAwait(false) : [];
        for (int round = 0; round <= options.Rounds; round++)
        {
            Console.Error.WriteLine(round == 0 ? "bench/compare: warming up" : $"bench/compare: round {round} of {options.Rounds}");
            foreach (IGrouping<string, Row> work in rows.Concat(others).GroupBy(static row => row.Title))
            {
                RateCell[] cells = [.. work.SelectMany(static row => new[] { row.AtLeader, row.AtFollower })];
                for (int i = 0; i < cells.Length; i++)
                    await cells[(i + round) % cells.Length].RunAsync(options.Duration, counts: round > 0, stop).ConfigureAwait(false);
            }
        }

        Console.Out.WriteLine($"{circumstances} {LoadProgram.Clients} clients.\n\n{Format(rows)}");
        if (others.Length == 0) return;
        var table = new MarkdownTable("this build ÷ the other", "at the leader", "at a follower");
        foreach (((string title, RateCell leader, RateCell follower), Row theirs) in rows.Zip(others))
            table.Add(title, leader.RatioTo(theirs.AtLeader).Show("0.00"), follower.RatioTo(theirs.AtFollower).Show("0.00"));

        Console.WriteLine($"The other build is {options.Other}.\n\n{Format(others)}\n{table}");
    }

    private static async Task<Row[]> StartAsync(Workbench bench, string name, string program, CancellationToken stop)
    {
        string tool = RedisBenchmarkLoad.FindTool();
        GacheNodes nodes = await GacheNodes.StartAsync(bench, name, program, 3, stop).ConfigureAwait(false);
        int leader = await nodes.LeaderAsync(stop).ConfigureAwait(false);
        await RedisWork.SetKeysAsync(nodes.Addresses[leader], stop).ConfigureAwait(false);
        using RespConnection connection = await RespConnection.OpenAsync(nodes.Addresses[leader], stop).ConfigureAwait(false);
        await connection.SetAsync(LargeKeys.Length, static number => (LargeKeys[number], Large), stop).ConfigureAwait(false);
        RedisWork[] works = [.. RedisWork.All.Where(static work => work.IsPlain), new("large", "`GET` of 50 kB", "GET", LargeKeys[0])];
        return
        [
            .. works.Select(work => RowOf(work.Title, address => new RedisBenchmarkLoad(tool, address, work))),
            RowOf("a tenth of writes", static address => new MostlyReadsLoad(address, SmallKeys, LoadProgram.Value, 1)),
            RowOf("a tenth of writes, 16 in a pipeline", static address => new MostlyReadsLoad(address, SmallKeys, LoadProgram.Value, 16)),
            RowOf("a tenth of writes, 50 kB", static address => new MostlyReadsLoad(address, LargeKeys, Large, 1)),
        ];

        Row RowOf(string title, Func<string, ILoad> loadAt) => new(title, CellAt(leader, loadAt), CellAt((leader + 1) % 3, loadAt));

        RateCell CellAt(int node, Func<string, ILoad> loadAt) => new(name, [nodes.Processes[leader]], loadAt(nodes.Addresses[node]));
    }

    private static MarkdownTable Format(Row[] rows)
    {
        var table = new MarkdownTable(
            "requests a second", "at the leader", "at a follower", "follower ÷ leader", "the leader's CPU for a request at a follower, us");
        foreach ((string title, RateCell leader, RateCell follower) in rows)
        {
            table.Add(
                title, Show(leader.PerSecond, "N0"), Show(follower.PerSecond, "N0"), follower.RatioTo(leader).Show("0.00"),
                Show(follower.Microseconds, "0.00"));
        }

        return table;

        static string Show(double number, string format) => number.ToString(format, CultureInfo.InvariantCulture);
    }

    /// <summary>One work on one build. Both cells measure the processor time of the leader alone.</summary>
    private sealed record Row(string Title, RateCell AtLeader, RateCell AtFollower);
}
