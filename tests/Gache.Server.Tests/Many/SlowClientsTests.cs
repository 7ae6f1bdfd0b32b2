using System.Diagnostics;
using System.IO.Pipelines;
using System.Text;
using Gache.Server.Hosting.Clients;
using Gache.Tests;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Xunit;

namespace Gache.Server.Tests.Many;

/// <summary>Checks that clients which do not read their answers, or do not send their bodies, do not hold up others (P10).</summary>
[StartsFirst]
public sealed class SlowClientsTests
{
    private const int LargeBytes = 512 * 1024;
    private const int Large = 16; // together more than the buffers at both ends of a connection hold

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan BetweenRequests = TimeSpan.FromMilliseconds(10);

    [Fact]
    public async Task A_client_that_reads_nothing_is_cut_off_if_another_one_needs_the_memory()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { BatchBodiesBytes = 256 * 1024 });
        Assert.Equal(200, (await node.AskAsync("POST", "/key/large", body: new string('v', LargeBytes))).Status);
        using RawConnection reader = await node.ConnectAsync();
        long began = Stopwatch.GetTimestamp(); // taken before the client can stall, as this thread may continue much later
        await SendBatchAsync(reader, 250 * 1024);
        RawAnswer other = await UntilAsync(node, status => status == 429);
        AssertProblem.Is(other, 429, "overloaded", isRetryable: true);
        await UntilAsync(node, status => status == 200);
        Assert.True(Stopwatch.GetElapsedTime(began) >= SlowClients.LongestStandstill, "it was cut off too early");
        byte[] taken = await reader.ReadToEndAsync();
        Assert.True(taken.Length < Large * LargeBytes, "it was cut off in the middle of its answer");
    }

    [Fact]
    public async Task A_client_that_pauses_for_long_gets_everything_if_nobody_needs_the_memory()
    {
        await using TestNode node = await TestNode.StartAsync();
        Assert.Equal(200, (await node.AskAsync("POST", "/key/large", body: new string('v', LargeBytes))).Status);
        using RawConnection reader = await node.ConnectAsync();
        await SendBatchAsync(reader, 200 * 1024, "Connection: close\r\n");
        long began = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(began) < SlowClients.LongestStandstill * 1.2) await UntilAsync(node, status => status == 200);
        Assert.Equal(Large, Encoding.ASCII.GetString(await reader.ReadToEndAsync()).Split("\"status\":200").Length - 1);
    }

    [Fact]
    public async Task A_sender_that_stops_in_its_body_is_cut_off_if_another_one_needs_the_memory()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { BatchBodiesBytes = 256 * 1024 });
        while (true)
        {
            using RawConnection sender = await node.ConnectAsync();
            long began = Stopwatch.GetTimestamp(); // as above
            await sender.SendAsync($"POST /batch HTTP/1.1\r\nHost: localhost\r\nContent-Length: {300 * 1024}\r\n\r\n" + new string(' ', 250 * 1024));
            Task<bool> closed = sender.IsClosedAsync();
            RawAnswer other = await UntilAsync(node, status => status == 429 || closed.IsCompleted);
            if (other.Status != 429) continue; // this request had the last memory while the other body was still arriving; so that sender was refused, and no client stalls

            await UntilAsync(node, status => status == 200);
            Assert.True(Stopwatch.GetElapsedTime(began) >= SlowClients.LongestStandstill, "it was cut off too early");
            Assert.True(await closed);
            return;
        }
    }

    [Fact]
    public async Task A_client_that_does_not_read_the_answer_of_a_transaction_holds_only_its_place_and_can_lose_it()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { BatchBodiesBytes = 256 * 1024, ReadingTransactions = 1 });
        string gets = string.Join(',', Enumerable.Range(0, 3).Select(n => $"{{\"op\":\"get\",\"key\":\"{{t}}{n}\"}}"));
        for (int n = 0; n < 3; n++) Assert.Equal(200, (await node.AskAsync("POST", $"/key/%7Bt%7D{n}", body: new string('\u0001', LargeBytes))).Status);
        using RawConnection reader = await node.ConnectAsync();
        string body = $"{{\"then\":[{gets}]}}".PadRight(250 * 1024);
        long began = Stopwatch.GetTimestamp(); // as above
        await reader.SendAsync($"POST /txn HTTP/1.1\r\nHost: localhost\r\nContent-Length: {body.Length}\r\n\r\n{body}"); // its answer has 9 MiB of \\u0001
        await reader.BeginsAsync();
        Assert.Equal(200, (await node.AskAsync("POST", "/txn", body: """{"then":[{"op":"delete","key":"none"}]}""")).Status);
        AssertProblem.Is(await UntilAsync(node, status => status == 429, "/txn", ReadsNone), 429, "overloaded", isRetryable: true);
        await UntilAsync(node, status => status == 200, "/txn", ReadsNone);
        Assert.True(Stopwatch.GetElapsedTime(began) >= SlowClients.LongestStandstill, "it was cut off too early");
        Assert.True((await reader.ReadToEndAsync()).Length < 3 * 6 * LargeBytes, "it was cut off in the middle of its answer");
    }

    [Fact]
    public async Task A_client_that_does_not_read_small_answers_of_transactions_can_be_cut_off_too()
    {
        const int SmallBytes = 60 * 1024; // not above the limit for large answers
        const int Asked = 400; // more than all buffers hold, even if other answers use some of them
        await using TestNode node = await TestNode.StartAsync(settings => settings with { ReadingTransactions = 1 });
        Assert.Equal(200, (await node.AskAsync("POST", "/key/small", body: new string('\u0001', SmallBytes))).Status);
        using RawConnection reader = await node.ConnectAsync();
        const string Body = """{"then":[{"op":"get","key":"small"}]}""";
        await reader.SendAsync(string.Concat(Enumerable.Repeat($"POST /txn HTTP/1.1\r\nHost: localhost\r\nContent-Length: {Body.Length}\r\n\r\n{Body}", Asked)));
        await reader.BeginsAsync();

        // Others are refused for long. The cause is a client that has stalled, and not one whose transaction is still running.
        // It may also be cut off while this test stands still. Then others are refused no more, and only the end of its answers shows it.
        bool isRefused = false;
        long asked = Stopwatch.GetTimestamp();
        for (long began = asked; (!isRefused || Stopwatch.GetElapsedTime(began) < SlowClients.LongestStandstill / 2) && Stopwatch.GetElapsedTime(asked) < Patience;)
        {
            isRefused = (await AskAgainAsync(node, "/txn", ReadsNone)).Status == 429;
            if (!isRefused) began = Stopwatch.GetTimestamp();
        }

        await UntilAsync(node, status => status == 200, "/txn", ReadsNone);
        Assert.True((await reader.ReadToEndAsync()).Length < Asked * 6 * SmallBytes, "it was cut off in the middle of its answers");
    }

    [Fact]
    public async Task No_client_is_cut_off_for_a_budget_of_which_it_holds_nothing()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { ReadingTransactions = 1 });
        Assert.Equal(200, (await node.AskAsync("POST", "/key/large", body: new string('v', LargeBytes))).Status);
        using RawConnection reader = await node.ConnectAsync();
        await SendBatchAsync(reader, 200 * 1024, "Connection: close\r\n");
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Shard.Gate = gate.Task;
        Task<RawAnswer> carriedOut = node.AskAsync("POST", "/txn", body: ReadsNone);
        long began = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(began) < SlowClients.LongestStandstill * 1.2)
        {
            if (node.Shard.Waiting > 0) Assert.Equal(429, (await AskAgainAsync(node, "/txn", ReadsNone)).Status);
        }

        gate.SetResult();
        Assert.Equal(200, (await carriedOut).Status);
        Assert.Equal(Large, Encoding.ASCII.GetString(await reader.ReadToEndAsync()).Split("\"status\":200").Length - 1);
    }

    [Fact]
    public void Only_the_slowest_holder_of_a_full_budget_is_cut_off_one_at_a_time()
    {
        var clock = new HandClock();
        var clients = new SlowClients(clock);
        object full = new();
        Client other = Slow(new object());
        Client first = Slow(full);
        Client second = Slow(full);
        clock.Pass(SlowClients.LongestStandstill / 2);
        Client late = Slow(full);
        Assert.False(clients.MakeRoom(full));
        clock.Pass(SlowClients.LongestStandstill / 2);
        first.Bring(SlowClients.SliceBytes); // it makes progress
        second.Bring(SlowClients.SliceBytes - 1); // too little to count as progress
        for (int n = 0; n < 3; n++) Assert.True(clients.MakeRoom(full));
        Assert.Equal((0, 0, 1, 0), (other.Aborts, first.Aborts, second.Aborts, late.Aborts));
        second.End();
        Assert.False(clients.MakeRoom(full));
        clock.Pass(SlowClients.LongestStandstill);
        Assert.True(clients.MakeRoom(full));
        Assert.Equal((0, 0, 1), (other.Aborts, first.Aborts, late.Aborts));

        Client Slow(object held)
        {
            var client = new Client();
            client.Begin(clients, held);
            return client;
        }
    }

    private const string ReadsNone = """{"then":[{"op":"get","key":"none"}]}""";

    private static async Task SendBatchAsync(RawConnection reader, int bodyBytes, string header = "")
    {
        string body = string.Concat(Enumerable.Repeat("{\"op\":\"get\",\"key\":\"large\"}\n", Large)).PadRight(bodyBytes);
        await reader.SendAsync($"POST /batch HTTP/1.1\r\nHost: localhost\r\nContent-Length: {body.Length}\r\n{header}\r\n{body}");
        await reader.BeginsAsync();
    }

    private static async Task<RawAnswer> UntilAsync(TestNode node, Func<int, bool> isWanted, string target = "/batch", string body = "{\"op\":\"get\",\"key\":\"none\"}")
    {
        long began = Stopwatch.GetTimestamp();
        while (true)
        {
            RawAnswer answer = await AskAgainAsync(node, target, body);
            if (isWanted(answer.Status)) return answer;
            Assert.True(Stopwatch.GetElapsedTime(began) < Patience, $"still {answer.Status}");
        }
    }

    /// <summary>Sends one request of a loop that runs for seconds. Without a pause it would take a processor from other tests.</summary>
    private static async Task<RawAnswer> AskAgainAsync(TestNode node, string target, string body)
    {
        await Task.Delay(BetweenRequests, TestContext.Current.CancellationToken);
        return await node.AskAsync("POST", target, body: body);
    }

    /// <summary>A client whose body arrives when the test says so.</summary>
    private sealed class Client : IHttpRequestLifetimeFeature
    {
        private SlowClients.Sender? sender;
        private int brought;

        public int Aborts { get; private set; }

        public CancellationToken RequestAborted { get; set; }

        public void Abort() => Aborts++;

        public void Begin(SlowClients clients, object held)
        {
            var context = new DefaultHttpContext();
            context.Features.Set<IHttpRequestLifetimeFeature>(this);
            sender = clients.Receive(context, held);
            Bring(0);
        }

        public void Bring(int bytes) => _ = sender!.WaitAsync(new ValueTask<ReadResult>(new TaskCompletionSource<ReadResult>().Task), brought += bytes).AsTask();

        public void End()
        {
            int before = Aborts;
            sender!.Dispose();
            Aborts = before;
        }
    }
}
