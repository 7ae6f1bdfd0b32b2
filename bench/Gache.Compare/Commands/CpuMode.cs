using System.Globalization;
using Gache.Bench.Keys;
using Gache.Compare.Loads;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;
using static Gache.Compare.Subjects.Contestants;

namespace Gache.Compare.Commands;

/// <summary>Compares the processor time for one request under load with Valkey's, and with that of another build.</summary>
internal sealed class CpuMode(Workbench bench, CompareOptions options)
{
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(0.3);

    /// <summary>The minimal servers. They take part in the plain works. Only the second can have followers.</summary>
    private static readonly string[] Baselines = [BareRedis, LimitRedis];

    private readonly RedisProgram peer = RedisProgram.FindFirst();
    private readonly string tool = RedisBenchmarkLoad.FindTool();

    private (string Name, string Program)[] Builds => options.Other is { } other
        ? [(One, Workbench.Built("GACHE_COMPARE_NODE")), (Other, other)]
        : [(One, Workbench.Built("GACHE_COMPARE_NODE"))];

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        if (options.Other is not null && !File.Exists(options.Other))
            throw new CompareException($"the program {options.Other} does not exist");

        IEnumerable<RedisWork> all = CpuWorks.Usual.Concat(CpuWorks.Replicated).Concat(CpuWorks.Costly);
        string[] works = [.. all.Select(static work => work.Name), CpuWorks.AllCostly];
        options.CheckWorks([.. works, .. MixCases.All.Select(static cases => cases.Name), MixCases.AllNames]);

