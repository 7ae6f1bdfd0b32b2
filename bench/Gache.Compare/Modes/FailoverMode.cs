using System.Globalization;
using System.Text;
using Gache.Bench;
using Gache.Bench.Keys;
using Gache.Bench.Measure;
using Gache.Bench.Wire;
using Gache.Compare.Report;
using Gache.Compare.Subjects;

namespace Gache.Compare.Modes;

/// <summary>Measures how long no write is acknowledged after the leader is killed, and after it is paused.</summary>
internal static class FailoverMode
{
    private const int Callers = 16;
    private const int KeyCount = 10_000;

    /// <summary>The time under load before the leader is killed or paused.</summary>
    private static readonly TimeSpan Before = TimeSpan.FromSeconds(0.5);

    /// <summary>How long the leader is paused. This is longer than any election.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    /// <summary>The time after which a client gives up on a leader that does not answer. It is part of the measured gap.</summary>
    private static readonly TimeSpan ClientTimeout = TimeSpan.FromMilliseconds(100);

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string circumstances = bench.Circumstances(options);
        GacheNodes nodes = await GacheNodes.StartAsync(bench, Contestants.Three, 3, stop).ConfigureAwait(false);
        var table = new MarkdownTable("what", "rounds", "longest gap between acknowledged writes, ms: median [least-worst]");
        foreach ((string what, string signal) in new[] { ("the leader is killed (`kill -9`)", "KILL"), ("the leader is paused (`kill -STOP`, 2 s)", "STOP") })
        {
            var results = new List<LoadResult>();
            for (int round = 0; round < options.Rounds; round++)
            {
                Console.Error.WriteLine($"bench/compare: {signal}, round {round + 1} of {options.Rounds}");
                await nodes.VotersAsync(stop).ConfigureAwait(false);
                LoadResult result = await RoundAsync(nodes, options, signal, stop).ConfigureAwait(false);
                if (result.Wrong > 0) throw new CompareException($"{result.Wrong} answers were wrong: {string.Join("; ", result.WrongReasons)}");
                results.Add(result);
            }

            var gap = Spread.Of(results.Select(result => result.LongestWriteGap.TotalMilliseconds));
            table.Add(what, results.Count.ToString(CultureInfo.InvariantCulture), gap.Show("0"));
        }

        var text = new StringBuilder(circumstances)
            .Append(CultureInfo.InvariantCulture, $" {Callers} callers that write,")
            .Append(CultureInfo.InvariantCulture, $" with a timeout of {ClientTimeout.TotalMilliseconds:0} ms.\n\n")
            .Append(table);
        PerformancePage.Write(bench, options, "failover", text.ToString());
    }

    private static async Task<LoadResult> RoundAsync(GacheNodes nodes, CompareOptions options, string signal, CancellationToken stop)
    {
        int leader = await nodes.LeaderAsync(stop).ConfigureAwait(false);
        var subject = new WireSubject(Contestants.Three, "", nodes.Processes, new KeyWire(new KeySpace("gache:8000", "", 100), Verification.Content, null), KeyCount, [.. nodes.Addresses])
        {
            Timeout = ClientTimeout,
        };
        TimeSpan length = options.Duration > Before + Pause ? options.Duration : Before + Pause;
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
        return result;
    }
}
