using System.Diagnostics;
using Gache.Compare.Loads;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Modes;

/// <summary>Measures what the kept past costs a node, and how long it takes to get keys back from it.</summary>
internal static class PastMode
{
    private const int Keys = 1_000_000;
    private const int Orders = 5_000;

    private static readonly string Value = new('v', 100);

    private static string Program => Workbench.Built("GACHE_COMPARE_NODE");

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string circumstances = bench.Circumstances(options);
        Contestant keeping = new(bench, "24h"), plain = new(bench, "0");
        await plain.WriteAsync(passes: 4, stop).ConfigureAwait(false);
        await keeping.WriteAsync(passes: 4, stop).ConfigureAwait(false);
        await Task.Delay(TimeSpan.FromSeconds(1), stop).ConfigureAwait(false);
        string moment = $"{DateTimeOffset.UtcNow:O}";

        // Later snapshots replace those near the moment. So the replay must begin with the first entry.
        await plain.WriteAsync(passes: 3, stop).ConfigureAwait(false);
        await keeping.WriteAsync(passes: 3, stop).ConfigureAwait(false);
        string file = Path.Combine(bench.Folder, "backup");
        Time("backup", file, "--at", keeping.Address);
        var imports = new MarkdownTable("5,000 of a million keys, one run", "seconds");
        imports.Add("`import --as-of --prefix`, with four million writes to replay", Import("--as-of", moment));
        imports.Add("`import FILE --prefix`", Import(file));
        imports.Add("for comparison: `backup --verify FILE`", Time("backup", "--verify", file));

        for (int turn = 0; turn < 2 * options.Rounds; turn++)
            await (turn % 4 is 0 or 3 ? keeping : plain).MeasureAsync(options.Duration, stop).ConfigureAwait(false);

        var costs = new MarkdownTable("one node", "default", "`--keep-log 0`", "ratio");
        Add("`SET`s a second", keeping.Rates, plain.Rates, "N0");
        Add("seconds from `kill -9` to ready", keeping.Restarts, plain.Restarts, "0.0");
        PerformancePage.Write(bench, options, "past", $"{circumstances}\n\n{costs}\n{imports}");

        string Import(params string[] source) => Time(["import", .. source, "--prefix", "order:", "--overwrite", "--at", keeping.Address]);

        void Add(string title, List<double> mine, List<double> theirs, string format) => costs.Add(
            title, Spread.Of(mine).Show(format), Spread.Of(theirs).Show(format),
            Spread.Of(mine.Zip(theirs, static (a, b) => a / b)).Show("0.00"));
    }

    /// <summary>Runs the program, and returns its seconds.</summary>
    private static string Time(params string[] arguments)
    {
        long began = Stopwatch.GetTimestamp();
        using Process process = Process.Start(Program, arguments);
        process.WaitForExit();
        return process.ExitCode == 0
            ? FormattableString.Invariant($"{Stopwatch.GetElapsedTime(began).TotalSeconds:0.0}")
            : throw new CompareException($"gache {arguments[0]} ended with {process.ExitCode}");
    }

    private sealed class Contestant
    {
        private readonly Workbench bench;
        private readonly RedisBenchmarkLoad load;
        private MeasuredServer process;

        public Contestant(Workbench bench, string keepLog)
        {
            (int port, string name) = (bench.FreePort(), $"keep-{keepLog}");
            (this.bench, Address) = (bench, Workbench.Local(port));
            process = bench.Start(name, Program, "-p", $"{port}", "--raft-dir", Path.Combine(bench.Folder, name), "--keep-log", keepLog);
            var work = new RedisWork("set", "", "SET", "key:__rand_int__", Value) { Keys = Keys };
            load = new RedisBenchmarkLoad(RedisBenchmarkLoad.FindTool(), Address, work);
        }

        public string Address { get; }

        public List<double> Rates { get; } = [];

        public List<double> Restarts { get; } = [];

        public async Task WriteAsync(int passes, CancellationToken stop)
        {
            await AwaitReadyAsync(stop).ConfigureAwait(false);
            using RespConnection connection = await RespConnection.OpenAsync(Address, stop).ConfigureAwait(false);
            await connection.SetAsync(passes * Keys, static n => (RedisWork.KeyOf(n % Keys), Value), stop).ConfigureAwait(false);
            await connection.SetAsync(Orders, static n => ($"order:{n}", Value), stop).ConfigureAwait(false);
        }

        public async Task MeasureAsync(TimeSpan duration, CancellationToken stop)
        {
            Rates.Add((await load.RunAsync(duration, stop).ConfigureAwait(false)).PerSecond);
            process = bench.Restart(process);
            await AwaitReadyAsync(stop).ConfigureAwait(false);
            Restarts.Add(Stopwatch.GetElapsedTime(process.StartedAt).TotalSeconds);
        }

        private Task AwaitReadyAsync(CancellationToken stop) => bench.AnswersAsync(process, $"http://{Address}/readyz", stop);
    }
}
