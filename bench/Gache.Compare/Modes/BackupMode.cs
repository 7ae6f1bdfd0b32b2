using System.Diagnostics;
using System.Globalization;
using System.Text;
using Gache.Bench.Keys;
using Gache.Bench.Measure;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using HdrHistogram;

namespace Gache.Compare.Modes;

/// <summary>
/// Measures how long a backup of a million keys takes, how large it is, and how much it slows writes down. The writes come in an open loop
/// at half of the peak rate. <see cref="BackupRace"/> then compares backup and restore with those of Valkey.
/// </summary>
internal static class BackupMode
{
    private const int Callers = 64;
    private const int KeyCount = 1_000_000;
    private const int ValueBytes = 100;

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string[] works = ["writes", "dump"];
        options.CheckWorks(works);
        works = options.Works ?? (RedisProgram.FindAll() is [] ? ["writes"] : works);
        if (works.Contains("writes")) await MeasureWritesAsync(bench, options, stop).ConfigureAwait(false);
        if (works.Contains("dump")) await new BackupRace(bench, options, stop).RunAsync().ConfigureAwait(false);
    }

    private static async Task MeasureWritesAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string circumstances = bench.Circumstances(options);
        var table = new MarkdownTable(
            "nodes", "MB", "backup at rest, s", "check, s", "restore, s", "POST/s", "backup meanwhile, s", "p50 without, with, ms", "p99 without, ms", "p99 with, ms", "ratio of the p99s", "longest with, ms");
        foreach ((string name, int count) in new[] { (Contestants.One, 1), (Contestants.Three, 3) })
        {
            if (!options.Wants(name)) continue;
            GacheNodes nodes = await GacheNodes.StartAsync(bench, name, count, stop).ConfigureAwait(false);
            WireSubject subject = await nodes.SubjectAsync("", new KeySpace("gache:8000", "", ValueBytes), KeyCount, stop).ConfigureAwait(false);
            Console.Error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"bench/compare: {name}: setting {KeyCount:N0} keys"));
            await subject.FillAsync(stop).ConfigureAwait(false);
            double rate = (await subject.SetAsync(Callers, options.Duration, null, stop).ConfigureAwait(false)).PerSecond / 2;

            string file = Path.Combine(bench.Folder, "backup");
            string[] backup = ["backup", file, "--at", nodes.Addresses[0]];
            List<double> resting = [], checking = [], restoring = [], meanwhile = [];
            LongHistogram with = Tally.NewHistogram(), without = Tally.NewHistogram();
            for (int round = 0; round < options.Rounds; round++)
            {
                string restored = Path.Combine(bench.Folder, string.Create(CultureInfo.InvariantCulture, $"restored-{name}-{round}"));
                resting.Add(await TimeAsync(stop, backup).ConfigureAwait(false));
                checking.Add(await TimeAsync(stop, "backup", "--verify", file).ConfigureAwait(false));
                restoring.Add(await TimeAsync(stop, "restore", file, "--raft-dir", restored).ConfigureAwait(false));
                Directory.Delete(restored, recursive: true);
                without.Add((await subject.SetAsync(Callers, options.Duration, rate, stop).ConfigureAwait(false)).All);

                // Backups follow each other without a pause, so that one runs during the whole measurement.
                Task<LoadResult> load = subject.SetAsync(Callers, options.Duration, rate, stop);
                while (!load.IsCompleted) meanwhile.Add(await TimeAsync(stop, backup).ConfigureAwait(false));
                with.Add((await load.ConfigureAwait(false)).All);
                Console.Error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"bench/compare: {name}, round {round + 1}: {resting[^1]:0.0} s at rest, {meanwhile[^1]:0.0} s under load"));
            }

            foreach (MeasuredServer process in nodes.Processes) bench.Remove(process);
            (Latencies during, Latencies otherwise) = (Latencies.Of(with), Latencies.Of(without));
            table.Add(
                count.ToString(CultureInfo.InvariantCulture), (new FileInfo(file).Length / 1e6).ToString("0", CultureInfo.InvariantCulture), Median(resting), Median(checking), Median(restoring),
                rate.ToString("0", CultureInfo.InvariantCulture), Median(meanwhile), $"{Milliseconds(otherwise.Median)}, {Milliseconds(during.Median)}", Milliseconds(otherwise.P99), Milliseconds(during.P99),
                (during.P99 / otherwise.P99).ToString("0.00", CultureInfo.InvariantCulture), Milliseconds(during.Most));
        }

        var text = new StringBuilder(circumstances).Append(
            CultureInfo.InvariantCulture, $" {KeyCount:N0} keys, values of {ValueBytes} bytes, {Callers} callers; latencies count from the time at which a request was due. In windows with backups, one backup follows the other without a pause.\n\n").Append(table);
        Console.WriteLine(text.ToString());
    }

    /// <summary>Runs a program to its end and returns the seconds that it took.</summary>
    public static async Task<double> TimeAsync(string program, string[] arguments, CancellationToken stop)
    {
        var clock = Stopwatch.StartNew();
        using Process process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardError = true, RedirectStandardOutput = true })!;
        string words = await process.StandardError.ReadToEndAsync(stop).ConfigureAwait(false);
        await process.WaitForExitAsync(stop).ConfigureAwait(false);
        return process.ExitCode == 0 ? clock.Elapsed.TotalSeconds : throw new CompareException($"{Path.GetFileName(program)} ended with {process.ExitCode}: {words}");
    }

    private static Task<double> TimeAsync(CancellationToken stop, params string[] arguments) =>
        TimeAsync(Workbench.Built("GACHE_COMPARE_NODE"), arguments, stop);

    private static string Median(List<double> seconds) => seconds.Order().ElementAt(seconds.Count / 2).ToString("0.0", CultureInfo.InvariantCulture);

    private static string Milliseconds(TimeSpan time) => time.TotalMilliseconds.ToString("0.00", CultureInfo.InvariantCulture);
}
