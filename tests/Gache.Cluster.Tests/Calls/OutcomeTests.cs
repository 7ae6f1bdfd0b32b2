using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Gache.Cluster.Calls;
using Gache.Primitives;
using Xunit;

namespace Gache.Cluster.Tests.Calls;

/// <summary>Checks that the outcome of a call without an answer is reported truthfully (P11).</summary>
public sealed class OutcomeTests
{
    [Fact]
    public async Task Refused_connect_is_not_sent()
    {
        await using CallClient client = Calling.Client();
        using var unused = new Silent(isListening: false);
        CallResult result = await client.CallAsync(unused.Address, CallKind.Forward, new byte[3]);
        Assert.Equal(CallOutcome.NotSent, result.Outcome);
        Assert.NotEmpty(result.Detail);
    }

    [Theory]
    [InlineData("nowhere")]
    [InlineData("no such host:1")]
    public async Task Address_that_cannot_be_dialled_is_not_sent(string address)
    {
        await using CallClient client = Calling.Client();
        CallResult result = await client.CallAsync(address, CallKind.Admin, new byte[3]);
        Assert.Equal(CallOutcome.NotSent, result.Outcome);
        Assert.NotEmpty(result.Detail);
    }

    [Fact]
    public async Task A_receiver_that_sends_no_preamble_gets_no_request()
    {
        var time = new ManualTime();
        await using CallClient client = Calling.Client(time: time);
        using var silent = new Silent();
        Task<CallResult> call = client.CallAsync(silent.Address, CallKind.Forward, new byte[3], timeout: TimeSpan.FromMilliseconds(100));
        Calling.Until(() => client.Counters.Dials == 1, "it is dialled");
        time.Advance(TimeSpan.FromMilliseconds(100));
        CallResult result = await call;
        Assert.Equal(CallOutcome.NotSent, result.Outcome);
        Assert.Contains("connected", result.Detail);
    }

    [Fact]
    public async Task A_broken_connection_renews_the_others_to_its_peer_and_their_calls_go_on()
    {
        await using var port = new Port(1);
        await using CallClient client = Calling.Client();
        ConcurrentQueue<Action<ReadOnlyMemory<byte>>> answers = [];
        port.Behaviour = (_, _, _, answer) => answers.Enqueue(answer);
        Task<CallResult> earlier = client.CallAsync(port.Address, CallKind.Admin, new byte[3]);
        Calling.Until(() => answers.Count == 1, "the first call arrives");
        Task<CallResult> broken = client.CallAsync(port.Address, CallKind.Forward, new byte[3]);
        Calling.Until(() => answers.Count == 2, "the second call arrives");

        port.ResetNewest();
        Assert.Equal(CallOutcome.Unknown, (await broken).Outcome);
        Task<CallResult> later = client.CallAsync(port.Address, CallKind.Admin, new byte[3]);
        Calling.Until(() => answers.Count == 3, "the third call arrives");
        foreach (Action<ReadOnlyMemory<byte>> answer in answers) answer(new byte[1]);

        Assert.Equal((CallOutcome.Answered, CallOutcome.Answered, 3), ((await earlier).Outcome, (await later).Outcome, port.Accepted));
    }

    [Fact]
    public async Task A_call_on_a_connection_that_breaks_is_unknown_and_the_next_call_dials_again()
    {
        await using var port = new Port(1);
        await using CallClient client = Calling.Client();
        Action<Caller, CallKind, ReadOnlyMemory<byte>, Action<ReadOnlyMemory<byte>>> echo = port.Behaviour;
        port.Behaviour = (_, _, _, _) => { };
        Task<CallResult> call = client.CallAsync(port.Address, CallKind.Forward, new byte[3]);
        Calling.Until(() => port.Arrived.Count == 1, "it arrives");
        port.Behaviour = echo;
        port.Kill();

        CallResult result = await call;
        Assert.Equal(CallOutcome.Unknown, result.Outcome);
        Assert.Contains("sent", result.Detail);
        Assert.Equal(CallOutcome.Answered, (await client.CallAsync(port.Address, CallKind.Forward, new byte[3])).Outcome);
    }

