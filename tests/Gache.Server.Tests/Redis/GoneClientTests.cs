using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Gache.Commands;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Commands.Blocked;
using Gache.Primitives.Keys;
using Gache.Replication;
using Gache.Server.Tests.Access;
using Gache.Server.Tls;
using Gache.Tests;
using Xunit;
using static Gache.Server.Tests.Polling;

namespace Gache.Server.Tests.Redis;

/// <summary>Clients that leave without reading their replies. The commands that have arrived still run, in their order (P14).</summary>
public sealed class GoneClientTests
{
    private readonly TaskCompletionSource disk = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Socket socket = null!;

    /// <summary>The longer pipelines exceed the connection's buffer, so the kernel has most of them when a send fails.</summary>
    [Theory]
    [InlineData(Way.Leader, 1, "INCR n")]
    [InlineData(Way.Leader, 1_500, "INCR n")]
    [InlineData(Way.Leader, 500, "MULTI;INCR n;EXEC")]
    [InlineData(Way.Leader, 500, "GET n;PING;EVAL return(redis.call('INCR','n')) 0")]
    [InlineData(Way.Follower, 1_500, "INCR n")]
    [InlineData(Way.Follower, 300, "WATCH n;GET n;MULTI;INCR n;EXEC")]
    public async Task Commands_that_arrived_before_a_reset_run(Way way, int times, string lines)
    {
        await using RedisNode node = await RedisNode.StartAsync(way, static settings => settings with { BufferBytes = 4_096 });
        using RespClient client = await ConnectAsync(node.Node), observer = await node.ConnectAsync();
        await HoldAsync(client, node.First);
        await SendAndResetAsync(client, [.. Enumerable.Repeat(lines.Split(';'), times).SelectMany(static all => all)]);
        await UntilAloneAsync(observer);
        Assert.Equal($"\"{times}\"", await observer.AskLineAsync("GET n"));
    }

    [Fact]
    public Task Commands_that_arrived_over_TLS_before_a_reset_run() =>
        StallMeter.ExchangeAsync(ApiTls.HandshakeTimeout, async () =>
    {
        var keys = new ClusterKeys(SecuredNode.Key);
        var security = new ApiSecurity(keys, new ServerCertificates(keys, ["node1.test"], TimeProvider.System), false);
        await using TestNode node = await TestNode.StartAsync(security: security);
        await SecuredNode.StoreAsync(node, SecuredNode.With(("root", new AccessUser { Roles = Rights.Admin, Write = [[]], Read = [[]] })));
        using RespClient client = await ConnectAsync(node, isEncrypted: true), observer = await RespClient.OpenAsync(node.EndPoint);
        foreach (RespClient one in new[] { client, observer }) Assert.Equal("OK", await one.AskAsync("AUTH", SecuredNode.TokenOf("root")));
        await HoldAsync(client, node.Shard);
        await SendAndResetAsync(client, [.. Enumerable.Repeat("INCR n", 1_500)]);
        await UntilAloneAsync(observer);
        Assert.Equal("\"1500\"", await observer.AskLineAsync("GET n"));
    });

    [Fact]
    public async Task Commands_that_wait_behind_unread_replies_run_after_a_reset_and_the_reads_among_them_do_not()
    {
        const int Reads = 2_000;
        await using TestNode node = await TestNode.StartAsync();
        using RespClient client = await ConnectAsync(node), observer = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", await observer.AskAsync("SET", "large", new string('x', 1_000_000)));
        await client.SendAllAsync([.. Enumerable.Repeat(RespClient.Encode("GET", "large"), 32)]);
        await UntilAsync(() => socket.Available > 0);
        await SendAndResetAsync(client, [.. Enumerable.Repeat("GET large", Reads), "INCR n"]);
        await UntilAloneAsync(observer);
        Assert.Equal("\"1\"", await observer.AskLineAsync("GET n"));
        Assert.InRange(node.Shard.Reads, 1, Reads / 2);
    }

    [Fact]
    public async Task A_blocking_pop_that_arrived_before_a_reset_takes_no_item()
    {
        await using TestNode node = await TestNode.StartAsync();
        using RespClient client = await ConnectAsync(node), observer = await RespClient.OpenAsync(node.EndPoint);
        await HoldAsync(client, node.Shard);
        await SendAndResetAsync(client, ["RPUSH jobs a", "BLPOP jobs 0", "INCR n"]);
        await UntilAloneAsync(observer);
        Assert.Equal([":1", "nil"], await observer.AskLinesAsync("LLEN jobs", "GET n"));
    }