        string[] names = options.Works ?? [];
        MixCases[] mix = [.. MixCases.All.Where(cases => names.Contains(cases.Name) || names.Contains(MixCases.AllNames))];
        if (options.Works is null || names.Any(works.Contains)) await new CpuMode(bench, options).CompareAsync(stop).ConfigureAwait(false);
        if (mix.Length > 0) await MixMode.RunAsync(bench, options, mix, stop).ConfigureAwait(false);
    }

    private async Task CompareAsync(CancellationToken stop)
    {
        string circumstances = bench.Circumstances(options);
        string[] chosen = options.Works ?? [.. CpuWorks.Usual.Concat(CpuWorks.Replicated).Select(static work => work.Name)];
        bool IsChosen(RedisWork work) => chosen.Contains(work.Name);
        RedisWork[] costly = [.. CpuWorks.Costly.Where(work => IsChosen(work) || chosen.Contains(CpuWorks.AllCostly))];
        RateRow[] rows =
        [
            .. await MeasureAsync([.. CpuWorks.Usual.Where(IsChosen)], nodes: 1, fill: null, stop).ConfigureAwait(false),
            .. await MeasureAsync([.. CpuWorks.Replicated.Where(IsChosen)], nodes: 3, fill: null, stop).ConfigureAwait(false),
            .. await MeasureAsync(costly, nodes: 1, CpuWorks.Fill, stop).ConfigureAwait(false),
        ];

        IEnumerable<string> baselines = Baselines.Where(name => rows.Any(row => row.Find(name) is not null));
        string[] names = [.. Builds.Select(static build => build.Name), .. baselines];
        string[] titles = [.. names.Select(static name => name == One ? "gache" : name == Other ? "the other build" : name)];
        var table = new MarkdownTable(
        [
            "work", .. titles.Select(title => $"{title} ÷ {peer.Title}"), .. titles.Append(peer.Title).Select(static one => $"{one}, us"),
        ]);
        foreach (RateRow row in rows)
        {
            table.Add(
            [
                row.Title, .. names.Select(name => row.Find(name)?.CostRatioTo(row.Peer!).Show("0.00") ?? ""),
                .. names.Append(peer.Name).Select(name => row.Find(name)?.Microseconds.ToString("N2", CultureInfo.InvariantCulture) ?? ""),
            ]);
        }

        Console.WriteLine($"{circumstances} CPU time of all servers for one request.");
        Console.WriteLine(options.Other is null ? $"\n{table}" : $"The other build is {options.Other}.\n\n{table}");
    }

    /// <summary>Starts servers for some works, measures those in interleaved rounds, and ends the servers.</summary>
    private async Task<RateRow[]> MeasureAsync(RedisWork[] works, int nodes, string? fill, CancellationToken stop)
    {
        if (works.Length == 0) return [];
        List<(string Name, Target Target)> servers = await StartAsync(nodes, stop).ConfigureAwait(false);
        if (fill is null && works.Any(static work => work.IsPlain))
        {
            CompareOptions chosen = options with { Only = nodes == 1 ? Baselines : [LimitRedis] };
            var minimal = new Contestants(bench, chosen, new KeySpace("gache:8000", "", 0), 1) { FollowersOfLimitRedis = nodes - 1 };
            foreach (WireSubject one in (await minimal.StartAsync(stop).ConfigureAwait(false)).Cast<WireSubject>())
                servers.Add((one.Name, new Target(one.Addresses[0], TlsAddress: "", one.Processes)));
        }

        foreach ((_, Target target) in servers)
        {
            using RespConnection connection = await RespConnection.OpenAsync(target.Address, stop).ConfigureAwait(false);
            int keys = works.Max(static work => work.Keys);
            await connection.SetAsync(keys, static n => (RedisWork.KeyOf(n), LoadProgram.Value), stop).ConfigureAwait(false);
            if (fill is not null) await connection.AskAsync(["EVAL", fill, "0"], stop).ConfigureAwait(false);
        }

        RateRow[] rows = [.. works.Select(work => new RateRow(work.Title, [peer.Name], [.. CellsOf(work)]))];
        foreach (RateCell cell in rows.SelectMany(static row => row.Cells))
            for (int i = 0; i < 2; i++) await cell.RunAsync(WarmUp, counts: false, stop).ConfigureAwait(false);

        for (int round = 0; round < options.Rounds; round++)
        {
            Console.Error.WriteLine($"bench/compare: round {round + 1} of {options.Rounds}, for {works.Length} works");
            foreach (List<RateCell> cells in rows.Select(static row => row.Cells))
            {
                for (int i = 0; i < cells.Count; i++)
                    await cells[(i + round) % cells.Count].RunAsync(options.Duration, counts: true, stop).ConfigureAwait(false);
            }
        }

        bench.RemoveAll();
        return rows;

        IEnumerable<RateCell> CellsOf(RedisWork work) =>
            from server in servers
            where work.IsPlain || !Baselines.Contains(server.Name)
            select new RateCell(server.Name, server.Target.Processes, new RedisBenchmarkLoad(tool, server.Target.Address, work));
    }

    /// <summary>Starts each build, and then the peer. Loads go to the leader or the primary.</summary>
    private async Task<List<(string Name, Target Target)>> StartAsync(int nodes, CancellationToken stop)
    {
        List<(string, Target)> servers = [];
        foreach ((string name, string program) in Builds)
        {
            string folder = $"{name}-{bench.FreePort()}";
            GacheNodes shard = await GacheNodes.StartAsync(bench, folder, program, nodes, stop, options: ["--redis-mode", "standalone"])
                .ConfigureAwait(false);
            string leader = shard.Addresses[await shard.LeaderAsync(stop).ConfigureAwait(false)];
            servers.Add((name, new Target(leader, TlsAddress: "", shard.Processes)));
        }

        if (nodes > 1) return [.. servers, (peer.Name, await peer.StartReplicatedAsync(bench, stop).ConfigureAwait(false))];
        (MeasuredServer process, int port) = await peer.StartAsync(bench, [], stop).ConfigureAwait(false);
        return [.. servers, (peer.Name, new Target(Workbench.Local(port), TlsAddress: "", [process]))];
    }
}
