using Gache.Cluster.Calls;
using Gache.Cluster.Moves;
using Gache.Cluster.Slots;
using Gache.Cluster.Tests.Founding;
using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Cluster.Tests.Moves;

/// <summary>
/// Checks a slot that was handed over to a shard that was then recovered from an older folder. That folder had the slot as well, but not its last writes.
/// </summary>
public sealed class KeptCopyTests : IShardFinder, ICalls, IDisposable
{
    private static readonly byte[] Key = "key"u8.ToArray();
    private static readonly int Moving = Slot.Of(Key);
    private static readonly ShardId Other = new(71);

    private readonly LoneReplica source = new(new SlotsCommand(CommandKind.Found, default, false, SlotSet.Of(Moving, Moving)).Encode());
    private readonly LoneReplica recovered = new(new SlotsCommand(CommandKind.Found, default, false, SlotSet.Of(Moving, Moving)).Encode(), shard: Other);

    [Theory]
    [InlineData(1)] // deleted with the first slice
    [InlineData(3)]
    public void The_copy_is_kept_until_an_operator_deletes_it_and_then_the_slot_can_come_back(int keys)
    {
        recovered.Apply(RecoverCommand.Encode(RecoveryRaise.At(new DateTimeOffset(2027, 3, 1, 0, 0, 0, TimeSpan.Zero), 0)));
        for (int i = 0; i < keys; i++) source.Apply(Command.EncodeSet([.. "{key}"u8, (byte)('0' + i)], "last writes"u8));
        source.Apply(new SlotsCommand(CommandKind.Leave, Other, false, SlotSet.Of(Moving, Moving)).Encode());
        source.Apply(new SlotCommand(CommandKind.Hand, Moving, 1, Other).Encode());

        var moves = new SlotSource(() => source.Replica, this, this, new MoveOptions(), static (_, _, _) => { }, NullLogger.Instance);
        Pass(moves, ticks: 400);
        Assert.Equal([(Moving, 2ul)], moves.KeptCopies);
        Assert.Contains(
            $"gache cluster move 0-16383 --drop-copy {source.Replica.Status.Shard}",
            Assert.Single(moves.Troubles).Text,
            StringComparison.Ordinal);
        Assert.Equal(keys, RecordCount());
        Assert.Equal(MoveAnswer.HasCopy, AskToReturn());

        source.Apply(new SlotCommand(CommandKind.Release, Moving, 2, Number: 1).Encode());
        Pass(moves, ticks: 100);
        Assert.Equal((0, SlotPhase.None), (RecordCount(), source.Replica.SlotPhaseOf(Moving)));
        Assert.Empty(moves.KeptCopies);
        Assert.Empty(moves.Troubles);
        Assert.Equal(MoveAnswer.Done, AskToReturn());
    }

    public void Dispose()
    {
        source.Dispose();
        recovered.Dispose();
    }

    private long RecordCount() => source.Replica.InspectAsync(store => store.RecordCountOf(Moving)).Result;

    private void Pass(SlotSource moves, int ticks)
    {
        for (int tick = 0; tick < ticks; tick++)
        {
            moves.Tick(1);
            for (int i = 0; i < 5; i++) source.Work();
        }
    }

    /// <summary>Asks the source to take the slot back at a later epoch.</summary>
    private MoveAnswer AskToReturn()
    {
        var begin = new SlotCommand(CommandKind.BeginImport, Moving, 2 * RecoveryRaise.LeastEpochs, Other, Stream: 1);
        return (MoveAnswer)Ask(source, CallKind.ImportBegin, MoveWire.Encode(source.Replica.Status.Shard, begin.Encode()))[0];
    }

    private static byte[] Ask(LoneReplica shard, CallKind kind, ReadOnlyMemory<byte> body)
    {
        byte[]? said = null;
        new SlotTarget(() => shard.Replica, static () => [], static _ => false, NullLogger.Instance).Handle(kind, body, answer => said = answer.ToArray());
        for (int i = 0; said is null && i < 1_000; i++) shard.Work();
        return said!;
    }

    void ICalls.Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done) =>
        done(new CallResult(CallOutcome.Answered, Ask(recovered, kind, body), null!));

    public ClusterPeer? LeaderOf(ShardId shard) => shard == Other ? Peers.At("other:9000") : null;

    public bool Knows(ShardId shard) => true;

    public ShardId SuccessorOf(ShardId shard) => default;

    public (ShardId Shard, ulong Epoch) OwnerOf(int slot) => default;
}