    /// <summary>Gossip sends on its own thread, so the callback must not run within the call.</summary>
    [Fact]
    public async Task The_end_of_a_call_is_never_reported_before_the_call_method_returns()
    {
        await using var port = new Port(1);
        await using CallClient client = Calling.Client();
        await client.CallAsync(port.Address, CallKind.GossipDigest, new byte[3]); // opens the connection
        for (int i = 0; i < 100; i++)
        {
            int caller = Environment.CurrentManagedThreadId;
            bool isCalling = true, isWithin = false;
            var end = new TaskCompletionSource<CallResult>(TaskCreationOptions.RunContinuationsAsynchronously);
            client.Call(port.Address, new NodeId(99), CallKind.GossipDigest, new byte[3], TimeSpan.FromSeconds(5), result =>
            {
                isWithin = isCalling && Environment.CurrentManagedThreadId == caller;
                end.SetResult(result);
            }, CancellationToken.None);
            isCalling = false;
            Assert.Equal(CallOutcome.Refused, (await end.Task).Outcome);
            Assert.False(isWithin);
        }
    }

    [Fact]
    public async Task A_call_without_an_answer_in_time_is_unknown_and_its_late_answer_reaches_no_other_call()
    {
        await using var port = new Port(1);
        var time = new ManualTime(); // the clock stands still, so no connect can time out on a busy machine
        await using CallClient client = Calling.Client(time: time);
        Action<ReadOnlyMemory<byte>>? late = null;
        port.Behaviour = (_, _, body, answer) =>
        {
            if (late is null) Volatile.Write(ref late, answer);
            else answer(body);
        };
        Task<CallResult> unanswered = client.CallAsync(port.Address, CallKind.Forward, Calling.Bytes(9, 1), timeout: TimeSpan.FromMilliseconds(150));
        Calling.Until(() => Volatile.Read(ref late) is not null, "it arrives");
        time.Advance(TimeSpan.FromMilliseconds(150));
        CallResult first = await unanswered;
        Assert.Equal(CallOutcome.Unknown, first.Outcome);
        Assert.Contains("0.15 s", first.Detail);

        late!(Calling.Bytes(9, 1));
        late(Calling.Bytes(9, 1)); // a handler that answers twice does no harm
        for (int i = 2; i < 20; i++)
        {
            CallResult next = await client.CallAsync(port.Address, CallKind.Forward, Calling.Bytes(9, i));
            Assert.Equal(CallOutcome.Answered, next.Outcome);
            Assert.Equal(Calling.Bytes(9, i), next.Body.ToArray());
        }

        Assert.Equal(1, port.Accepted);
    }

    [Fact]
    public async Task Calls_over_the_limit_end_at_once_as_not_sent_and_the_others_are_answered()
    {
        await using var port = new Port(1);
        await using CallClient client = Calling.Client(time: new ManualTime());
        using var release = new Hold();
        port.Behaviour = (_, _, body, answer) =>
        {
            release.Wait(); // as if the receiver were paused
            answer(body);
        };
        Task<CallResult>[] within = [.. Enumerable.Range(0, CallLimits.MaxPendingCalls).Select(_ => client.CallAsync(port.Address, CallKind.Forward, new byte[8]))];
        CallResult over = await client.CallAsync(port.Address, CallKind.Forward, new byte[8]);
        Assert.Equal(CallOutcome.NotSent, over.Outcome);
        Assert.Contains("4096", over.Detail);

        using var unused = new Silent(isListening: false);
        CallResult other = await client.CallAsync(unused.Address, CallKind.Forward, new byte[8]);
        Assert.Equal(CallOutcome.NotSent, other.Outcome);
        Assert.DoesNotContain("4096", other.Detail); // each address has its own limit

        release.End();
        Assert.All(await Task.WhenAll(within), result => Assert.Equal(CallOutcome.Answered, result.Outcome));
    }

    [Fact]
    public async Task A_call_over_the_limit_of_bytes_ends_at_once_as_not_sent()
    {
        await using var port = new Port(1);
        await using CallClient client = Calling.Client(time: new ManualTime());
        using var release = new Hold();
        port.Behaviour = (_, _, _, answer) =>
        {
            release.Wait();
            answer(default);
        };
        byte[] large = new byte[8 * 1024 * 1024];
        Task<CallResult>[] within = [.. Enumerable.Range(0, 8).Select(_ => client.CallAsync(port.Address, CallKind.ImportChunk, large))];
        CallResult over = await client.CallAsync(port.Address, CallKind.ImportChunk, large);
        Assert.Equal(CallOutcome.NotSent, over.Outcome);
        release.End();
        Assert.All(await Task.WhenAll(within), result => Assert.Equal(CallOutcome.Answered, result.Outcome));
    }

