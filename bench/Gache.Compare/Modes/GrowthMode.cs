using System.Diagnostics;
using System.Globalization;
using System.Text;
using Gache.Bench;
using Gache.Bench.Keys;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Modes;

/// <summary>Measures what more keys, more connections and larger values cost one durable node.</summary>
internal static class GrowthMode
{
    private const int Callers = 64;
    private const int ValueBytes = 100;
    private const int LeastKeys = 10_000;
    private const int FillConnections = 8;

    /// <summary>The limit for all values of one size together.</summary>
    private const long ValuesBytes = 256L << 20;

    /// <summary>A node returns the memory of a busy time after half a minute without load.</summary>
    private const int QuietSeconds = 40;

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string text = $"{bench.Circumstances(options)} One node, HTTP.\n\n{await KeysAsync(bench, options, stop).ConfigureAwait(false)}\n";
        PerformancePage.Write(bench, options, "growth", text + await RequestsAsync(bench, options, stop).ConfigureAwait(false));
    }

    private static async Task<MarkdownTable> KeysAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        List<FilledNode> nodes = [];
        foreach (int keys in ((int[])[LeastKeys, Math.Min(1_000_000, options.MostKeys), options.MostKeys]).Distinct())
            nodes.Add(await StartAsync(bench, keys, ValueBytes, Callers, stop).ConfigureAwait(false));

        long[] resident = [.. nodes.Select(static _ => long.MaxValue)];
        for (int second = 0; second < QuietSeconds; second++)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), stop).ConfigureAwait(false);
            resident = [.. nodes.Zip(resident, static (node, least) => Math.Min(least, node.Process.ResidentBytes))];
        }

        await MeasureAsync(nodes, options, stop).ConfigureAwait(false);
        var table = new MarkdownTable(
            $"keys, with values of {ValueBytes} bytes", "GET/s", "POST/s", "resident when quiet, MB", "from `kill -9` to ready again, s");
        foreach ((FilledNode node, long bytes) in nodes.Zip(resident))
        {
            List<double> restarts = [];
            while (restarts.Count < options.Rounds)
            {
                long killed = Stopwatch.GetTimestamp();
                node.Process.Kill();
                await node.Shard.StartAsync(0, stop).ConfigureAwait(false);
                restarts.Add(Stopwatch.GetElapsedTime(killed).TotalSeconds);
            }

            table.Add(
                Count(node.Keys), node.Get.Rate.ShowMedian("N0"), node.Post.Rate.ShowMedian("N0"), Count(bytes / 1_000_000),
                Spread.Of(restarts).Show("0.0"));
            bench.Remove(node.Process);
        }

        return table;
    }

    private static async Task<MarkdownTable> RequestsAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        List<FilledNode> nodes = [];
        foreach ((int callers, int bytes) in ((int, int)[])[(options.MostCallers, ValueBytes), (Callers, 10 << 10), (Callers, 1 << 20)])
            nodes.Add(await StartAsync(bench, (int)Math.Min(LeastKeys, ValuesBytes / bytes), bytes, callers, stop).ConfigureAwait(false));

        await MeasureAsync(nodes, options, stop).ConfigureAwait(false);
        var table = new MarkdownTable("connections", "bytes of a value", "GET/s", "POST/s", "p99 of POST, ms", "POSTs refused, %");
        foreach (FilledNode node in nodes)
        {
            table.Add(
                Count(node.Post.Callers), Count(node.ValueBytes), node.Get.Rate.ShowMedian("N0"), node.Post.Rate.ShowMedian("N0"),
                node.Post.Milliseconds(99).ShowMedian("0"), node.Post.RefusedPercent.ShowMedian("0.0"));
        }

        return table;
    }

    private static Task MeasureAsync(List<FilledNode> nodes, CompareOptions options, CancellationToken stop) =>
        Measured.RunRoundsAsync([.. nodes.SelectMany(static node => (Measured[])[node.Get, node.Post])], options, stop);

    /// <summary>Starts a node and sets all its keys.</summary>
    private static async Task<FilledNode> StartAsync(Workbench bench, int keys, int valueBytes, int callers, CancellationToken stop)
    {
        Console.Error.WriteLine($"bench/compare: setting {Count(keys)} keys of {Count(valueBytes)} bytes");
        var space = new KeySpace("gache:8000", "", valueBytes);
        GacheNodes shard = await GacheNodes.StartAsync(bench, $"growth-{Guid.NewGuid():N}", 1, stop).ConfigureAwait(false);
        WireSubject subject = await shard.SubjectAsync("", space, keys, stop).ConfigureAwait(false);
        subject.BacksOff = true; // many connections or large values fill the queue of writes
        Task filling = keys <= LeastKeys
            ? subject.FillAsync(stop)
            : Task.WhenAll(Enumerable.Range(0, FillConnections).Select(n => FillAsync(shard.Addresses[0], space, keys, n, stop)));
        await filling.ConfigureAwait(false);
        return new FilledNode(
            shard, keys, valueBytes, new Measured(subject, Part.ParallelGet, callers, mayBeRefused: true),
            new Measured(subject, Part.ParallelSet, callers, mayBeRefused: true));
    }

    /// <summary>Sets one connection's share of the keys by Redis pipelines, which are ten times as fast as single POSTs.</summary>
    private static async Task FillAsync(string address, KeySpace space, int keys, int share, CancellationToken stop)
    {
        using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
        byte[] value = new byte[space.MaxValueBytes];
        await connection.SetAsync((keys - share + FillConnections - 1) / FillConnections, n =>
        {
            int key = (n * FillConnections) + share;
            return (key.ToString(CultureInfo.InvariantCulture), Encoding.ASCII.GetString(value, 0, space.WriteValue(value, key)));
        }, stop).ConfigureAwait(false);
    }

    private static string Count(long number) => number.ToString("N0", CultureInfo.InvariantCulture);

    /// <summary>A filled node, and its two measurements.</summary>
    private sealed record FilledNode(GacheNodes Shard, int Keys, int ValueBytes, Measured Get, Measured Post)
    {
        public MeasuredServer Process => Shard.Processes[0];
    }
}
