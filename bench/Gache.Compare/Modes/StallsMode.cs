using Gache.Bench.Keys;
using Gache.Bench.Measure;
using Gache.Compare.Loads;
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
    private const int Callers = 256; // with few, a slow moment would queue up in the load program

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string circumstances = bench.Circumstances(options);
        var table = new MarkdownTable("build", "snapshots", "median, ms", "p99", "p99.9", "longest", "p99.9 ÷ median");
        for (int round = 0; round < options.Rounds; round++)
        {
            long bytes = await MeasureAsync("this", Workbench.Built("GACHE_COMPARE_NODE"), round).ConfigureAwait(false);
            int bytesOfWrite = (int)(bytes / (Rate * options.Duration.TotalSeconds));
            TimeSpan[] bare = BareLog.Measure(Path.Combine(bench.Folder, "bare"), bytesOfWrite, Rate, options.Duration, stop);
            AddRow("bare file", 0, bare[bare.Length / 2], bare[(int)(bare.Length * 0.99)], bare[(int)(bare.Length * 0.999)], bare[^1]);
            if (options.Other is { } other) await MeasureAsync("other", other, round).ConfigureAwait(false);
        }

        PerformancePage.Write(bench, options, "stalls", $"{circumstances}\n\n{table}", PerformancePage.Methods);

        // Returns the bytes that reached the disk.
        async Task<long> MeasureAsync(string name, string program, int round)
        {
            GacheNodes nodes = await GacheNodes.StartAsync(bench, $"{name}{round}", program, 3, stop).ConfigureAwait(false);
            string leader = nodes.Addresses[await nodes.LeaderAsync(stop).ConfigureAwait(false)];
            using (RespConnection connection = await RespConnection.OpenAsync(leader, stop).ConfigureAwait(false))
                await connection.SetAsync(RestingKeys, static n => ($"rest:{n}", $"{n:D20}"), stop).ConfigureAwait(false);

            var wire = new RespWire(new KeySpace("gache:8000", "", ValueBytes));
            var subject = new WireSubject(name, "", nodes.Processes, wire, WrittenKeys, [leader]);
            await subject.SetAsync(Callers, options.Duration / 10, Rate, stop).ConfigureAwait(false);
            double snapshots = -await SnapshotMode.TakenAsync(bench, nodes, stop).ConfigureAwait(false);
            long bytes = -DiskMode.WrittenBytes(bench);
            Latencies times = Latencies.Of((await subject.SetAsync(Callers, options.Duration, Rate, stop).ConfigureAwait(false)).All);
            bytes += DiskMode.WrittenBytes(bench);
            snapshots += await SnapshotMode.TakenAsync(bench, nodes, stop).ConfigureAwait(false);
            foreach (MeasuredServer process in nodes.Processes) bench.Remove(process);
            AddRow(name, snapshots, times.Median, times.P99, times.P999, times.Most);
            return bytes;
        }

        void AddRow(string name, double snapshots, TimeSpan median, TimeSpan p99, TimeSpan p999, TimeSpan most) =>
            table.Add(name, Invariant($"{snapshots}"), Show(median), Show(p99), Show(p999), Show(most), Invariant($"{p999 / median:0}"));
    }

    private static string Show(TimeSpan time) => Invariant($"{time.TotalMilliseconds:0.0}");
}
