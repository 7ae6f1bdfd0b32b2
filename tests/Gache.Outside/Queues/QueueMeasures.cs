using System.Globalization;
using Gache.EndToEnd.Harness;
using Gache.Outside.Libraries;

namespace Gache.Outside.Queues;

/// <summary>Measures BullMQ on gache and on Redis, and prints the figures for docs/queues.md.</summary>
public sealed class QueueMeasures
{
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
}
