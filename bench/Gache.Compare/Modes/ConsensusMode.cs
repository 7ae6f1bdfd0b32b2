using System.Globalization;
using System.Text;
using Gache.Compare.Report;
using Gache.Compare.Subjects;

namespace Gache.Compare.Modes;

/// <summary>Measures proposals inside a process: gache's replicas and those of DotNext.Net.Cluster, both without HTTP.</summary>
internal static class ConsensusMode
{
    private const string Gache = "gache";

    // Each description is complete, because a run may leave the others out.
    private const string DotNext = "DotNext.Net.Cluster 6.12, its TCP transport and write-ahead log";
    private const string Synced = "its log changed so that a follower syncs a leader's entries before it answers (a subclass of ten lines); an answer then promises the same as gache's";
    private const string AsItComes = "without changes: the leader syncs before it commits, but a follower answers before its sync has ended; so only one replica is sure to have synced an acknowledged entry";
    private const string EachAlone = "`ReplicateAsync` by each caller";
    private const string Batched = "proposals that arrive during one batch are appended together as the next, and all are answered with its last one";

    /// <summary>The largest number comes first, because the text describes the replicas' load for it.</summary>
    private static readonly int[] Callers = [256, 64, 1];

    private static readonly (string Name, string What)[] Known =
    [
        (Gache, "core, log, store and transport, connected as in the server; each replica syncs before it answers or counts itself"),
        ("dotnext-synced", $"{DotNext}, {Synced}; {EachAlone}"),
        ("dotnext-synced-batched", $"{DotNext}, {Synced}; {Batched}"),
        ("dotnext", $"{DotNext}, {AsItComes}; {EachAlone}"),
        ("dotnext-batched", $"{DotNext}, {AsItComes}; {Batched}"),
    ];

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string circumstances = bench.Circumstances(options);
        (string Name, string What)[] contestants = [.. Known.Where(each => options.Wants(each.Name))];
        Dictionary<string, List<Figures[]>> rounds = contestants.ToDictionary(each => each.Name, _ => new List<Figures[]>());
        for (int round = 0; round < options.Rounds; round++)
        {
            Console.Error.WriteLine($"bench/compare: round {round + 1} of {options.Rounds}");
            for (int i = 0; i < contestants.Length; i++)
            {
                string name = contestants[(i + round) % contestants.Length].Name;
                rounds[name].Add(await MeasureAsync(bench, name, options, stop).ConfigureAwait(false));
            }
        }

        Console.WriteLine(Text(circumstances, contestants, rounds));
    }

    /// <summary>Measures a contestant in a process of its own, so that no contestant inherits the memory of another.</summary>
    private static async Task<Figures[]> MeasureAsync(Workbench bench, string name, CompareOptions options, CancellationToken stop)
    {
        string folder = Directory.CreateDirectory(Path.Combine(bench.Folder, $"consensus-{Guid.NewGuid():N}")).FullName;
        string results = Path.Combine(folder, "results");
        MeasuredServer process = bench.Start(
            name, Workbench.Built("GACHE_COMPARE_CONSENSUS"), name, folder, string.Join(',', Enumerable.Range(0, 3).Select(_ => bench.FreePort())),
            ((int)options.Duration.TotalSeconds).ToString(CultureInfo.InvariantCulture), string.Join(',', Callers), results);
        await Workbench.UntilAsync($"{name} ends", null, () => Task.FromResult(process.HasExited), stop).ConfigureAwait(false);
        bench.Remove(process);
        if (!File.Exists(results)) throw new CompareException($"{name} was not measured:\n{process.LogTail()}");
        Figures[] figures = [.. (await File.ReadAllLinesAsync(results, stop).ConfigureAwait(false)).Select(Figures.Parse)];
        Directory.Delete(folder, recursive: true);
        return figures;
    }

    private static string Text(string circumstances, IReadOnlyList<(string Name, string What)> contestants, Dictionary<string, List<Figures[]>> rounds)
    {
        var text = new StringBuilder(circumstances).Append(" Three replicas in one process, over TCP, each with its folder; 10,000 keys, values of 100 bytes.\n\n");
        foreach ((string name, string what) in contestants) text.Append(CultureInfo.InvariantCulture, $"- `{name}`: {what}.\n");

        var figures = new MarkdownTable("callers", "who", "proposals/s", "p50, ms", "p99, ms", "CPU a proposal, three replicas and callers, us", "gache's proposals/s by these");
        for (int i = 0; i < Callers.Length; i++)
        {
            string callers = Callers[i].ToString(CultureInfo.InvariantCulture);
            foreach ((string name, _) in contestants)
            {
                Figures[] all = [.. rounds[name].Select(round => round[i])];
                List<Figures[]>? gache = name == Gache ? null : rounds.GetValueOrDefault(Gache);
                figures.Add(
                    callers, name, Spread.Of(all.Select(each => each.PerSecond)).Show("0"), Spread.Of(all.Select(each => each.Median)).Median.ToString("0.00", CultureInfo.InvariantCulture),
                    Spread.Of(all.Select(each => each.P99)).Median.ToString("0.00", CultureInfo.InvariantCulture), Spread.Of(all.Select(each => each.Microseconds)).Show("0.0"),
                    gache is null ? "" : Spread.Of(gache.Zip(all, (mine, theirs) => mine[i].PerSecond / theirs.PerSecond)).Show("0.00"));
            }
        }

        return text.Append('\n').Append(figures).ToString();
    }

    /// <summary>One line that the measured process wrote.</summary>
    private sealed record Figures(double PerSecond, double Median, double P99, double Microseconds)
    {
        public static Figures Parse(string line)
        {
            double[] numbers = [.. line.Split(' ').Skip(1).Select(number => double.Parse(number, CultureInfo.InvariantCulture))];
            return new Figures(numbers[0], numbers[1], numbers[2], numbers[3]);
        }
    }
}
