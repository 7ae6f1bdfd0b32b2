using System.Diagnostics;
using System.Globalization;
using Gache.EndToEnd.Harness;
using Gache.Outside.Libraries;
using Gache.Outside.Queues;

namespace Gache.Outside.Growth;

/// <summary>Real libraries work while a cluster goes from one shard to three, and back. DESIGN.md describes the trials.</summary>
public sealed class GrowthTrialTests : IAsyncLifetime
{
    private const string Python = "/usr/bin/python3";
    private const int PauseMilliseconds = 50;
    private const int CacheValueBytes = 10_000;

    private static readonly string Sources = Path.Combine(ServerBinary.Root, "tests/Gache.Outside/Growth");
    private static readonly string Guide = File.ReadAllText(Path.Combine(ServerBinary.Root, "docs/grow.md"));
    private static readonly int Keys =
        int.Parse(Environment.GetEnvironmentVariable("GACHE_GROWTH_KEYS") ?? "20000", CultureInfo.InvariantCulture);

    /// <summary>The limit of each shard. All keys that may not be evicted fit into one.</summary>
    private static readonly long MaxMemory = 64_000_000 + 250L * Keys;

    private readonly GrowingCluster cluster = new();
    private readonly int[] sentinelPorts = [Ports.Free(), Ports.Free(), Ports.Free()];
    private Dictionary<string, string> variables = [];

    public async ValueTask InitializeAsync()
    {
        variables = RunningQueue.VariablesOf(sentinelPorts.Select(port => $"127.0.0.1:{port}"), PauseMilliseconds, GrowingCluster.Password);
        variables["NODE_PATH"] = await NpmPackages.FindOrInstallAsync(Path.Combine(Sources, "../Libraries/node"));
        variables["PYTHONPATH"] = Path.Combine(Sources, "../Queues/celery");
        variables["PYTHONDONTWRITEBYTECODE"] = "1";
    }

    public ValueTask DisposeAsync() => cluster.DisposeAsync();

    [Fact(Explicit = true)]
    public async Task An_application_sees_no_error_from_one_shard_to_three_and_back_while_leaders_are_killed()
    {
        variables["BROKER_OPTIONS"] = FromGuide("`broker_transport_options = ", "`");
        variables["PREFIX"] = FromGuide("`prefix: '", "'");
        await StartWithSentinelsAsync();
        ChildProcess[] oldProcesses = [.. cluster.OldNodes.Select(node => node.Process)];
        await using var application = new ChildProcess("application", "node", [Source("application.js")], cluster.Folder, variables);
        await Wait.UntilAsync("the application works", () => application.HasExited || application.Output.Lines.Contains("started"));

        await RunQueuesAsync(
            ["Celery", "BullMQ"],
            async () =>
            {
                await AddTwoShardsAsync();
                await MoveAsync("rebalance", () => cluster.RebalanceAsync(victim: 1));
            },
            () => MoveAsync("retire the third shard", () => cluster.RetireAsync(victim: 1)),
            () => MoveAsync("retire the second shard", () => cluster.RetireAsync(victim: 1)));

        await File.WriteAllTextAsync(Path.Combine(cluster.Folder, "finish"), "", TestContext.Current.CancellationToken);
        Assert.True(await application.ExitAsync() == 0, $"{application.Log}");
        Report($"{application.Output}");
        Assert.All(oldProcesses, process => Assert.False(process.HasExited));

        async Task MoveAsync(string name, Func<Task> move)
        {
            await OverfillCacheAsync();
            var clock = Stopwatch.StartNew();
            await move();
            Report($"{name}: {clock.Elapsed.TotalSeconds:0.0} s");
            await AssertKeysAsync();
            Assert.Equal("job", await RunAsync(Python, Source("requeue.py")));
        }
    }

    [Fact(Explicit = true)]
    public async Task Without_a_tag_Celery_goes_on_after_a_rebalance_of_the_other_slots()
    {
        await StartWithSentinelsAsync();

        await RunQueuesAsync(["Celery"], async () =>
        {
            await AddTwoShardsAsync();
            await cluster.RebalanceAsync(victim: 1);
            await AssertKeysAsync();
        });
    }

    [Fact(Explicit = true)]
    public async Task Without_tags_both_queues_go_on_because_a_rebalance_moves_nothing_and_says_why()
    {
        await StartWithSentinelsAsync();

        await RunQueuesAsync(["Celery", "BullMQ"], async () =>
        {
            await AddTwoShardsAsync();
            (int code, string output) = await cluster.TypeAsync("rebalance");
            Report(output);
            Assert.Equal(1, code);
            Assert.Contains("bull:", output, StringComparison.Ordinal);
            Assert.Equal(16_384, await cluster.CountSlotsAsync(0));
        });
    }

