using System.Diagnostics;
using Gache.EndToEnd.Harness;
using Gache.Node.Clients;
using Gache.Tests;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Large replies for a client that reads slowly, but steadily (P10).</summary>
public sealed class SteadyReaderTests
{
    private const int Parts = 20;

    private static readonly string Part = new('x', 100_000);

    /// <summary>The node disconnects clients that have read nothing for a minute. Over a slow line a large reply takes longer than that.</summary>
    [Theory]
    [InlineData("HGETALL h", 2 * Parts)]
    [InlineData("MGET k k k k k k k k k k k k k k k k k k k k", Parts)]
    public async Task It_is_not_disconnected_while_it_reads(string line, int items)
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { MaxValueBytes = 4 * 1024 * 1024 });
        using var server = new PipedServer(node);
        await using PipedClient client = server.Connect();
        await client.SendAsync(RespClient.Encode("SET", "k", Part));
        Assert.Equal("+OK", await client.ReadAsync());
        await client.SendAsync(RespClient.Encode(["HSET", "h", .. Enumerable.Range(0, Parts).SelectMany(static i => new[] { $"{i}", Part })]));
        Assert.Equal($":{Parts}", await client.ReadAsync());

        await client.SendAsync(RespClient.Encode(line.Split(' ')));
        Assert.Equal($"*{items}", await client.ReadAsync());
        long began = Environment.TickCount64, before = began;
        while (before == began) before = Environment.TickCount64;
        for (int i = 0; i < items / 2; i++) await client.ReadAsync();
        client.Connection.Poll(0, before);
        Assert.False(client.IsCutOff);
        for (int i = items / 2; i < items; i++) await client.ReadAsync();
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
        server.Server.Answers.Take(BodyLimits.MaxRedisBytesOfAll);
        await client.SendAsync(Enumerable.Repeat(RespClient.Encode("GET", "small"), Gets).SelectMany(static one => one).ToArray());
        for (int i = 0; i < Gets; i++) Assert.Equal("$1500", await client.ReadAsync());
        await client.SendAsync(Enumerable.Repeat(RespClient.Encode("GETEX", "small"), Gets).SelectMany(static one => one).ToArray());
        for (int i = 0; i < Gets; i++) Assert.Equal("$1500", await client.ReadAsync());
        await client.SendAsync(RespClient.Encode(["MGET", .. Enumerable.Repeat("small", Gets)]));
        Assert.StartsWith("-TRYAGAIN", await client.ReadAsync(), StringComparison.Ordinal);
    }
}
