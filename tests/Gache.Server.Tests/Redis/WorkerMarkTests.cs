using Gache.EndToEnd.Harness;
using Gache.Replication;
using Gache.Store.Admission;
using Gache.Store.Eviction;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>A connection that has popped a job may put it back into a full backlog (P10).</summary>
public sealed class WorkerMarkTests
{
    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    public async Task A_push_that_never_commits_does_not_use_up_the_mark(Way way)
    {
        await using RedisNode node = await RedisNode.StartAsync(way);
        node.First.Status = node.First.Status with { FeatureLevel = Store.Commands.FeatureLevels.Latest };
        using RespClient worker = await node.ConnectAsync();
        string job = new('j', 20_000);
        Assert.Equal(":1", await worker.AskAsync("RPUSH", "queue:mail", job));
        node.First.WriteLimits = WriteLimits.None with { Backlog = new(CacheKeys.ParseOverflow("queue:", out _)!, 92 << 20, 100 << 20) };
        Assert.Equal($"\"{job}\"", await worker.AskAsync("RPOP", "queue:mail"));

        node.First.Refusal = new Refusal(RefusalCode.LeadershipLost, "another node leads");
        Assert.Contains("outcome unknown", await worker.AskAsync("RPUSH", "queue:mail", job), StringComparison.Ordinal);
        node.First.Refusal = null;

        Assert.Equal(":1", await worker.AskAsync("RPUSH", "queue:mail", job));
        Assert.StartsWith("-OOM", await worker.AskAsync("RPUSH", "queue:mail", job), StringComparison.Ordinal);
    }
}
