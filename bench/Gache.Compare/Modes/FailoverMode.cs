using System.Globalization;
using System.Text;
using Gache.Bench;
using Gache.Bench.Keys;
using Gache.Bench.Measure;
using Gache.Bench.Wire;
using Gache.Compare.Neighbours;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Modes;

/// <summary>Measures how long no write is acknowledged after the leader is killed, and after it is paused.</summary>
internal static class FailoverMode
{
    private const int Callers = 16;
    private const int KeyCount = 10_000;

    /// <summary>A long read outlasts the election.</summary>
    private const string LongReadSeconds = "2";

    /// <summary>The time under load before the leader is killed or paused.</summary>
    private static readonly TimeSpan Before = TimeSpan.FromSeconds(0.5);

    /// <summary>How long the leader is paused. This is longer than any election.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    /// <summary>The time after which a client gives up on a leader that does not answer. It is part of the measured gap.</summary>
    private static readonly TimeSpan ClientTimeout = TimeSpan.FromMilliseconds(100);

    private static readonly (string Name, string Title, string Signal)[] Faults =
        [("kill", "the leader is killed (`kill -9`)", "KILL"), ("pause", "the leader is paused (`kill -STOP`, 2 s)", "STOP")];

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        options.CheckWorks([.. Faults.Select(static fault => fault.Name)]);
        string circumstances = bench.Circumstances(options);
        string own = Workbench.Built("GACHE_COMPARE_NODE");
        List<GacheNodes> builds =
            [await GacheNodes.StartAsync(bench, Contestants.Three, own, 3, stop, options: options.NodeOptions).ConfigureAwait(false)];
        if (options.Other is not null)
            builds.Add(await GacheNodes.StartAsync(bench, Contestants.Other, options.Other, 3, stop).ConfigureAwait(false));

        var table = new MarkdownTable("what", "rounds", "longest gap between acknowledged writes, ms: median [least-worst]");
        var beside = new MarkdownTable("what", "the other build's gap, ms", "this build's minus that");
        foreach ((string name, string what, string signal) in Faults.Where(fault => options.Works?.Contains(fault.Name) ?? true))
        {
            List<double>[] gaps = [.. builds.Select(static _ => new List<double>())];
            for (int round = 0; round < options.Rounds; round++)
            {
                Console.Error.WriteLine($"bench/compare: {name}, round {round + 1} of {options.Rounds}");
                for (int i = 0; i < builds.Count; i++)
                {
                    int build = (i + round) % builds.Count;
                    gaps[build].Add(await RoundAsync(builds[build], options, signal, stop).ConfigureAwait(false));
                }
            }

            table.Add(what, options.Rounds.ToString(CultureInfo.InvariantCulture), Spread.Of(gaps[0]).Show("0"));
            var longer = Spread.Of(gaps[0].Zip(gaps[^1], static (mine, theirs) => mine - theirs));
            beside.Add(what, Spread.Of(gaps[^1]).Show("0"), longer.Show("+0;-0;0"));
        }

        if (options.Other is not null) Console.WriteLine(beside);
        var text = new StringBuilder(circumstances)
            .Append(CultureInfo.InvariantCulture, $" {Callers} callers that write,")
            .Append(CultureInfo.InvariantCulture, $" with a timeout of {ClientTimeout.TotalMilliseconds:0} ms.\n\n")
            .Append(table);
        PerformancePage.Write(bench, options, "failover", text.ToString());
    }

    /// <summary>Prints the gaps with and without a long read. A killed leader leaves two voters, and one of them is lent.</summary>
    public static async Task RunBesideLongReadAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        Console.WriteLine($"{bench.Circumstances(options)}\n");
        GacheNodes nodes = await GacheNodes.StartAsync(bench, Contestants.Three, 3, stop).ConfigureAwait(false);
        var table = new MarkdownTable("fault", "longest gap between writes, ms", "beside a long read");
        foreach ((string name, string what, string signal) in Faults)
        {
            List<double> alone = [], beside = [];
            for (int round = 0; round < options.Rounds; round++)
            {
                Console.Error.WriteLine($"bench/compare: {name}, round {round + 1} of {options.Rounds}");
                alone.Add(await RoundAsync(nodes, options, signal, stop).ConfigureAwait(false));
                beside.Add(await RoundBesideLongReadAsync(nodes, options, signal, stop).ConfigureAwait(false));
            }

            table.Add(what, Spread.Of(alone).Show("0"), Spread.Of(beside).Show("0"));
        }

        Console.WriteLine(table);
    }

    /// <summary>Sends the script to a follower, so that its client survives the fault. An error in its reply ends the run.</summary>
    private static async Task<double> RoundBesideLongReadAsync(
        GacheNodes nodes, CompareOptions options, string signal, CancellationToken stop)
    {
        await nodes.VotersAsync(stop).ConfigureAwait(false);
        int follower = (await nodes.LeaderAsync(stop).ConfigureAwait(false) + 1) % nodes.Addresses.Count;
        using RespConnection reader = await RespConnection.OpenAsync(nodes.Addresses[follower], stop).ConfigureAwait(false);
        Task<string> reading = reader.AskAsync(["EVAL", Neighbour.ReportScript, "1", "report", LongReadSeconds], stop);
        double gap = await RoundAsync(nodes, options, signal, stop).ConfigureAwait(false);
        await reading.ConfigureAwait(false);
        return gap;
    }

    /// <summary>Returns the longest gap in milliseconds.</summary>
    private static async Task<double> RoundAsync(GacheNodes nodes, CompareOptions options, string signal, CancellationToken stop)
    {
        await nodes.VotersAsync(stop).ConfigureAwait(false);
        int leader = await nodes.LeaderAsync(stop).ConfigureAwait(false);
        var subject = new WireSubject(Contestants.Three, "", nodes.Processes, new KeyWire(new KeySpace("gache:8000", "", 100), Verification.Content, null), KeyCount, [.. nodes.Addresses])
        {
            Timeout = ClientTimeout,
        };
        TimeSpan least = Before + (signal == "KILL" ? Before : Pause);
        TimeSpan length = options.Duration > least ? options.Duration : least;
        Task<LoadResult> load = subject.RunAsync(Part.ParallelSet, Callers, length, stop);
        await Task.Delay(Before, stop).ConfigureAwait(false);
        if (signal == "KILL")
        {
            nodes.Processes[leader].Kill();
        }
        else
        {
            nodes.Processes[leader].Signal("STOP");
            await Task.Delay(Pause, stop).ConfigureAwait(false);
            nodes.Processes[leader].Signal("CONT");
        }

        LoadResult result = await load.ConfigureAwait(false);
        if (signal == "KILL") await nodes.StartAsync(leader, stop).ConfigureAwait(false);
        if (result.Wrong > 0) throw new CompareException($"{result.Wrong} answers were wrong: {string.Join("; ", result.WrongReasons)}");
        return result.LongestWriteGap.TotalMilliseconds;
    }
}
