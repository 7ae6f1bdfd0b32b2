using Gache.Cluster.Calls;
using Gache.Primitives;
using Gache.Replication;
using Gache.Server.Http.Bodies;
using Gache.Server.Http.Many;
using Gache.Server.Http.Routing;

namespace Gache.Server.Tests.Redis;

/// <summary>The calls of a follower to its leader. The leader answers the first ones, and then nothing more.</summary>
internal sealed class LeaderCalls(ManyHandler handler, int answered) : ICalls
{
    private int count;

    public int Count => Volatile.Read(ref count);

    public TimeSpan Longest { get; private set; }

    /// <summary>If set, the leader refuses joined reads with these words.</summary>
    public string? RefusalOfJoinedReads { get; set; }

    /// <summary>Makes a node the follower of a leader.</summary>
    public static LeaderCalls Follow(TestNode node, MemoryShard leader, int answered = int.MaxValue)
    {
        node.Shard.Status = MemoryShard.Leading() with
        {
            Role = ReplicaRole.Follower,
            LeaderApi = "leader:8001",
            Members = [new MemberStatus(new NodeId(9), "leader:7001", "leader:8001", "leader", 0, true)],
        };
        var handler = new ManyHandler(() => leader, new ByteBudget(BodyLimits.MaxBytesOfAll), static () => null, static () => false);
        var calls = new LeaderCalls(handler, answered);
        RequestRouter router = node.Host.Dispatcher.Router;
        router.Attach(null, new ForwardClient(calls, node.Host.Settings, router.Clients), () => node.Shard.Status);
        return calls;
    }

    public void Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout,
        Action<CallResult> done) =>
        Call(address, expectedReceiver, kind, body, timeout, done, CancellationToken.None);

    public void Call(
        string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done,
            CancellationToken givenUp)
    {
        Longest = timeout > Longest ? timeout : Longest;
        if (kind == CallKind.JoinedReads && RefusalOfJoinedReads is { } refusal)
        {
            done(new CallResult(CallOutcome.Refused, default, refusal));
        }
        else if (Interlocked.Increment(ref count) <= answered)
        {
            handler.Handle(default, kind, body, answer => done(new CallResult(CallOutcome.Answered, answer, "")), givenUp);
        }
        else
        {
            var end = CancellationTokenSource.CreateLinkedTokenSource(givenUp);
            end.Token.Register(() => done(new CallResult(CallOutcome.Unknown, default, "no answer")));
            end.CancelAfter(timeout);
        }
    }
}
