using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Gache.Bench.Keys;
using Gache.Bench.Load;
using Gache.Bench.Measure;
using Gache.Bench.Wire;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Bench.Tests;

/// <summary>Runs the load tool's callers against servers that behave as each test says.</summary>
public sealed class LoadTests
{
    private const int KeyCount = 100;

    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(400);

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private static Task<LoadResult> RunAsync(
        Part part, int callers, double? rate, TimeSpan? timeout, AcknowledgedKeys acknowledged, bool backsOff, TimeSpan duration, CancellationToken stop, params CannedServer[] servers)
    {
        var keys = new KeySpace(servers[0].Address, "", valueBytes: 100);
        var plan = new LoadPlan
        {
            Part = part,
            Wire = new KeyWire(keys, Verification.Content, level: null),
            Acknowledged = acknowledged,
            KeysOf = number => new SequentialKeys(number, callers, acknowledged.Count),
            Callers = callers,
            Duration = duration,
            Timeout = timeout ?? TimeSpan.FromSeconds(10),
            Rate = rate,
            BacksOff = backsOff,
        };
        return new LoadRun(plan, new Owners(servers.Select(server => server.Address))).RunAsync(null, stop);
    }

    /// <summary>Runs until a test has seen enough answers. A busy machine gives few answers in a fixed short time.</summary>
    private static async Task<LoadResult> RunUntilAsync(
        Func<bool> isEnough, Part part, int callers, TimeSpan? timeout, AcknowledgedKeys acknowledged, bool backsOff, params CannedServer[] servers)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        Task<LoadResult> run = RunAsync(part, callers, null, timeout, acknowledged, backsOff, Patience, stop.Token, servers);
        while (!isEnough() && !run.IsCompleted) await Task.Delay(10, TestContext.Current.CancellationToken); // polls for the condition
        await stop.CancelAsync();
        return await run;
    }

    private static Task<LoadResult> RunUntilAsync(Func<bool> isEnough, Part part, int callers, AcknowledgedKeys acknowledged, params CannedServer[] servers) =>
        RunUntilAsync(isEnough, part, callers, timeout: null, acknowledged, backsOff: false, servers);

    private static async Task<(string? Thread, Task<LoadResult> Run)> BeginOnASocketsThreadAsync(CannedServer server)
    {
        var answer = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        server.Before = () => answer.Task;
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPEndPoint.Parse(server.Address), TestContext.Current.CancellationToken).ConfigureAwait(false);
        await socket.SendAsync("GET /key/0 HTTP/1.1\r\n\r\n"u8.ToArray(), TestContext.Current.CancellationToken).ConfigureAwait(false);
        Task<int> received = socket.ReceiveAsync(new byte[1_000], TestContext.Current.CancellationToken).AsTask();
        Task<(string?, Task<LoadResult>)> begun = received.ContinueWith(
            _ =>
            {
                server.Before = null;
                return (Thread.CurrentThread.Name, RunUntilAsync(() => server.Asked > 1, Part.Mix(0.5), 8, new AcknowledgedKeys(KeyCount), server));
            },
            TestContext.Current.CancellationToken,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
        answer.SetResult(); // answer only now: if the answer were there already, the receive would not continue on a socket's thread
        return await begun.ConfigureAwait(false);
    }

    /// <summary>
    /// Sockets complete inline, so code that awaits one continues on the thread that carries the load. A run that starts there must not
    /// block it.
    /// </summary>
    [Fact]
    public async Task A_run_that_starts_on_a_load_thread_does_not_wait_for_itself()
    {
        await using var server = new CannedServer();
        (string? thread, Task<LoadResult> run) = await BeginOnASocketsThreadAsync(server);
        LoadResult result = await run.WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);

        Assert.Equal(".NET Sockets", thread);
        Assert.True(result is { Right: > 0, Wrong: 0 });
    }

    /// <summary>Clients should wait as they are told. Otherwise an overloaded server spends its time on refusals.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_refused_caller_that_obeys_Retry_After_rests_that_long(bool backsOff)
    {
        await using var server = new CannedServer { Instead = (_, _) => CannedServer.Answer("429 Too Many Requests", fields: "Retry-After: 60\r\n") };
        var clock = Stopwatch.StartNew();
        LoadResult result = await RunUntilAsync(
            () => backsOff ? server.Asked >= 4 && clock.Elapsed > Short : server.Asked > 4, Part.Mix(0), 4, timeout: null, new AcknowledgedKeys(KeyCount), backsOff, server);

        Assert.Equal((result.Refused, result.Refused), (server.Asked, result.Refusals.TotalCount));
        if (backsOff) Assert.Equal(4, result.Refused);
        else Assert.True(result.Refused > 4);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(16)]
    public async Task Values_are_read_back_and_every_answer_is_counted(int callers)
    {
        await using var server = new CannedServer { Piece = callers == 1 ? 17 : int.MaxValue };
        LoadResult result = await RunUntilAsync(() => server.Asked > 5 * KeyCount, Part.Mix(0.5), callers, new AcknowledgedKeys(KeyCount), server);

        Assert.Equal((0, 0, 0), (result.Wrong, result.Refused, result.Unanswered));
        Assert.Equal(server.Asked, result.Right);
        Assert.Equal(result.Right, result.Reads.TotalCount + result.Writes.TotalCount);
        Assert.True(result.Reads.TotalCount > 10 && result.Writes.TotalCount > 10, $"{result}");
        Assert.Equal(result.Right, result.Samples.Sum(sample => sample.Right));
    }

    [Fact]
    public async Task A_value_that_is_not_what_was_set_is_wrong_and_shown()
    {
        await using var server = new CannedServer();
        int lies = 0;
        server.Instead = (method, key) =>
        {
            if (method != "GET" || key != "/key/13") return null;
            Interlocked.Increment(ref lies);
            return CannedServer.Answer("200 OK", new string('x', 100));
        };
        var acknowledged = new AcknowledgedKeys(KeyCount);
        await RunUntilAsync(() => acknowledged.HasAll, Part.Set, 1, acknowledged, server);
        LoadResult result = await RunUntilAsync(() => Volatile.Read(ref lies) > 0, Part.Mix(0.5), 4, acknowledged, server);

        Assert.True(result.Wrong > 0);
        Assert.Contains("GET of key 13: 200, the value has the expected 100 bytes, but different content", result.WrongReasons);
    }

    [Fact]
    public async Task A_missing_key_is_an_error_only_if_the_run_had_set_it()
    {
        await using var server = new CannedServer();
        var acknowledged = new AcknowledgedKeys(KeyCount);
        Assert.True(await RunUntilAsync(() => server.Asked > 0, Part.Get, 1, acknowledged, server) is { Wrong: 0, Missing: > 0 } unknown && unknown.Missing == unknown.Right);

        await RunUntilAsync(() => acknowledged.HasAll, Part.Set, 1, acknowledged, server);
        Assert.True(acknowledged.HasAll);
        server.Instead = (method, _) => method == "GET" ? CannedServer.Answer("404 Not Found") : null;
        int asked = server.Asked;
        Assert.True(await RunUntilAsync(() => server.Asked > asked, Part.Get, 1, acknowledged, server) is { Wrong: > 0, Missing: 0, Right: 0 });
    }

    [Fact]
    public async Task The_first_request_for_a_slot_is_redirected_and_later_ones_go_to_its_owner()
    {
        await using var owner = new CannedServer();
        await using var other = new CannedServer();
        other.Instead = (_, key) => CannedServer.MovedTo(owner.Address, key);
        const int keys = 5;
        LoadResult result = await RunUntilAsync(() => owner.Asked > 10 * keys, Part.Mix(0.5), 1, new AcknowledgedKeys(keys), other);

        Assert.Equal(0, result.Wrong);
        Assert.Equal(other.Asked, result.Redirected);
        Assert.InRange(result.Redirected, 1, keys); // at most one redirect for each key's slot
        Assert.Equal(owner.Asked, result.Right);
        Assert.True(result.Right > 2 * keys, $"{result}");
    }

    [Fact]
    public async Task A_redirect_without_end_is_wrong_and_ends()
    {
        await using var one = new CannedServer();
        await using var two = new CannedServer();
        one.Instead = (_, key) => CannedServer.MovedTo(two.Address, key);
        two.Instead = (_, key) => CannedServer.MovedTo(one.Address, key);
        LoadResult result = await RunUntilAsync(() => two.Asked > 0, Part.Set, 1, new AcknowledgedKeys(KeyCount), one, two);

        Assert.Equal(0, result.Right);
        Assert.True(result.Wrong > 0);
        Assert.StartsWith("too many redirects", result.WrongReasons[0], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_refusal_is_counted_as_one_and_its_caller_rests()
    {
        await using var server = new CannedServer { Instead = (_, _) => CannedServer.Answer("503 Service Unavailable", "{\"code\":\"no-leader\"}") };
        LoadResult result = await RunUntilAsync(() => server.Asked > 10, Part.ParallelSet, 2, new AcknowledgedKeys(KeyCount), server);

        Assert.Equal((0, 0, 0), (result.Right, result.Wrong, result.Unanswered));
        Assert.InRange(result.Refused, 10, 2 * (1 + (result.Elapsed.TotalMilliseconds / 10)));
        Assert.Contains("no-leader", result.Failures[0], StringComparison.Ordinal);
        Assert.True(result.LongestWriteGap >= result.Elapsed - TimeSpan.FromMilliseconds(2), $"{result}");
    }

    [Fact]
    public async Task After_a_closed_connection_the_caller_uses_another_server_and_counts_no_write_as_acknowledged()
    {
        await using var good = new CannedServer();
        await using var bad = new CannedServer { Instead = (_, _) => "" };
        var acknowledged = new AcknowledgedKeys(KeyCount);
        LoadResult result = await RunUntilAsync(() => bad.Asked > 0 && good.Asked > KeyCount, Part.Mix(0.5), 2, acknowledged, bad, good);

        Assert.Equal(0, result.Wrong);
        Assert.InRange(result.Unanswered, 1, bad.Asked);
        Assert.True(result.Right > 10, $"{result}");
    }

    [Fact]
    public async Task A_request_without_an_answer_ends_at_its_timeout()
    {
        var never = new TaskCompletionSource();
        await using var server = new CannedServer { Before = () => never.Task };
        var timeout = TimeSpan.FromMilliseconds(150);
        LoadResult result = await RunUntilAsync(() => server.Asked > 2, Part.Set, 1, timeout, new AcknowledgedKeys(KeyCount), backsOff: false, server);
        never.SetResult();

        Assert.Equal(0, result.Right);
        Assert.InRange(result.Unanswered, 2, 1 + (result.Elapsed / timeout));
    }

    /// <summary>
    /// This is why the open loop exists. A closed loop sends nothing while the server stalls, so only one request looks slow.
    /// </summary>
    [Fact]
    public async Task In_the_open_loop_a_stall_adds_to_the_latency_of_all_requests_that_were_due()
    {
        const int stall = 200;
        const int rate = 500;
        int asked = 0;
        await using var server = new CannedServer
        {
            Before = () => Interlocked.Increment(ref asked) == rate / 10 ? Task.Delay(stall, TestContext.Current.CancellationToken) : Task.CompletedTask,
        };
        LoadResult open = await RunAsync(Part.Set, 1, rate, null, new AcknowledgedKeys(KeyCount), backsOff: false, Short, TestContext.Current.CancellationToken, server);

        Assert.Equal(rate * Short.TotalSeconds, open.Right + open.NotSent);
        // The first request waited for the whole stall, and later ones for less and less. So half of the requests of the stall waited for
        // at least half of it. A busy machine may not have sent some of them by the end; the result then says so.
        double slow = Enumerable.Range(1, 1_000).Count(i => Latencies.At(open.All, i / 10.0).TotalMilliseconds > stall / 2.0) / 1_000.0 * open.Right;
        Assert.True(slow + open.NotSent >= rate * (stall / 2_000.0) * 0.8, $"only {slow} of {open.Right} were slow, {open.NotSent} were not sent");
    }

    [Fact]
    public void An_owner_that_fails_is_forgotten_and_servers_are_bounded()
    {
        var owners = new Owners(["127.0.0.1:1", "127.0.0.1:2"]);
        Assert.False(owners.KnowsAny);
        Endpoint third = owners.Learn(5, "127.0.0.1:3")!;
        owners.Learn(6, "127.0.0.1:2");
        owners.Learn(Slot.Count - 1, "127.0.0.1:3");
        Assert.Equal((third, third, 1), (owners.Of(5), owners.Of(Slot.Count - 1), owners.Of(6)!.Number));

        owners.Forget(third);
        Assert.Null(owners.Of(5));
        Assert.Null(owners.Of(Slot.Count - 1));
        Assert.NotNull(owners.Of(6));

        for (int port = 100; port < 100 + (2 * Owners.MaxEndpoints); port++) owners.Learn(7, $"127.0.0.1:{port}");
        Assert.Equal(Owners.MaxEndpoints, owners.All.Count);
        Assert.Null(owners.Learn(8, "127.0.0.1:9999"));
        Assert.Null(owners.Learn(8, "nowhere.invalid:1"));
    }
}
