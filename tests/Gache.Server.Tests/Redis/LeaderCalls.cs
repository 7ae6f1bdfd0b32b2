using Gache.Cluster.Calls;
using Gache.Node.Batches;
using Gache.Node.Commands;
using Gache.Node.Requests;
using Gache.Node.Tracking;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Store.Commands;
using Microsoft.Extensions.Logging.Abstractions;

namespace Gache.Server.Tests.Redis;

/// <summary>The calls of a follower to its leader. The leader answers the first ones, and then nothing more.</summary>
internal sealed class LeaderCalls(ManyHandler handler, RequestHandler commands, ChangedKeysHandler changes, int answered) : ICalls
{
    private int count;

    public int Count => Volatile.Read(ref count);

    public TimeSpan Longest { get; private set; }

    /// <summary>Takes the waits of blocking commands. Without it, they only poll.</summary>
    public ICallHandler? Waits { get; set; }

    /// <summary>Changes each answer on its way.</summary>
    public Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> ChangeAnswer { get; set; } = static answer => answer;

    /// <summary>The leader's parts. They have no limits at first.</summary>
    public CommandParts? Parts { get; private init; }

    /// <summary>Makes a node the follower of a leader.</summary>
    public static LeaderCalls Follow(TestNode node, IShard leader, int answered = int.MaxValue, CommandParts? leaderParts = null)
    {
        node.Shard.Status = MemoryShard.Leading() with
        {
            Role = ReplicaRole.Follower,
            Shard = leader.Status.Shard,
            Term = leader.Status.Term,
            FeatureLevel = leader is MemoryShard ? FeatureLevels.Latest : leader.Status.FeatureLevel,
            Leader = new NodeId(9),
            LeaderApi = "leader:8001",
            Members = [new MemberStatus(new NodeId(9), "leader:7001", "leader:8001", "leader", 0, true)],
        };
        ManyHandler handler = TestNode.HandlerOf(leader, MemoryBudgets.AnswersToNodes.MaxBytes);
        var budget = new ByteBudget(MemoryBudgets.AnswersToNodes.MaxBytes);
        CommandParts parts = leaderParts ?? new CommandParts(budget, NullLogger.Instance)
        {
            Clock = node.Host.Parts.Timer.ExactClock, Searches = node.Host.Parts.Commands.Searches,
        };
        var commands = new RequestHandler(() => leader, node.Host.Parts.Router, budget, parts);
        var changes = new ChangedKeysHandler(node.Host.Parts.Router, () => leader);
        var calls = new LeaderCalls(handler, commands, changes, answered) { Parts = parts };
        node.Host.Parts.Router.Attach(null, calls, () => node.Shard.Status);
        return calls;
    }

    public void Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout,
        Action<CallResult> done) =>
        Call(address, expectedReceiver, kind, body, timeout, done, CancellationToken.None);

    public void Call(
        string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done,
            CancellationToken givenUp)
    {
        Xunit.Assert.True(kind == CallKind.LongCommands || body.Length <= CallLimits.MaxBodyBytes);
        Longest = timeout > Longest ? timeout : Longest;
        if (kind == CallKind.Question && body.Span is [(byte)NodeQuestion.NameReaders])
        {
            done(new CallResult(CallOutcome.Answered, "\u0001\n"u8.ToArray(), "")); // this leader has no follower that reads
        }
        else if (kind == CallKind.Question && (NodeQuestion)body.Span[0]
            is NodeQuestion.ReadSlowLog or NodeQuestion.ResetSlowLog or NodeQuestion.ForgetScripts)
        {
            done(new CallResult(CallOutcome.Answered, default, "")); // this leader has no slow log and no clients of its own
        }
        else if (Interlocked.Increment(ref count) <= answered)
        {
            ICallHandler to = kind is CallKind.Commands or CallKind.LongCommands ? commands
                : kind == CallKind.ChangedKeys ? changes
                : kind == CallKind.AwaitItems && Waits is not null ? Waits
                : handler;
            to.Handle(default, kind, body, answer => done(new CallResult(CallOutcome.Answered, ChangeAnswer(answer), "")), givenUp);
        }
        else
        {
            var end = CancellationTokenSource.CreateLinkedTokenSource(givenUp);
            end.Token.Register(() => done(new CallResult(CallOutcome.Unknown, default, "no answer")));
            end.CancelAfter(timeout);
        }
    }
}
