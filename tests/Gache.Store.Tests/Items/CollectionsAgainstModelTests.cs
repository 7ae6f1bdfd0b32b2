using System.Collections.Immutable;
using Gache.Store.Blocks;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Gache.Store.Tests.Blocks;
using Gache.Store.Tests.Restarts;
using Gache.Store.Time;
using Gache.Store.Transactions;
using Gache.Tests;
using Xunit;
using static Gache.Store.Tests.Items.CollectionModel;

namespace Gache.Store.Tests.Items;

/// <summary>P5: collections agree with a naive model, and a store that rehearses stays like its twin, which never does.</summary>
public sealed class CollectionsAgainstModelTests : IDisposable
{
    private static readonly int[] Slots = [Slot.Of("a"u8), Slot.Of("b"u8)];

    private readonly TwinReplicas twins = new();

    private KeyValueStore Store => twins.Running;

    public void Dispose() => twins.Dispose();

    [Theory]
    [InlineData(1, 700)]
    [InlineData(2, Collection.MaxKeyBytes)]
    public void Random_commands_agree_with_the_model_and_leave_nothing_behind(int seed, int longKeyBytes)
    {
        twins.Apply(FeatureLevels.Encode(FeatureLevels.Latest));
        var dice = new Random(seed);
        var model = new CollectionModel(dice, longKeyBytes);
        var keys = new Rehearsal(Store, ItemDriver.MaxEntryBytes);
        int highestLevel = 0;
        for (int round = 0; round < Repeats.Of(300); round++)
        {
            twins.TimeMilliseconds = model.Time += (ulong)dice.Next(8);
            var now = new Moment(model.Time, Today + model.Time);
            if (dice.Next(3) == 0) twins.Apply(EffectsEntry.EncodeEmpty(now));
            Rehearse(dice, model, keys, now);
            if (dice.Next(8) == 0) WritePlainly(dice, model, now);
            if (dice.Next(100) == 0) twins.BeginSnapshot();
            twins.WriteSnapshot();

            var path = default(BlockPath);
            Store.Table.Blocks.Seek(Trees.ItemsOf(Slots[0]), default, ref path);
            highestLevel = Math.Max(highestLevel, path.RootLevel);
            foreach (int slot in Slots) Store.AssertWhole(slot);
            if (round % 50 == 0) ForestStructure.Check(Store.Table.Blocks);
        }

        Assert.True(highestLevel >= 2, "no tree had three levels");
        twins.Restart();
        foreach (string name in Names) Store.Delete(Bytes(name));
        Store.CatchUp();
        Assert.Equal((0, 0, UInt128.Zero), (Store.DataBytes, Store.ExpiringKeyCount, Store.Table.Checksum));
    }

    private void Rehearse(Random dice, CollectionModel model, Rehearsal keys, Moment now)
    {
        ImmutableDictionary<string, Content> applied = model.Keys;
        (UInt128, long, long, ulong, ulong, long) before = Traces();
        keys.Begin(now);
        for (int commands = dice.Next(1, 4); commands > 0; commands--)
        {
            ImmutableDictionary<string, Content> earlier = model.Keys;
            keys.BeginCommand(Slots[0], null);
            for (int changes = dice.Next(1, 6); changes > 0; changes--) model.Change(keys);
            bool isRefused = dice.Next(6) == 0;
            if (isRefused) keys.Refuse(CommandEnd.NoSpace);
            Assert.Equal(isRefused ? CommandEnd.NoSpace : CommandEnd.Done, keys.EndCommand(out _));
            if (isRefused) model.Keys = earlier;
        }

        byte[]? entry = keys.End().SingleOrDefault();
        Assert.Equal(before, Traces());
        if (entry is null || dice.Next(6) == 0)
        {
            model.Keys = applied;
            return;
        }

        twins.Apply(entry);
        var reader = new AppliedKeys(Store);
        reader.Begin(now);
        reader.BeginCommand(Slots[0], null);
        foreach (string name in Names) model.Compare(reader, name);
    }

    private void WritePlainly(Random dice, CollectionModel model, Moment now)
    {
        twins.Apply(EffectsEntry.EncodeEmpty(now)); // plain writes carry no date
        string name = model.NextName();
        byte[] key = Bytes(name);
        Content? old = model.Find(name);
        (byte[] command, Content? content) = dice.Next(7) switch
        {
            0 => (Command.EncodeSet(key, "text"u8), Content.Text),
            1 => (Command.EncodeDelete(key), null),
            2 => (new TxnCommand([], [new TxnOperation(TxnOperationKind.Set, key, "text"u8.ToArray())], []).Encode(), Content.Text),
            3 => (new TxnCommand([], [new TxnOperation(TxnOperationKind.Delete, key)], []).Encode(), null),
            4 => (new DeleteRangeCommand(key, new ScanPosition(Slot.Of(key), default), Slot.Of(key), 10, 1).Encode(), null),
            5 => (StoreDriver.Encode(CommandKind.Add, key, default, new WriteOptions { Counter = new CounterTerms(1) }),
                old ?? Content.Text),
            _ => (StoreDriver.Encode(CommandKind.Touch, key, default, new WriteOptions { TtlMilliseconds = 50 }),
                old is null ? null : old with { Due = model.Time + 50 }),
        };
        twins.Apply(command);
        model.Keys = content is null ? model.Keys.Remove(name) : model.Keys.SetItem(name, content);
    }

    private (UInt128, long, long, ulong, ulong, long) Traces() => (
        Store.Checksum, Slots.Sum(Store.RecordCountOf), Store.ExpiringKeyCount, Store.NextDueMilliseconds, Store.NextDate,
        Store.Ledger.ValueBytes);
}
