using Gache.Cluster.Calls;
using Gache.Cluster.Moves;
using Gache.Cluster.Slots;
using Gache.Cluster.Tests.Founding;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Moves;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Cluster.Tests.Moves;

/// <summary>A shard was recovered from a folder that was still importing a slot. The slot's source says what became of it.</summary>
public sealed class StuckImportsTests : IShardFinder, ICalls, IDisposable
{
    private const ulong Epoch = 2;
    private static readonly byte[] Key = "key"u8.ToArray();
    private static readonly int Moving = Slot.Of(Key);
    private static readonly ShardId Source = new(60);
    private static readonly ShardId Lost = new(70);
    private static readonly ShardId Recovered = new(71);

    private readonly LoneReplica source = new(new SlotsCommand(CommandKind.Found, default, false, SlotSet.Of(Moving, Moving)).Encode(), shard: Source);
    private readonly LoneReplica target = new(new SlotsCommand(CommandKind.Found, default, false, new SlotSet()).Encode(), shard: Recovered);
    private (ShardId Shard, ulong Epoch) owner;
    private ShardId successor = Recovered;
    private bool areAllLed = true;

    [Fact]
    public void The_slot_is_served_if_its_source_has_deleted_it()
    {
        Hand();
        source.Apply(new SlotCommand(CommandKind.Release, Moving, Epoch, Number: 100).Encode());
        Assert.Equal(SlotPhase.Owned, PhaseAfterAWhile());
        Assert.Equal((1, Epoch), (Inspect(target, store => store.KeyCountOf(Moving)), Inspect(target, store => store.SlotAt(Moving).Epoch)));
    }

    /// <summary>The lost shard may have given the slot to the one without a leader.</summary>
    [Fact]
    public void The_import_waits_while_a_shard_has_no_leader()
    {
        Hand();
        source.Apply(new SlotCommand(CommandKind.Release, Moving, Epoch, Number: 100).Encode());
        areAllLed = false;
        Assert.Equal(SlotPhase.Importing, PhaseAfterAWhile());
    }

    /// <summary>The source sends it again as soon as it knows the recovered shard.</summary>
    [Fact]
    public void The_import_stays_while_its_source_has_the_slot()
    {
        Hand();
        Assert.Equal(SlotPhase.Importing, PhaseAfterAWhile());
    }

    [Fact]
    public void The_import_is_dropped_if_the_lost_shard_gave_the_slot_to_another_one()
    {
        Hand();
        source.Apply(new SlotCommand(CommandKind.Release, Moving, Epoch, Number: 100).Encode());
        owner = (new ShardId(80), Epoch + 1);
        Assert.Equal(SlotPhase.Cleaning, PhaseAfterAWhile());
        target.Apply(new SlotCommand(CommandKind.Release, Moving, Epoch + 1, Number: 100).Encode());
        target.Apply(new SlotCommand(CommandKind.BeginImport, Moving, Epoch + 2, owner.Shard, Stream: 1).Encode()); // the next move to here is possible
    }

    [Fact]
    public void The_import_is_dropped_if_the_slot_went_back_and_on()
    {
        Hand();
        source.Apply(new SlotCommand(CommandKind.Release, Moving, Epoch, Number: 100).Encode());
        source.Apply(new SlotCommand(CommandKind.BeginImport, Moving, Epoch + 1, Lost, Stream: 1).Encode());
        Assert.Equal(SlotPhase.Cleaning, PhaseAfterAWhile());
    }

    /// <summary>
    /// The lost source had owned the slot and was sending it here. The shard that was recovered from it got the slot once more from an earlier owner, at
    /// the lost shard's old epoch. So both shards may use the next epoch, and the slot could never come here again.
    /// </summary>
    [Fact]
    public void A_recovered_source_overtakes_the_epoch_that_the_lost_one_had_used()
    {
        source.Apply(Command.EncodeSet(Key, "value"u8));
        target.Apply(new SlotCommand(CommandKind.BeginImport, Moving, Epoch, Lost, Stream: 1).Encode());
        (successor, owner) = (Source, (Source, Epoch - 1));
        Assert.Equal(SlotPhase.Cleaning, PhaseAfterAWhile());
        SlotState kept = Inspect(source, store => store.SlotAt(Moving));
        Assert.Equal((SlotPhase.Keeping, Epoch + 1, Recovered), (kept.Phase, kept.Epoch, kept.Transfer.Peer));
    }

    [Fact]
    public void The_import_waits_if_another_shard_got_the_slot_at_the_same_epoch()
    {
        Hand();
        source.Apply(new SlotCommand(CommandKind.Release, Moving, Epoch, Number: 100).Encode());
        owner = (new ShardId(80), Epoch);
        Assert.Equal(SlotPhase.Importing, PhaseAfterAWhile());
    }

    public void Dispose()
    {
        source.Dispose();
        target.Dispose();
    }

    /// <summary>The source hands the slot over. The target has all its records, but not the entry that makes it the owner.</summary>
    private void Hand()
    {
        source.Apply(Command.EncodeSet(Key, "value"u8));
        source.Apply(new SlotsCommand(CommandKind.Leave, Lost, false, SlotSet.Of(Moving, Moving)).Encode());
        byte[] records = Inspect(source, store =>
        {
            using SlotExport export = store.BeginExport(Moving);
            return export.Next(1 << 20);
        });
        source.Apply(new SlotCommand(CommandKind.Hand, Moving, 1, Lost).Encode());
        var import = new SlotCommand(CommandKind.BeginImport, Moving, Epoch, Source, Stream: 1);
        target.Apply(import.Encode());
        target.Apply((import with { Kind = CommandKind.Import }).Encode(records));
    }

    private SlotPhase PhaseAfterAWhile()
    {
        var imports = new StuckImports(() => target.Replica, static () => [Lost], this, this, () => areAllLed, NullLogger.Instance);
        for (int tick = 0; tick < 300; tick++)
        {
            imports.Tick(1);
            for (int i = 0; i < 5; i++) target.Work();
        }

        return target.Replica.SlotPhaseOf(Moving);
    }

    private static T Inspect<T>(LoneReplica of, Func<KeyValueStore, T> look)
    {
        Task<T> seen = of.Replica.InspectAsync(look);
        of.Work();
        return seen.Result;
    }

    void ICalls.Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done)
    {
        byte[]? said = null;
        _ = new StuckImports(() => source.Replica, static () => [Lost], this, this, () => areAllLed, NullLogger.Instance).AnswerAsync(body, answer => said = answer.ToArray());
        for (int i = 0; said is null && i < 1_000; i++) source.Work();
        done(new CallResult(CallOutcome.Answered, said, null!));
    }

    public ClusterPeer? LeaderOf(ShardId shard) => shard == Source ? Peers.At("source:9000") : null;

    public bool Knows(ShardId shard) => true;

    public ShardId SuccessorOf(ShardId shard) => shard == Lost ? successor : default;

    public (ShardId Shard, ulong Epoch) OwnerOf(int slot) => owner;
}
