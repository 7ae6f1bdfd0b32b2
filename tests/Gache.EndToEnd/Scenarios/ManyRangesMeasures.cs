using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>
/// Prints figures of clusters whose slots moved one by one. Run it by hand (long-forms.md). It reports the servers' processor time, which
/// depends least on other work of the machine. To compare two builds, run it in turns with each as <c>GACHE_TEST_SERVER</c>.
/// </summary>
public sealed class ManyRangesMeasures
{
    private const int Moved = 8_192;
    private const int Keys = 2_000;
    private const int Watchers = 10;
    private const int Writes = 100;
    private const int Pages = 20;

    /// <summary>
    /// Half of the slots move to a new shard, one after the other. Then the other shard's slots are scattered among them.
    /// </summary>
    [Fact(Explicit = true)]
    public async Task Slots_that_arrived_one_by_one_and_slots_that_are_scattered()
    {
        using var folder = new TestFolder();
        int port = Ports.Free();
        await using var old = Of("node1", folder, port, "0-16382");
        await using var young = Of("node2", folder, Ports.Free(), "16383", "--cluster-members", ShardedCluster.Local(port));
        Node[] both = [old, young];
        foreach (Node node in both) node.Start();
        foreach (Node node in both) await node.ReadyAsync(TimeSpan.FromSeconds(60), "?scope=cluster");
        for (int i = 0; i < Keys; i++) await WriteAsync(old, $"user:{i}");
        string to = (await ShardedCluster.ShardsAsync(old))[1].GetProperty("shard").GetString()!;
        await TellAsync("before any move", both);

        await MoveAsync(old, young, string.Create(CultureInfo.InvariantCulture, $"[[0,{Moved - 1}]]"), to);
        await TellAsync("neighbours that arrived one by one", both);
        young.Process.Send(UnixSignal.Terminate);
        await young.Process.ExitAsync();
        await young.StartReadyAsync();
        await TellAsync("the same after a restart", both);
        await TellAsync("once more, as a new process compiles what it runs", both);

        await MoveAsync(old, young, $"[{string.Join(',', Enumerable.Range(Moved / 2, Moved / 2).Select(i => string.Create(CultureInfo.InvariantCulture, $"[{2 * i},{2 * i}]")))}]", to);
        await TellAsync("a half scattered one by one", both);
    }

