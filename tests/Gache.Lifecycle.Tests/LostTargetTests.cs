using Gache.Lifecycle.Recovery;
using Gache.Primitives;
using Gache.Replication.Node.Recovery;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Moves;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Lifecycle.Tests;

/// <summary>Checks slots that were on their way to a lost shard while their source has no leader.</summary>
public sealed class LostTargetTests
{
    private static readonly ShardId Source = new(2);
    private static readonly ShardId Target = new(9);
    private static readonly int KeySlot = Slot.Of("{key}1"u8);

    /// <summary>
    /// The target was recovered from a member that had half of the import, while the source had no leader. Then the source is lost, too,
    /// and recovered from a folder that has the whole slot.
    /// </summary>
    [Fact]
    public void The_whole_copy_of_a_slot_stays_if_its_owner_was_recovered_since()
    {
        using KeyValueStore source = HandedOver();
        using KeyValueStore target = HalfImported(source);
        new SlotSettlement(
            target, Target, new RecoverySight { OwnerOf = slot => slot == KeySlot ? (Target, 2ul) : (Source, 1ul), HasLeader = _ => false })
                .Apply();
        new SlotSettlement(
            source, Source, new RecoverySight { OwnerOf = _ => (new ShardId(10), 2 + RecoveryRaise.LeastEpochs), HasLeader = _ => true })
                .Apply();
        Assert.True(source.TryGet("{key}2"u8, out _) || target.TryGet("{key}2"u8, out _), "no shard has the key any more");
    }

    private static KeyValueStore HandedOver()
    {
        var store = new KeyValueStore();
        Apply(store, Command.EncodeSet("{key}1"u8, new byte[1000]));
        Apply(store, Command.EncodeSet("{key}2"u8, new byte[1000]));
        Apply(store, new SlotsCommand(CommandKind.Leave, Target, false, SlotSet.Of(KeySlot, KeySlot)).Encode());
        Apply(store, new SlotCommand(CommandKind.Hand, KeySlot, 1, Target).Encode());
        return store;
    }

    private static KeyValueStore HalfImported(KeyValueStore source)
    {
        var target = new KeyValueStore();
        Apply(target, new SlotsCommand(CommandKind.Found, default, false, new SlotSet()).Encode());
        var import = new SlotCommand(CommandKind.BeginImport, KeySlot, 2, Source, Stream: 3);
        Apply(target, import.Encode());
        using SlotExport export = source.BeginExport(KeySlot);
        Apply(target, (import with { Kind = CommandKind.Import, Number = 0 }).Encode(export.Next(1)));
        Assert.Equal(1, target.RecordCountOf(KeySlot));
        return target;
    }

    private static void Apply(KeyValueStore store, byte[] command) =>
        Assert.Equal(ApplyStatus.Done, store.Apply(store.AppliedIndex + 1, command).Status);
}
