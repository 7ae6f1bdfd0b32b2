using System.Buffers;
using System.Collections.Concurrent;
using Gache.Cluster.Calls;
using Gache.Cluster.Tests.Calls;
using Gache.EndToEnd.Harness;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Replication.Requests;
using Gache.Server.ClusterPort;
using Gache.Server.Hosting.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests.ClusterPort;

/// <summary>Forwarded Redis commands run on the loops of the clients, at both ends. No slow call holds up other kinds.</summary>
public sealed class CallsOnLoopsTests : IAsyncLifetime, ICallHandler
{
    private const byte Hang = 1, Silent = 2;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);
    private static readonly ClusterKey Key = ClusterKey.Create();

    private readonly LoopTransport leaderLoops = new(MemoryPool<byte>.Shared, 64 * 1024);
    private readonly LoopTransport followerLoops = new(MemoryPool<byte>.Shared, 64 * 1024);
    private readonly TaskCompletionSource hasArrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource goesOn = new();
    private readonly ConcurrentQueue<CallerThread?> handledOn = new();
    private ClusterConnections follower = null!;
    private ClusterListener leader = null!;
    private CallClient client = null!;

    public async ValueTask InitializeAsync()
    {
        follower = new ClusterConnections(NullLogger.Instance, followerLoops);
        var connections = new ClusterConnections(NullLogger.Instance, leaderLoops);
        var address = new HostPort("127.0.0.1", 0);
        leader = await ClusterListener.StartAsync(address, allowNonLoopback: false, connections, NullLoggerFactory.Instance);
    }

    public async ValueTask DisposeAsync()
    {
        goesOn.TrySetResult();
        await client.DisposeAsync();
        await leader.DisposeAsync();
        await leader.Connections.DisposeAsync();
        await follower.DisposeAsync();
        leader.Connections.Server!.Dispose();
        leaderLoops.Dispose();
        followerLoops.Dispose();
    }

    [Theory]
    [InlineData(CallKind.Commands, false)]
    [InlineData(CallKind.Commands, true)]
    [InlineData(CallKind.AwaitItems, false)]
    public async Task Small_commands_are_run_and_answered_on_socket_loops(CallKind kind, bool hasKey)
    {
        Start(hasKey);

        // A thread that finds the next frame already there goes on with it. So a single call may still run on the thread pool.
        for (int i = 0; i < 1_000; i++)
        {
            (CallResult result, CallerThread? answeredOn) = await CallAsync(kind, [0]);
            Assert.Equal(CallOutcome.Answered, result.Outcome);
            if (answeredOn is not null && handledOn.Last() is not null) return;
        }

        Assert.Fail("no command has stayed on the loops");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Commands_of_all_sizes_get_their_own_answers(bool hasKey)
    {
        Start(hasKey);
        int[] lengths = [.. Enumerable.Range(1, 300), 5_000, 70_000, 300_000, 4_000_000, 7];
        byte[][] bodies = [.. lengths.Select(static length => Enumerable.Range(0, length).Select(i => (byte)(i * length)).ToArray())];
        (CallResult Result, CallerThread?)[] ends = await Task.WhenAll(bodies.Select(body => CallAsync(CallKind.Commands, body)));
        Assert.All(bodies.Zip(ends), static pair => Assert.True(pair.Second.Result.Body.Span.SequenceEqual(pair.First)));
    }

    [Theory]
    [InlineData(CallKind.Commands, CallKind.GossipDigest)]
    [InlineData(CallKind.Commands, CallKind.Forward)]
    [InlineData(CallKind.ImportChunk, CallKind.GossipDigest)]
    [InlineData(CallKind.ImportChunk, CallKind.Commands)]
    [InlineData(CallKind.LongCommands, CallKind.GossipDigest)]
    [InlineData(CallKind.GossipDigest, CallKind.Commands)]
    public async Task A_call_whose_handler_hangs_holds_up_no_call_of_another_connection(CallKind slow, CallKind other)
    {
        Start(hasKey: false);
        for (int i = 0; i < 20; i++) await Task.WhenAll(CallAsync(slow, [0]), CallAsync(other, [0])); // the connections find their loops
        Task<(CallResult Result, CallerThread?)> held = CallAsync(slow, [Hang]);
        await hasArrived.Task.WaitAsync(Timeout, TestContext.Current.CancellationToken);

        Assert.Equal(CallOutcome.Answered, (await CallAsync(other, [0])).Result.Outcome);
        Assert.False(held.IsCompleted);
        goesOn.SetResult();
        Assert.Equal(CallOutcome.Answered, (await held).Result.Outcome);
    }

    [Fact]
    public async Task A_command_for_a_closed_port_is_not_sent()
    {
        Start(hasKey: false);
        CallResult result = await client.CallAsync(
            $"127.0.0.1:{Ports.Free()}", default, CallKind.Commands, new byte[1], Timeout, true, TestContext.Current.CancellationToken);
        Assert.Equal((CallOutcome.NotSent, "Connection refused"), (result.Outcome, result.Detail));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_command_whose_connection_is_cut_off_has_an_unknown_outcome_at_once(bool hasKey)
    {
        Start(hasKey);
        Task<(CallResult Result, CallerThread?)> cut = CallAsync(CallKind.Commands, [Silent]);
        await hasArrived.Task.WaitAsync(Timeout, TestContext.Current.CancellationToken);
        await leader.StopAsync(TimeSpan.Zero);
        CallResult result = (await cut).Result;
        Assert.Equal(CallOutcome.Unknown, result.Outcome);
        Assert.StartsWith("the request was sent, but no answer came", result.Detail);
    }

    void ICallHandler.Handle(
        Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
    {
        handledOn.Enqueue(CallerThread.Current);
        if (body.Span is [Hang or Silent]) hasArrived.SetResult();
        if (body.Span is [Hang]) goesOn.Task.Wait(CancellationToken.None);
        if (body.Span is not [Silent]) answer(body);
    }

    private void Start(bool hasKey)
    {
        ClusterKeys? keys = hasKey ? new ClusterKeys(Key) : null;
        leader.Connections.Server = new CallServer(new CallServerOptions
        {
            Identity = () => new ClusterIdentity(new NodeId(1), new ClusterId(7), 1),
            Handler = this,
            Keys = keys,
            Time = PatientTime.Instance,
        });
        client = new CallClient(new CallClientOptions
        {
            Identity = () => new ClusterIdentity(new NodeId(2), new ClusterId(7), 2),
            ConnectOnLoop = follower.Loop!.ConnectAsync,
            Keys = keys,
            Time = PatientTime.Instance,
        });
    }

    /// <summary>Returns how a call has ended, and on which loop.</summary>
    private Task<(CallResult Result, CallerThread? Loop)> CallAsync(CallKind kind, byte[] body)
    {
        var end = new TaskCompletionSource<(CallResult, CallerThread?)>(TaskCreationOptions.RunContinuationsAsynchronously);
        client.Call(leader.EndPoint.ToString(), default, kind, body, Timeout, result => end.SetResult((result, CallerThread.Current)));
        return end.Task;
    }
}
