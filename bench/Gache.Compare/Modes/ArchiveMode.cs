using Gache.Compare.Loads;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Modes;

/// <summary>Measures what <c>gache backup --follow</c> costs three nodes on the same machine, and how much memory it takes.</summary>
internal static class ArchiveMode
{
    private const int Keys = 300_000;

    private static string Program => Workbench.Built("GACHE_COMPARE_NODE");

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string circumstances = bench.Circumstances(options), leader = await StartNodesAsync(bench, stop).ConfigureAwait(false);
        await FillAsync(leader, Keys, stop).ConfigureAwait(false);
        long small = await MeasureMemoryAsync("small").ConfigureAwait(false);

        var work = new RedisWork("set", "", "SET", "key:__rand_int__", ValueOf(0)) { Keys = Keys };
        var load = new RedisBenchmarkLoad(RedisBenchmarkLoad.FindTool(), leader, work);
        List<double> beside = [], alone = [];
        for (int turn = 0; turn < 2 * options.Rounds; turn++)
        {
            MeasuredServer? archiver = turn % 4 is 0 or 3 ? (await FollowAsync($"turn{turn}").ConfigureAwait(false)).Process : null;
            (archiver is null ? alone : beside).Add((await load.RunAsync(options.Duration, stop).ConfigureAwait(false)).PerSecond);
            if (archiver is not null) bench.Remove(archiver);
        }

        await FillAsync(leader, 10 * Keys, stop).ConfigureAwait(false);
        long large = await MeasureMemoryAsync("large").ConfigureAwait(false);
        var rates = new MarkdownTable("three nodes", "beside `--follow`", "without", "ratio");
        Spread ratio = Spread.Of(beside.Zip(alone, static (a, b) => a / b));
        rates.Add("`SET`s a second", Spread.Of(beside).Show("N0"), Spread.Of(alone).Show("N0"), ratio.Show("0.00"));
        var memory = new MarkdownTable("during the first snapshot, one run", "300,000 keys", "3,000,000 keys");
        memory.Add("most MB of `--follow`", $"{small / 1_000_000}", $"{large / 1_000_000}");
        PerformancePage.Write(bench, options, "archive", $"{circumstances}\n\n{rates}\n{memory}");

        async Task<long> MeasureMemoryAsync(string name)
        {
            (MeasuredServer process, long bytes) = await FollowAsync(name).ConfigureAwait(false);
            bench.Remove(process);
            return bytes;
        }

        async Task<(MeasuredServer Process, long MostBytes)> FollowAsync(string name)
        {
            MeasuredServer process = bench.Start(name, Program, "backup", "--follow", Path.Combine(bench.Folder, name), "--at", leader);
            long most = 0;
            await Workbench.UntilAsync("the first snapshot is copied", process, () =>
            {
                most = Math.Max(most, process.ResidentBytes);
                return Task.FromResult(process.LogTail().Contains("following:", StringComparison.Ordinal));
            }, stop).ConfigureAwait(false);
            return (process, most);
        }
    }

    /// <summary>Returns the address of the first node, which leads.</summary>
    private static async Task<string> StartNodesAsync(Workbench bench, CancellationToken stop)
    {
        int[] ports = [bench.FreePort(), bench.FreePort(), bench.FreePort()];
        foreach (int port in ports)
        {
            string[] own = ["-p", $"{port}", "--raft-addr", bench.FreeAddress(), "--raft-dir", Path.Combine(bench.Folder, $"node{port}")];
            string[] join = port == ports[0] ? [] : ["--raft-join", Workbench.Local(ports[0])];
            MeasuredServer node = bench.Start($"node{port}", Program, [.. own, .. join, "--redis-mode", "standalone"]);
            await bench.AnswersAsync(node, $"http://{Workbench.Local(port)}/readyz", stop).ConfigureAwait(false);
        }

        return Workbench.Local(ports[0]);
    }

    private static async Task FillAsync(string address, int keys, CancellationToken stop)
    {
        using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
        await connection.SetAsync(keys, static n => (RedisWork.KeyOf(n), ValueOf(n)), stop).ConfigureAwait(false);
    }

    private static string ValueOf(int number) => new Random(number).GetHexString(100);
}
