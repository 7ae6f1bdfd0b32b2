using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Server.Tests.Access;
using Gache.Tests;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>A client that reads slowly gets no values after its right has ended (P13).</summary>
[StartsFirst]
public sealed class SlowReaderRightsTests
{
    private static readonly AccessUser OfA = new() { Read = ["a"u8.ToArray()], Write = ["a"u8.ToArray()] };

    [Theory]
    [InlineData("GET a", 100_000)] // sent in pieces
    [InlineData("GET a", 30_000)]
    [InlineData("GETRANGE a 0 -1", 100_000)]
    public async Task Its_next_values_are_refused(string line, int bytes)
    {
        await using TestNode node = await SecuredNode.StartAsync(("app", OfA));
        using var server = new PipedServer(node);
        await using PipedClient client = server.Connect();
        await client.SendAsync(RespClient.Encode("AUTH", SecuredNode.TokenOf("app")));
        await client.SendAsync(RespClient.Encode("SET", "a", new string('x', bytes)));
        Assert.Equal("+OK", await client.ReadAsync());
        Assert.Equal("+OK", await client.ReadAsync());

        byte[] command = RespClient.Encode(line.Split(' '));
        await client.SendAsync(Enumerable.Repeat(command, 20).SelectMany(static one => one).ToArray());
        Assert.Equal($"${bytes}", await client.ReadAsync());
        await SecuredNode.StoreAsync(node, SecuredNode.With(("root", new AccessUser { Roles = Rights.Admin })));
        var replies = new List<string>();
        while (replies.Count < 19) replies.Add(await client.ReadAsync());
        Assert.InRange(replies.Count(reply => reply[0] == '$'), 0, 1 + (2 * 64 * 1024 / bytes)); // those that had been written before
        Assert.StartsWith("-NOAUTH", replies[^1], StringComparison.Ordinal);
    }

    /// <summary>The server sends earlier replies while a command is running. Afterwards it waits until the client has read them.</summary>
    [Theory]
    [InlineData("GET a", "-NOAUTH")]
    [InlineData("GETEX a", "-NOAUTH")]
    [InlineData("KEYS a*", "-NOAUTH")]
    [InlineData("GETDEL a", "-ERR outcome unknown")] // it was carried out
    [InlineData("SET a x GET", "-ERR outcome unknown")]
    [InlineData("EXPIRE a 100 NX", ":1")] // tells no value
    public async Task A_value_is_refused_that_waited_for_earlier_replies(string line, string expected)
    {
        await using TestNode node = await SecuredNode.StartAsync(("app", OfA));
        node.Shard.LooksAtKeys = true;
        using var server = new PipedServer(node);
        await using PipedClient client = server.Connect(unread: 2);
        await client.SendAsync(RespClient.Encode("AUTH", SecuredNode.TokenOf("app")));
        Assert.Equal("+OK", await client.ReadAsync());
        await client.SendAsync(RespClient.Encode("SET", "a", "value"));
        Assert.Equal("+OK", await client.ReadAsync());

        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Shard.GateOf = key => key is "a" or "" ? gate.Task : null;
        node.Shard.WriteGate = gate.Task;
        await client.SendAsync((byte[])[.. RespClient.Encode("PING"), .. RespClient.Encode(line.Split(' '))]);
        // Sends the first reply. The server may continue on another thread, so the second command may not have begun.
        for (int looks = 0; looks < 1_000 && !client.Connection.Poll(0, 0); looks++) await Task.Delay(1, TestContext.Current.CancellationToken);
        int waits = client.Connection.Waits;
        gate.SetResult();
        for (int looks = 0; looks < 500 && client.Connection.Waits == waits; looks++) await Task.Delay(10, TestContext.Current.CancellationToken);
        Assert.NotEqual(waits, client.Connection.Waits);
        await SecuredNode.StoreAsync(node, SecuredNode.With(("root", new AccessUser { Roles = Rights.Admin })));
        Assert.Equal("+PONG", await client.ReadAsync());
        Assert.StartsWith(expected, await client.ReadAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Plain_reads_are_refused_that_waited_for_the_replica()
    {
        await using TestNode node = await SecuredNode.StartAsync(("app", OfA));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", await client.AskAsync("AUTH", SecuredNode.TokenOf("app")));
        Assert.Equal("OK", await client.AskAsync("SET", "a", "value"));

        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var round = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Shard.GateOf = key => key == "a" && reached.TrySetResult() ? round.Task : null;
        Task<string[]> replies = client.AskLinesAsync("GET a", "GET a");
        await reached.Task;
        await SecuredNode.StoreAsync(node, SecuredNode.With(("root", new AccessUser { Roles = Rights.Admin })));
        round.SetResult();
        Assert.All(await replies, static reply => Assert.StartsWith("-NOAUTH", reply, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("GETDEL a")]
    [InlineData("GETSET a x")]
    [InlineData("GETEX a EX 100")]
    public async Task A_value_is_refused_whose_command_waited_for_its_write(string line)
    {
        await using TestNode node = await SecuredNode.StartAsync(("app", OfA));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", await client.AskAsync("AUTH", SecuredNode.TokenOf("app")));
        Assert.Equal("OK", await client.AskAsync("SET", "a", "value"));

        var writing = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Shard.WriteGate = writing.Task;
        int waiting = node.Shard.Waiting;
        Task<string> reply = client.AskLineAsync(line);
        for (int looks = 0; looks < 2_000 && node.Shard.Waiting == waiting; looks++) await Task.Delay(5, TestContext.Current.CancellationToken);
        node.Shard.WriteGate = null;
        await SecuredNode.StoreAsync(node, SecuredNode.With(("root", new AccessUser { Roles = Rights.Admin })));
        writing.SetResult();
        Assert.StartsWith("-ERR outcome unknown", await reply, StringComparison.Ordinal);
    }
}
