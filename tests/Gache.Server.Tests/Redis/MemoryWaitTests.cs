using System.Globalization;
using Gache.EndToEnd.Harness;
using Gache.Node.Commands.FlowControl;
using Gache.Primitives;
using Gache.Tests;
using Xunit;
using static Gache.Server.Tests.Polling;

namespace Gache.Server.Tests.Redis;

/// <summary>P10, P19: commands and replies that find no memory wait for it.</summary>
public sealed class MemoryWaitTests
{
    private static readonly string Value = new('x', 1_000_000);
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(1.5);

    /// <summary>An <c>MSET</c> shows its size only value by value, so all that hold memory need more.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task More_large_commands_than_the_budget_holds_all_run(int values)
    {
        await using TestNode node = await TestNode.StartAsync(TestNode.WithMemory(12));
        using var server = new PipedServer(node);
        byte[] command = RespClient.Encode(["MSET", .. Enumerable.Range(0, values).SelectMany(static i => (string[])[$"{{t}}{i}", Value])]);
        PipedClient[] clients = [.. Enumerable.Range(0, 24).Select(_ => server.Connect())];
        foreach (PipedClient client in clients) await client.SendAsync(command.AsMemory(0, 20_000));
        ByteBudget budget = server.Listener.Arriving.Budget;
        Assert.False(server.Listener.Arriving.IsEmpty);
        Assert.InRange(budget.Taken, budget.LimitBytes - Value.Length, budget.LimitBytes + (2 * Value.Length));

        foreach (PipedClient client in clients) await client.SendAsync(command.AsMemory(20_000));
        foreach (PipedClient client in clients) Assert.Equal("+OK", await client.ReadAsync());
        await UntilAsync(() => budget.Taken == 0);
        foreach (PipedClient client in clients) await client.DisposeAsync();
    }

    [Fact]
    public async Task A_command_with_many_arguments_waits_for_the_memory_to_run()
    {
        await using TestNode node = await TestNode.StartAsync();
        using var server = new PipedServer(node);
        await using PipedClient client = server.Connect();
        using var other = new BudgetShare(server.Server.Running);
        Assert.True(server.Listener.Running.TryTake(other, server.Server.Running.LimitBytes + 1));
        await client.SendAsync(RespClient.Encode(["DEL", .. Enumerable.Repeat("k", 500)]));
        await UntilAsync(() => !server.Listener.Running.IsEmpty);
        server.Listener.Running.Release(other);
        Assert.Equal(":0", await client.ReadAsync());
    }

    [Fact]
    public async Task A_large_command_does_not_wait_for_memory_that_is_never_freed()
    {
        await using TestNode node = await TestNode.StartAsync();
        using var server = new PipedServer(node);
        await using PipedClient client = server.Connect();
        server.Listener.Arriving.Budget.Take(server.Listener.Arriving.Budget.LimitBytes);
        await client.SendAsync(RespClient.Encode("SET", "k", Value));
        Assert.Equal("+OK", await client.ReadAsync());
    }

    /// <summary>A close arrives only with the last bytes of such an upload. Its client may have written a newer value by then.</summary>
    [Fact]
    public Task Uploads_whose_clients_have_left_during_a_long_wait_do_not_run() => StallMeter.RoundAsync(Deadline / 2, async () =>
    {
        await using TestNode node = await TestNode.StartAsync(usual => TestNode.WithMemory(6)(usual) with { RedisTimeout = Deadline });
        var disk = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Shard.WriteGate = disk.Task;
        ShardGate gate = node.Host.Parts.Gates.Own;
        await using var progress = new Timer(_ => gate.NoteProgress(isWrite: true, Environment.TickCount64), null, 0, 20);
        using RespClient observer = await RespClient.OpenAsync(node.EndPoint);
        RespClient[] holders = await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => RespClient.OpenAsync(node.EndPoint)));
        Task held = Task.WhenAll(holders.Select(static async one => await one.SendAsync(RespClient.Encode("SET", "held", Value))));
        await UntilAsync(async () => await WaitingAsync() > 0);
        for (int i = 0; i < 20; i++)
        {
            using RespClient leaving = await RespClient.OpenAsync(node.EndPoint);
            await leaving.SendAsync(RespClient.Encode("SET", "old", Value[..500_000]));
            leaving.EndSending();
        }

        await UntilAsync(async () => await WaitingAsync() > 20);
        await Task.Delay(2 * Deadline, TestContext.Current.CancellationToken); // the length of the wait is what is tested
        disk.SetResult();
        await held;
        foreach (RespClient one in holders) Assert.Equal("OK", await one.ReadAsync());
        await UntilAsync(async () => (await observer.AskLineAsync("CLIENT LIST")).Count('\n') <= holders.Length + 1);
        Assert.Equal(":0", await observer.AskLineAsync("EXISTS old"));
        foreach (RespClient one in holders) one.Dispose();

