using Gache.Bench.Keys;
using Gache.Compare.Loads;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;
using static Gache.Compare.Subjects.Contestants;

namespace Gache.Compare.Modes;

/// <summary>Compares gache with Valkey and Redis, one work after the other.</summary>
internal sealed class RedisServerMode(Workbench bench, CompareOptions options)
{
    private const string Replicated = "replicated";
    private const string Post = "post";

    private static readonly string[] Peers = [Valkey, Redis];
    private static readonly string[] PlainOnly = [BareRedis, LimitRedis, Garnet];
    private static readonly KeySpace Keys = new("gache:8000", "", LoadProgram.Value.Length);
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(0.3);

    private readonly RedisProgram[] programs = [.. RedisProgram.FindAll().Where(program => options.Wants(program.Name))];
    private readonly List<RateRow> rows = [];

    /// <summary>The names that <c>--works</c> takes.</summary>
    public static string[] Works => [.. RedisWork.All.Select(static work => work.Name), Replicated, Post];

    public static Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        if (options.Other is not null && !File.Exists(options.Other))
            throw new CompareException($"the program {options.Other} does not exist");

        options.CheckWorks(Works);
        return new RedisServerMode(bench, options.OrOnly(One, Valkey, Redis, BareRedis)).CompareAsync(stop);
    }

    private async Task CompareAsync(CancellationToken stop)
    {
        string tool = RedisBenchmarkLoad.FindTool();
        string circumstances = bench.Circumstances(options);
        var contestants = new Contestants(bench, options, Keys, RedisWork.KeyCount);
        List<WireSubject> singles = [.. (await contestants.StartAsync(stop).ConfigureAwait(false)).Cast<WireSubject>()];
        if (options.Other is { } other) singles.Add(await StartAsync(Other, other, 1, stop).ConfigureAwait(false));

        await AddCommandsAsync(tool, singles, stop).ConfigureAwait(false);
        if (Wants(Replicated)) await AddReplicatedAsync(stop).ConfigureAwait(false);
        if (Wants(Post)) await AddPostAsync(singles, stop).ConfigureAwait(false);
        await WarmUpAsync(stop).ConfigureAwait(false);
        for (int round = 0; round < options.Rounds; round++)
        {
            Console.Error.WriteLine($"bench/compare: round {round + 1} of {options.Rounds}");
            foreach (List<RateCell> cells in rows.Select(static row => row.Cells))
            {
                for (int i = 0; i < cells.Count; i++)
                    await cells[(i + round) % cells.Count].RunAsync(options.Duration, counts: true, stop).ConfigureAwait(false);
            }
        }

        Report(circumstances, tool, [.. singles.Select(subject => (subject.Name, TitleOf(subject.Name)))]);
    }

    private async Task AddCommandsAsync(string tool, List<WireSubject> singles, CancellationToken stop)
    {
        foreach (WireSubject subject in singles.Where(static one => one.Name != BareRedis))
            await RedisWork.SetKeysAsync(subject.Addresses[0], stop).ConfigureAwait(false);

        rows.AddRange(RedisWork.All.Where(work => Wants(work.Name)).Select(work => new RateRow(work.Title, Peers,
        [
            .. from subject in singles
               where work.IsPlain || !PlainOnly.Contains(subject.Name) || (subject.Name, work.Name) is (LimitRedis, "incr")
               select new RateCell(subject.Name, subject.Processes, new RedisBenchmarkLoad(tool, subject.Addresses[0], work)),
        ])));
    }

    /// <summary>Adds the row in which two of three servers sync each write. <c>redis-benchmark</c> cannot send two commands.</summary>
    private async Task AddReplicatedAsync(CancellationToken stop)
    {
        List<WireSubject> subjects = [];
        if (options.Wants(One)) subjects.Add(await StartAsync(One, Workbench.Built("GACHE_COMPARE_NODE"), 3, stop).ConfigureAwait(false));
        if (options.Other is { } other) subjects.Add(await StartAsync(Other, other, 3, stop).ConfigureAwait(false));
        foreach (RedisProgram program in programs.Where(static program => program.HasWaitAof))
        {
            (string address, _, IReadOnlyList<MeasuredServer> processes) =
                await program.StartReplicatedAsync(bench, stop).ConfigureAwait(false);
            var wire = new RespWire(Keys) { WaitsForReplica = true };
            subjects.Add(new WireSubject(program.Name, "", processes, wire, RedisWork.KeyCount, [address]));
        }

        rows.Add(new RateRow(
            "`SET`, synced by two of three servers", Peers,
            [.. subjects.Select(static subject => new RateCell(subject.Name, subject.Processes, new OwnSetLoad(subject)))]));
    }

    private async Task AddPostAsync(List<WireSubject> singles, CancellationToken stop)
    {
        if (Installed("HTTP's POST", "wrk", "apt-get install wrk") is not { } wrk) return;
        RateCell CellOf(string name, WireSubject subject) =>
            new(name, subject.Processes, new WrkLoad(wrk, subject.Addresses[0], bench.Folder));

        var row = new RateRow(
            "HTTP's POST", [BareRedis], [.. singles.Where(static one => one.Name is One or Other).Select(one => CellOf(one.Name, one))]);
        rows.Add(row);
        if (!options.Wants(BareRedis)) return;
        var endpoint = new Contestants(bench, options with { Only = [Bare] }, Keys, RedisWork.KeyCount);
        row.Cells.Add(CellOf(BareRedis, (WireSubject)(await endpoint.StartAsync(stop).ConfigureAwait(false))[0]));
    }

    private async Task WarmUpAsync(CancellationToken stop)
    {
        Console.Error.WriteLine("bench/compare: warming up");
        foreach ((RateRow row, RateCell cell) in rows.SelectMany(static row => row.Cells.Select(cell => (row, cell))).ToArray())
        {
            try
            {
                // The JIT compiles these servers while they run.
                int runs = PlainOnly.Contains(cell.Name) ? 4 : 2;
                for (int i = 0; i < runs; i++) await cell.RunAsync(WarmUp, counts: false, stop).ConfigureAwait(false);
            }
            catch (CompareException fault) when (cell.Name == Other) // an older build lacks some commands
            {
                Console.Error.WriteLine($"bench/compare: the other build is left out of {row.Title}: {fault.Message.Trim()}");
                row.Cells.Remove(cell);
            }
        }
    }

    private void Report(string circumstances, string tool, (string Name, string Title)[] columns)
    {
        string peer = programs is [var first, ..] ? first.Title : "missing";
        string head = $"{circumstances} {LoadProgram.Clients} clients, values of {LoadProgram.Value.Length} bytes, "
            + $"{Workbench.FirstLine(tool, "--version").Split(" (")[0]}. The peer is {peer}; for HTTP it is the bare server.\n\n";

        // The manual describes one build.
        PerformancePage.Write(bench, options, "redis", head + RateTable.Format(rows, [.. columns.Where(static one => one.Name != Other)]));
        if (options.Other is not null) Console.WriteLine($"The other build is {options.Other}.\n\n{RateTable.Format(rows, columns)}");
    }

    private string TitleOf(string name) => name switch
    {
        One => "gache",
        BareRedis => "bare server",
        _ => Array.Find(programs, program => program.Name == name)?.Title ?? name,
    };

    private bool Wants(string work) => options.Works?.Contains(work) ?? true;

    /// <summary>Starts nodes of gache. The callers speak the Redis protocol to the leader.</summary>
    private async Task<WireSubject> StartAsync(string name, string program, int count, CancellationToken stop)
    {
        GacheNodes nodes = await GacheNodes.StartAsync(bench, $"{name}-of-{count}", program, count, stop).ConfigureAwait(false);
        string leader = nodes.Addresses[await nodes.LeaderAsync(stop).ConfigureAwait(false)];
        return new WireSubject(name, "", nodes.Processes, new RespWire(Keys), RedisWork.KeyCount, [leader]);
    }
}
