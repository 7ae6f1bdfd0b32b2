using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Replication;
using Gache.Server.Tests.Access;
using Gache.Store.WriteLimits;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>A connection that has popped a job may put it back into a full backlog (P10).</summary>
public sealed class WorkerCreditTests
{
    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    public async Task A_push_that_never_commits_does_not_use_up_the_credit(Way way)
    {
        await using RedisNode node = await RedisNode.StartAsync(way);
        node.First.Status = node.First.Status with { FeatureLevel = Store.Commands.FeatureLevels.Latest };
        using RespClient worker = await node.ConnectAsync();
        string job = new('j', 20_000);
        Assert.Equal(":1", await worker.AskAsync("RPUSH", "queue:mail", job));
        node.First.WriteLimits = At(percent: 115);
        Assert.Equal($"\"{job}\"", await worker.AskAsync("RPOP", "queue:mail"));

        node.First.Refusal = new Refusal(RefusalCode.LeadershipLost, "another node leads");
        Assert.Contains("outcome unknown", await worker.AskAsync("RPUSH", "queue:mail", job), StringComparison.Ordinal);
        node.First.Refusal = null;

        Assert.Equal(":1", await worker.AskAsync("RPUSH", "queue:mail", job));
        Assert.StartsWith("-OOM", await worker.AskAsync("RPUSH", "queue:mail", job), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("worker", "result")]
    [InlineData("producer", "OOM")]
    public async Task The_credit_of_an_HTTP_connection_serves_only_the_login_that_took_the_job(string pusher, string answer)
    {
        var user = new AccessUser { Read = [[]], Write = [[]] };
        await using TestNode node = await SecuredNode.StartAsync(("worker", user), ("producer", user));
        using var pool = new SocketsHttpHandler { MaxConnectionsPerServer = 1, UseProxy = false };
        using var proxy = new HttpClient(pool);
        string push = $"""["RPUSH","queue:mail","{new string('j', 20_000)}"]""";
        Assert.Contains("result", await PostAsync("producer", push), StringComparison.Ordinal);
        node.Shard.WriteLimits = At(percent: 115);
        Assert.Contains("jjj", await PostAsync("worker", """["RPOP","queue:mail"]"""), StringComparison.Ordinal);
        Assert.Contains(answer, await PostAsync(pusher, push), StringComparison.Ordinal);

        async Task<string> PostAsync(string login, string command)
        {
            CancellationToken ended = TestContext.Current.CancellationToken;
            proxy.DefaultRequestHeaders.Authorization = new("Bearer", SecuredNode.TokenOf(login));
            using var body = new StringContent(command);
            using HttpResponseMessage reply = await proxy.PostAsync(new Uri($"http://{node.EndPoint}/redis"), body, ended);
            return await reply.Content.ReadAsStringAsync(ended);
        }
    }

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    public async Task A_client_that_has_blocked_on_a_list_may_enqueue_through_another_connection(Way way)
    {
        await using RedisNode node = await RedisNode.StartAsync(way);
        node.First.Status = node.First.Status with { FeatureLevel = Store.Commands.FeatureLevels.Latest };
        using RespClient worker = await node.ConnectAsync(), child = await node.ConnectAsync();
        node.First.WriteLimits = At(percent: 106);
        Assert.StartsWith("-OOM", await child.AskAsync("RPUSH", "queue:mail", "job"), StringComparison.Ordinal);
        await worker.AskLinesAsync(["MULTI", "BRPOP queue:mail 1", "EXEC"]);
        Assert.Equal(":1", await child.AskAsync("RPUSH", "queue:mail", "job"));
    }

    /// <summary>This shard takes no sample, so each group counts as big.</summary>
    private static BatchLimits At(int percent) => new(new(LimitKind.Data, percent << 20, 100 << 20, 25 << 20));
}
