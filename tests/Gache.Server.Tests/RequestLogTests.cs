using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Replication;
using Gache.Server.Http.Requests;
using Gache.Server.Metrics;
using Gache.Server.Tests.Access;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>
/// Checks the lines about requests. There are none unless they are turned on or a request is slow. They never contain a value, a query, or
/// more of a key than allowed.
/// </summary>
/// <remarks>These tests run alone in the process, because they read a metric and all nodes of a process share their meter's name.</remarks>
[Collection(nameof(AloneInTheProcess))]
public sealed class RequestLogTests : IDisposable
{
    private readonly Lines log = new();
    private long now = 1_000_000;
    private long looks; // the number of times that the clock was read

    public void Dispose() => log.Dispose();

    [Fact]
    public async Task A_flush_and_a_deletion_by_prefix_leave_a_line_with_user_and_count()
    {
        using var log = new Lines();
        await using TestNode node = await TestNode.StartRealAsync(settings => PasswordTests.WithPassword(settings, false), log);
        node.Login = PasswordTests.Basic("default", PasswordTests.Secret);
        using RespClient redis = await RespClient.OpenAsync(node.EndPoint);
        await redis.AskAsync("AUTH", Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(PasswordTests.Secret)));

        await redis.AskLinesAsync("MSET t:1 v t:2 v other v", "FLUSHDB", "SELECT 2", "MSET a v b v", "SADD set a b c", "FLUSHDB");
        await node.AskAsync("DELETE", "/keys?prefix=t:&dry-run=true");
        await node.AskAsync("DELETE", "/keys?prefix=t:");

