using Gache.Cluster.Calls;
using Gache.Cluster.Moves;
using Gache.Cluster.Slots;
using Gache.Cluster.Tests.Founding;
using Gache.Lifecycle.Recovery;
using Gache.Primitives;
using Gache.Replication.Node.Recovery;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Moves;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Cluster.Tests.Moves;

/// <summary>
/// A source handed a slot over at epoch 3 and was then away. The target was lost, and recovered without what it had received. So the source has the only whole copy.
/// </summary>
public sealed class RecoveredOwnerTests : IShardFinder, ICalls, IDisposable
{
    private const ulong Epoch = 3;
    private const int Keys = 3;
    private static readonly byte[] Tag = "{key}"u8.ToArray();
    private static readonly int Moving = Slot.Of(Tag);
    private static readonly int Served = Moving == 0 ? 1 : 0; // another slot of the source
    private static readonly ShardId Source = new(60);
    private static readonly ShardId Lost = new(70);
    private static readonly ShardId Recovered = new(71);
    private static readonly ShardId Third = new(80);

    private readonly LoneReplica source = new(new SlotsCommand(CommandKind.Found, default, false, SlotSet.Of(Served, Served)).Encode(), shard: Source);
    private readonly LoneReplica lost = new(new SlotsCommand(CommandKind.Found, default, false, new SlotSet()).Encode(), shard: Lost);
    private SlotSource moves;
    private bool isSilent;
    private LoneReplica? recovered;
    private bool isLostAlive;
    private bool isAdopted; // the other shard stands for the lost one, but has none of its data
    private (ShardId Shard, ulong Epoch) owner;
    private bool areRecordsLost;
    private bool holdsAnswer;
    private Action? held;

    public RecoveredOwnerTests()
    {
        var import = new SlotCommand(CommandKind.BeginImport, Moving, Epoch - 1, Lost, Stream: 1);
        source.Apply(import.Encode());
        source.Apply((import with { Kind = CommandKind.TakeOver }).Encode());
        for (int i = 0; i < Keys; i++) source.Apply(Command.EncodeSet([.. Tag, (byte)('0' + i)], "value"u8));
        source.Apply(new SlotsCommand(CommandKind.Leave, Lost, false, SlotSet.Of(Moving, Moving)).Encode());
        source.Apply(new SlotCommand(CommandKind.Hand, Moving, Epoch - 1, Lost).Encode());
        for (int tick = 0; tick < 10; tick++) source.Replica.Tick(); // publishes a new status
        moves = Lead();
    }

    private SlotSource Lead() => new(() => source.Replica, this, this, new MoveOptions { SuccessorTicks = 0, ChunkBytes = 1 }, static (_, _, _) => { }, NullLogger.Instance);

    /// <summary>
    /// Gossip still knows that the lost shard owned the slot, and no leader of the source. So the recovery serves what its folder has of the slot: nothing, or a part.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_only_whole_copy_outlives_a_recovery_that_began_without_it(bool hasPart)
    {
        var import = new SlotCommand(CommandKind.BeginImport, Moving, Epoch, Source, Stream: 1);
        byte[][] log = [new SlotsCommand(CommandKind.Found, default, false, new SlotSet()).Encode(), .. hasPart ? [import.Encode(), (import with { Kind = CommandKind.Import }).Encode(FirstRecord())] : Array.Empty<byte[]>()];
        using var folder = new KeyValueStore();
        foreach (byte[] command in log) folder.Apply(folder.AppliedIndex + 1, command);
        new SlotSettlement(folder, Lost, new RecoverySight { OwnerOf = static slot => slot == Moving ? (Lost, Epoch) : default }).Apply();
        Assert.Equal((SlotPhase.Owned, hasPart ? 1 : 0), (folder.PhaseOf(Moving), folder.KeyCountOf(Moving)));

        // The same state, in a replica.
        recovered = new LoneReplica(log[0], shard: Recovered);
        import = import with { Epoch = folder.SlotAt(Moving).Epoch };
        recovered.Apply(import.Encode());
        if (hasPart) recovered.Apply((import with { Kind = CommandKind.Import }).Encode(FirstRecord()));
        recovered.Apply((import with { Kind = CommandKind.TakeOver, Checksum = folder.SlotChecksum(Moving) }).Encode());
        Recover(recovered);
        owner = (Recovered, Inspect(recovered, static store => store.SlotAt(Moving).Epoch));

        Pass(400);
        Assert.Equal(Keys, Math.Max(KeysAt(source), KeysAt(recovered)));
    }

