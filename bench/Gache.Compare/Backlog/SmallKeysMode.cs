using System.Diagnostics;
using System.Globalization;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;
using static System.FormattableString;

namespace Gache.Compare.Backlog;

/// <summary>Operates the smallest nodes with ten times their memory in small values. Each process has a limit on its heap.</summary>
internal sealed class SmallKeysMode(Workbench bench, ResourceWatch watch, CancellationToken stop)
{
    private const int MemoryBytes = 16 << 20;
    private const int ValueBytes = 200;
    private const int Sessions = 800_000;
    private const int Writers = 8;
    private const string RootPassword = "root";
    private const string ShopPassword = "the-password-of-the-shop";

    private static readonly string[] Options = ["--max-memory", Invariant($"{MemoryBytes}"), "--requirepass", RootPassword];
    private static readonly string Value = new('v', ValueBytes);

    private readonly OperationMeter meter = new(bench, watch, stop);

    /// <summary>Times the snapshots and the starts of one node, with reads from the system's cache and with slow ones.</summary>
    public async Task ReplayAsync(CompareOptions options)
    {
        string circumstances = Begin(options);
        GacheNodes node = await meter.StartAsync("replay", [.. Options, "--overflow"], count: 1).ConfigureAwait(false);
        await FillAsync(node.Addresses[0]).ConfigureAwait(false);
        await SnapshotAsync(node, title: null).ConfigureAwait(false); // it may have begun during the fill
        await BothWaysAsync("a snapshot", title => SnapshotAsync(node, title)).ConfigureAwait(false);
        await BothWaysAsync("a start from the snapshot", RestartAsync).ConfigureAwait(false);

        // The next snapshot is due when the log has two thirds of the size of the last one.
        const int Writes = Sessions / 20 * 11;
        string[] snapshots = FilesOf(node, "*.snapshot");
        await SetAsync(node.Addresses[0], Writes, Scatter).ConfigureAwait(false);
        await BothWaysAsync(Invariant($"a start that replays {Writes:N0} writes to cold keys"), RestartAsync).ConfigureAwait(false);
        if (!snapshots.SequenceEqual(FilesOf(node, "*.snapshot"))) throw new CompareException("a snapshot has shortened the replay");
        End(circumstances);

        async Task RestartAsync(string title)
        {
            node.Processes[0].Kill();
            long began = Stopwatch.GetTimestamp();
            Task start = node.StartAsync(0, stop);
            watch.Add(node.Processes[0], node.FolderOf(0));
            await start.ConfigureAwait(false);
            await CheckAsync(node.Addresses[0]).ConfigureAwait(false);
            meter.AddNeeds(title, began, node.Processes);
        }
    }

