using Gache.EndToEnd.Harness;

namespace Gache.Outside.Queues;

/// <summary>Runs Sidekiq, Celery, BullMQ and Hangfire, unchanged. DESIGN.md describes the trial.</summary>
public sealed class QueueTests
{
    [Fact]
    public async Task The_queues_do_every_job_on_a_real_Redis()
    {
        using var folder = new TestFolder();
        await using var redis = new RealRedis(folder.Path);
        (await redis.ConnectAsync()).Dispose();

        AssertNoneLost(await new QueueTrial(Jobs: 20, Kills: 0).RunAsync([$"127.0.0.1:{redis.Port}"], () => Task.CompletedTask));
    }

    [Fact]
    public async Task The_queues_do_every_acknowledged_job_at_a_follower_while_the_leader_is_killed()
    {
        // The nodes answer late rather than with an error, because a busy machine may pause them for some seconds.
        await using Shard shard = await Shard.StartAsync(3, "--request-timeout", "30s");

        AssertNoneLost(await QueueTrial.WithDefaults(jobs: 300, kills: 1).RunAsync(shard));
    }

    /// <summary>Both copies use the same names. A job that went to the other's worker would be missing in its own journal.</summary>
    [Fact]
    public async Task Two_applications_run_the_same_queues_while_the_leader_is_killed()
    {
        await using Shard shard = await Shard.StartWithPasswordAsync("root", "--request-timeout", "30s");
        string[] passwords = [await shard.AddApplicationAsync("shop", 64 << 20), await shard.AddApplicationAsync("blog", 64 << 20)];

        AssertNoneLost(await QueueTrial.WithDefaults(jobs: 100, kills: 1).RunAsync(shard, passwords));
    }

    /// <summary>Its workers claim a job with <c>WATCH</c> on a missing key. Its producer does not repeat an aborted transaction.</summary>
    [Fact]
    public async Task The_workers_of_arq_do_each_job_once_at_a_follower_inside_and_outside_an_application()
    {
        string python = Path.Combine(ReleasedProgram.CacheFolder(), "gache/arq/bin/python");
        Assert.True(File.Exists(python), $"arq is missing at {python}. Run .ci/run outside");
        await using Shard shard = await Shard.StartWithPasswordAsync("root", "--request-timeout", "30s");
        Node leader = await shard.LeaderAsync(), follower = shard.Nodes.First(node => node != leader);
        string[] args = [Path.Combine(ServerBinary.Root, "tests/Gache.Outside/Queues/arq/jobs.py"), $"{follower.Port}"];

        await Task.WhenAll(RunAsync(await shard.AddApplicationAsync("shop")), RunAsync("root"));

        async Task RunAsync(string password)
        {
            await using var jobs = new ChildProcess("arq", python, [.. args, password], ServerBinary.Root);
            Assert.Equal(0, await jobs.ExitAsync(TimeSpan.FromMinutes(3)));
            Assert.Equal("{'paid': 400} runs: 400", jobs.Output.Lines[^1]);
        }
    }

    private static void AssertNoneLost(QueueResult[] results)
    {
        foreach (QueueResult result in results) TestContext.Current.SendDiagnosticMessage($"{result}");
        Assert.All(results, result => Assert.True(result is { Lost: [], Acknowledged: > 0, Retried: > 0 }, $"{result}"));
    }
}
