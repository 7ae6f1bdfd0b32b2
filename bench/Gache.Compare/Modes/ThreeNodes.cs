using System.Globalization;
using Gache.Compare.Loads;
using Gache.Compare.Report;
using Gache.Compare.Subjects;

namespace Gache.Compare.Modes;

/// <summary>A row of the table, with its name in <c>--works</c>.</summary>
internal sealed record TargetWork(string Name, string Title, Func<Target, ILoad> LoadOf)
{
    /// <summary>True if the limit server's follower can forward this work, too.</summary>
    public bool IsPlainWrite { get; init; }

    /// <summary>False if the limit server lacks the commands of this work.</summary>
    public bool HasLimit { get; init; } = true;
}

/// <summary>Measures works at a primary of Valkey with two replicas, and at the leader and a follower of three nodes.</summary>
internal sealed class ThreeNodes(RedisProgram peer, List<Target> targets, Target[] limit, CompareOptions options)
{
    /// <summary>The primary, the leader and a follower. With <c>--other</c>, the leader and a follower of that build follow.</summary>
    /// <remarks>With a secret, the limit server is the last.</remarks>
    public IReadOnlyList<Target> Targets => [.. targets, .. limit.Take(1)];

    /// <summary>Starts all servers. With a secret they speak TLS to each other, and clients need its password.</summary>
    public static async Task<ThreeNodes> StartAsync(Workbench bench, CompareOptions options, ClusterSecret? secret, CancellationToken stop)
    {
        RedisProgram peer = RedisProgram.FindAll().FirstOrDefault(static program => program.HasWaitAof)
            ?? throw new CompareException("valkey-server is not installed; bench/README.md says where to get it");
        List<Target> targets = [await peer.StartReplicatedAsync(bench, stop, secret).ConfigureAwait(false)];
        await AddAsync("own", Workbench.Built("GACHE_COMPARE_NODE"), options.NodeOptions).ConfigureAwait(false);
        if (options.Other is not null) await AddAsync("other", options.Other, []).ConfigureAwait(false);
        Target[] limit = secret is null ? [] : await StartLimitAsync(bench, secret, stop).ConfigureAwait(false);
        return new ThreeNodes(peer, targets, limit, options);

        async Task AddAsync(string name, string program, string[] more)
        {
            GacheNodes nodes = await GacheNodes.StartAsync(bench, name, program, 3, stop, secret, more).ConfigureAwait(false);
            int leader = await nodes.LeaderAsync(stop).ConfigureAwait(false);
            for (int n = leader; n < leader + 2; n++) targets.Add(new(nodes.Addresses[n % 3], nodes.Addresses[n % 3], nodes.Processes));
        }
    }

    /// <summary>Measures the chosen works, and returns their table. The figures of another build are only printed.</summary>
    public async Task<MarkdownTable> MeasureAsync(IEnumerable<TargetWork> works, CancellationToken stop)
    {
        string[] limitColumn = limit is [] ? [] : ["minimal baseline, relative"];
        var table = new MarkdownTable(
        [
            "work", $"{peer.Title}, requests a second", "gache's leader, relative", "a follower, relative", .. limitColumn,
            "CPU a request, us, in this order",
        ]);
        var builds = new MarkdownTable(
            "work", "the other leader ÷ the peer", "this leader ÷ the other", "the other follower ÷ the peer", "this follower ÷ the other",
            "the other's CPU a request, us");
        foreach (TargetWork work in works.Where(work => options.Works?.Contains(work.Name) ?? true))
        {
            IReadOnlyList<Target> asked = work.IsPlainWrite ? [.. targets, .. limit] : work.HasLimit ? Targets : targets;
            RateCell[] cells = [.. asked.Select(target => new RateCell(target.Address, target.Processes, work.LoadOf(target)))];
            for (int round = 0; round <= options.Rounds; round++)
            {
                for (int i = 0; i < cells.Length; i++)
                    await cells[(i + round) % cells.Length].RunAsync(options.Duration, counts: round > 0, stop).ConfigureAwait(false);
            }

            RateCell[] ofLimit = cells[targets.Count..];
            table.Add(
            [
                work.Title, cells[0].PerSecond.ToString("N0", CultureInfo.InvariantCulture),
                Ratio(cells[1], cells[0]), Ratio(cells[2], cells[0]),
                .. limitColumn.Select(_ => string.Join("; at its follower ", ofLimit.Select(cell => Ratio(cell, cells[0])))),
                string.Join(", ", cells.Take(3).Concat(ofLimit).Select(Cost)),
            ]);
            if (options.Other is null) continue;
            builds.Add(
                work.Title, Ratio(cells[3], cells[0]), Ratio(cells[1], cells[3]), Ratio(cells[4], cells[0]), Ratio(cells[2], cells[4]),
                $"{Cost(cells[3])}, {Cost(cells[4])}");
        }

        if (options.Other is not null) Console.WriteLine(builds);
        return table;
    }

    /// <summary>Starts the limit server. Returns its leader, and the follower that forwards writes.</summary>
    private static async Task<Target[]> StartLimitAsync(Workbench bench, ClusterSecret secret, CancellationToken stop)
    {
        const string Name = Contestants.LimitRedis;
        (string program, string certificate) = (Workbench.Built("GACHE_COMPARE_BARE"), secret.WriteServerCertificate());
        (int port, int forwarding) = (bench.FreePort(), bench.FreePort());
        int[] ports = [bench.FreePort(), bench.FreePort()];
        (string address, string ofFollower) = (Workbench.Local(port), Workbench.Local(forwarding));
        MeasuredServer[] processes =
        [
            bench.Start(Name, program, Name, LogOf(port), string.Join(',', ports), certificate, "--urls", $"http://{address}"),
            bench.Start(Name, program, "follow", LogOf(ports[0]), $"{ports[0]}", certificate, $"{forwarding}", $"{port}"),
            bench.Start(Name, program, "follow", LogOf(ports[1]), $"{ports[1]}", certificate),
        ];
        await Contestants.ListensAsync(processes[0], port, stop).ConfigureAwait(false);
        await Contestants.ListensAsync(processes[1], forwarding, stop).ConfigureAwait(false);
        return [new Target(address, address, processes), new Target(ofFollower, ofFollower, processes)];

        string LogOf(int port) => Path.Combine(bench.Folder, $"{Name}-{port}.entries");
    }

    private static string Ratio(RateCell cell, RateCell by) => cell.RatioTo(by).Show("0.00");

    private static string Cost(RateCell cell) => cell.Microseconds.ToString("0.0", CultureInfo.InvariantCulture);
}