    [Fact(Explicit = true)]
    public async Task Clients_in_cluster_mode_list_all_keys_after_each_step()
    {
        await cluster.AddShardAsync(_ => ["--routing", "redirect"]);
        await WriteKeysAsync();

        Func<Task>[] steps =
        [
            () => Task.CompletedTask, AddTwoShardsAsync, () => cluster.RebalanceAsync(victim: 1),
            () => cluster.RetireAsync(victim: 2), () => cluster.RetireAsync(victim: 1),
        ];
        foreach (Func<Task> step in steps)
        {
            await step();
            string port = $"{cluster.OldNodes[0].Port}";
            Assert.Equal($"{Keys}", await RunAsync(Python, Source("list_keys.py"), port));
            Assert.Equal($"{Keys}", await RunAsync("node", Source("list-keys.js"), "ioredis", port));
            Assert.Equal($"{Keys}", await RunAsync("node", Source("list-keys.js"), "node-redis", port));
        }
    }

    private static string Source(string name) => Path.Combine(Sources, name);

    private static string FromGuide(string before, string after) => Guide.Split(before)[1].Split(after)[0];

    private static string ValueOf(int key) => $"{key:D100}";

    private static void Report(string text) => TestContext.Current.SendDiagnosticMessage(text);

    private async Task StartWithSentinelsAsync()
    {
        string[] cache = ["--evict", "cache:", "--max-memory", $"{MaxMemory}"];
        await cluster.AddShardAsync(node => ["--sentinel-port", $"{sentinelPorts[node]}", "--sentinel-name", "queues", .. cache]);
        await WriteKeysAsync();
    }

    private async Task AddTwoShardsAsync()
    {
        for (int i = 0; i < 2; i++) await cluster.AddShardAsync(_ => ["--max-memory", $"{MaxMemory}"]);
    }

    /// <summary>Lets the queues work before, during and after each step. They must lose no job, and report no error.</summary>
    private async Task RunQueuesAsync(string[] names, params Func<Task>[] steps)
    {
        RunningQueue[] queues = await RunningQueue.StartAsync(names, variables);
        int next = 0;
        QueueResult[] results = await new QueueTrial(Jobs: 100 * (steps.Length + 1), steps.Length).RunAsync(queues, () => steps[next++]());

        foreach (QueueResult result in results) Report($"{result}");
        Assert.All(results, result => Assert.True(result is { Lost: [], Refused: 0, DoneTwice: 0, Retried: > 0 }, $"{result}"));
        Assert.Empty(queues.SelectMany(queue => queue.Errors));
    }

    private async Task WriteKeysAsync()
    {
        using RespClient client = await cluster.ConnectAsync();
        foreach (int[] keys in Enumerable.Range(0, Keys).Chunk(500))
            Assert.Equal(["OK"], (await client.AskLinesAsync([.. keys.Select(key => $"SET key:{key} {ValueOf(key)}")])).Distinct());
    }

    private async Task AssertKeysAsync()
    {
        using RespClient client = await cluster.ConnectAsync();
        foreach (int[] keys in Enumerable.Range(0, Keys).Chunk(500))
        {
            string values = await client.AskAsync(["MGET", .. keys.Select(key => $"key:{key}")]);
            Assert.Equal($"[{string.Join(' ', keys.Select(key => $"\"{ValueOf(key)}\""))}]", values);
        }
    }

    /// <summary>Writes more keys of the cache than one shard holds. So a shard must evict before it can take all slots.</summary>
    private async Task OverfillCacheAsync()
    {
        using RespClient client = await cluster.ConnectAsync();
        string value = new('v', CacheValueBytes);
        foreach (int[] keys in Enumerable.Range(0, (int)(MaxMemory / CacheValueBytes)).Chunk(20))
            Assert.Equal(["OK"], (await client.AskLinesAsync([.. keys.Select(key => $"SET cache:filler:{key} {value}")])).Distinct());
    }

    /// <summary>Runs a program that must succeed, and returns its output.</summary>
    private async Task<string> RunAsync(string program, params string[] arguments)
    {
        await using var process = new ChildProcess(Path.GetFileName(arguments[0]), program, arguments, cluster.Folder, variables);
        Assert.True(await process.ExitAsync() == 0, $"{process.Log}");
        return $"{process.Output}";
    }
}
