using Gache.Cluster.Calls;
using Gache.Cluster.Moves;
using Gache.Cluster.Slots;
using Gache.Cluster.Tests.Founding;
using Gache.Primitives;
using Gache.Raft.Messages;
using Gache.Replication.Transport;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Cluster.Tests.Moves;

/// <summary>Checks that a slot handed over to a lost shard goes to the shard recovered from it, and never to a second owner.</summary>
public sealed class RecoveredTargetTests : IShardFinder, ICalls, IDisposable
{
    private static readonly byte[] Key = "key"u8.ToArray();
    private static readonly int Moving = Slot.Of(Key);
    private static readonly ShardId Lost = new(70);
    private static readonly ShardId Recovered = new(71);

    private readonly LoneReplica source = new(new SlotsCommand(CommandKind.Found, default, false, SlotSet.Of(Moving, Moving)).Encode());
    private readonly LoneReplica target = new(new SlotsCommand(CommandKind.Found, default, false, new SlotSet()).Encode(), shard: Recovered);
    private readonly List<(CallKind Kind, byte[] Body, Action<CallResult> Done)> calls = [];

    /// <summary>The source's leader loses its leadership and regains it while its first question is still on the way.</summary>
    [Fact]
    public void A_late_question_of_an_earlier_term_makes_no_second_owner()
    {
        SlotSource moves = Begin();
        Pass(moves, () => calls.Count == 1);
        (CallKind Kind, byte[] Body, Action<CallResult> Done) late = calls[0];
        calls.Clear();

        ulong term = source.Replica.Status.Term;
        source.Replica.MessageArrived(new CoreMessage { To = source.Replica.Status.Node, Message = new Message { Kind = MessageKind.HeartbeatAnswer, From = new NodeId(99), To = source.Replica.Status.Node, Term = term + 1 } }, new NodeId(99), 1);
        for (int i = 0; i < 200; i++)
        {
            source.Replica.Tick();
            source.Work();
        }

        Pass(moves, () => calls.Count == 1);
        Deliver(moves, 0); // the question of the new term arrives first
        Pass(moves, () => calls.Count == 1);
        calls.Add(late);
        Deliver(moves, 1);
        Finish(moves);
        Check();
    }

    public void Dispose()
    {
        source.Dispose();
        target.Dispose();
    }

    private void Check() =>
        Assert.False(source.Replica.SlotPhaseOf(Moving) == SlotPhase.Owned && target.Replica.SlotPhaseOf(Moving) == SlotPhase.Owned, "two shards own the slot");

    private SlotSource Begin()
    {
        source.Apply(Command.EncodeSet(Key, "value"u8));
        source.Apply(new SlotsCommand(CommandKind.Leave, Lost, false, SlotSet.Of(Moving, Moving)).Encode());
        source.Apply(new SlotCommand(CommandKind.Hand, Moving, 1, Lost).Encode());
        return new SlotSource(() => source.Replica, this, this, new MoveOptions { SuccessorTicks = 0 }, static (_, _, _) => { }, NullLogger.Instance);
    }

    private void Finish(SlotSource moves)
    {
        for (int n = 0; n < 200; n++)
        {
            if (calls.Count > 0) Deliver(moves, 0);
            Pass(moves, () => calls.Count > 0, 3);
        }
    }

    private void Deliver(SlotSource moves, int which)
    {
        (CallKind kind, byte[] body, Action<CallResult> done) = calls[which];
        calls.RemoveAt(which);
        byte[]? said = null;
        new SlotTarget(() => target.Replica, () => [Lost], static _ => false, NullLogger.Instance).Handle(kind, body, answer => said = answer.ToArray());
        for (int i = 0; said is null && i < 1_000; i++) target.Work();
        done(new CallResult(CallOutcome.Answered, said, null!));
        for (int i = 0; i < 5; i++) source.Work();
    }

    private void Pass(SlotSource moves, Func<bool> isSo, int ticks = 400)
    {
        for (int tick = 0; tick < ticks && !isSo(); tick++)
        {
            moves.Tick(1);
            for (int i = 0; i < 5; i++) source.Work();
        }
    }

    void ICalls.Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done) => calls.Add((kind, body.ToArray(), done));

    public ClusterPeer? LeaderOf(ShardId shard) => shard == Recovered ? Peers.At("recovered:9000") : null;

    public bool Knows(ShardId shard) => true;

    public ShardId SuccessorOf(ShardId shard) => shard == Lost ? Recovered : default;

    public (ShardId Shard, ulong Epoch) OwnerOf(int slot) => default;
}
