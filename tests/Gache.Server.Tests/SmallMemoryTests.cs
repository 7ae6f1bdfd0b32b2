using Gache.Primitives;
using Gache.Server.Hosting;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>P10: a node with the least memory serves the largest values, and refuses what does not fit.</summary>
public sealed class SmallMemoryTests
{
    private static readonly MemoryPlan Plan = MemoryPlan.Of(MemoryPlan.LeastLimitBytes, null, 1 << 20, usesTls: false, 20 << 20);
    private static readonly string Largest = new('v', 1 << 20);

    private readonly ByteBudget memory = new(Plan.RequestBytes);

    [Fact]
    public async Task The_largest_value_is_written_and_read()
    {
        await using TestNode node = await StartAsync();
        Assert.Equal(200, (await node.AskAsync("POST", "/key/a", body: Largest)).Status);
        Assert.Equal(Largest, (await node.AskAsync("GET", "/key/a")).Text);
        string batch = (await node.AskAsync("POST", "/batch", body: """{"op":"get","key":"a"}""")).Text;
        Assert.Contains(Largest, batch, StringComparison.Ordinal);
        Assert.StartsWith("+OK", await RedisAsync(node, "SET", "b", Largest), StringComparison.Ordinal);
        Assert.Equal(Largest, (await node.AskAsync("GET", "/key/b")).Text);
    }

    [Fact]
    public async Task Large_requests_of_all_kinds_share_the_memory_and_small_ones_still_pass()
    {
        await using TestNode node = await StartAsync();
        memory.Take(Plan.RequestBytes);

        // One Redis client at a time may overdraw the memory for its command.
        Assert.StartsWith("+OK", await RedisAsync(node, "SET", "a", Largest), StringComparison.Ordinal);
        Assert.StartsWith(":1", await RedisAsync(node, ["DEL", .. Enumerable.Repeat("a", 500)]), StringComparison.Ordinal);
        Assert.Equal(429, (await node.AskAsync("POST", "/key/a", body: Largest[..100_000])).Status);
        Assert.StartsWith("+OK", await RedisAsync(node, "SET", "a", "small"), StringComparison.Ordinal);
        Assert.Equal(200, (await node.AskAsync("POST", "/batch", body: """{"op":"set","key":"a","value":"small"}""")).Status);

        memory.Return(Plan.RequestBytes);
        Assert.Equal(200, (await node.AskAsync("POST", "/key/a", body: Largest[..100_000])).Status);
    }

    [Fact]
    public async Task The_copies_of_many_small_values_are_reserved_before_they_are_made()
    {
        const int Keys = 200; // they fit into the first buffer of a connection, so they run together
        await using TestNode node = await StartAsync();
        long whileReading = 0;
        node.Shard.GateOf = _ =>
        {
            whileReading = memory.Taken;
            return null;
        };
        using RawConnection connection = await node.ConnectAsync();
        await connection.SendAsync($"{string.Concat(Enumerable.Repeat("*2\r\n$3\r\nGET\r\n$1\r\na\r\n", Keys))}QUIT\r\n");
        Assert.Equal((Keys * "$-1\r\n".Length) + "+OK\r\n".Length, (await connection.ReadToEndAsync()).Length);
        Assert.InRange(whileReading, Keys * 2048, Plan.RequestBytes);
        Assert.Equal(0, memory.Taken);
    }

    [Fact]
    public async Task A_command_that_can_never_fit_is_told_the_limit()
    {
        await using TestNode node = await StartAsync();
        string reply = await RedisAsync(node, "SET", "a", new string('v', node.Host.Settings.MaxRequestBytes));
        Assert.StartsWith($"-ERR a command can have at most {node.Host.Settings.MaxRequestBytes} bytes", reply, StringComparison.Ordinal);
    }

    private static async Task<string> RedisAsync(TestNode node, params string[] words)
    {
        using RawConnection connection = await node.ConnectAsync();
        await connection.SendAsync($"*{words.Length}\r\n{string.Concat(words.Select(word => $"${word.Length}\r\n{word}\r\n"))}QUIT\r\n");
        return System.Text.Encoding.ASCII.GetString(await connection.ReadToEndAsync());
    }

    private Task<TestNode> StartAsync() =>
        TestNode.StartAsync(settings => settings with { Memory = memory, BufferBytes = Plan.BufferBytes });
}
