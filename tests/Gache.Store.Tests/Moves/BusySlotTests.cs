using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Moves;
using Gache.Store.Time;
using Xunit;

namespace Gache.Store.Tests.Moves;

/// <summary>Checks that the export of a slot ends, however its keys change.</summary>
public sealed class BusySlotTests : IDisposable
{
    private readonly MoveDriver move = new();

    public void Dispose() => move.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_export_gains_on_writers_that_wait_when_they_are_told_to(bool addsKeys)
    {
        const int Keys = 10_000;
        var random = new Random(1);
        for (int i = 0; i < Keys; i++) move.Source.Set(MoveDriver.Key(100_000 + i), "v"u8);
        using SlotExport export = Begin();
        (ulong chunk, int written) = (0, 0);
        while (!export.IsNearlyCaughtUp)
        {
            Assert.True(written < Keys, "the export does not end");
            for (int i = move.Source.SlotsToSlow(storeTime: chunk) is null ? 500 : 0; i > 0; i--, written++)
                move.Source.Set(MoveDriver.Key(100_000 + (addsKeys ? Keys + written : random.Next(Keys))), "new"u8);

            Assert.True(move.Import(2, 1, chunk++, export.Next(2_048)));
        }

        Assert.True(written > Keys / 4 && move.Source.HasSlowedWritersOf(MoveDriver.Number));
        Assert.True(move.Hand(1));
        Assert.Null(move.Source.SlotsToSlow(storeTime: chunk));
        move.Stream(export, 2, 1, chunk);
        Assert.True(move.TakeOver(2));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Writers_wait_for_less_than_a_second_behind_a_slow_or_silent_target(bool isSilent)
    {
        using SlotExport export = Begin();
        for (int i = 0; i < 5_000; i++) move.Source.Set(MoveDriver.Key(i), "v"u8);
        List<ulong> open = [];
        for (ulong time = 0; time < 1_500; time += 10)
        {
            if (!isSilent) export.Next(maxBytes: 1);
            if (move.Source.SlotsToSlow(time) is null) open.Add(time);
        }

        Assert.InRange(open[0], 500ul, 999ul);
        Assert.Equal(isSilent, open.Contains(1_490));
    }

    [Fact]
    public void A_mass_expiry_neither_ends_the_export_nor_fills_the_hand_over()
    {
        const int Keys = 80_000;
        var keys = new Rehearsal(move.Source, maxEntryBytes: 1 << 20);
        move.Source.Apply(move.Source.AppliedIndex + 1, FeatureLevels.Encode(FeatureGates.BoundedHandOver));
        foreach (int[] part in Enumerable.Range(0, Keys).Chunk(2_000))
        {
            keys.Begin(new Moment(1, Date: 1));
            keys.BeginCommand(MoveDriver.Number, null);
            foreach (int i in part) keys.Put(MoveDriver.Key(i), "v"u8, new Expiry(ExpiryKind.AtDate, i == 7 ? 200ul : 100));
            keys.EndCommand(out _);
            move.Source.Apply(move.Source.AppliedIndex + 1, keys.End().Single());
        }

        using SlotExport export = Begin();
        ulong chunk = move.Stream(export, 2, 1, 0, maxBytes: 64 << 10);
        move.Source.Apply(move.Source.AppliedIndex + 1, EffectsEntry.EncodeEmpty(new Moment(2, Date: 100)));
        for (long before = move.Source.KeyCount; !move.Hand(1); before = move.Source.KeyCount)
            Assert.InRange(before - move.Source.KeyCount, 1, 5_000);

        Assert.True(move.Source.IsExportFarBehind && move.Source.AppliedIndex > Keys / 5_000);
        move.Stream(export, 2, 1, chunk, maxBytes: 64 << 10);
        Assert.True(move.TakeOver(2));
        Assert.Equal(1, move.Target.KeyCount);
    }

    private SlotExport Begin()
    {
        Assert.True(move.Leave() && move.BeginImport(2));
        return move.Source.BeginExport(MoveDriver.Number);
    }
}