    /// <summary>Restarts, replaces, restores and reshards three nodes with slow reads.</summary>
    public async Task OperateAsync(CompareOptions options)
    {
        string circumstances = Begin(options);
        GacheNodes nodes = await meter.StartAsync("small", [.. Options, "--overflow"]).ConfigureAwait(false);
        (string at, long began) = (nodes.Addresses[0], Stopwatch.GetTimestamp());
        await FillAsync(at).ConfigureAwait(false);
        DateTimeOffset full = TimeProvider.System.GetUtcNow().AddSeconds(1);
        meter.AddNeeds("a node during the fill, with cached reads", began, nodes.Processes);
        await File.WriteAllTextAsync(meter.SlowFlag, "", stop).ConfigureAwait(false);
        await meter.RestartAsync(nodes, CheckAsync).ConfigureAwait(false);
        await meter.RestoreAsync(nodes, Options, CheckAsync).ConfigureAwait(false);

        await AskAsync(at, "FLUSHALL").ConfigureAwait(false);
        await RunToolAsync("`gache import --as-of` after `FLUSHALL`", "import", "--as-of", $"{full:O}", "--at", at).ConfigureAwait(false);
        await CheckAsync(at).ConfigureAwait(false);
        await meter.ReplaceAsync(nodes).ConfigureAwait(false);

        (string target, MeasuredServer[] added) = await AddShardAsync(at).ConfigureAwait(false);
        await MoveAsync("all slots", RootPassword, "cluster", "move", "0-16383", "--to", target).ConfigureAwait(false);

        string passwordFile = Path.Combine(bench.Folder, "password");
        await File.WriteAllTextAsync(passwordFile, ShopPassword, stop).ConfigureAwait(false);
        await RunToolAsync(title: null, "app", "add", "shop", "--password-file", passwordFile, "--at", at).ConfigureAwait(false);
        await FillAsync(target, ShopPassword).ConfigureAwait(false);
        await MoveAsync("an application", ShopPassword, "app", "move", "shop", at).ConfigureAwait(false);
        End(circumstances);

        async Task MoveAsync(string what, string password, params string[] command)
        {
            began = Stopwatch.GetTimestamp();
            Task move = RunToolAsync(title: null, [.. command, "--yes", "--at", at]);
            using RespConnection writer = await RespConnection.OpenAsync(at, stop, password).ConfigureAwait(false);
            (int count, TimeSpan longest) = (0, default);
            for (; !move.IsCompleted; count++)
            {
                long sent = Stopwatch.GetTimestamp();
                await writer.AskAsync(["APPEND", KeyOf(Scatter(count)), "+"], stop).ConfigureAwait(false);
                longest = TimeSpan.FromTicks(Math.Max(longest.Ticks, Stopwatch.GetElapsedTime(sent).Ticks));
            }

            await move.ConfigureAwait(false);
            string title = Invariant($"a node during the move of {what}, beside {count:N0} writes of at most {longest.TotalSeconds:0.0} s");
            meter.AddNeeds(title, began, [.. nodes.Processes, .. added]);
            await ExpectAsync(writer, Sessions, "DBSIZE").ConfigureAwait(false);
            for (int n = 0; n < count; n++)
                await ExpectAsync(writer, ValueBytes + 1, "STRLEN", KeyOf(Scatter(n))).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the session of the nth random write. No session comes twice before all have come.</summary>
    private static int Scatter(int n) => (int)(n * 7_919L % Sessions);

    private static string KeyOf(int number) => Invariant($"session:{number}");

    private static string[] FilesOf(GacheNodes node, string pattern) => [.. Directory.GetDirectories(node.FolderOf(0))
        .Select(static shard => Path.Combine(shard, "snapshots")).Where(Directory.Exists)
        .SelectMany(folder => Directory.GetFiles(folder, pattern)).Order()];

    private string Begin(CompareOptions options)
    {
        bench.Launcher = [.. meter.Launcher, OperationMeter.HeapLimit, $"GACHE_PASSWORD={RootPassword}"];
        bench.Http.DefaultRequestHeaders.Authorization = new("Bearer", RootPassword);
        return bench.Circumstances(options).Split(';')[0];
    }

    private void End(string circumstances)
    {
        bench.RemoveAll();
        File.Delete(meter.SlowFlag);
        Console.Out.WriteLine(Invariant($"{circumstances}; one run. {Sessions:N0} values of {ValueBytes} bytes.\n\n{meter.Needs}"));
    }

    private async Task BothWaysAsync(string title, Func<string, Task> operation)
    {
        await operation($"{title}, cached reads").ConfigureAwait(false);
        await File.WriteAllTextAsync(meter.SlowFlag, "", stop).ConfigureAwait(false);
        await operation($"{title}, slow reads").ConfigureAwait(false);
        File.Delete(meter.SlowFlag);
    }

    /// <summary>Overwrites one large value until a snapshot begins, and times its temporary file.</summary>
    private async Task SnapshotAsync(GacheNodes node, string? title)
    {
        using RespConnection writer = await RespConnection.OpenAsync(node.Addresses[0], stop, RootPassword).ConfigureAwait(false);
        string[] write = ["SET", "filler", new string('f', 32 << 10)];
        while (FilesOf(node, "*.tmp") is []) await writer.AskAsync(write, stop).ConfigureAwait(false);
        long began = Stopwatch.GetTimestamp();
        await writer.AskAsync(["DEL", "filler"], stop).ConfigureAwait(false);
        await Workbench.UntilAsync("the snapshot ends", node.Processes[0], () => Task.FromResult(FilesOf(node, "*.tmp") is []), stop)
            .ConfigureAwait(false);
        if (title is not null) meter.AddNeeds(title, began, node.Processes);
    }

    private async Task<(string Address, MeasuredServer[] Processes)> AddShardAsync(string member)
    {
        string[] addresses = [bench.FreeAddress(), bench.FreeAddress(), bench.FreeAddress()];
        List<MeasuredServer> added = [];
        foreach (string port in addresses.Select(static address => address.Split(':')[1]))
        {
            string folder = Path.Combine(bench.Folder, $"added-{port}");
            added.Add(bench.Start("added", Workbench.Built("GACHE_COMPARE_NODE"), [
                "-p", port, "--raft-addr", bench.FreeAddress(), "--raft-dir", folder, "--raft-join", string.Join(',', addresses),
                "--add-to", member, "--overflow", .. Options, .. GacheNodes.RedisProfile, .. OperationMeter.Timeouts]));
            watch.Add(added[^1], folder);
        }

        foreach ((MeasuredServer process, string address) in added.Zip(addresses))
            await bench.AnswersAsync(process, $"http://{address}/readyz", stop).ConfigureAwait(false);

        return (addresses[0], [.. added]);
    }

    private async Task FillAsync(string address, string password = RootPassword)
    {
        await SetAsync(address, Sessions, static n => n, password).ConfigureAwait(false);
        using RespConnection connection = await RespConnection.OpenAsync(address, stop, password).ConfigureAwait(false);
        long bytes = await connection.ReadInfoAsync("memory", "used_memory", stop).ConfigureAwait(false);
        if (bytes < 10L * MemoryBytes) throw new CompareException(Invariant($"{bytes} bytes are less than ten times the memory"));
    }

    private Task SetAsync(string address, int count, Func<int, int> keyOf, string password = RootPassword) =>
        Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
        {
            using RespConnection connection = await RespConnection.OpenAsync(address, stop, password).ConfigureAwait(false);
            await connection.SetAsync(count / Writers, n => (KeyOf(keyOf((n * Writers) + writer)), Value), stop).ConfigureAwait(false);
        }));

    private Task RunToolAsync(string? title, params string[] arguments) =>
        meter.RunToolAsync(title, Path.Combine(bench.Folder, "none"), arguments);

    private async Task AskAsync(string address, params string[] command)
    {
        using RespConnection connection = await RespConnection.OpenAsync(address, stop, RootPassword).ConfigureAwait(false);
        await connection.AskAsync(command, stop).ConfigureAwait(false);
    }

    private async Task CheckAsync(string address)
    {
        using RespConnection connection = await RespConnection.OpenAsync(address, stop, RootPassword).ConfigureAwait(false);
        await ExpectAsync(connection, Sessions, "DBSIZE").ConfigureAwait(false);
    }

    private async Task ExpectAsync(RespConnection connection, int number, params string[] command)
    {
        string reply = (await connection.AskAsync(command, stop).ConfigureAwait(false)).Trim(':', '\r', '\n');
        if (reply != number.ToString(CultureInfo.InvariantCulture))
            throw new CompareException(Invariant($"{string.Join(' ', command)} gives {reply}, and not {number}"));
    }
}