    /// <summary>The folder had the slot at epoch 1. Later the slot goes from the recovered shard to a third one and back.</summary>
    [Fact]
    public void Only_an_operator_deletes_the_copy_however_often_the_slot_moves()
    {
        recovered = RecoveredFromEpoch1();
        Pass(100);
        Assert.Equal([(Moving, Epoch)], moves.KeptCopies);

        ulong epoch = Inspect(recovered, store => store.SlotAt(Moving).Epoch);
        recovered.Apply(new SlotsCommand(CommandKind.Leave, Third, false, SlotSet.Of(Moving, Moving)).Encode());
        recovered.Apply(new SlotCommand(CommandKind.Hand, Moving, epoch, Third).Encode());
        recovered.Apply(new SlotCommand(CommandKind.Release, Moving, epoch + 1, Number: 100).Encode());
        owner = (Third, epoch + 1);
        Pass(100);
        Assert.Equal(Keys, KeysAt(source));

        var back = new SlotCommand(CommandKind.BeginImport, Moving, epoch + 2, Third, Stream: 1);
        recovered.Apply(back.Encode());
        recovered.Apply((back with { Kind = CommandKind.TakeOver }).Encode());
        owner = (Recovered, epoch + 2);
        Pass(100);
        Assert.Equal(Keys, KeysAt(source));
    }

    /// <summary>The same, but between the two questions the source gets another leader, or one answer is lost.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Neither_a_new_leader_nor_a_lost_answer_ends_that(bool isNewLeader)
    {
        recovered = RecoveredFromEpoch1();
        ulong epoch = Inspect(recovered, store => store.SlotAt(Moving).Epoch);
        owner = (Recovered, epoch);
        Pass(100);
        Assert.Equal([(Moving, Epoch)], moves.KeptCopies);
        isSilent = !isNewLeader;
        Pass(100);
        isSilent = false;

        recovered.Apply(new SlotsCommand(CommandKind.Leave, Third, false, SlotSet.Of(Moving, Moving)).Encode());
        recovered.Apply(new SlotCommand(CommandKind.Hand, Moving, epoch, Third).Encode());
        recovered.Apply(new SlotCommand(CommandKind.Release, Moving, epoch + 1, Number: 100).Encode());
        var back = new SlotCommand(CommandKind.BeginImport, Moving, epoch + 2, Third, Stream: 1);
        recovered.Apply(back.Encode());
        recovered.Apply((back with { Kind = CommandKind.TakeOver }).Encode());
        owner = (Recovered, epoch + 2);
        if (isNewLeader) moves = Lead();
        Pass(100);
        Assert.Equal(Keys, KeysAt(source));
    }

    /// <summary>The lost shard's last answer, "owned", arrives while another node recovers it from a folder that does not have the slot.</summary>
    [Theory]
    [InlineData(true, Keys)]
    [InlineData(false, 0)]
    public void The_last_answer_of_a_lost_shard_does_not_delete_the_copy(bool isBeingRecovered, int left)
    {
        (isLostAlive, holdsAnswer) = (true, true);
        Pass(100);
        Assert.Equal(SlotPhase.Owned, lost.Replica.SlotPhaseOf(Moving));
        if (isBeingRecovered) moves.ForgetAnswers();
        isSilent = true;
        held!();
        Pass(100);
        Assert.Equal(left, KeysAt(source));
    }

