using Gache.Cluster.Calls;
using Gache.Cluster.Moves;
using Gache.Cluster.Slots;
using Gache.Cluster.Tests.Founding;
using Gache.Lifecycle.Recovery;
using Gache.Primitives;
using Gache.Replication.Node.Recovery;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Cluster.Tests.Moves;

/// <summary>
/// Checks a slot that moved to another shard and back, when its shard is then recovered from a folder of the time between.
/// </summary>
public sealed class ReturnedSlotTests : IShardFinder, ICalls, IDisposable
{
    private static readonly byte[] Key = "key"u8.ToArray();
    private static readonly int Moving = Slot.Of(Key);
    private static readonly ShardId Old = new(70);
    private static readonly ShardId Other = new(71);
    private static readonly ShardId New = new(72);

    private readonly LoneReplica source = new(new SlotsCommand(CommandKind.Found, default, false, SlotSet.Of(Moving, Moving)).Encode(), shard: New);
    private readonly LoneReplica target = new(new SlotsCommand(CommandKind.Found, default, false, new SlotSet()).Encode(), shard: Other);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_slot_that_had_come_back_is_not_lost(bool isOnItsWayAgain)
    {
        // The folder says that the slot was handed over at epoch 2. A recovery does not change that (SlotSettlement).
        source.Apply(Command.EncodeSet(Key, "value"u8));
        source.Apply(new SlotsCommand(CommandKind.Leave, Other, false, SlotSet.Of(Moving, Moving)).Encode());
        source.Apply(new SlotCommand(CommandKind.Hand, Moving, 1, Other).Encode());

        // The recovery raised the epochs of the slots that the shard serves.
        int served = Moving == 0 ? 1 : 0;
        source.Apply(new AdoptCommand(Old, 2 * RecoveryRaise.LeastEpochs, 0, SlotSet.Of(served, served), IsSuccessor: false).Encode());
        for (int tick = 0; tick < 10; tick++) source.Replica.Tick(); // publishes a new status

        // The other shard owned the slot at epoch 2 and gave it back at epoch 3.
        var import = new SlotCommand(CommandKind.BeginImport, Moving, 2, Old, Stream: 1);
        target.Apply(import.Encode());
        target.Apply((import with { Kind = CommandKind.TakeOver }).Encode());
        target.Apply(new SlotsCommand(CommandKind.Leave, Old, false, SlotSet.Of(Moving, Moving)).Encode());
        target.Apply(new SlotCommand(CommandKind.Hand, Moving, 2, Old).Encode());
        target.Apply(new SlotCommand(CommandKind.Release, Moving, 3, Number: 100).Encode());
        if (isOnItsWayAgain) target.Apply(new SlotCommand(CommandKind.BeginImport, Moving, 4, Old, Stream: 9).Encode());

        var moves = new SlotSource(() => source.Replica, this, this, new MoveOptions { SuccessorTicks = 0 }, static (_, _, _) => { }, NullLogger.Instance);
        for (int tick = 0; tick < 400; tick++)
        {
            moves.Tick(1);
            for (int i = 0; i < 5; i++) source.Work();
        }

        bool isThere = IsThere();
        Assert.True(isThere || target.Replica.SlotPhaseOf(Moving) == SlotPhase.Owned, $"source {source.Replica.SlotPhaseOf(Moving)} (key there: {isThere}), target {target.Replica.SlotPhaseOf(Moving)}");
    }

    /// <summary>Gossip still knows that the lost shard owned the slot again.</summary>
    [Fact]
    public void A_recovery_serves_a_slot_that_had_come_back()
    {
        using var store = new KeyValueStore();
        byte[][] log = [Command.EncodeSet(Key, "value"u8), new SlotsCommand(CommandKind.Leave, Other, false, SlotSet.Of(Moving, Moving)).Encode(), new SlotCommand(CommandKind.Hand, Moving, 1, Other).Encode()];
        foreach (byte[] command in log) store.Apply(store.AppliedIndex + 1, command);
        new SlotSettlement(store, Old, new RecoverySight { OwnerOf = slot => (Old, slot == Moving ? 3ul : 1ul), HasLeader = _ => true }).Apply();
        Assert.Equal(SlotPhase.Owned, store.SlotAt(Moving).Phase);
    }

    public void Dispose()
    {
        source.Dispose();
        target.Dispose();
    }

    private bool IsThere() => source.Replica.InspectAsync(store => store.TryGet(Key, out ValueRef _)).Result;

    void ICalls.Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done)
    {
        byte[]? said = null;
        new SlotTarget(() => target.Replica, () => [], shard => shard == Old, NullLogger.Instance).Handle(kind, body, answer => said = answer.ToArray());
        for (int i = 0; said is null && i < 1_000; i++) target.Work();
        done(new CallResult(CallOutcome.Answered, said, null!));
    }

    public ClusterPeer? LeaderOf(ShardId shard) => shard == Other ? Peers.At("other:9000") : null;

    public bool Knows(ShardId shard) => true;

    public ShardId SuccessorOf(ShardId shard) => shard == Old ? New : default;

    public (ShardId Shard, ulong Epoch) OwnerOf(int slot) => default;
}
