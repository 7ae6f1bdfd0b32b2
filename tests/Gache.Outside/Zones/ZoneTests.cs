using System.Globalization;
using Gache.EndToEnd.Harness;
using Gache.Outside.Libraries;
using Gache.Outside.Queues;

namespace Gache.Outside.Zones;

/// <summary>P6: runs a session store and BullMQ in three zones, as <c>docs/zones.md</c> sets them up.</summary>
public sealed class ZoneTests : IAsyncDisposable
{
    private const string LeasedReads = "gache_server_leased_reads_total";

    private static readonly string Sources = Path.Combine(ServerBinary.Root, "tests/Gache.Outside/Zones/shop");

    private readonly Shard shard = Shard.NotStarted(3, "--redis-reads", "follower-lease", "--routing", "proxy");
    private readonly List<Zone> zones = [];
    private Task visits = Task.CompletedTask;
    private volatile bool isOver;
    private int freshReads;

    [Fact]
    public async Task No_session_is_stale_and_no_job_is_lost_through_a_killed_leader_and_a_paused_follower()
    {
        await StartAsync();
        visits = VisitAsync();
        await EachZoneReadsLocallyAsync();
        List<RunningQueue> queues = [];
        foreach (Zone zone in zones)
        {
            Dictionary<string, string> variables = RunningQueue.VariablesOf([$"127.0.0.1:{zone.Proxy.Port}"], 50, password: "");
            (variables["PREFIX"], variables["LOCK_MS"]) = (zone.Node.Name, "2000");
            queues.AddRange(await RunningQueue.StartAsync(["BullMQ"], variables));
        }

        var faults = new Queue<Func<Task>>([KillLeaderAsync, PauseFollowerAsync]);
        QueueResult[] results = await new QueueTrial(Jobs: 30, faults.Count).RunAsync([.. queues], () => faults.Dequeue()());
        await EachZoneReadsLocallyAsync();
        isOver = true;
        await visits;

        TestContext.Current.SendDiagnosticMessage($"{freshReads} fresh reads of sessions; {string.Join<QueueResult>("; ", results)}");
        Assert.All(results, static result => Assert.True(result is { Lost: [], Acknowledged: > 0 }, $"{result}"));
    }

    public async ValueTask DisposeAsync()
    {
        isOver = true;
        foreach (Zone zone in zones)
        {
            await zone.Shop.DisposeAsync();
            await zone.Proxy.DisposeAsync();
        }

        await visits.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await shard.DisposeAsync();
    }

    private static HttpClient NewVisitor() => new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Wait.Deadline };

    /// <summary>Returns the number of items in the visitor's cart, or null if the store has failed.</summary>
    private static async Task<int?> AskAsync(HttpClient visitor, HttpMethod method, Zone zone)
    {
        using var request = new HttpRequestMessage(method, zone.Url);
        using HttpResponseMessage answer = await visitor.SendAsync(request);
        return answer.IsSuccessStatusCode ? int.Parse(await answer.Content.ReadAsStringAsync(), CultureInfo.InvariantCulture) : null;
    }

    private async Task StartAsync()
    {
        Directory.CreateSymbolicLink(shard.Folder["node_modules"], await NpmPackages.FindOrInstallAsync(Sources));
        File.Copy(Path.Combine(Sources, "main.mjs"), shard.Folder["main.mjs"]); // an ES module must lie beside its packages
        foreach (Node node in shard.Nodes)
        {
            node.More = ["--zone", $"zone-{node.Name}"];
            await node.StartReadyAsync();
        }

        await shard.VotersAsync(shard.Nodes.Count);
        foreach (Node node in shard.Nodes)
        {
            Balancer proxy = await Balancer.StartHaproxyInZoneAsync(shard, node);
            int port = Ports.Free();
            var shop = new ChildProcess("shop", "node", ["main.mjs", $"{port}", $"{proxy.Port}"], shard.Folder.Path);
            zones.Add(new Zone(node, proxy, shop, $"http://127.0.0.1:{port}/"));
        }

        foreach (Zone zone in zones) await Wait.ForAnswerAsync(() => shard.Client.SendAsync(HttpMethod.Get, zone.Url));
    }

    /// <summary>Fills a cart in one zone after another, and looks at it in all zones.</summary>
    private async Task VisitAsync()
    {
        while (!isOver)
        {
            // A write that has failed may still arrive later. So a new visitor comes after each failure.
            using HttpClient visitor = NewVisitor();
            for (int items = 1; !isOver && await AskAsync(visitor, HttpMethod.Post, zones[items % zones.Count]) is { } saved; items++)
            {
                Assert.Equal(items, saved);
                await Task.WhenAll(zones.Select(zone => SeesAsync(visitor, zone, saved)));
            }
        }
    }

    private async Task SeesAsync(HttpClient visitor, Zone zone, int items)
    {
        for (int n = 0; n < 3 && await AskAsync(visitor, HttpMethod.Get, zone) is { } seen; n++)
        {
            Assert.Equal(items, seen);
            Interlocked.Increment(ref freshReads);
        }
    }

    private Task VisitUntilAsync(string what, Func<Task<bool>> isTrue) => Wait.UntilAsync(what, async () =>
    {
        if (visits.IsFaulted) await visits;
        return await isTrue();
    });

    private Task VisitsGoOnAsync()
    {
        int goal = Volatile.Read(ref freshReads) + 50;
        return VisitUntilAsync("the visitor goes on", () => Task.FromResult(Volatile.Read(ref freshReads) >= goal));
    }

    private Task EachZoneReadsLocallyAsync() => Task.WhenAll(zones.Select(async zone =>
    {
        double goal = await zone.Node.CountAsync(LeasedReads) + 20;
        await VisitUntilAsync($"{zone.Node.Name} reads under a lease", async () => await zone.Node.CountAsync(LeasedReads) >= goal);
    }));

    private async Task KillLeaderAsync()
    {
        Node leader = await shard.LeaderAsync();
        await leader.Process.KillAsync();
        await VisitsGoOnAsync();
        await leader.StartReadyAsync();
        await EachZoneReadsLocallyAsync();
    }

    private async Task PauseFollowerAsync()
    {
        Node leader = await shard.LeaderAsync();
        Node follower = shard.Nodes.First(node => node != leader);
        using var direct = new RedisCaller(follower);
        await direct.RepeatAsync("GET price");
        follower.Process.Send(UnixSignal.Stop);
        await shard.WriteAsync(leader, "price", "new");
        await VisitsGoOnAsync();

        // The follower wakes up with its old lease, and finds this read beside the entries that it has missed.
        Task<string[]> read = direct.RepeatAsync("GET price");
        follower.Process.Send(UnixSignal.Continue);
        Assert.Equal(["\"new\""], await read);
    }

    private sealed record Zone(Node Node, Balancer Proxy, ChildProcess Shop, string Url);
}