    /// <summary>
    /// The lost shard was only cut off. The recovered one gives way, and the source goes on with the move. An operator types what <c>/readyz</c> said before.
    /// </summary>
    [Fact]
    public void A_copy_that_is_needed_again_is_no_longer_offered_for_deletion()
    {
        recovered = RecoveredFromEpoch1();
        Pass(100);
        Assert.Equal([(Moving, Epoch)], moves.KeptCopies);

        (isLostAlive, areRecordsLost) = (true, true);
        Pass(100);
        Assert.Equal(SlotPhase.Importing, lost.Replica.SlotPhaseOf(Moving));
        foreach ((int slot, ulong epoch) in moves.KeptCopies) source.Apply(new SlotCommand(CommandKind.Release, slot, epoch, Number: 1).Encode());
        Pass(1_000);

        areRecordsLost = false;
        Pass(1_000);
        Assert.Equal(Keys, Math.Max(KeysAt(source), KeysAt(lost)));
    }

    /// <summary>
    /// The lost shard had passed the slot on. All its folders are gone, and another shard took over the rest of its slots. The source still has its old copy: something must
    /// end that, or the slot can never come back, and <c>/readyz</c> complains for ever.
    /// </summary>
    [Fact]
    public void A_copy_for_a_shard_that_was_given_up_can_be_deleted()
    {
        recovered = new LoneReplica(new SlotsCommand(CommandKind.Found, default, false, SlotSet.Of(0, 0)).Encode(), shard: Recovered);
        (isAdopted, owner) = (true, (Third, Epoch + 1));
        Pass(4_000);
        Assert.True(source.Replica.SlotPhaseOf(Moving) == SlotPhase.None || moves.KeptCopies.Count == 1, $"the slot is {source.Replica.SlotPhaseOf(Moving)}: {string.Join("; ", moves.Troubles)}");
    }

    public void Dispose()
    {
        source.Dispose();
        lost.Dispose();
        recovered?.Dispose();
    }

    private static LoneReplica RecoveredFromEpoch1()
    {
        var replica = new LoneReplica(new SlotsCommand(CommandKind.Found, default, false, SlotSet.Of(Moving, Moving)).Encode(), shard: Recovered);
        Recover(replica);
        return replica;
    }

    private static void Recover(LoneReplica replica) => replica.Apply(RecoverCommand.Encode(RecoveryRaise.At(new DateTimeOffset(2027, 3, 1, 0, 0, 0, TimeSpan.Zero), 0)));

    private byte[] FirstRecord() => Inspect(source, static store =>
    {
        using SlotExport export = store.BeginExport(Moving);
        return export.Next(1);
    });

    private void Pass(int ticks)
    {
        for (int tick = 0; tick < ticks; tick++)
        {
            moves.Tick(1);
            for (int i = 0; i < 5; i++) source.Work();
        }
    }

    private static int KeysAt(LoneReplica of) => (int)Inspect(of, static store => store.KeyCountOf(Moving));

    private static T Inspect<T>(LoneReplica of, Func<KeyValueStore, T> look)
    {
        Task<T> seen = of.Replica.InspectAsync(look);
        of.Work();
        return seen.Result;
    }

    void ICalls.Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done)
    {
        if (isSilent || (kind == CallKind.ImportChunk && areRecordsLost))
        {
            done(new CallResult(CallOutcome.NotSent, default, "its network is slow"));
            return;
        }

        LoneReplica called = isLostAlive ? lost : recovered!;
        byte[]? said = null;
        new SlotTarget(() => called.Replica, () => isLostAlive || isAdopted ? [] : [Lost], static _ => false, NullLogger.Instance).Handle(kind, body, answer => said = answer.ToArray());
        for (int i = 0; said is null && i < 1_000; i++) called.Work();
        if (kind == CallKind.ImportOwn && holdsAnswer) held = () => done(new CallResult(CallOutcome.Answered, said, null!));
        else done(new CallResult(CallOutcome.Answered, said, null!));
    }

    public ClusterPeer? LeaderOf(ShardId shard) => shard == (isLostAlive ? Lost : Recovered) ? Peers.At("target:9000") : null;

    public bool Knows(ShardId shard) => true;

    public ShardId SuccessorOf(ShardId shard) => shard == Lost && !isLostAlive ? Recovered : default;

    public (ShardId Shard, ulong Epoch) OwnerOf(int slot) => owner;
}
