using Gache.EndToEnd.Harness;
using Xunit;
using static Gache.Server.Tests.Polling;

namespace Gache.Server.Tests.Redis;

/// <summary>Which client is disconnected when large commands of others find no memory (P10).</summary>
public sealed class LargeCommandTests
{
    private const int Half = 200 * 1024;

    private static readonly byte[] Large = RespClient.Encode("RPUSH", "l", new string('x', 2 * Half));

    /// <summary>The client would send its command again, and it would count twice.</summary>
    [Fact]
    public async Task A_client_whose_command_waits_for_the_disk_is_not_slow()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { RedisTimeout = TimeSpan.FromMinutes(1) });
        using var server = new PipedServer(node);
        await using PipedClient client = server.Connect();
        await using PipedClient slow = server.Connect();
        var disk = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Shard.WriteGate = disk.Task;
        await client.SendAsync(Large.AsMemory(0, Half));
        await client.SendAsync(Large.AsMemory(Half));
        await slow.SendAsync(Large.AsMemory(0, Half));

        try
        {
            await MakeRoomAsync(server);
            await UntilAsync(() => slow.IsCutOff || client.IsCutOff);
            Assert.False(client.IsCutOff);
        }
        finally
        {
            disk.SetResult();
        }

        Assert.Equal(":1", await client.ReadAsync());
    }

    [Fact]
    public async Task A_client_that_sends_one_large_command_after_another_is_not_slow()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { RedisTimeout = TimeSpan.FromMinutes(1) });
        using var server = new PipedServer(node);
        await using PipedClient client = server.Connect();
        await using PipedClient slow = server.Connect();
        await client.SendAsync(Large.AsMemory(0, Half));
        await slow.SendAsync(Large.AsMemory(0, Half));
        await client.SendAsync((byte[])[.. Large[Half..], .. Large[..Half]]); // the end of the first one, and the beginning of the next
        Assert.Equal(":1", await client.ReadAsync());

        await MakeRoomAsync(server);
        await UntilAsync(() => slow.IsCutOff || client.IsCutOff);
        Assert.False(client.IsCutOff);
        await client.SendAsync(Large.AsMemory(Half));
        Assert.Equal(":2", await client.ReadAsync());
    }

    /// <summary>Its commands have arrived, but their memory is free only after it has read the replies.</summary>
    [Fact]
    public async Task A_client_that_does_not_read_its_replies_is_slow()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { RedisTimeout = TimeSpan.FromMinutes(1) });
        using var server = new PipedServer(node);
        await using PipedClient client = server.Connect();
        await client.SendAsync(Large.AsMemory(0, Half));
        await client.SendAsync((byte[])[.. Large[Half..], .. RespClient.Encode("LRANGE", "l", "0", "-1")]);
        await MakeRoomAsync(server);
        await UntilAsync(() => client.IsCutOff);
    }

    /// <summary>Makes room as a client does that finds none, until some other client is slow.</summary>
    private static Task MakeRoomAsync(PipedServer server) =>
        UntilAsync(() => server.Listener.Clients.MakeRoom(server.Listener.Arriving.Budget));
}
