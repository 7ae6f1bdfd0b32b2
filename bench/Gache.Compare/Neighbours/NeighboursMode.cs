using System.Globalization;
using Gache.Compare.Report;
using Gache.Compare.Subjects;

namespace Gache.Compare.Neighbours;

/// <summary>Measures how an application that asks much delays one that asks little, beside another build and Valkey.</summary>
internal static class NeighboursMode
{
    private const string AllNeighbours = "neighbours";

    /// <summary>The options of all nodes. The limit keeps the history of these loads from filling the disk.</summary>
    public static string[] NodeOptions => [.. GacheNodes.RedisProfile, "--keep-log-size", "256MiB"];

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        options.CheckWorks([AllNeighbours, .. Neighbour.All.Select(static n => n.Name), .. RateRows.Groups, .. RateRows.Names]);
        Console.WriteLine($"{bench.Circumstances(options with { NodeOptions = NodeOptions })}\n");
        Neighbour[] chosen =
            [.. Neighbour.All.Where(n => options.Works is not { } names || names.Contains(n.Name) || names.Contains(AllNeighbours))];
        if (chosen is not []) await MeasureAsync(bench, options, chosen, stop).ConfigureAwait(false);
        bench.RemoveAll();
        await new RateRows(bench, options, stop).RunAsync().ConfigureAwait(false);
    }

    /// <summary>Returns this build, and then that of <c>--other</c>, if any.</summary>
    public static IEnumerable<(string Name, string Program)> BuildsOf(CompareOptions options)
    {
        yield return ("this", Workbench.Built("GACHE_COMPARE_NODE"));
        if (options.Other is not null) yield return ("other", options.Other);
    }

    public static async Task<string[]> LeaderAndFollowersAsync(GacheNodes nodes, CancellationToken stop)
    {
        int leader = await nodes.LeaderAsync(stop).ConfigureAwait(false);
        return [.. nodes.Addresses.Skip(leader), .. nodes.Addresses.Take(leader)];
    }

    private static async Task MeasureAsync(Workbench bench, CompareOptions options, Neighbour[] neighbours, CancellationToken stop)
    {
        var peer = RedisProgram.FindFirst();
        List<(string Title, Func<Task<string[]>> FindAddresses)> subjects = [];
        foreach ((string name, string program) in BuildsOf(options))
        {
            GacheNodes nodes = await GacheNodes.StartAsync(bench, name, program, 3, stop, options: NodeOptions).ConfigureAwait(false);
            subjects.Add(($"{name} build", () => LeaderAndFollowersAsync(nodes, stop)));
        }

        (_, int port) = await peer.StartAsync(bench, [], stop).ConfigureAwait(false);
        subjects.Add((peer.Title, () => Task.FromResult<string[]>([Workbench.Local(port)])));

        var table = new MarkdownTable(
            "neighbour", "server", "lock's p99 at the leader, ms", "at a follower", "session's p99 at each", "bystander's errors",
            "neighbour's successful commands a second", "this build ÷ that", "neighbour's errors");
        List<string> errors = [];
        foreach (Neighbour neighbour in neighbours)
        {
            Console.Error.WriteLine($"bench/compare: {neighbour.Name}");
            NeighbourTrial[] trials = [.. subjects.Select(subject => new NeighbourTrial(neighbour, subject.FindAddresses))];
            await RunRoundsAsync(trials, options, stop).ConfigureAwait(false);
            foreach ((NeighbourTrial trial, string title) in trials.Zip(subjects.Select(static subject => subject.Title)))
            {
                table.Add([trial == trials[0] ? $"`{neighbour.Name}`" : "", title, .. CellsOf(trial.Rounds, trials[0].Rounds)]);
                if (trial.Rounds.Find(static round => round.FirstError is not null) is { } failed)
                    errors.Add($"{neighbour.Name}, {title}: {failed.FirstError}\n");
            }
        }

        Console.WriteLine($"{table}\n{string.Concat(errors)}");
    }

    private static async Task RunRoundsAsync(NeighbourTrial[] trials, CompareOptions options, CancellationToken stop)
    {
        foreach (NeighbourTrial trial in trials) await trial.RunAsync(options.Duration / 4, stop).ConfigureAwait(false);
        for (int round = 0; round < options.Rounds; round++)
        {
            for (int i = 0; i < trials.Length; i++)
            {
                NeighbourTrial trial = trials[(i + round) % trials.Length];
                trial.Rounds.Add(await trial.RunAsync(options.Duration, stop).ConfigureAwait(false));
            }
        }
    }

    private static string[] CellsOf(List<NeighbourRound> rounds, List<NeighbourRound> ofThisBuild)
    {
        int nodes = rounds[0].LockP99.Length;
        double[] rates = [.. rounds.Select(static round => round.SuccessesPerSecond)];
        bool hasLoad = rates.Any(static rate => rate > 0);
        var ratio = Spread.OfRatios(ofThisBuild.Select(static round => round.SuccessesPerSecond), rates);
        return
        [
            Over(static round => round.LockP99[0]).Show("0.0"),
            nodes > 1 ? Over(static round => round.LockP99.Skip(1).Max()).Show("0.0") : "",
            string.Join("; ", Enumerable.Range(0, nodes).Select(node => Over(round => round.SessionP99[node]).ShowMedian("0.0"))),
            Sum(static round => round.BystanderErrors),
            hasLoad ? Spread.Of(rates).ShowMedian(rates.Max() < 100 ? "0.00" : "N0") : "",
            hasLoad && rounds != ofThisBuild ? ratio.Show("0.00") : "",
            Sum(static round => round.NeighbourErrors),
        ];

        Spread Over(Func<NeighbourRound, double> figure) => Spread.Of(rounds.Select(figure));

        string Sum(Func<NeighbourRound, long> count) => rounds.Sum(count).ToString("N0", CultureInfo.InvariantCulture);
    }
}