        async Task<int> WaitingAsync() => int.Parse(
            (await node.AskAsync("GET", "/metrics")).Text.Split('\n')
                .First(static line => line.StartsWith("gache_redis_waiting_clients", StringComparison.Ordinal)).Split(' ')[^1],
            CultureInfo.InvariantCulture);
    });

    /// <summary>Each stalled upload that gets memory is found only after two seconds.</summary>
    [Fact]
    public async Task An_upload_does_not_wait_for_all_stalled_ones_before_it()
    {
        await using TestNode node = await TestNode.StartAsync(TestNode.WithMemory(6));
        byte[] command = RespClient.Encode("SET", "k", Value);
        RespClient[] stalled = await Task.WhenAll(Enumerable.Range(0, 90).Select(_ => RespClient.OpenAsync(node.EndPoint)));
        foreach (RespClient one in stalled) await one.SendAsync(command.AsMemory(0, 20_000));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await UntilAsync(async () => (await client.AskLineAsync("CLIENT LIST")).Split("qbuf=0 ").Length == 2);
        await client.SendAsync(command);
        Assert.Equal("OK", await client.ReadAsync());
        Assert.InRange((await client.AskLineAsync("CLIENT LIST")).Count('\n'), stalled.Length / 2, stalled.Length);
        foreach (RespClient one in stalled) one.Dispose();
    }

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    [InlineData(Way.TwoShards)]
    public async Task No_command_passes_one_that_waits_for_the_memory_of_its_reply(Way way)
    {
        await using RedisNode node = await RedisNode.StartAsync(way);
        using var server = new PipedServer(node.Node);
        await using PipedClient client = server.Connect();
        await client.SendAsync(RespClient.Encode("SET", "k", Value));
        Assert.Equal("+OK", await client.ReadAsync());
        ByteBudget answers = server.Server.Answers;
        answers.Take(answers.LimitBytes + 1);
        await client.SendAsync((byte[])[.. RespClient.Encode("GETDEL", "k"), .. RespClient.Encode("SET", "k", "later")]);
        await UntilAsync(() => node.Node.Host.Parts.Gates.All.Any(static gate => !gate.Retries.IsIdle));
        Assert.Equal(Value.Length, node.First.Stored("k"u8)!.Length);

        answers.Return(answers.LimitBytes + 1);
        Assert.Equal($"${Value.Length}", await client.ReadAsync());
        Assert.Equal("+OK", await client.ReadAsync());
        Assert.Equal("later"u8.ToArray(), node.First.Stored("k"u8));
    }

    /// <summary>Each pipeline holds replies of one shard while it needs memory for that of the other.</summary>
    [Fact]
    public async Task Pipelines_of_large_reads_over_two_shards_do_not_wait_for_each_other()
    {
        await using RedisNode node = await RedisNode.StartAsync(Way.TwoShards, TestNode.WithMemory(12));
        using RespClient writer = await node.ConnectAsync();
        Assert.Equal(("OK", "OK"), (await writer.AskAsync("SET", "a", Value), await writer.AskAsync("SET", "k", Value)));
        await Task.WhenAll(Enumerable.Range(0, 30).Select(async _ =>
        {
            using RespClient client = await node.ConnectAsync();
            string[] replies = await client.AskLinesAsync("GET a", "GET k", "GET k", "GET a", "GET k", "GET a");
            Assert.All(replies, static reply => Assert.Equal(Value.Length + 2, reply.Length));
        }));
    }

    [Fact]
    public async Task A_reply_that_waits_for_another_shard_counts()
    {
        await using RedisNode node = await RedisNode.StartAsync(Way.TwoShards);
        using var server = new PipedServer(node.Node);
        await using PipedClient client = server.Connect();
        await client.SendAsync(RespClient.Encode("SET", "k", Value));
        Assert.Equal("+OK", await client.ReadAsync());
        var silence = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Second.GateOf = _ => silence.Task;
        await client.SendAsync((byte[])[.. RespClient.Encode("STRLEN", "a"), .. RespClient.Encode("GET", "k")]);
        await UntilAsync(() => server.Server.Answers.Taken >= Value.Length);

        silence.SetResult();
        Assert.Equal((":0", $"${Value.Length}"), (await client.ReadAsync(), await client.ReadAsync()));
    }

    [Theory]
    [InlineData("COMMAND GETKEYS DEL", "*5000")]
    public async Task A_command_that_its_node_answers_waits_for_the_memory_of_its_reply(string line, string head)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using var server = new PipedServer(node);
        await using PipedClient client = server.Connect();
        server.Server.Answers.Take(server.Server.Answers.LimitBytes);
        await client.SendAsync(RespClient.Encode([.. line.Split(' '), .. Enumerable.Repeat("a key", head == "*5000" ? 5_000 : 0)]));
        await server.UntilAReplyWaitsAsync();
        server.Server.Answers.Return(server.Server.Answers.LimitBytes);
        Assert.Equal(head, await client.ReadLineAsync());
    }
}
