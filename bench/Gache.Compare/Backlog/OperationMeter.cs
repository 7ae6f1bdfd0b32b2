using System.Diagnostics;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using static System.FormattableString;

namespace Gache.Compare.Backlog;

/// <summary>Starts nodes and tools, and notes the time, the memory and the disk space of each operation.</summary>
internal sealed class OperationMeter(Workbench bench, ResourceWatch watch, CancellationToken stop)
{
    /// <summary>165 MiB. A node then plans for 220 MiB, which docs/sizing.md gives for <c>--max-memory 16MiB</c>.</summary>
    public const string HeapLimit = "DOTNET_GCHeapHardLimit=A500000";

    private readonly string program = Workbench.Built("GACHE_COMPARE_NODE");
    private readonly string slowRead = Workbench.Built("GACHE_COMPARE_SLOW_READ");

    /// <summary>After a timeout, BullMQ may add a job twice. Three nodes that share one disk must not have any.</summary>
    public static string[] Timeouts => ["--election-timeout", "1500ms", "--request-timeout", "60s"];

    /// <summary>While this file exists, each read takes 1 ms more, and the system's cache answers none at once.</summary>
    public string SlowFlag { get; } = Path.Combine(bench.Folder, "slow-reads");

    /// <summary>Starts a process that follows <see cref="SlowFlag"/>.</summary>
    public string[] Launcher => ["env", $"LD_PRELOAD={slowRead}", $"LD_AUDIT={slowRead}", $"SLOW_READ_FLAG={SlowFlag}"];

    public MarkdownTable Needs { get; } = new("process", "seconds", "peak resident memory, MiB", "peak disk space, MB");

    public static void Say(string text) => Console.Error.WriteLine($"bench/compare: {text}");

    public async Task<GacheNodes> StartAsync(string name, string[] options, int count = 3)
    {
        string[] all = [.. GacheNodes.RedisProfile, .. Timeouts, .. options];
        GacheNodes nodes = await GacheNodes.StartAsync(bench, name, program, count, stop, options: all).ConfigureAwait(false);
        for (int n = 0; n < nodes.Processes.Count; n++) watch.Add(nodes.Processes[n], nodes.FolderOf(n));
        return nodes;
    }

    /// <summary>Kills and restarts each node, the leader first. The check gets the address of the leader meanwhile.</summary>
    public async Task RestartAsync(GacheNodes nodes, Func<string, Task> check)
    {
        long began = Stopwatch.GetTimestamp();
        int leader = await nodes.LeaderAsync(stop).ConfigureAwait(false);
        foreach (int n in Enumerable.Range(leader, 3).Select(static n => n % 3))
        {
            nodes.Processes[n].Kill();
            await check(nodes.Addresses[await nodes.LeaderAsync(stop).ConfigureAwait(false)]).ConfigureAwait(false);
            await nodes.StartAsync(n, stop).ConfigureAwait(false);
            watch.Add(nodes.Processes[n], nodes.FolderOf(n));
            await nodes.VotersAsync(stop).ConfigureAwait(false);
        }

        AddNeeds("three restarts after `kill -9`, the leader's first", began, nodes.Processes);
    }

    /// <summary>Takes, verifies and restores a backup. The check gets the address of the restored node.</summary>
    public async Task RestoreAsync(GacheNodes nodes, string[] limit, Func<string, Task> check)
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
        await check(address).ConfigureAwait(false);
        AddNeeds("the start of the restored node", began, [node]);
        Remove(node, restored);
    }

    public async Task ReplaceAsync(GacheNodes nodes)
    {
        long began = Stopwatch.GetTimestamp();
        int leader = await nodes.LeaderAsync(stop).ConfigureAwait(false), lost = (leader + 1) % 3;
        await nodes.ReplaceAsync(lost, nodes.Addresses[leader], stop).ConfigureAwait(false);
        watch.Add(nodes.Processes[lost], nodes.FolderOf(lost));
        await nodes.VotersAsync(stop).ConfigureAwait(false);
        AddNeeds("an empty node that replaces a member", began, [nodes.Processes[lost]]);
    }

    public async Task RunToolAsync(string? title, string folder, params string[] arguments)
    {
        long began = Stopwatch.GetTimestamp();
        MeasuredServer tool = bench.Start(arguments[0], program, arguments);
        watch.Add(tool, folder);
        while (!tool.HasExited)
        {
            watch.Poll();
            await Task.Delay(TimeSpan.FromMilliseconds(50), stop).ConfigureAwait(false);
        }

        if (tool.ExitCode != 0) throw new CompareException($"gache {arguments[0]} has failed:\n{tool.LogTail()}");
        if (title is not null) AddNeeds(title, began, [tool]);
    }

    public void AddNeeds(string title, long began, IEnumerable<MeasuredServer> processes)
    {
        Peaks peaks = watch.Of(processes);
        string[] cells =
        [
            title, Invariant($"{Stopwatch.GetElapsedTime(began).TotalSeconds:0.0}"), Invariant($"{peaks.ResidentBytes >> 20:N0}"),
            Invariant($"{peaks.DiskBytes / 1e6:N0}"),
        ];
        Needs.Add(cells);
        Say($"{title}: {cells[1]} s, {cells[2]} MiB of memory, {cells[3]} MB on disk");
    }

    public void Remove(GacheNodes nodes)
    {
        for (int n = 0; n < nodes.Processes.Count; n++) Remove(nodes.Processes[n], nodes.FolderOf(n));
    }

    public void Remove(MeasuredServer process, string folder)
    {
        bench.Remove(process);
        Directory.Delete(folder, recursive: true);
    }
}
