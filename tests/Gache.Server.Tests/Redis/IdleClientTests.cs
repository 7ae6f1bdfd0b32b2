using Gache.EndToEnd.Harness;
using Gache.Primitives;
using Xunit;
using static Gache.Server.Tests.Polling;

namespace Gache.Server.Tests.Redis;

/// <summary>P10, P19: a client that is blocked or idle holds no memory that another one waits for.</summary>
public sealed class IdleClientTests
{
    private static readonly string Value = new('x', 1_000_000);
    private static readonly byte[] Pop = RespClient.Encode("BLPOP", "jobs", "0");

    [Theory]
    [InlineData("a large value")]
    [InlineData("many commands")]
    [InlineData("many keys")]
    public async Task Blocked_workers_keep_no_share_for_what_they_have_sent(string sent)
    {
        await using TestNode node = await TestNode.StartRealAsync(TestNode.WithMemory(12));
        using var server = new PipedServer(node);
        (byte[] pipeline, int writes) = sent switch
        {
            "a large value" => ([.. RespClient.Encode("SET", "result", Value), .. Pop], 1),
            "many commands" => ([.. Repeat(RespClient.Encode("SET", "result", "1"), 400), .. Pop], 400),
            _ => (RespClient.Encode(["BLPOP", "jobs", .. Enumerable.Range(0, 1_000).Select(static i => $"q{i}"), "0"]), 0),
        };
        PipedClient[] workers = [.. Enumerable.Range(0, 12).Select(_ => server.Connect())];
        foreach (PipedClient worker in workers) await worker.SendAsync((byte[])[.. pipeline, .. "ECHO next\r\nPI"u8]);
        foreach (PipedClient worker in workers) await BlockedAsync(worker);
        await UntilAsync(() => server.Listener.Arriving.Budget.Taken + server.Server.Running.Taken + server.Listener.Unread.Taken == 0);

        await PushAsync(server, workers.Length);
        foreach (PipedClient worker in workers)
        {
            for (int i = 0; i < writes; i++) Assert.Equal("+OK", await worker.ReadAsync());
            await worker.SendAsync("NG\r\n"u8.ToArray());
            await ReadJobAsync(worker);
            Assert.Equal(("$4", "+PONG"), (await worker.ReadAsync(), await worker.ReadAsync()));
            await worker.DisposeAsync();
        }
    }

    [Fact]
    public async Task Commands_behind_a_blocked_one_count_for_their_own_budget_until_they_have_run()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using var server = new PipedServer(node);
        await using PipedClient worker = server.Connect();
        await worker.SendAsync((byte[])[.. Pop, .. RespClient.Encode("SET", "result", Value), .. Pop, .. "STRLEN result\r\n"u8]);
        await UntilAsync(() => server.Listener.Unread.Taken > Value.Length / 2);
        await UntilAsync(() => server.Listener.Arriving.Budget.Taken == 0);

        await PushAsync(server, jobs: 1);
        await ReadJobAsync(worker);
        Assert.Equal("+OK", await worker.ReadAsync());
        await UntilAsync(() => server.Listener.Unread.Taken == 0);

        await PushAsync(server, jobs: 1);
        await ReadJobAsync(worker);
        Assert.Equal($":{Value.Length}", await worker.ReadAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_blocked_client_is_cut_off_for_the_memory_that_it_still_holds(bool hasMemoryToWait)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using var server = new PipedServer(node);
        if (!hasMemoryToWait) server.Listener.Unread.LimitBytes = 0;
        using RespClient other = await RespClient.OpenAsync(node.EndPoint);
        await using PipedClient worker = server.ConnectClosable();
        await worker.SendAsync((byte[])[.. Pop, .. RespClient.Encode("SET", "result", Value)]);
        await BlockedAsync(worker);

        ByteBudget held = hasMemoryToWait ? server.Listener.Unread : server.Listener.Arriving.Budget;
        await UntilAsync(() => server.Listener.Clients.MakeRoom(held));
        Assert.True(worker.IsCutOff);
        await UntilAsync(() => held.Taken == 0);
        Assert.Equal(":0", await other.AskLineAsync("EXISTS result"));
    }

    [Theory]
    [InlineData("SET", "+QUEUED")]
    [InlineData("WATCH", "+OK")]
    public async Task Only_a_large_idle_transaction_gives_its_memory_to_another(string command, string reply)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using var server = new PipedServer(node);
        await using PipedClient idle = server.ConnectClosable(), small = server.ConnectClosable(), other = server.Connect();
        await OpenAsync(small, keys: 1);
        await OpenAsync(idle, keys: 60);
        ByteBudget queued = server.Server.Queued;
        queued.Take(queued.LimitBytes - queued.Taken);

        await Task.Delay(Hosting.Clients.SlowClients.LongestStandstill * 1.1, TestContext.Current.CancellationToken); // the idle time
        await OpenAsync(other, keys: 1);
        Assert.Equal((true, false), (idle.IsCutOff, small.IsCutOff));

        async Task OpenAsync(PipedClient client, int keys)
        {
            if (command == "SET") await client.SendAsync("MULTI\r\n"u8.ToArray());
            if (command == "SET") Assert.Equal("+OK", await client.ReadAsync());
            for (int i = 0; i < keys; i++)
            {
                await client.SendAsync(RespClient.Encode(command, $"{{t}}{i}{Value[..20_000]}", "{t}"));
                Assert.Equal(reply, await client.ReadAsync());
            }
        }
    }

    private static IEnumerable<byte> Repeat(byte[] command, int count) => Enumerable.Repeat(command, count).SelectMany(static one => one);

    private static Task BlockedAsync(PipedClient client) => UntilAsync(() => client.Connection.Session.Blocked is not null);

    private static async Task PushAsync(PipedServer server, int jobs)
    {
        await using PipedClient producer = server.Connect();
        await producer.SendAsync(RespClient.Encode(["RPUSH", "jobs", .. Enumerable.Repeat("job", jobs)]));
        Assert.Equal($":{jobs}", await producer.ReadAsync());
    }

    private static async Task ReadJobAsync(PipedClient worker) =>
        Assert.Equal(("*2", "$4", "$3"), (await worker.ReadAsync(), await worker.ReadAsync(), await worker.ReadAsync()));
}
