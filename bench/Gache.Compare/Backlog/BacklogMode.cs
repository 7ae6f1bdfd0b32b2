using System.Diagnostics;
using System.Globalization;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;
using Microsoft.Win32.SafeHandles;
using static System.FormattableString;

namespace Gache.Compare.Backlog;

/// <summary>Lets BullMQ's jobs pile up beyond the memory of three nodes, and compares that with nodes that hold all in memory.</summary>
internal sealed class BacklogMode(Workbench bench, ResourceWatch watch, CancellationToken stop)
{
    private const int JobBytes = 20_000;
    private const int JobsOfRound = 10_000;
    private const string Waiting = "bull:backlog:wait";

    private static readonly TimeSpan BetweenSessions = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan BetweenSyncs = TimeSpan.FromMilliseconds(10);

    private readonly OperationMeter meter = new(bench, watch, stop);

    /// <summary>Runs the works, and prints their tables.</summary>
    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        options.CheckWorks(["large", "sessions", "lock", "restart", "replay", "small"]);
        using var watch = new ResourceWatch();
        var mode = new BacklogMode(bench, watch, stop);
        if (Wants("sessions")) await mode.CompareSessionsAsync(options).ConfigureAwait(false);
        if (Wants("large")) await mode.RunLargeAsync(options).ConfigureAwait(false);
        if (Wants("lock")) await new HotLockMode(bench, watch, stop).RunAsync(options).ConfigureAwait(false);
        if (Wants("restart")) await new QueueRestartMode(bench, watch, stop).RunAsync(options).ConfigureAwait(false);
        if (Wants("replay")) await new SmallKeysMode(bench, watch, stop).ReplayAsync(options).ConfigureAwait(false);
        if (Wants("small")) await new SmallKeysMode(bench, watch, stop).OperateAsync(options).ConfigureAwait(false);

