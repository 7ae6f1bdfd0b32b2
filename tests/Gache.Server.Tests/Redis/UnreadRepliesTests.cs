using Gache.EndToEnd.Harness;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Clients that send a whole pipeline before they read a reply. Their commands take a bounded amount of memory (P10).</summary>
public sealed class UnreadRepliesTests
{
    private const int Commands = 3_000; // more bytes than the buffers of both sockets hold, in each direction

    private static readonly string Text = new('x', 8_000);

    [Fact]
    public async Task A_long_pipeline_is_answered_in_order()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await SendAsync(client, Commands);
        for (int i = 0; i < Commands; i++) Assert.Equal($"\"{i}{Text}\"", await client.ReadAsync());
        Assert.Equal("PONG", await client.AskAsync("PING"));
    }

    [Fact]
    public async Task A_pipeline_that_is_too_long_ends_its_connection()
    {
        await using TestNode node = await TestNode.StartRealAsync(TestNode.WithMemory(128));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await Assert.ThrowsAsync<IOException>(() => SendAsync(client, 2 * node.Host.Settings.MaxCommandBytes / Text.Length));
    }

    [Fact]
    public async Task The_commands_count_for_a_budget_until_they_are_answered()
    {
        await using TestNode node = await TestNode.StartAsync();
        using var server = new PipedServer(node);
        await using PipedClient client = server.Connect();
        for (int i = 0; i < 300; i++) await client.SendAsync(RespClient.Encode("ECHO", Text));
        for (int looks = 0; looks < 2_000 && server.Listener.Unread.Taken == 0; looks++)
            await Task.Delay(5, TestContext.Current.CancellationToken);

        Assert.InRange(server.Listener.Unread.Taken, 100 * Text.Length, 300 * Text.Length);
        Assert.Equal(0, server.Server.Queued.Taken); // the transactions of other clients need it
        for (int i = 0; i < 300; i++) await client.ReadAsync();
        Assert.Equal(0, server.Listener.Unread.Taken);
    }

    private static async Task SendAsync(RespClient client, int commands)
    {
        for (int i = 0; i < commands; i++)
            await client.SendAsync(RespClient.Encode("ECHO", i + Text)).WaitAsync(TimeSpan.FromSeconds(30),
                TestContext.Current.CancellationToken);
    }
}