    [Fact]
    public async Task If_the_receiver_reads_nothing_calls_that_were_begun_are_unknown_and_the_others_are_not_sent()
    {
        await using var port = new Port(1);
        var time = new ManualTime();
        await using CallClient client = Calling.Client(time: time);
        using var release = new Hold();
        port.Behaviour = (_, _, _, _) => release.Wait();
        Task<CallResult> arrived = client.CallAsync(port.Address, CallKind.Forward, new byte[1], timeout: TimeSpan.FromSeconds(2));
        Calling.Until(() => port.Arrived.Count == 1, "the first arrives");
        Task<CallResult> begun = client.CallAsync(port.Address, CallKind.Forward, new byte[CallLimits.MaxBodyBytes], timeout: TimeSpan.FromSeconds(2));
        Calling.Until(() => client.Counters.Sent(CallKind.Forward) == 2, "the second one has started");
        Task<CallResult> behind = client.CallAsync(port.Address, CallKind.Forward, new byte[2], timeout: TimeSpan.FromMilliseconds(500));
        time.Advance(TimeSpan.FromMilliseconds(500));

        CallResult waited = await behind;
        Assert.Equal(CallOutcome.NotSent, waited.Outcome);
        Assert.Contains("is not reading", waited.Detail);
        time.Advance(TimeSpan.FromMilliseconds(1500));
        Assert.Equal(CallOutcome.Unknown, (await begun).Outcome);
        Assert.Equal(CallOutcome.Unknown, (await arrived).Outcome);
        release.End();
    }

    [Fact]
    public async Task A_caller_that_stops_reports_the_outcome_of_each_call()
    {
        await using var port = new Port(1);
        port.Behaviour = (_, _, _, _) => { };
        using var silent = new Silent();
        CallClient client = Calling.Client();
        Task<CallResult> sent = client.CallAsync(port.Address, CallKind.Forward, new byte[3]);
        Task<CallResult> waits = client.CallAsync(silent.Address, CallKind.Forward, new byte[3]);
        Calling.Until(() => port.Arrived.Count == 1, "it arrives");

        await client.DisposeAsync();
        Assert.Equal(CallOutcome.Unknown, (await sent).Outcome);
        Assert.Equal(CallOutcome.NotSent, (await waits).Outcome);
        Assert.Equal(CallOutcome.NotSent, (await client.CallAsync(port.Address, CallKind.Forward, new byte[3])).Outcome);
        Calling.Until(() => client.Counters.DialledConnections == 0, "nothing stays connected");
    }

    /// <summary>Checks the outcomes against what really arrived, while the connections are cut again and again.</summary>
    [Fact]
    public async Task No_call_that_was_not_sent_arrives_and_every_answered_call_has_arrived()
    {
        await using var port = new Port(1);
        await using CallClient client = Calling.Client();
        var arrivals = new ConcurrentDictionary<int, int>();
        port.Behaviour = (_, _, body, answer) =>
        {
            arrivals.AddOrUpdate(BitConverter.ToInt32(body.Span), 1, (_, n) => n + 1);
            answer(body);
        };
        var outcomes = new ConcurrentDictionary<int, CallOutcome>();
        var random = new Random(11);
        int next = 0;
        for (int round = 0; round < 60; round++)
        {
            Task[] calls = [.. Enumerable.Range(0, 40).Select(async _ =>
            {
                int id = Interlocked.Increment(ref next);
                byte[] body = new byte[id % 5 == 0 ? 200_000 : 40];
                BitConverter.TryWriteBytes(body, id);
                outcomes[id] = (await client.CallAsync(port.Address, id % 3 == 0 ? CallKind.Admin : CallKind.Forward, body)).Outcome;
            })];
            int before = port.Arrived.Count, wanted = random.Next(0, 30);
            Calling.Until(() => port.Arrived.Count >= before + wanted || calls.All(c => c.IsCompleted), "some arrive");
            port.Kill();
            await Task.WhenAll(calls);
        }

        Assert.Equal(next, outcomes.Count);
        Assert.All(arrivals, arrival => Assert.Equal(1, arrival.Value)); // each call arrives at most once
        foreach ((int id, CallOutcome outcome) in outcomes)
        {
            if (outcome is CallOutcome.NotSent or CallOutcome.Refused) Assert.DoesNotContain(id, arrivals.Keys);
            if (outcome == CallOutcome.Answered) Assert.Contains(id, arrivals.Keys);
        }

        Assert.Contains(CallOutcome.Unknown, outcomes.Values);
        Assert.Contains(CallOutcome.Answered, outcomes.Values);
    }

    /// <summary>Listens and accepts connections but never answers, as the kernel does for a paused process. If it does not listen, it only keeps a port
    /// that refuses connections.</summary>
    private sealed class Silent : IDisposable
    {
        private readonly Socket listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

        public Silent(bool isListening = true)
        {
            listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            if (isListening) listener.Listen(8);
        }

        public string Address => listener.LocalEndPoint!.ToString()!;

        public void Dispose() => listener.Dispose();
    }
}