    /// <summary>One of three shards has no leader. Measures the cost and the number of pages of the others.</summary>
    [Fact(Explicit = true)]
    public async Task Pages_of_healthy_shards_while_one_has_no_leader()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        Node asked = cluster.Nodes[0];
        for (int i = 0; i < 300; i++) await WriteAsync(asked, $"user:{i}");
        string healthy = await PagesASecondAsync(asked);
        cluster.Nodes[2].Process.Send(UnixSignal.Kill);
        await cluster.Nodes[2].Process.ExitAsync();
        string dying = await PagesASecondAsync(asked);
        await Task.Delay(TimeSpan.FromSeconds(5), TestContext.Current.CancellationToken);
        Print($"pages of 10 keys with 100 clients: {healthy}; right after one of three shards ended: {dying}; later: {await PagesASecondAsync(asked)}");
    }

    private static Node Of(string name, TestFolder folder, int clusterPort, string slots, params string[] more) => new(
        name, folder[name], null, ["--cluster-port", clusterPort.ToString(CultureInfo.InvariantCulture), "--cluster-slot", slots, .. more])
    {
        HasRaft = false, From = folder.Path,
    };

    private static async Task<string> PagesASecondAsync(Node node)
    {
        (int good, int refused) = (0, 0);
        var clock = Stopwatch.StartNew();
        await Task.WhenAll(Enumerable.Range(0, 100).Select(async _ =>
        {
            while (clock.Elapsed < TimeSpan.FromSeconds(4))
            {
                if ((await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/keys?prefix=user&limit=10")).Status == 200) Interlocked.Increment(ref good);
                else Interlocked.Increment(ref refused);
            }
        }));
        return string.Create(CultureInfo.InvariantCulture, $"{good / clock.Elapsed.TotalSeconds:0} a second, {refused} refused");
    }

    private static async Task WriteAsync(Node node, string key) =>
        Assert.Equal(200, (await node.Client.FollowAsync(HttpMethod.Post, node.Key(key), "v"u8.ToArray())).Status);

    private static async Task MoveAsync(Node at, Node young, string slots, string to)
    {
        // A client writes at both meanwhile, so that each slot arrives at a different revision.
        await using var writes = new Prober(TimeSpan.FromMilliseconds(2), number => young.Client.FollowAsync(HttpMethod.Post, (number % 2 == 0 ? at : young).Key($"other:{number % 500}"), "v"u8.ToArray()));
        Answer asked = await at.Client.SendAsync(HttpMethod.Post, $"{at.Url}/cluster/move", Encoding.UTF8.GetBytes($$"""{"slots":{{slots}},"to":"{{to}}"}"""));
        Assert.True(asked.Status == 202, asked.Text);
        var clock = Stopwatch.StartNew();
        await Wait.UntilAsync("no slot is moving", async () =>
        {
            Answer answer = await at.Client.SendAsync(HttpMethod.Get, $"{at.Url}/cluster/moves");
            return answer.Status == 200 && answer.Json.GetProperty("left").GetInt32() == 0;
        }, TimeSpan.FromMinutes(10));
        await writes.StopAsync();
        Print($"moved in {clock.Elapsed.TotalSeconds:0} s");
    }

    private static async Task TellAsync(string when, Node[] nodes)
    {
        foreach (Node node in nodes)
        {
            (double wall, double cpu) beside = await BesideWatchersAsync(node, nodes);
            (double wall, double cpu) page = await CostAsync(nodes, Pages, () => node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/keys?prefix=user&limit=10"));
            (int pages, int entries) = await EmptyAsync(node);
            Print($"{when}, {node.Name}: {Writes} writes beside {Watchers} watchers {beside.wall:0} ms, {beside.cpu:0} ms of CPU; a first page {page.wall / Pages:0.0} ms, {page.cpu / Pages:0.0} ms of CPU; "
                + $"an empty scan {pages} pages; deleting nothing {entries} requests");
        }
    }

    private static async Task<(int Pages, int Deletions)> EmptyAsync(Node node)
    {
        return (await CountAsync(HttpMethod.Get), await CountAsync(HttpMethod.Delete));

        async Task<int> CountAsync(HttpMethod method)
        {
            (int count, string next) = (0, "");
            do
            {
                Answer answer = await node.Client.SendAsync(method, $"{node.Url}/keys?prefix=none{next}");
                Assert.True(answer.Status == 200, answer.Text);
                next = answer.Json.TryGetProperty("cursor", out JsonElement cursor) ? $"&cursor={cursor.GetString()}" : "";
                count++;
            }
            while (next.Length > 0);

            return count;
        }
    }

    private static async Task<(double Wall, double Cpu)> BesideWatchersAsync(Node node, Node[] nodes)
    {
        Watching[] watching = [.. Enumerable.Range(0, Watchers).Select(_ => new Watching([node], "prefix=user"))];
        double started = Cpu(nodes);
        foreach (Watching one in watching) await one.StandsAsync();
        Print($"{Watchers} watches begun: {Cpu(nodes) - started:0} ms of CPU");
        int number = 0;
        (double wall, double cpu) cost = await CostAsync(nodes, 1, async () =>
        {
            for (int i = 0; i < Writes; i++) await WriteAsync(node, $"user:{number++}");
            await Wait.UntilAsync("all were told", () => Task.FromResult(watching.All(one => one.Changes.Count() == Writes)));
        });
        foreach (Watching one in watching) await one.DisposeAsync();
        return cost;
    }

    private static async Task<(double Wall, double Cpu)> CostAsync(Node[] nodes, int times, Func<Task> what)
    {
        double before = Cpu(nodes);
        var clock = Stopwatch.StartNew();
        for (int i = 0; i < times; i++) await what();
        return (clock.Elapsed.TotalMilliseconds, Cpu(nodes) - before);
    }

    private static double Cpu(Node[] nodes) => nodes.Sum(node => System.Diagnostics.Process.GetProcessById(node.Process.Id).TotalProcessorTime.TotalMilliseconds);

    private static void Print(FormattableString text) => TestContext.Current.SendDiagnosticMessage(text.ToString(CultureInfo.InvariantCulture));

    private static void Print(string text) => TestContext.Current.SendDiagnosticMessage(text);
}
