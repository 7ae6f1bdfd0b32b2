using Gache.Bench.Keys;
using Gache.Bench.Measure;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;
using static System.FormattableString;

namespace Gache.Compare.Modes;

/// <summary>Measures the slowest writes of three large nodes far below their top rate, while they take snapshots.</summary>
internal static class StallsMode
{
    private const int RestingKeys = 3_000_000;
    private const int WrittenKeys = 20_000;
    private const int ValueBytes = 2_000;
    private const int Rate = 4_000;
    private const int Callers = 64;

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string circumstances = bench.Circumstances(options);
        var table = new MarkdownTable("build", "snapshots", "median, ms", "p99", "p99.9", "longest", "p99.9 ÷ median");
        for (int round = 0; round < options.Rounds; round++)
        {
            await MeasureAsync("this", Workbench.Built("GACHE_COMPARE_NODE"), round).ConfigureAwait(false);
            if (options.Other is { } other) await MeasureAsync("other", other, round).ConfigureAwait(false);
        }

        PerformancePage.Write(bench, options, "stalls", $"{circumstances}\n\n{table}");

        async Task MeasureAsync(string name, string program, int round)
        {
            GacheNodes nodes = await GacheNodes.StartAsync(bench, $"{name}{round}", program, 3, stop).ConfigureAwait(false);
            string leader = nodes.Addresses[await nodes.LeaderAsync(stop).ConfigureAwait(false)];
            using (RespConnection connection = await RespConnection.OpenAsync(leader, stop).ConfigureAwait(false))
                await connection.SetAsync(RestingKeys, static n => ($"rest:{n}", $"{n:D20}"), stop).ConfigureAwait(false);

            var wire = new RespWire(new KeySpace("gache:8000", "", ValueBytes));
            var subject = new WireSubject(name, "", nodes.Processes, wire, WrittenKeys, [leader]);
            await subject.SetAsync(Callers, options.Duration / 10, Rate, stop).ConfigureAwait(false);
            double snapshots = -await SnapshotMode.TakenAsync(bench, nodes, stop).ConfigureAwait(false);
            Latencies times = Latencies.Of((await subject.SetAsync(Callers, options.Duration, Rate, stop).ConfigureAwait(false)).All);
            snapshots += await SnapshotMode.TakenAsync(bench, nodes, stop).ConfigureAwait(false);
            foreach (MeasuredServer process in nodes.Processes) bench.Remove(process);
            table.Add(
                name, Invariant($"{snapshots}"), Show(times.Median), Show(times.P99), Show(times.P999), Show(times.Most),
                Invariant($"{times.P999 / times.Median:0}"));
        }
    }

    private static string Show(TimeSpan time) => Invariant($"{time.TotalMilliseconds:0.0}");
}
