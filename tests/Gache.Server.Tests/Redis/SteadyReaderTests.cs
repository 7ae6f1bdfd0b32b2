using System.Diagnostics;
using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Primitives;
using Gache.Tests;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Large replies for a client that reads slowly, but steadily (P10).</summary>
public sealed class SteadyReaderTests
{
    private static readonly string Part = new('x', 100_000);

    private static readonly string Pings = string.Concat(Enumerable.Repeat("PING\r\n", 20_000));

    /// <summary>QUIT may wait behind the replies that its client does not read.</summary>
    [Theory]
    [InlineData("GET k\r\n", false)]
    [InlineData("GET k\r\nECHO quit\r\n", false)]
    [InlineData("GET k\r\n*2\r\n$3\r\nGET\r\n$4\r\nquit\r\n", false)]
    [InlineData("GET k\r\nquit\n", true)]
    [InlineData("GET k\r\n*1\r\n$4\r\nQUIT\r\n", true)]
    public async Task Time_ends_only_a_client_that_has_sent_QUIT(string commands, bool isCutOff)
    {
        using var log = new KeptLog();
        await using TestNode node = await TestNode.StartAsync(log: log);
        using var server = new PipedServer(node);
        await using PipedClient client = server.Connect();
        await client.SendAsync(RespClient.Encode("SET", "k", Part + Part));
        Assert.Equal("+OK", await client.ReadAsync());

        // The connection reserves memory for these commands after it has looked for QUIT.
        await client.SendAsync(RespClient.Encode("GET", "k"));
        await Polling.UntilAsync(() => client.Connection.WaitsForClient);
        await client.SendAsync(Encoding.ASCII.GetBytes(Pings + commands));
        await Polling.UntilAsync(() => server.Listener.Unread.Taken > 0);
        client.Connection.Poll(0, stalledIfWaitingSince: long.MaxValue);
        Assert.Equal(isCutOff, client.IsCutOff);
        Assert.Equal(isCutOff, log.Of(562).Any(static line => line.Contains("QUIT", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task QUIT_is_found_at_the_end_of_a_long_pipeline_that_arrives_at_once()
    {
        await using TestNode node = await TestNode.StartAsync();
        using var server = new PipedServer(node);
        await using PipedClient client = server.Connect();
        await client.SendAsync(Encoding.ASCII.GetBytes($"{Pings}{Pings}QUIT\r\n"));
        await Polling.UntilAsync(() =>
        {
            client.Connection.Poll(0, stalledIfWaitingSince: long.MaxValue);
            return client.IsCutOff;
        });
    }

    [Fact]
    public async Task A_client_that_reads_nothing_gives_way_to_the_pipeline_of_another()
    {
        await using TestNode node = await TestNode.StartAsync();
        using var server = new PipedServer(node);
        await using PipedClient stuck = server.Connect(), other = server.Connect();
        await stuck.SendAsync(RespClient.Encode("SET", "k", Part + Part));
        Assert.Equal("+OK", await stuck.ReadAsync());
        await stuck.SendAsync(RespClient.Encode("GET", "k"));
        await Polling.UntilAsync(() => stuck.Connection.WaitsForClient);
        await stuck.SendAsync(Encoding.ASCII.GetBytes(Pings));
        await Polling.UntilAsync(() => server.Listener.Unread.Taken > 0);
        server.Listener.Unread.LimitBytes = server.Listener.Unread.Taken;
        await other.SendAsync(RespClient.Encode("GET", "k"));
        await Polling.UntilAsync(() => other.Connection.WaitsForClient);
        await other.SendAsync(Encoding.ASCII.GetBytes(Pings));
        await Polling.UntilAsync(() => stuck.IsCutOff || other.IsCutOff);
        Assert.True(stuck.IsCutOff);
    }

    [Fact]
    public Task Small_values_that_wait_behind_a_large_one_count_for_the_budget() =>
        StallMeter.RoundAsync(Store.Effects.CommandLimits.StepTime / 4, static async () =>
    {
        const int Keys = 3_000, Bytes = 1_500;
        await using TestNode node = await TestNode.StartAsync(settings => settings with { RedisTimeout = TimeSpan.FromMinutes(1) });
        using var server = new PipedServer(node);
        await using PipedClient client = server.Connect();
        await client.SendAsync((byte[])[.. RespClient.Encode("SET", "large", string.Concat(Enumerable.Repeat(Part, 5))), .. RespClient.Encode("SET", "small", new string('x', Bytes))]);
        Assert.Equal("+OK", await client.ReadAsync());
        Assert.Equal("+OK", await client.ReadAsync());

        var clock = Stopwatch.StartNew();
        await client.SendAsync((byte[])[.. RespClient.Encode("GET", "large"), .. RespClient.Encode(["MGET", .. Enumerable.Repeat("small", Keys)])]);
        long taken = server.Server.Answers.Taken;
        if (taken is < Keys * Bytes or > 2 * Keys * Bytes)
            TimeLimitException.ThrowIfLonger(clock.Elapsed, Store.Effects.CommandLimits.StepTime / 4); // a slow read goes another way
        Assert.InRange(taken, Keys * Bytes, 2 * Keys * Bytes);
        Assert.Equal("$500000", await client.ReadAsync());
        Assert.Equal($"*{Keys}", await client.ReadAsync());
        for (int i = 0; i < Keys; i++) Assert.Equal($"${Bytes}", await client.ReadAsync());
        await client.SendAsync(RespClient.Encode("PING"));
        Assert.Equal("+PONG", await client.ReadAsync());
        Assert.Equal(0, server.Server.Answers.Taken);
    });

    /// <summary>The node reads fewer values at once then.</summary>
    [Fact]
    public async Task Small_values_are_read_although_others_use_all_memory()
    {
        const int Gets = 300;
        await using TestNode node = await TestNode.StartAsync(settings => settings with { RedisTimeout = TimeSpan.FromMinutes(1) });
        using var server = new PipedServer(node);
        await using PipedClient client = server.Connect();
        await client.SendAsync(RespClient.Encode("SET", "small", new string('x', 1_500)));
        Assert.Equal("+OK", await client.ReadAsync());
        server.Server.Answers.Take(MemoryBudgets.Replies.MaxBytes);
        await client.SendAsync(Enumerable.Repeat(RespClient.Encode("GET", "small"), Gets).SelectMany(static one => one).ToArray());
        for (int i = 0; i < Gets; i++) Assert.Equal("$1500", await client.ReadAsync());
        await client.SendAsync(Enumerable.Repeat(RespClient.Encode("GETEX", "small"), Gets).SelectMany(static one => one).ToArray());
        for (int i = 0; i < Gets; i++) Assert.Equal("$1500", await client.ReadAsync());
        await client.SendAsync(RespClient.Encode(["MGET", .. Enumerable.Repeat("small", Gets)]));
        await server.UntilAReplyWaitsAsync();
        server.Server.Answers.Return(MemoryBudgets.Replies.MaxBytes);
        Assert.Equal($"*{Gets}", await client.ReadAsync());
    }
}