    [Fact]
    public async Task A_blocking_pop_takes_no_item_while_the_machine_of_its_client_does_not_answer()
    {
        await using TestNode node = await TestNode.StartAsync();
        using var piped = new PipedServer(node);
        using RespClient producer = await RespClient.OpenAsync(node.EndPoint);
        RespArgs args = Replies.ToArgs(RespClient.Encode("BLPOP", "jobs", "0"));
        var pop = new Invocation(CommandTable.Find("BLPOP"u8)!, args);
        CommandOperation step = new CommandOperation().Begin(TestNode.Free, pop, new CallOptions(false, 1_000, 1_000));
        int checks = 0, away = 1;
        bool IsAway() => Interlocked.Increment(ref checks) > 0 && Volatile.Read(ref away) == 1;
        BlockedCalls calls = piped.Server.Runner.Blocking;
        Task blocked = new BlockedCommand(calls, node.Shard, step, calls.Arrive(0)) { IsAway = IsAway }.RunAsync();
        await UntilAsync(() => Volatile.Read(ref checks) > 0);
        Assert.Equal(":1", await producer.AskLineAsync("RPUSH jobs a"));
        int before = Volatile.Read(ref checks);
        await UntilAsync(() => Volatile.Read(ref checks) > before + 1);
        Assert.Equal(":1", await producer.AskLineAsync("LLEN jobs"));

        Volatile.Write(ref away, 0);
        await blocked;
        Assert.Equal(":0", await producer.AskLineAsync("LLEN jobs"));
    }

    /// <summary>Each command would wait for a leader. The last one could overwrite what the client wrote minutes later.</summary>
    [Fact]
    public async Task The_commands_of_a_client_that_has_gone_end_at_an_outage()
    {
        await using TestNode node = await TestNode.StartAsync();
        node.Shard.RefusalOf = static key => key == "refused" ? new Refusal(RefusalCode.NoQuorum, "no majority") : null;
        using RespClient client = await ConnectAsync(node), observer = await RespClient.OpenAsync(node.EndPoint);
        await HoldAsync(client, node.Shard);
        await SendAndResetAsync(client, ["SET before 1", "PING", "SET refused 1", "PING", "SET after 1"]);
        await UntilAloneAsync(observer);
        Assert.Equal(["\"1\"", "nil"], await observer.AskLinesAsync("GET before", "GET after"));
    }

    /// <summary>The node's buffer is so large here that it takes all replies which the kernel does not.</summary>
    [Fact]
    public async Task A_client_that_quits_and_reads_nothing_is_listed_and_can_be_killed()
    {
        await using TestNode node = await TestNode.StartRealAsync(static settings => settings with { BufferBytes = 64 << 20 });
        using RespClient observer = await RespClient.OpenAsync(node.EndPoint), client = await ConnectAsync(node);
        Assert.Equal("OK", await observer.AskAsync("SET", "large", new string('x', 1_000_000)));
        string id = (await client.AskLineAsync("CLIENT ID"))[1..];
        await client.SendAllAsync([.. Enumerable.Repeat(RespClient.Encode("GET", "large"), 32), RespClient.Encode("QUIT")]);
        await UntilAsync(() => socket.Available > 0);
        await UntilReplyAsync(observer, $"CLIENT LIST ID {id}", "cmd=quit");
        Assert.Equal(":1", await observer.AskLineAsync($"CLIENT KILL ID {id}"));
        await UntilAloneAsync(observer);
    }

    private static Task UntilAloneAsync(RespClient observer) => UntilReplyAsync(observer, "INFO clients", "connected_clients:1\r");

    private static async Task UntilReplyAsync(RespClient observer, string line, string part)
    {
        using var late = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!(await observer.AskLineAsync(line)).Contains(part, StringComparison.Ordinal)) await Task.Delay(5, late.Token);
    }

    private Task<RespClient> ConnectAsync(TestNode node, bool isEncrypted = false) => RespClient.OpenAsync(node.EndPoint, async stream =>
    {
        socket = ((NetworkStream)stream).Socket;
        if (!isEncrypted) return stream;
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.AddRange(SecuredNode.Key.Authorities);
        var tls = new SslStream(stream);
        var options = new SslClientAuthenticationOptions { TargetHost = "node1.test", CertificateChainPolicy = policy };
        await tls.AuthenticateAsClientAsync(options);
        return tls;
    });

    /// <summary>Keeps the connection busy with a write, so that its next commands arrive together with the reset.</summary>
    private async Task HoldAsync(RespClient client, MemoryShard leader)
    {
        leader.WriteGate = disk.Task;
        await client.SendAsync(RespClient.Encode("SET", "first", "1"));
        await UntilAsync(() => leader.Waiting > 0);
    }

    private async Task SendAndResetAsync(RespClient client, string[] lines)
    {
        await client.SendAllAsync([.. lines.Select(static line => RespClient.Encode(line.Split(' ')))]);
        await UntilAsync(() => UnsentBytes() == 0); // a reset drops these
        socket.Close(timeout: 0);
        disk.SetResult();
    }

    private int UnsentBytes()
    {
        const int TcpInfo = 11, NotSentAt = 144; // struct tcp_info of Linux
        byte[] info = new byte[NotSentAt + sizeof(int)];
        if (OperatingSystem.IsLinux()) socket.GetRawSocketOption((int)ProtocolType.Tcp, TcpInfo, info);
        return BitConverter.ToInt32(info, NotSentAt);
    }
}