        Assert.Collection(
            log.Of(443),
            line => Assert.Matches(@"^FLUSHDB of database 2 removed 3 keys, for default from 127.0.0.1:\d+$", line),
            line => Assert.Matches(@"^DELETE /keys of the prefix sha256:\w+ removed 2 keys, for default from 127.0.0.1$", line));
    }

    [Fact]
    public async Task Without_options_a_request_in_time_is_not_logged_at_all()
    {
        await using TestNode node = await StartAsync(settings => settings);
        await node.AskAsync("POST", "/key/a", body: "v");
        await node.AskAsync("GET", "/key/a");
        Assert.Empty(log.Of(403, 404));
    }

    [Fact]
    public async Task An_upload_that_is_cut_off_is_logged_neither_as_a_success_nor_as_a_fault_of_the_node()
    {
        await using (TestNode node = await StartAsync(settings => settings with { IsAccessLogged = true }))
        {
            for (int sent = 1; sent <= 20; sent++)
            {
                using RawConnection client = await node.ConnectAsync();
                await client.SendAsync("POST /key/cut HTTP/1.1\r\nHost: localhost\r\nContent-Length: 30\r\n\r\nabc");
                client.CloseSending();
                await log.UntilAsync(sent, 403);
            }
        }

        Assert.All(log.Of(403), line => Assert.Matches(" (400|499) ", line));
        Assert.DoesNotContain(log.All, line => line.Contains("abnormally", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_access_log_has_a_line_a_request_with_its_status_and_neither_query_key_nor_value()
    {
        await using TestNode node = await StartAsync(settings => settings with { IsAccessLogged = true });
        await node.AskAsync("POST", "/key/secret?ttl=30s", body: "value");
        await log.UntilAsync(1, 403); // the line comes after the answer, perhaps even after that of the next answer on another connection
        await node.AskAsync("GET", "/key/secret");
        await log.UntilAsync(2, 403);
        await node.AskAsync("GET", "/key/%2");
        await log.UntilAsync(3, 403);
        await node.AskAsync("GET", "/livez");
        string[] lines = await log.UntilAsync(4, 403);

        string hash = lines[0].Split(' ')[1];
        Assert.Matches("^/key/sha256:[0-9a-f]{16}$", hash);
        Assert.Equal([$"POST {hash} 200 0 ms", $"GET {hash} 200 0 ms", "GET /key/malformed 400 0 ms", "GET /livez 200 0 ms"], lines);
    }

    [Theory]
    [InlineData("none", "/key/a", "/key/*")]
    [InlineData("prefix", "/key/a%20b", "/key/a%20b")]
    [InlineData("prefix", "/key/0123456789012345678901234567890123456789", "/key/01234567890123456789012345678901...")]
    [InlineData("hash", "/nothing%0d%0a?prefix=secret", "/nothing%0d%0a")]
    [InlineData("hash", "/key/", "/key/malformed")]
    public void A_log_line_shows_only_the_allowed_part_of_a_key(string keys, string target, string name) =>
        Assert.Equal(name, RequestName.Of(target, Enum.Parse<LoggedKeys>(keys, ignoreCase: true)));

    [Fact]
    public void The_hash_is_that_of_the_decoded_key() =>
        Assert.Equal(RequestName.Of("/key/a%62", LoggedKeys.Hash), RequestName.Of("http://x/key/ab?level=stale", LoggedKeys.Hash));

    [Fact]
    public async Task A_slow_request_is_counted_and_logged_with_its_slowest_stage()
    {
        await using TestNode node = await StartAsync(settings => settings with { SlowRequest = TimeSpan.FromMilliseconds(500) });
        Sync(node, milliseconds: 600);
        await SlowAsync(node, "POST", "/key/secret", milliseconds: 700);

        string line = Assert.Single(await log.UntilAsync(1, 404));
        Assert.Matches("^slow: POST /key/sha256:[0-9a-f]{16} took 700 ms and was answered 200; slowest stage: fsync, 600 ms$", line);
        Assert.Contains("gache_http_slow_requests_total{otel_scope_name=\"gache\"} 1", (await node.AskAsync("GET", "/metrics")).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("replicate", "replicate")]
    [InlineData("apply", "apply")]
    [InlineData("queue", "queue")]
    [InlineData("", "confirm")] // a read of which no stage of a write was slow
    public async Task The_named_stage_is_the_one_that_took_long(string slow, string named)
    {
        await using TestNode node = await StartAsync(settings => settings with { SlowRequest = TimeSpan.FromMilliseconds(500) });
        StageTimes stages = node.Shard.Stages!;
        long to = Soon();
        long from = to - TimeProvider.System.TimestampFrequency;
        if (slow == "replicate") stages.Replicate.Add(from, to);
        if (slow == "apply") stages.Apply.Add(from, to);
        if (slow == "queue") stages.Queue.Add(from, to);
        await SlowAsync(node, "GET", "/key/a", milliseconds: 1_200);
        Assert.Contains($"slowest stage: {named}, ", Assert.Single(await log.UntilAsync(1, 404)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_flood_of_slow_requests_is_a_few_lines_a_second_and_the_rest_is_counted()
    {
        await using TestNode node = await StartAsync(settings => settings with { SlowRequest = TimeSpan.FromMilliseconds(500) });
        for (int n = 0; n < RequestTimer.MaxSlowLinesASecond + 3; n++)
            await SlowAsync(node, "GET", "/key/a", milliseconds: 600, goBack: true);
        Assert.Equal(RequestTimer.MaxSlowLinesASecond, (await log.UntilAsync(RequestTimer.MaxSlowLinesASecond, 404)).Length);

        await SlowAsync(node, "GET", "/key/a", milliseconds: 5_000);
        Assert.EndsWith(
            "; 3 other slow requests are not shown",
            (await log.UntilAsync(RequestTimer.MaxSlowLinesASecond + 1, 404))[^1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(20, 0)]
    [InlineData(31, 1)]
    public void The_time_of_a_requested_wait_does_not_make_a_request_slow(int seconds, int lines)
    {
        var settings = new ApiSettings { AdvertisedApi = "a:1", SlowRequest = TimeSpan.FromMilliseconds(500) };
        var requests = new RequestLog(new RequestTimer(settings, () => { }, () => now), new HttpCounters(), () => null, log, () => null);
        var context = new DefaultHttpContext();
        context.Features.Get<IHttpRequestFeature>()!.RawTarget = "/key/a?wait=30s";
        WaitTime.Begin(context, TimeSpan.FromSeconds(30), isForwarded: false);
        requests.Ended(context, now - seconds * 1_000_000L);
        Assert.Equal(lines, log.Of(404).Length);
    }

    [Theory]
    [InlineData("/readyz", 503, 0)]
    [InlineData("/readyz", 200, 1)]
    [InlineData("/key/a", 503, 1)]
    public void A_slow_probe_of_a_node_that_is_not_ready_causes_no_warning(string target, int status, int lines)
    {
        var settings = new ApiSettings { AdvertisedApi = "a:1", SlowRequest = TimeSpan.FromMilliseconds(500) };
        var requests = new RequestLog(new RequestTimer(settings, () => { }, () => now), new HttpCounters(), () => null, log, () => null);
        var context = new DefaultHttpContext { Response = { StatusCode = status } };
        context.Features.Get<IHttpRequestFeature>()!.RawTarget = target;
        requests.Ended(context, now - 1_000_000);
        Assert.Equal(lines, log.Of(404).Length);
    }

    [Fact]
    public async Task Zero_turns_the_log_of_slow_requests_off()
    {
        await using TestNode node = await StartAsync(settings => settings with { SlowRequest = TimeSpan.Zero });
        await SlowAsync(node, "GET", "/key/a", milliseconds: 60_000);
        Assert.Empty(log.Of(404));
    }

    [Fact]
    public async Task A_slow_page_is_not_blamed_on_a_stage_of_writes()
    {
        await using TestNode node = await StartAsync(settings => settings with { SlowRequest = TimeSpan.FromMilliseconds(500) });
        Sync(node, milliseconds: 600);
        var context = new DefaultHttpContext();
        context.Features.Get<IHttpRequestFeature>()!.RawTarget = "/cluster";
        Assert.Equal("other", RequestLog.StageOf(context, node.Shard, TimeSpan.FromSeconds(1), TimeProvider.System).Name);
        context.Features.Get<IHttpRequestFeature>()!.RawTarget = "/batch";
        Assert.Equal("fsync", RequestLog.StageOf(context, node.Shard, TimeSpan.FromSeconds(1), TimeProvider.System).Name);
    }

    private Task<TestNode> StartAsync(Func<ApiSettings, ApiSettings> change) => TestNode.StartAsync(change, log: log, microseconds: () =>
    {
        Interlocked.Increment(ref looks);
        return Interlocked.Read(ref now);
    });

    /// <summary>Sends a request and answers it after this much time of the test's clock.</summary>
    private async Task SlowAsync(TestNode node, string method, string target, long milliseconds, bool goBack = false)
    {
        var gate = new TaskCompletionSource();
        node.Shard.Gate = gate.Task;
        int before = node.Shard.Waiting;
        long looksBefore = Interlocked.Read(ref looks);
        Task<RawAnswer> answer = node.AskAsync(method, target);
        while (node.Shard.Waiting == before) await Task.Yield();
        long began = Interlocked.Read(ref now);
        Interlocked.Add(ref now, milliseconds * 1_000);
        gate.SetResult();
        await answer;
        node.Shard.Gate = null;
        // A request is logged after its answer. The clock is read at its start and its end, and once more for the line of a slow request.
        long looksAfter = looksBefore + (goBack ? 3 : 2);
        while (Interlocked.Read(ref looks) < looksAfter) await Task.Yield();
        await node.AskAsync("GET", "/livez");
        while (Interlocked.Read(ref looks) < looksAfter + 2) await Task.Yield(); // or the next call would count the last look of this request
        if (goBack) Interlocked.Exchange(ref now, began);
    }

    /// <summary>Returns a time at which a stage may end, so that it counts for the next request even if that is late.</summary>
    private static long Soon() => TimeProvider.System.GetTimestamp() + (30 * TimeProvider.System.TimestampFrequency);

    private static void Sync(TestNode node, long milliseconds)
    {
        long to = Soon();
        node.Shard.LogCounters!.Syncs.Add(to - TimeProvider.System.TimestampFrequency * milliseconds / 1_000, to);
    }

    private sealed class Lines() : KeptLog(LogLevel.Information)
    {
        /// <summary>Waits for lines, because a line is written after the answer was sent.</summary>
        public async Task<string[]> UntilAsync(int count, int ofEvent)
        {
            while (Of(ofEvent).Length < count) await Task.Delay(1, TestContext.Current.CancellationToken); // polls; the lines end the wait
            return Of(ofEvent);
        }
    }
}
