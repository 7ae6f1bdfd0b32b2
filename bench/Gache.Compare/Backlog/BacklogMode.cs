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

    private readonly string program = Workbench.Built("GACHE_COMPARE_NODE");
    private readonly string slowFlag = Path.Combine(bench.Folder, "slow-reads");
    private readonly MarkdownTable needs = new("process", "seconds", "peak resident memory, MiB", "peak disk space, MB");

    /// <summary>Runs the works, and prints their tables.</summary>
    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        options.CheckWorks(["large", "sessions"]);
        using var watch = new ResourceWatch();
        var mode = new BacklogMode(bench, watch, stop);
        if (options.Works?.Contains("sessions") ?? true) await mode.CompareSessionsAsync(options).ConfigureAwait(false);
        if (options.Works?.Contains("large") ?? true) await mode.RunLargeAsync(options).ConfigureAwait(false);
    }

    private static void Say(string text) => Console.Error.WriteLine($"bench/compare: {text}");

    private static string Ratio(double rate, double other) => Invariant($"{rate / other:0.00}");

    /// <summary>Fills and drains two shards in turns. A p99 follows the machine's speed, which drifts between two long runs.</summary>
    private async Task CompareSessionsAsync(CompareOptions options)
    {
        string circumstances = bench.Circumstances(options).Split(';')[0];
        GacheNodes[] shards =
        [
            await StartAsync("small-overflow", ["--max-memory", "64MiB", "--overflow"]).ConfigureAwait(false),
            await StartAsync("small-memory", ["--max-memory", "1GiB"]).ConfigureAwait(false),
        ];
        List<Work>[] fills = [[], []], drains = [[], []];
        for (int turn = 0; turn < 2 * options.Rounds; turn++)
        {
            int next = (turn + (turn / 2)) % 2; // each round begins with the other shard
            fills[next].Add(await WorkAsync(shards[next], JobsOfRound, "fill").ConfigureAwait(false));
            drains[next].Add(await WorkAsync(shards[next], JobsOfRound, "drain").ConfigureAwait(false));
        }

        foreach (GacheNodes nodes in shards) Remove(nodes);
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
        bench.Launcher = ["env", $"LD_PRELOAD={Workbench.Built("GACHE_COMPARE_SLOW_READ")}", $"SLOW_READ_FLAG={slowFlag}"];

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
            + Invariant($"During the drain, the leader read {drain.ReadBytes / 1e6:N0} MB from the device.\n\n{speed}\n{needs}"));

        void AddP99(string what, double cold, double held) => speed.Add(
            $"p99 of {what}, ms", Invariant($"{cold:0.0}"), Invariant($"{held:0.0}"), Invariant($"{cold - held:+0.0;-0.0} ms"));
    }

    private async Task<(Work Fill, Work Drain)> RunInMemoryAsync(int jobs)
    {
        long began = Stopwatch.GetTimestamp();
        string[] limit = ["--max-memory", Invariant($"{(2L * jobs * JobBytes) + (256 << 20)}")];
        GacheNodes nodes = await StartAsync("memory", limit).ConfigureAwait(false);
        Work fill = await WorkAsync(nodes, jobs, "fill").ConfigureAwait(false);
        Work drain = await WorkAsync(nodes, jobs, "drain").ConfigureAwait(false);
        AddNeeds("a node with all in memory", began, nodes.Processes);
        Remove(nodes);
        return (fill, drain);
    }

    private async Task<(Work Fill, Work Drain)> RunWithOverflowAsync(int jobs, string[] limit)
    {
        long began = Stopwatch.GetTimestamp();
        GacheNodes nodes = await StartAsync("overflow", [.. limit, "--overflow"]).ConfigureAwait(false);
        Work fill = await WorkAsync(nodes, jobs, "fill").ConfigureAwait(false);
        AddNeeds("a node during the fill", began, nodes.Processes);

        // The leader is lost first. Then the two others restart, one after the other.
        began = Stopwatch.GetTimestamp();
        int leader = await nodes.LeaderAsync(stop).ConfigureAwait(false);
        foreach (int n in Enumerable.Range(leader, 3).Select(static n => n % 3))
        {
            nodes.Processes[n].Kill();
            await CheckAsync(nodes.Addresses[await nodes.LeaderAsync(stop).ConfigureAwait(false)], jobs).ConfigureAwait(false);
            await nodes.StartAsync(n, stop).ConfigureAwait(false);
            watch.Add(nodes.Processes[n], nodes.FolderOf(n));
            await nodes.VotersAsync(stop).ConfigureAwait(false);
        }

        AddNeeds("three restarts after `kill -9`, the leader's first", began, nodes.Processes);
        await RestoreAsync(nodes, jobs, limit).ConfigureAwait(false);
        await ReplaceAsync(nodes).ConfigureAwait(false);

        began = Stopwatch.GetTimestamp();
        Work drain = await WorkAsync(nodes, jobs, "drain", slowFlag).ConfigureAwait(false);
        AddNeeds("a node until the end of the drain", began, nodes.Processes);
        return (fill, drain);
    }

    private async Task<GacheNodes> StartAsync(string name, string[] options)
    {
        // After a timeout, BullMQ may add a job twice. Three nodes that share one disk must not have any.
        string[] all = [.. GacheNodes.RedisProfile, "--election-timeout", "1500ms", "--request-timeout", "60s", .. options];
        GacheNodes nodes = await GacheNodes.StartAsync(bench, name, program, 3, stop, options: all).ConfigureAwait(false);
        for (int n = 0; n < nodes.Processes.Count; n++) watch.Add(nodes.Processes[n], nodes.FolderOf(n));
        return nodes;
    }

    private async Task RestoreAsync(GacheNodes nodes, int jobs, string[] limit)
    {
        string saved = Directory.CreateDirectory(Path.Combine(bench.Folder, "saved")).FullName;
        (string file, string restored) = (Path.Combine(saved, "backup"), Path.Combine(bench.Folder, "restored"));
        await RunToolAsync("`gache backup`", saved, "backup", file, "--at", nodes.Addresses[0]).ConfigureAwait(false);
        await RunToolAsync("`gache backup --verify`", restored, "backup", "--verify", file).ConfigureAwait(false);
        await RunToolAsync("`gache restore`", restored, "restore", file, "--raft-dir", restored).ConfigureAwait(false);
        File.Delete(file);

        (long began, string address) = (Stopwatch.GetTimestamp(), bench.FreeAddress());
        MeasuredServer node = bench.Start(
            "restored", program, ["--raft-dir", restored, "-p", address.Split(':')[1], "--overflow", .. limit]);
        watch.Add(node, restored);
        await bench.AnswersAsync(node, $"http://{address}/readyz", stop).ConfigureAwait(false);
        await CheckAsync(address, jobs).ConfigureAwait(false);
        AddNeeds("the start of the restored node", began, [node]);
        Remove(node, restored);
    }

    private async Task ReplaceAsync(GacheNodes nodes)
    {
        long began = Stopwatch.GetTimestamp();
        int leader = await nodes.LeaderAsync(stop).ConfigureAwait(false), lost = (leader + 1) % 3;
        await nodes.ReplaceAsync(lost, nodes.Addresses[leader], stop).ConfigureAwait(false);
        watch.Add(nodes.Processes[lost], nodes.FolderOf(lost));
        await nodes.VotersAsync(stop).ConfigureAwait(false);
        AddNeeds("an empty node that replaces a member", began, [nodes.Processes[lost]]);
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
                if (!File.Exists(slowFlag)) milliseconds.Add(taken);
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
        Say(Invariant($"{server.Name}: the {arguments[0]} took {rates[0]:N0} jobs a second"));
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
            if (!File.Exists(slowFlag)) milliseconds.Add(taken);
        }

        return milliseconds;
    }

    private async Task RunToolAsync(string title, string folder, params string[] arguments)
    {
        long began = Stopwatch.GetTimestamp();
        MeasuredServer tool = bench.Start(arguments[0], program, arguments);
        watch.Add(tool, folder);
        while (!tool.HasExited)
        {
            watch.Poll();
            await Task.Delay(TimeSpan.FromMilliseconds(50), stop).ConfigureAwait(false);
        }

        if (tool.ExitCode != 0) throw new CompareException($"{title} has failed:\n{tool.LogTail()}");
        AddNeeds(title, began, [tool]);
    }

    private async Task CheckAsync(string address, int jobs)
    {
        using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
        string reply = (await connection.AskAsync(["LLEN", Waiting], stop).ConfigureAwait(false)).Trim(':', '\r', '\n');
        if (reply != Invariant($"{jobs}")) throw new CompareException(Invariant($"{address} has {reply} of {jobs} jobs"));
    }

    private void AddNeeds(string title, long began, IEnumerable<MeasuredServer> processes)
    {
        Peaks peaks = watch.Of(processes);
        string[] cells =
        [
            title, Invariant($"{Stopwatch.GetElapsedTime(began).TotalSeconds:0.0}"), Invariant($"{peaks.ResidentBytes >> 20:N0}"),
            Invariant($"{peaks.DiskBytes / 1e6:N0}"),
        ];
        needs.Add(cells);
        Say($"{title}: {cells[1]} s, {cells[2]} MiB of memory, {cells[3]} MB on disk");
    }

    private void Remove(GacheNodes nodes)
    {
        for (int n = 0; n < nodes.Processes.Count; n++) Remove(nodes.Processes[n], nodes.FolderOf(n));
    }

    private void Remove(MeasuredServer process, string folder)
    {
        bench.Remove(process);
        Directory.Delete(folder, recursive: true);
    }

    /// <summary>The figures of a fill or a drain. Rates are jobs a second. The bytes are the leader's reads from the device.</summary>
    private readonly record struct Work(double Rate, double SlowRate, double P99Milliseconds, double SyncP99Milliseconds, long ReadBytes);
}
