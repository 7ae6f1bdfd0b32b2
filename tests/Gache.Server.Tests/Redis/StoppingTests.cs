using Gache.Cluster.Tests.Calls;
using Gache.EndToEnd.Harness;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Server.Resp;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>When and in which order a node that stops closes its Redis connections. The node's clock moves only by the test.</summary>
public sealed class StoppingTests
{
    private readonly ManualTime time = new();

    [Fact]
    public async Task A_connection_closes_in_the_pause_after_its_commands_and_an_idle_one_last()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { Time = time });
        using RespClient busy = await OpenAsync(node), idle = await OpenAsync(node), late = await OpenAsync(node);
        Task stopping = await BeginStopAsync(node, connections: 3);

        Assert.Equal("OK", await busy.AskAsync("MULTI"));
        time.Advance(PendingClose.Pause); // no pause, because a transaction is open
        Assert.Equal("[]", await busy.AskAsync("EXEC"));
        time.Advance(PendingClose.Pause);
        Assert.True(await busy.IsClosedAsync());

        Assert.Equal("PONG", await late.AskAsync("PING"));
        await FinishAsync(stopping);
        Assert.True(await idle.IsClosedAsync());
    }

    [Fact]
    public async Task A_worker_gets_no_further_job_while_its_other_connection_still_works()
    {
        await using TestNode node = await TestNode.StartRealAsync(settings => settings with { Time = time });
        using RespClient waiting = await OpenAsync(node), other = await OpenAsync(node);
        await other.AskLineAsync("LPUSH jobs mail");
        Task stopping = await BeginStopAsync(node, connections: 2);

        await waiting.SendAsync(RespClient.Encode("BRPOP", "jobs", "0"));

        Assert.True(await waiting.IsClosedAsync());
        Assert.Equal(":1", await other.AskLineAsync("LLEN jobs"));
        await FinishAsync(stopping);
    }

    /// <summary>StackExchange.Redis breaks its connection if it has a write for a read-only replica, and then connects anew.</summary>
    [Fact]
    public async Task Clients_of_the_Sentinel_see_a_replica_that_takes_writes_also_on_a_new_connection()
    {
        int port = Ports.Free();
        var sentinel = new SentinelOptions(port, "jobs", new HostPort("node1.test", port));
        await using TestNode node =
            await TestNode.StartAsync(settings => settings with { Time = time, Sentinel = sentinel, RedisMode = RedisMode.Standalone });
        using RespClient ofSentinel = await RespClient.OpenAsync(port);
        await ofSentinel.AskAsync("PING");
        node.Shard.Status = node.Shard.Status with { Leader = new NodeId(99), LeaderApi = "node2.test:8002" };

        Task stopping = node.Host.StopAsync(TimeSpan.FromMinutes(1));

        using RespClient client = await OpenAsync(node);
        Assert.Contains("role:slave", await client.AskLineAsync("INFO replication"), StringComparison.Ordinal);
        Assert.Equal("[\"replica-read-only\" \"no\"]", await client.AskLineAsync("CONFIG GET replica-read-only"));
        await FinishAsync(stopping);
    }

    private static async Task<RespClient> OpenAsync(TestNode node)
    {
        RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("PONG", await client.AskAsync("PING"));
        return client;
    }

    /// <summary>Returns the stop once it has a timer for each connection, and one for the subscriptions.</summary>
    private async Task<Task> BeginStopAsync(TestNode node, int connections)
    {
        int before = CountTimers();
        Task stopping = node.Host.StopAsync(TimeSpan.FromMinutes(1));
        await Polling.UntilAsync(() => CountTimers() >= before + connections + 1);
        return stopping;

        int CountTimers() => time.TimersDueIn(PendingClose.LongestWait);
    }

    private async Task FinishAsync(Task stopping)
    {
        await Polling.UntilAsync(() =>
        {
            time.Advance(PendingClose.LongestWait);
            return stopping.IsCompleted;
        });
        await stopping;
    }
}
