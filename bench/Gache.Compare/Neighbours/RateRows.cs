using System.Net.Sockets;
using Gache.Compare.Loads;
using Gache.Compare.Network.Clusters;
using Gache.Compare.Network.Hosts;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Neighbours;

/// <summary>Measures the rates that fairness must not lower: one node beside Valkey, and three nodes beside the other build.</summary>
internal sealed class RateRows(Workbench bench, CompareOptions options, CancellationToken stop)
{
    private const string OneNode = "one";
    private const string Plain = "plain";
    private const string SlowDisk = "slow";
    private const string Distant = "far";

    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(20);

    private readonly string tool = RedisBenchmarkLoad.FindTool();
    private readonly MarkdownTable table = new("work", "at", "this build, requests a second", "baseline", "its rate", "relative");
    private readonly List<string> failures = [];

    /// <summary>The first part of the rows' names. Each stands for one setup of servers.</summary>
    public static string[] Groups => [OneNode, Plain, SlowDisk, Distant];

    /// <summary>The names of all rows.</summary>
    public static IEnumerable<string> Names => Groups.SelectMany(WorksOf).Select(static work => work.Name);

    /// <summary>Measures and prints the chosen rows. Only the servers of one group run at a time.</summary>
    public async Task RunAsync()
    {
        string[] groups = [.. Groups.Where(group => ChosenOf(group).Any())];
        foreach (string group in groups)
        {
            if (group == SlowDisk) bench.SlowDownSyncs();
            await (group switch { OneNode => RunOneNodeAsync(), Distant => RunDistantAsync(), _ => RunLocalAsync(group) })
                .ConfigureAwait(false);
            bench.Launcher = [];
            bench.RemoveAll();
        }

        if (groups is not []) Console.WriteLine($"{table}\n{string.Join('\n', failures)}");
    }

    private static IEnumerable<RedisWork> WorksOf(string group)
    {
        (string Suffix, int Clients, int Pipeline)[] shapes = group == OneNode ? [("", 100, 100)] : [("50", 50, 1), ("pipe", 1, 1_000)];
        return shapes.SelectMany(shape => RedisWork.All.Where(static work => work.Name is "set" or "get").Select(work => work with
        {
            Name = $"{group}-{work.Name}{shape.Suffix}",
            Clients = shape.Clients,
            Pipeline = shape.Pipeline,
        }));
    }

    private IEnumerable<RedisWork> ChosenOf(string group) => WorksOf(group).Where(work => options.Works is { } names
        ? names.Contains(work.Name) || names.Contains(group)
        : group == OneNode || work.Command[0] == "SET");

    private async Task RunOneNodeAsync()
    {
        var peer = RedisProgram.FindFirst();
        (_, int port) = await peer.StartAsync(bench, [], stop).ConfigureAwait(false);
        GacheNodes node = await GacheNodes.StartAsync(
            bench, OneNode, Workbench.Built("GACHE_COMPARE_NODE"), 1, stop, options: NeighboursMode.NodeOptions).ConfigureAwait(false);
        Server[][] servers = [[new(node.Addresses[0])], [new(Workbench.Local(port))]];
        foreach (Server[] one in servers) await RedisWork.SetKeysAsync(one[0].Address, stop).ConfigureAwait(false);
        await MeasureAsync(OneNode, servers, peer.Title, ["one node"]).ConfigureAwait(false);
    }

    private async Task RunLocalAsync(string group)
    {
        List<Server[]> builds = [];
        foreach ((string name, string program) in NeighboursMode.BuildsOf(options))
        {
            GacheNodes nodes = await GacheNodes.StartAsync(bench, $"{group}-{name}", program, 3, stop, options: NeighboursMode.NodeOptions)
                .ConfigureAwait(false);
            string[] addresses = (await NeighboursMode.LeaderAndFollowersAsync(nodes, stop).ConfigureAwait(false))[..2];
            await RedisWork.SetKeysAsync(addresses[0], stop).ConfigureAwait(false);
            builds.Add([.. addresses.Select(static address => new Server(address))]);
        }

        await MeasureBuildsAsync(group, builds).ConfigureAwait(false);
    }

    private async Task RunDistantAsync()
    {
        NetworkHost.CheckMachine();
        List<GacheOnHosts> clusters = [];
        try
        {
            List<Server[]> builds = [];
            foreach ((_, string program) in NeighboursMode.BuildsOf(options))
            {
                clusters.Add(new GacheOnHosts(bench, program, RoundTrip, NeighboursMode.NodeOptions));
                builds.Add(await StartAsync(clusters[^1]).ConfigureAwait(false));
            }

            await MeasureBuildsAsync(Distant, builds).ConfigureAwait(false);
        }
        finally
        {
            clusters.ForEach(static cluster => cluster.Dispose());
        }
    }

    /// <summary>Starts and fills distant nodes. Returns the leader and a follower, each with its client on the same host.</summary>
    private async Task<Server[]> StartAsync(GacheOnHosts cluster)
    {
        await cluster.StartAsync(stop).ConfigureAwait(false);
        int leader = await cluster.LeaderAsync(NetworkCluster.AllHosts, stop).ConfigureAwait(false);
        IReadOnlyList<NetworkHost> all = cluster.Network.Servers;
        NetworkHost[] hosts = [all[leader], all[(leader + 1) % all.Count]];
        if (ChosenOf(Distant).Any(static work => work.Command[0] == "GET"))
        {
            Socket socket = await hosts[0].ConnectAsync(hosts[0].Address, cluster.Port, stop).ConfigureAwait(false);
            using var connection = new RespConnection(socket);
            await connection.SetAsync(RedisWork.KeyCount, static n => (RedisWork.KeyOf(n), LoadProgram.Value), stop).ConfigureAwait(false);
        }

        return [.. hosts.Select(host => new Server($"{host.Address}:{cluster.Port}", "nsenter", host.EnterArgument))];
    }

    private Task MeasureBuildsAsync(string group, List<Server[]> builds) =>
        MeasureAsync(group, [.. builds], options.Other is null ? "" : "the other build", ["the leader", "a follower"]);

    /// <summary>Adds the rows of a group.</summary>
    /// <param name="group">The group.</param>
    /// <param name="subjects">The servers of this build, and then those of the baseline, if any.</param>
    /// <param name="baseline">The title of the baseline.</param>
    /// <param name="roles">The title of each server of a subject.</param>
    private async Task MeasureAsync(string group, Server[][] subjects, string baseline, string[] roles)
    {
        foreach (RedisWork work in ChosenOf(group))
        {
            Console.Error.WriteLine($"bench/compare: {work.Name}");
            for (int role = 0; role < roles.Length; role++)
            {
                RateTrial[] trials =
                [
                    .. subjects.Select(servers => servers[role])
                        .Select(at => new RateTrial(new RedisBenchmarkLoad(tool, at.Address, work) { Launcher = at.ClientLauncher })),
                ];
                await RateTrial.RunRoundsAsync(trials, options, stop).ConfigureAwait(false);
                RateTrial? other = trials.ElementAtOrDefault(1);
                table.Add(
                    $"`{work.Name}`: `-c {work.Clients} -P {work.Pipeline}`", roles[role], trials[0].ShowRate(), baseline,
                    other?.ShowRate() ?? "", trials[0].ShowRatioTo(other));
                failures.AddRange(trials.Select(static trial => trial.Failure?.TrimEnd()).OfType<string>());
            }
        }
    }

    private sealed record Server(string Address, params string[] ClientLauncher);
}
