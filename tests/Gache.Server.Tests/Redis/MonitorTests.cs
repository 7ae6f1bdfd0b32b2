using System.Text;
using System.Text.RegularExpressions;
using Gache.Commands;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Server.Tests.Access;
using Gache.Store;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>MONITOR: its lines, its rights (P13) and its bounds (P10).</summary>
public sealed partial class MonitorTests
{
    [Fact]
    public async Task A_monitor_sees_the_commands_of_all_nodes_although_one_is_silent()
    {
        await using PeerNodes nodes = await PeerNodes.StartAsync();
        using RespClient monitor = await nodes.ConnectAsync(0), here = await nodes.ConnectAsync(0), there = await nodes.ConnectAsync(1);
        nodes.IsDeadOneSilent = true;
        Assert.Equal("OK", await monitor.AskAsync("MONITOR"));
        await there.AskAsync("SET", "a", "\"\\\r\n\u0001\u00ff");
        Assert.EndsWith(@"] ""SET"" ""a"" ""\""\\\r\n\x01\xff""", await monitor.ReadAsync(), StringComparison.Ordinal);
        Assert.Contains(" flags=O ", await here.AskLineAsync("CLIENT LIST"), StringComparison.Ordinal);
        await here.AskLineAsync("GET a");
        await ExpectAsync(monitor, "0 GET a");
        Assert.Equal("RESET", await monitor.AskAsync("RESET"));
        Assert.Contains(" flags=N ", await monitor.AskLineAsync("CLIENT INFO"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Commands_of_scripts_and_transactions_are_shown_once_and_only_if_they_have_run()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient monitor = await RespClient.OpenAsync(node.EndPoint), client = await RespClient.OpenAsync(node.EndPoint);
        await monitor.AskAsync("MONITOR");
        const string RunsTwice = "redis.call('incr','n') local t = os.clock() while os.clock() - t < 0.15 do end";
        await client.AskLineAsync("SELECT 2");
        await client.AskAsync("EVAL", RunsTwice, "0");
        await ExpectAsync(monitor, "2 SELECT 2", $"2 EVAL {RunsTwice} 0", "2 lua incr n");
        await client.AskLinesAsync("MULTI", "INCR a", "EXEC", "WATCH a", "DEL a", "MULTI", "INCR b", "EXEC");
        await ExpectAsync(monitor, "2 MULTI", "2 INCR a", "2 EXEC", "2 WATCH a", "2 DEL a", "2 MULTI", "2 EXEC");
    }

    [Fact]
    public async Task A_call_is_shown_although_its_script_is_missing_or_wrong()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient monitor = await RespClient.OpenAsync(node.EndPoint), client = await RespClient.OpenAsync(node.EndPoint);
        await monitor.AskAsync("MONITOR");
        string missing = $"EVALSHA {new string('0', 40)} 0";
        string[] lines = [missing, "MULTI", missing, "INCR a", "EXEC", "FCALL missing 0", "EVAL ( 0", "ECHO end"];
        await client.AskLinesAsync(lines);
        await ExpectAsync(monitor, [.. lines.Select(line => $"0 {line}")]);
    }

    [Fact]
    public async Task A_monitor_needs_all_keys_all_the_time_and_sees_no_secret()
    {
        await using TestNode node = await SecuredNode.StartRealAsync(
            ("root", new AccessUser { Roles = Rights.Admin }), ("some", new AccessUser { Roles = Rights.Observe, Read = [[(byte)'a']] }));
        using RespClient monitor = await RespClient.OpenAsync(node.EndPoint), client = await RespClient.OpenAsync(node.EndPoint);
        (string root, string some) = (SecuredNode.TokenOf("root"), SecuredNode.TokenOf("some"));
        Assert.StartsWith("-NOPERM MONITOR", (await monitor.AskLinesAsync($"AUTH {some}", "MONITOR"))[1], StringComparison.Ordinal);
        Assert.Equal(["OK", "\"root\"", "OK"], await monitor.AskLinesAsync($"AUTH {root}", "ACL WHOAMI", "MONITOR"));
        await client.AskLinesAsync(
            "AUTH 2", $"HELLO 2 AUTH root {root}", "AUHT secret", "ACL SETUSER a >secret", "CONFIG SET requirepass secret", "PING");
        await ExpectAsync(monitor, "0 AUTH (redacted)", "0 HELLO 2 (redacted) (redacted) (redacted)", "0 PING");
        Assert.Equal("OK", await monitor.AskAsync("AUTH", some));
        Assert.True(await monitor.IsClosedAsync());
    }

    [Fact]
    public async Task A_monitor_that_falls_behind_is_disconnected()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient monitor = await RespClient.OpenAsync(node.EndPoint), client = await RespClient.OpenAsync(node.EndPoint);
        await monitor.SendAsync("MONITOR\nBLPOP go 0\n"u8.ToArray()); // it takes no lines while it is blocked
        Assert.Equal("OK", await monitor.ReadAsync());
        RespArgs large = RespArgs.Of(new byte[20_000].AsMemory());
        for (int i = 0; i < 1_100; i++) node.Host.Parts.Commands.Monitor.Add(0, "test", large);
        await client.AskLineAsync("RPUSH go 1");
        await monitor.ReadAsync();
        Assert.True(await monitor.IsClosedAsync());
    }

    [Fact]
    public async Task The_feed_of_a_busy_node_is_on_before_the_monitor_gets_its_reply()
    {
        var clock = new HastyClock();
        await using TestNode node = await TestNode.StartAsync(settings => settings with { Time = clock });
        using var server = new PipedServer(node);
        MonitorFeed feed = node.Host.Parts.Commands.Monitor;
        server.Server.AllNodes.ReplyLaterTo(NodeQuestion.ReadMonitor, async position =>
        {
            await Task.Delay(100, TestContext.Current.CancellationToken); // longer than any timeout of that clock
            return feed.Read(Scope.Ordinary, position.Span, clock);
        });

        await using PipedClient monitor = server.Connect();
        Assert.Equal(("+OK", true), (await monitor.AskAsync("MONITOR"), feed.IsOn));
    }

    [Fact]
    public async Task A_slow_monitor_keeps_the_feed_on_until_its_lines_are_overwritten()
    {
        var clock = new HastyClock();
        using var log = new KeptLog();
        await using TestNode node = await TestNode.StartAsync(settings => settings with { Time = clock }, log: log);
        using var server = new PipedServer(node);
        await using PipedClient monitor = server.Connect();
        await monitor.SendAsync(RespClient.Encode("MONITOR"));
        Assert.Equal("+OK", await monitor.ReadAsync());
        MonitorFeed feed = node.Host.Parts.Commands.Monitor;
        RespArgs large = RespArgs.Of(new byte[20_000].AsMemory());
        for (int i = 0; i < 20; i++) feed.Add(0, "test", large);
        await Polling.UntilAsync(() => monitor.Connection.WaitsForClient);

        int reads = 0;
        server.Server.AllNodes.ReplyTo(NodeQuestion.ReadMonitor, position =>
        {
            ReadOnlyMemory<byte> page = feed.Read(Scope.Ordinary, position.Span, clock);
            Interlocked.Increment(ref reads);
            return page;
        });
        for (int passed = 1; passed <= 6; passed++)
        {
            clock.Now += MonitorFeed.Lease / 2;
            await Polling.UntilAsync(() => Volatile.Read(ref reads) >= passed || monitor.IsCutOff);
        }

        Assert.Equal((false, true), (monitor.IsCutOff, feed.IsOn));
        for (int i = 0; i < 1_100; i++) feed.Add(0, "test", large);
        clock.Now += MonitorFeed.Lease / 2;
        await Polling.UntilAsync(() => monitor.IsCutOff);
        Assert.Contains("MONITOR", Assert.Single(log.Of(562)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_feed_gives_each_line_once_and_ends_without_readers()
    {
        (var memory, var clock) = (new ByteBudget(1 << 20), new HastyClock());
        var feed = new MonitorFeed(memory);
        ReadOnlyMemory<byte> page = feed.Read(Scope.Ordinary, [], clock);
        for (int added = 0, seen = 0; added < 1_000;)
        {
            for (int i = 0; i < 100; i++) feed.Add(0, $"{added++}", RespArgs.Of(new byte[250].AsMemory()));
            while ((page = feed.Read(Scope.Ordinary, page.Span, clock)).Length > MonitorPosition.Bytes)
            {
                foreach (string line in Encoding.ASCII.GetString(page.Span[MonitorPosition.Bytes..^2]).Split("\r\n"))
                    Assert.Equal($"+0000000000.000000 [0 {seen++}] \"{string.Concat(Enumerable.Repeat(@"\x00", 250))}\"", line);
            }

            Assert.Equal(added, seen);
        }

        clock.Now = MonitorFeed.Lease;
        await Polling.UntilAsync(() => !feed.IsOn && memory.Taken == 0);
    }

    private static async Task ExpectAsync(RespClient monitor, params string[] lines)
    {
        foreach (string line in lines) Assert.Equal(line, Decoration().Replace(await monitor.ReadAsync(), ""));
    }

    [GeneratedRegex(@"^\d{10}\.\d{6} \[| 127\.0\.0\.1:\d+|[\]""]")]
    private static partial Regex Decoration();

    /// <summary>Its time stands until the test moves it, and its timers fire at once.</summary>
    private sealed class HastyClock : TimeProvider
    {
        public TimeSpan Now { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Now.Ticks;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch + Now;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, TimeSpan.FromMilliseconds(1), period);
    }
}
