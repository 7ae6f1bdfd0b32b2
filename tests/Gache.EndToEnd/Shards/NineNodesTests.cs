using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Shards;

/// <summary>Highly available sharding with the nine commands of the docs: three shards of three nodes.</summary>
public sealed class NineNodesTests
{
    /// <summary>The goal is 1.5 s for all shards. This limit is only for busy machines.</summary>
    private static readonly TimeSpan FailoverBound = TimeSpan.FromSeconds(60);

    /// <summary>The shortest time for which a node is cut off. <c>GACHE_CUT_OFF_SECONDS</c> sets it for long runs (0 to 3,600 s).</summary>
    private static readonly TimeSpan CutOff = TimeSpan.FromSeconds(
        int.TryParse(Environment.GetEnvironmentVariable("GACHE_CUT_OFF_SECONDS"), CultureInfo.InvariantCulture, out int seconds) ? seconds : 5);

    [Fact]
    public async Task All_three_leaders_are_killed_at_once_and_nothing_acknowledged_is_lost()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 3);
        await VotersAsync(cluster);
        await using var writers = new Writers(cluster.Nodes);
        for (int round = 0; round < 2; round++)
        {
            await writers.GoOnAsync(100);
            Node[] leaders = [await cluster.LeaderAsync(0), await cluster.LeaderAsync(1), await cluster.LeaderAsync(2)];
            foreach (Node leader in leaders) leader.Process.Send(UnixSignal.Kill);
            foreach (Node leader in leaders) await leader.Process.ExitAsync();
            await writers.GoOnAsync(300, FailoverBound); // the keys belong to all shards
            for (int shard = 0; shard < 3; shard++) await cluster.LeaderAsync(shard);
            foreach (Node leader in leaders) leader.Start();
            await cluster.ReadyAsync();
        }

        await writers.VerifyThroughAsync(cluster);
        for (int shard = 0; shard < 3; shard++) await SameStateAsync(cluster, shard);
    }

    [Fact]
    public async Task A_node_that_is_cut_off_serves_no_old_value_and_the_others_continue()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 3);
        await VotersAsync(cluster);
        Node cut = await cluster.LeaderAsync(1);

        // These clients do not ask the paused node, because they would wait there until their own timeout.
        await using var writers = new Writers([.. cluster.Nodes.Where(node => node != cut)]);
        await writers.GoOnAsync(100);
        var clock = Stopwatch.StartNew();
        cut.Process.Send(UnixSignal.Stop);
        do await writers.GoOnAsync(300, FailoverBound);
        while (clock.Elapsed < CutOff);
        string key = writers.Acknowledged.Keys.First();
        await cluster.WriteAsync(cluster.Nodes.First(node => node != cut), key, "newer");
        writers.Acknowledged[key] = "newer";
        cut.Process.Send(UnixSignal.Continue);

        // The node may remember an older state, but a read through it returns the present value.
        Assert.Equal("newer", await cluster.ReadAsync(cut, key));
        await writers.VerifyThroughAsync(cluster);
    }

    [Fact]
    public async Task Nodes_restart_in_any_order_and_every_slot_is_served_again()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 3);
        await VotersAsync(cluster);
        for (int i = 0; i < 60; i++) await cluster.WriteAsync(cluster.Nodes[i % 9], $"key-{i}", $"value-{i}");
        foreach (Node node in cluster.Nodes) node.Process.Send(UnixSignal.Terminate);
        foreach (Node node in cluster.Nodes) Assert.Equal(0, await node.Process.ExitAsync());

        Node[] order = [.. cluster.Nodes];
        Random.Shared.Shuffle(order);
        var clock = Stopwatch.StartNew();
        foreach (Node node in order) node.Start();
        await cluster.ReadyAsync();
        TestContext.Current.SendDiagnosticMessage($"nine nodes served all slots {clock.Elapsed.TotalSeconds:0.0} s after the first start");
        for (int i = 0; i < 60; i++) Assert.Equal($"value-{i}", await cluster.ReadAsync(cluster.Nodes[i * 7 % 9], $"key-{i}"));
    }

    private static Task VotersAsync(ShardedCluster cluster) => Wait.UntilAsync("each shard has three voters, all reachable", async () =>
    {
        for (int shard = 0; shard < 3; shard++)
        {
            Node leader = await cluster.LeaderAsync(shard);
            Answer answer = await leader.Client.SendAsync(HttpMethod.Get, $"{leader.Url}/cluster");
            if (answer.Status != 200) return false;
            JsonElement own = answer.Json.EnumerateArray().FirstOrDefault(entry => entry.GetProperty("leader").GetString() == leader.Api);
            if (own.ValueKind == JsonValueKind.Undefined) return false; // another node leads now
            var members = own.GetProperty("members").EnumerateArray().ToArray();
            if (members.Length != 3 || members.Any(m => m.GetProperty("role").GetString() is not ("leader" or "voter"))) return false;
        }

        return true;
    }, TimeSpan.FromSeconds(60));

    /// <summary>Checks that all replicas of a shard have the same state for keys of that shard.</summary>
    private static async Task SameStateAsync(ShardedCluster cluster, int shard)
    {
        Node[] nodes = [.. cluster.Shard(shard)];
        for (int n = 0; n < 100; n++)
        {
            string key = $"w0-{n}";
            await Wait.UntilAsync($"all replicas of shard {shard} show the same for {key}", async () =>
            {
                Answer[] answers = await Task.WhenAll(nodes.Select(node => cluster.Client.SendAsync(HttpMethod.Get, node.Key(key) + "?level=stale")));
                return answers.Select(a => $"{a.Status} {(a.Status == 200 ? a.ETag + a.Text : "")}").Distinct().Count() == 1;
            });
        }
    }
}
