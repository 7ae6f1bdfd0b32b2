using System.Globalization;
using Gache.EndToEnd.Harness;
using Gache.Outside.Libraries;

namespace Gache.Outside.Queues;

/// <summary>Runs the same trials on gache and on Redis, and prints the figures for docs/queues.md.</summary>
public sealed class QueueMeasures
{
    // Hangfire looks for jobs after three minutes if it has missed a notification. Such a job is late, not lost.
    private static readonly QueueTrial Trial =
        QueueTrial.WithDefaults(jobs: 10_000, kills: 10) with { IdleTimeout = TimeSpan.FromSeconds(200) };

    [Fact(Explicit = true)]
    public async Task Queues_work_through_failovers_of_gache()
    {
        await using Shard shard = await Shard.StartAsync(3, "--redis-mode", "standalone");

        QueueResult[] results = await Trial.RunAsync(shard);

        Print("gache", results);
        Assert.All(results, result => Assert.Empty(result.Lost));
    }

    [Fact(Explicit = true)]
    public async Task Queues_work_through_failovers_of_Redis_with_Sentinel()
    {
        await using var redis = new RedisWithSentinel();
        await redis.ReadyAsync();

        Print("Redis with Sentinel", await Trial.RunAsync(redis.Sentinels, redis.FailOverAsync));

        // These jobs count as lost, but their library would deliver them again: Celery after an hour, Hangfire after half an hour.
        foreach (string command in new[] { "HLEN unacked", "LLEN {hangfire}:queue:default:dequeued" })
        {
            TestContext.Current.SendDiagnosticMessage($"{command} {await redis.AskPrimaryAsync(command)}");
        }
    }

    [Fact(Explicit = true)]
    public async Task BullMQ_does_jobs_on_one_node_and_on_a_Redis_that_syncs()
    {
        using var folder = new TestFolder();
        await using Shard shard = await Shard.StartAsync(1, "--redis-mode", "standalone");
        await using var redis = new RealRedis(folder.Path, "--appendonly", "yes", "--appendfsync", "always");
        (await redis.ConnectAsync()).Dispose();
        string sources = Path.Combine(ServerBinary.Root, "tests/Gache.Outside/Queues/bullmq");
        var environment = new Dictionary<string, string> { ["NODE_PATH"] = await NpmPackages.FindOrInstallAsync(sources) };

        for (int round = 0; round < 5; round++)
        {
            (double ours, double theirs) = (await MeasureAsync(shard.First.Port), await MeasureAsync(redis.Port));
            TestContext.Current.SendDiagnosticMessage($"jobs a second: gache {ours}, Redis {theirs}, ratio {ours / theirs:0.00}");
        }

        async Task<double> MeasureAsync(int port)
        {
            await using var program = new ChildProcess("BullMQ", "node", ["speed.js", $"{port}"], sources, environment);
            Assert.True(await program.ExitAsync() == 0, $"{program.Log}");
            return double.Parse(program.Output.Lines[^1], CultureInfo.InvariantCulture);
        }
    }

    private static void Print(string store, QueueResult[] results)
    {
        foreach (QueueResult result in results) TestContext.Current.SendDiagnosticMessage($"{store}, {result}");
    }
}
