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

/// <summary>Checks moves whose other side does not continue: either another shard was recovered from it, or it kept the slot.</summary>
public sealed class EndedPeerTests : IShardFinder, IDisposable
{
    private const int Moving = 7;
    private static readonly ShardId Old = new(70);
    private static readonly ShardId Recovered = new(71);

    private readonly LoneReplica own = new(new SlotsCommand(CommandKind.Found, default, false, SlotSet.Of(0, 9)).Encode());
    private (ShardId Shard, ulong Epoch) owner;
    private ShardId successor;
    private ClusterPeer? leader;
    private readonly List<string> asked = [];

    [Fact]
    public void A_slot_that_leaves_to_it_stays()
    {
        own.Apply(new SlotsCommand(CommandKind.Leave, Old, false, SlotSet.Of(Moving, Moving)).Encode());
        Assert.Equal(SlotPhase.Leaving, After(ticks: 10));
        successor = Recovered;
        Assert.Equal(SlotPhase.Owned, After(ticks: 10));
    }

    /// <summary>
    /// The old source may still exist and may have handed the slot over. Only the higher epoch of a recovery ends the import.
    /// </summary>
    [Theory]
    [InlineData(9, SlotPhase.Importing)]
    [InlineData(3 + RecoveryRaise.LeastEpochs, SlotPhase.Dropped)]
    public void An_import_from_it_is_dropped_once_the_recovered_shard_owns_the_slot(ulong epoch, SlotPhase phase)
    {
        own.Apply(new SlotsCommand(CommandKind.Leave, Old, false, SlotSet.Of(Moving, Moving)).Encode());
        own.Apply(new SlotCommand(CommandKind.Hand, Moving, 1, Old).Encode());
        own.Apply(new SlotCommand(CommandKind.Release, Moving, 2, Number: 1).Encode());
        own.Apply(new SlotCommand(CommandKind.BeginImport, Moving, 3, Old, Stream: 1).Encode());
        Assert.Equal(SlotPhase.Importing, After(ticks: 10));
        (successor, owner) = (Recovered, (Recovered, epoch));
        Assert.Equal(SlotPhase.Importing, After(ticks: 200)); // the recovered shard may still give way
        Assert.Equal(phase, After(ticks: 400));
    }

    /// <summary>The source gave up the move while this shard had no leader, so it could not tell the target.</summary>
    [Theory]
    [InlineData(2, SlotPhase.Importing)] // as it was when the import began
    [InlineData(3, SlotPhase.Importing)] // it cannot be: that epoch is ours, once the source has handed the slot over
    [InlineData(4, SlotPhase.Dropped)]
    public void An_import_whose_source_kept_the_slot_is_dropped_when_that_is_heard(ulong epoch, SlotPhase phase)
    {
        own.Apply(new SlotsCommand(CommandKind.Leave, Old, false, SlotSet.Of(Moving, Moving)).Encode());
        own.Apply(new SlotCommand(CommandKind.Hand, Moving, 1, Old).Encode());
        own.Apply(new SlotCommand(CommandKind.Release, Moving, 2, Number: 1).Encode());
        own.Apply(new SlotCommand(CommandKind.BeginImport, Moving, 3, Old, Stream: 1).Encode());
        owner = (Old, epoch);
        Assert.Equal(phase, After(ticks: 300));
    }

    /// <summary>The lost shard may still be alive and own the slot. In that case the recovered shard gives way within this time.</summary>
    [Fact]
    public void A_slot_that_was_handed_over_to_it_goes_to_the_recovered_shard_after_a_while()
    {
        own.Apply(new SlotsCommand(CommandKind.Leave, Old, false, SlotSet.Of(Moving, Moving)).Encode());
        own.Apply(new SlotCommand(CommandKind.Hand, Moving, 1, Old).Encode());
        (successor, leader) = (Recovered, Peers.At("recovered:9000"));
        After(ticks: 100);
        Assert.Empty(asked);
        After(ticks: 400);
        Assert.Contains("recovered:9000", asked);
    }

    public void Dispose() => own.Dispose();

    public ClusterPeer? LeaderOf(ShardId shard) => shard == Recovered ? leader : null;

    public bool Knows(ShardId shard) => false;

    public ShardId SuccessorOf(ShardId shard) => shard == Old ? successor : default;

    public (ShardId Shard, ulong Epoch) OwnerOf(int slot) => owner;

    private SlotSource? source;

    private SlotPhase After(int ticks)
    {
        source ??= new SlotSource(() => own.Replica, new NoCalls(asked), this, new MoveOptions(), static (_, _, _) => { }, NullLogger.Instance);
        for (int tick = 0; tick < ticks; tick++)
        {
            source.Tick(1);
            for (int i = 0; i < 5; i++) own.Work();
        }

        return own.Replica.SlotPhaseOf(Moving);
    }

    private sealed class NoCalls(List<string> asked) : ICalls
    {
        public void Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done)
        {
            asked.Add(address);
            done(new CallResult(CallOutcome.NotSent, default, "nobody is there"));
        }
    }
}
