using System.Globalization;
using System.Text;
using Gache.Bench.Keys;
using Gache.Bench.Measure;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using HdrHistogram;

namespace Gache.Compare.Modes;

/// <summary>
/// Measures how much a snapshot, and the cut of the log behind it, slow writes down. The writes come in an open loop at half of the peak
/// rate, in windows with and without a snapshot.
/// </summary>
internal static class SnapshotMode
{
    private const int Callers = 64;
    private const int KeyCount = 1_000_000;
    private const int ValueBytes = 100;
    private const int MostWindows = 100;

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string circumstances = bench.Circumstances(options);
        var table = new MarkdownTable(
            "nodes", "POST/s", "windows with a snapshot, without", "p50 without, with, ms", "p99 without, ms", "p99 with, ms", "ratio of the p99s", "longest with, ms");
        foreach ((string name, int count) in new[] { (Contestants.One, 1), (Contestants.Three, 3) })
        {
            if (!options.Wants(name)) continue;
            GacheNodes nodes = await GacheNodes.StartAsync(bench, name, count, stop).ConfigureAwait(false);
            WireSubject subject = await nodes.SubjectAsync("", new KeySpace("gache:8000", "", ValueBytes), KeyCount, stop).ConfigureAwait(false);
            Console.Error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"bench/compare: {name}: setting {KeyCount:N0} keys"));
            await subject.FillAsync(stop).ConfigureAwait(false);
            double rate = (await subject.SetAsync(Callers, options.Duration, null, stop).ConfigureAwait(false)).PerSecond / 2;
            LongHistogram with = Tally.NewHistogram(), without = Tally.NewHistogram();
            int taken = 0, quiet = 0;
            // The last window, if no snapshot finished in it. It counts only if none finishes in the next window, as that one may have begun here.
            LoadResult? last = null;
            for (int window = 0; (taken < options.Rounds || quiet < options.Rounds) && window < MostWindows; window++)
            {
                double before = await TakenAsync(bench, nodes, stop).ConfigureAwait(false);
                LoadResult result = await subject.SetAsync(Callers, options.Duration, rate, stop).ConfigureAwait(false);
                bool isWith = await TakenAsync(bench, nodes, stop).ConfigureAwait(false) > before;
                Console.Error.WriteLine(string.Create(
                    CultureInfo.InvariantCulture, $"bench/compare: {name}, window {window + 1}: {(isWith ? "a snapshot" : "no snapshot")}, p99 {Latencies.Of(result.All).P99.TotalMilliseconds:0.0} ms"));
                if (isWith)
                {
                    with.Add(result.All);
                    taken++;
                }
                else if (last is not null)
                {
                    without.Add(last.All);
                    quiet++;
                }

                last = isWith ? null : result;
            }

            foreach (MeasuredServer process in nodes.Processes) bench.Remove(process);
            (Latencies during, Latencies otherwise) = (Latencies.Of(with), Latencies.Of(without));
            table.Add(
                count.ToString(CultureInfo.InvariantCulture), rate.ToString("0", CultureInfo.InvariantCulture), string.Create(CultureInfo.InvariantCulture, $"{taken}, {quiet}"),
                $"{Milliseconds(otherwise.Median)}, {Milliseconds(during.Median)}", Milliseconds(otherwise.P99), Milliseconds(during.P99),
                (during.P99 / otherwise.P99).ToString("0.00", CultureInfo.InvariantCulture), Milliseconds(during.Most));
        }

        var text = new StringBuilder(circumstances).Append(
            CultureInfo.InvariantCulture, $" {KeyCount:N0} keys, values of {ValueBytes} bytes, {Callers} callers; latencies count from the time at which a request was due. A window has a snapshot if one finished in it. It has none if none finished in it or in the next window.\n\n").Append(table);
        Console.WriteLine(text.ToString());
    }

    /// <summary>Returns how many snapshots the nodes report.</summary>
    public static async Task<double> TakenAsync(Workbench bench, GacheNodes nodes, CancellationToken stop)
    {
        double all = 0;
        foreach (string address in nodes.Addresses)
        {
            string metrics = await bench.Http.GetStringAsync(new Uri($"http://{address}/metrics"), stop).ConfigureAwait(false);
            string line = metrics.Split('\n').Single(line => line.StartsWith("gache_snapshot_taken_total", StringComparison.Ordinal));
            all += double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
        }

        return all;
    }

    private static string Milliseconds(TimeSpan time) => time.TotalMilliseconds.ToString("0.00", CultureInfo.InvariantCulture);
}