        bool Wants(string work) => options.Works?.Contains(work) ?? true;
    }

    private static string Ratio(double rate, double other) => Invariant($"{rate / other:0.00}");

    /// <summary>Fills and drains two shards in turns. A p99 follows the machine's speed, which drifts between two long runs.</summary>
    private async Task CompareSessionsAsync(CompareOptions options)
    {
        string circumstances = bench.Circumstances(options).Split(';')[0];
        GacheNodes[] shards =
        [
            await meter.StartAsync("small-overflow", ["--max-memory", "64MiB", "--overflow"]).ConfigureAwait(false),
            await meter.StartAsync("small-memory", ["--max-memory", "1GiB"]).ConfigureAwait(false),
        ];
        List<Work>[] fills = [[], []], drains = [[], []];
        for (int turn = 0; turn < 2 * options.Rounds; turn++)
        {
            int next = (turn + (turn / 2)) % 2; // each round begins with the other shard
            fills[next].Add(await WorkAsync(shards[next], JobsOfRound, "fill").ConfigureAwait(false));
            drains[next].Add(await WorkAsync(shards[next], JobsOfRound, "drain").ConfigureAwait(false));
        }

        foreach (GacheNodes nodes in shards) meter.Remove(nodes);
        var table = new MarkdownTable("p99, ms", "with `--overflow`", "all in memory", "difference");
        Add("a session's `SET` during the fill", fills, static work => work.P99Milliseconds);
        Add("a session's `SET` during the drain", drains, static work => work.P99Milliseconds);
        Add("a bare fsync of another process during the drain", drains, static work => work.SyncP99Milliseconds);
        Console.Out.WriteLine(Invariant($"{circumstances}; medians of {options.Rounds} interleaved rounds [least-most].\n\n{table}"));

        void Add(string what, List<Work>[] works, Func<Work, double> figure) => table.Add(
            what,
            Spread.Of(works[0].Select(figure)).ShowMedian("0.0"),
            Spread.Of(works[1].Select(figure)).ShowMedian("0.0"),
            Spread.Of(works[0].Zip(works[1], (cold, held) => figure(cold) - figure(held))).Show("+0.0;-0.0"));
    }

    /// <summary>Runs two shards with the whole backlog, one after the other. The machine could not hold both.</summary>
    private async Task RunLargeAsync(CompareOptions options)
    {
        string circumstances = bench.Circumstances(options).Split(';')[0];
        int jobs = (int)(options.BacklogMegabytes * 1_000_000L / JobBytes);
        int limitMebibytes = (options.NodeMebibytes - 200) * 4 / 5; // the rule of docs/sizing.md
        bench.Launcher = meter.Launcher;

        // Three nodes hold each job, so they may have fewer jobs on a small machine.
        int heldJobs = (int)Math.Min(jobs, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 6 / JobBytes);
        (Work heldFill, Work heldDrain) = await RunInMemoryAsync(heldJobs).ConfigureAwait(false);
        string[] limit = ["--max-memory", Invariant($"{limitMebibytes}MiB")];
        (Work fill, Work drain) = await RunWithOverflowAsync(jobs, limit).ConfigureAwait(false);

        var speed = new MarkdownTable("work", "with `--overflow`", "all in memory", "relative");
        speed.Add("fill, jobs a second", Invariant($"{fill.Rate:N0}"), Invariant($"{heldFill.Rate:N0}"), Ratio(fill.Rate, heldFill.Rate));
        speed.Add("drain", Invariant($"{drain.Rate:N0}"), Invariant($"{heldDrain.Rate:N0}"), Ratio(drain.Rate, heldDrain.Rate));
        speed.Add("drain with 1 ms for each read", Invariant($"{drain.SlowRate:N0}"), "", "");
        AddP99("a session's `SET` during the fill", fill.P99Milliseconds, heldFill.P99Milliseconds);
        AddP99("a session's `SET` during the drain", drain.P99Milliseconds, heldDrain.P99Milliseconds);
        AddP99("a bare fsync of another process during the drain", drain.SyncP99Milliseconds, heldDrain.SyncP99Milliseconds);
        Console.Out.WriteLine(
            Invariant($"{circumstances}; one run. {jobs:N0} jobs of 20 kB on three nodes of {options.NodeMebibytes:N0} MiB ")
            + Invariant($"(`--max-memory {limitMebibytes}MiB`), and {heldJobs:N0} in memory. Each job came once.\n")
            + Invariant($"During the drain, the leader read {drain.ReadBytes / 1e6:N0} MB from the device.\n\n{speed}\n{meter.Needs}"));

        void AddP99(string what, double cold, double held) => speed.Add(
            $"p99 of {what}, ms", Invariant($"{cold:0.0}"), Invariant($"{held:0.0}"), Invariant($"{cold - held:+0.0;-0.0} ms"));
    }

    private async Task<(Work Fill, Work Drain)> RunInMemoryAsync(int jobs)
    {
        long began = Stopwatch.GetTimestamp();
        string[] limit = ["--max-memory", Invariant($"{(2L * jobs * JobBytes) + (256 << 20)}")];
        GacheNodes nodes = await meter.StartAsync("memory", limit).ConfigureAwait(false);
        Work fill = await WorkAsync(nodes, jobs, "fill").ConfigureAwait(false);
        Work drain = await WorkAsync(nodes, jobs, "drain").ConfigureAwait(false);
        meter.AddNeeds("a node with all in memory", began, nodes.Processes);
        meter.Remove(nodes);
        return (fill, drain);
    }

    private async Task<(Work Fill, Work Drain)> RunWithOverflowAsync(int jobs, string[] limit)
    {
        long began = Stopwatch.GetTimestamp();
        GacheNodes nodes = await meter.StartAsync("overflow", [.. limit, "--overflow"]).ConfigureAwait(false);
        Work fill = await WorkAsync(nodes, jobs, "fill").ConfigureAwait(false);
        meter.AddNeeds("a node during the fill", began, nodes.Processes);

        await meter.RestartAsync(nodes, address => CheckAsync(address, jobs)).ConfigureAwait(false);
        await meter.RestoreAsync(nodes, limit, address => CheckAsync(address, jobs)).ConfigureAwait(false);
        await meter.ReplaceAsync(nodes).ConfigureAwait(false);

        began = Stopwatch.GetTimestamp();
        Work drain = await WorkAsync(nodes, jobs, "drain", meter.SlowFlag).ConfigureAwait(false);
        meter.AddNeeds("a node until the end of the drain", began, nodes.Processes);
        return (fill, drain);
    }

    /// <summary>Runs the script at the leader, beside a client that writes sessions.</summary>
    private async Task<Work> WorkAsync(GacheNodes nodes, int jobs, params string[] arguments)
    {
        int leader = await nodes.LeaderAsync(stop).ConfigureAwait(false);
        (string address, MeasuredServer server) = (nodes.Addresses[leader], nodes.Processes[leader]);
        watch.DropsCache = arguments[0] == "drain";
        long readBefore = watch.Of(server).ReadBytes;
        string[] line = [Path.Combine(bench.Root, "bench/jobs/backlog.js"), address.Split(':')[1], Invariant($"{jobs}"), .. arguments];
        using Process script = Process.Start(new ProcessStartInfo("node", line) { RedirectStandardOutput = true })!;
        List<double> milliseconds = [];
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task<List<double>> syncs = Task.Factory.StartNew(
            () => TimeSyncs(ended.Token), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        try
        {
            using RespConnection sessions = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
            for (int n = 0; !script.HasExited; n++)
            {
                long began = Stopwatch.GetTimestamp();
                await sessions.AskAsync(["SET", Invariant($"session:{n % 1_000}"), "user", "EX", "3600"], stop).ConfigureAwait(false);
                double taken = Stopwatch.GetElapsedTime(began).TotalMilliseconds;
                if (!File.Exists(meter.SlowFlag)) milliseconds.Add(taken);
                await Task.Delay(BetweenSessions, stop).ConfigureAwait(false);
            }
        }
        finally
        {
            script.Kill();
            await ended.CancelAsync().ConfigureAwait(false);
            watch.DropsCache = false;
        }

        if (script.ExitCode != 0) throw new CompareException($"the {arguments[0]} has failed:\n{server.LogTail()}");
        string output = await script.StandardOutput.ReadToEndAsync(stop).ConfigureAwait(false);
        double[] rates = [.. output.Split(' ').Select(static text => double.Parse(text, CultureInfo.InvariantCulture))];
        OperationMeter.Say(Invariant($"{server.Name}: the {arguments[0]} took {rates[0]:N0} jobs a second"));
        long readBytes = watch.Of(server).ReadBytes - readBefore;
        return new Work(rates[0], rates[^1], P99Of(milliseconds), P99Of(await syncs.ConfigureAwait(false)), readBytes);

        static double P99Of(List<double> times) => times.Order().ElementAt(times.Count * 99 / 100);
    }

    /// <summary>Overwrites and syncs one block on the nodes' disk, again and again. That shows the stalls of the disk.</summary>
    private List<double> TimeSyncs(CancellationToken ended)
    {
        using SafeFileHandle file = File.OpenHandle(Path.Combine(bench.Folder, "synced"), FileMode.Create, FileAccess.Write);
        List<double> milliseconds = [];
        for (byte[] block = new byte[4_096]; !ended.WaitHandle.WaitOne(BetweenSyncs);)
        {
            long began = Stopwatch.GetTimestamp();
            RandomAccess.Write(file, block, fileOffset: 0);
            RandomAccess.FlushToDisk(file);
            double taken = Stopwatch.GetElapsedTime(began).TotalMilliseconds;
            if (!File.Exists(meter.SlowFlag)) milliseconds.Add(taken);
        }

        return milliseconds;
    }

    private async Task CheckAsync(string address, int jobs)
    {
        using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
        string reply = (await connection.AskAsync(["LLEN", Waiting], stop).ConfigureAwait(false)).Trim(':', '\r', '\n');
        if (reply != Invariant($"{jobs}")) throw new CompareException(Invariant($"{address} has {reply} of {jobs} jobs"));
    }

    /// <summary>The figures of a fill or a drain. Rates are jobs a second. The bytes are the leader's reads from the device.</summary>
    private readonly record struct Work(double Rate, double SlowRate, double P99Milliseconds, double SyncP99Milliseconds, long ReadBytes);
}
