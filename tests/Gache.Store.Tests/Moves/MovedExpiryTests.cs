using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Moves;
using Gache.Store.Time;
using Xunit;

namespace Gache.Store.Tests.Moves;

/// <summary>Checks that keys keep their remaining time when they move. Time in which no shard serves the slot does not count.</summary>
public sealed class MovedExpiryTests : IDisposable
{
    private readonly MoveDriver move = new();

    public void Dispose() => move.Dispose();

    [Theory]
    [InlineData(0ul, 5_000_000ul)]
    [InlineData(5_000_000ul, 0ul)]
    [InlineData(700_000ul, 900_000ul)]
    public void After_a_move_a_key_has_its_remaining_time(ulong sourceTime, ulong targetTime)
    {
        At(move.Source, sourceTime);
        At(move.Target, targetTime);
        Set(move.Source, 1, 1_000);
        Set(move.Source, 2, 100);
        Set(move.Source, 3, 10_000, valueBytes: 5_000);
        Assert.True(move.Leave());
        Assert.True(move.BeginImport(2));
        using (SlotExport export = move.Source.BeginExport(MoveDriver.Number))
        {
            ulong chunk = move.Stream(export, 2, 1, 0);
            At(move.Source, sourceTime + 300); // one key expires during the move
            move.Stream(export, 2, 1, chunk);
        }

        Assert.True(move.Hand(1));
        At(move.Source, sourceTime + 60_000);
        At(move.Target, targetTime + 90_000);
        Assert.Equal(2, move.Source.KeyCount);
        Assert.Equal(2, move.Target.KeyCount);
        Assert.True(move.TakeOver(2));

        ulong start = targetTime + 90_000;
        Assert.Equal(start + 700, move.Target.NextDueMilliseconds);
        At(move.Target, start + 699);
        Assert.NotNull(move.Target.Get(MoveDriver.Key(1)));
        At(move.Target, start + 700);
        Assert.Null(move.Target.Get(MoveDriver.Key(1)));
        Assert.True(move.Target.TryGet(MoveDriver.Key(3), out ValueRef large));
        Assert.Equal(9_000ul, move.Target.RemainingMilliseconds(MoveDriver.Number, large, new(start + 700)));
        Set(move.Target, 4, 50);
        At(move.Target, start + 750);
        Assert.Null(move.Target.Get(MoveDriver.Key(4)));
        Assert.True(MoveDriver.Release(move.Source, 2));
        Assert.Equal(ulong.MaxValue, move.Source.NextDueMilliseconds);
    }

    /// <summary>More keys have the date than the entries before the hand-over delete.</summary>
    [Fact]
    public void A_key_whose_date_has_passed_does_not_come_back_at_the_target()
    {
        var keys = new Rehearsal(move.Source, maxEntryBytes: 1 << 20);
        keys.Begin(new Moment(1, Date: 1));
        keys.BeginCommand(MoveDriver.Number, null);
        for (int i = 0; i < 1_500; i++) keys.Put(MoveDriver.Key(i), "v"u8, new Expiry(ExpiryKind.AtDate, 100));
        keys.EndCommand(out _);
        move.Source.Apply(move.Source.AppliedIndex + 1, keys.End().SingleOrDefault());
        Assert.True(move.Leave() && move.BeginImport(2));
        using SlotExport export = move.Source.BeginExport(MoveDriver.Number);
        ulong chunk = move.Stream(export, 2, 1, 0);
        move.Source.Apply(move.Source.AppliedIndex + 1, EffectsEntry.EncodeEmpty(new Moment(2, Date: 100)));
        Assert.True(move.Hand(1));
        move.Stream(export, 2, 1, chunk);
        Assert.True(move.TakeOver(2));
        Assert.Equal(0, move.Target.KeyCount);
    }

    [Fact]
    public void A_record_with_an_expiry_flag_but_no_time_is_refused()
    {
        byte[] key = MoveDriver.Key(1);
        var written = new Primitives.ByteWriter();
        MovedRecords.TryAppend(written, new MovedRecord(MoveDriver.Number, key) { Revision = 1, Value = "v"u8, Due = 5 }, maxBytes: 0);
        byte[] good = written.Written.ToArray();
        ReadOnlySpan<byte> rest = good;
        Assert.True(MovedRecords.TryTake(ref rest, MoveDriver.Number, out MovedRecord record));
        Assert.Equal(5ul, record.Due);
        Assert.True(rest.IsEmpty);
        for (int length = 0; length < good.Length; length++)
        {
            rest = good.AsSpan(0, length);
            Assert.False(MovedRecords.TryTake(ref rest, MoveDriver.Number, out _));
        }

        good.AsSpan(MovedRecords.HeadBytes, sizeof(ulong)).Clear();
        rest = good;
        Assert.False(MovedRecords.TryTake(ref rest, MoveDriver.Number, out _));
        good[2] = 8;
        rest = good;
        Assert.False(MovedRecords.TryTake(ref rest, MoveDriver.Number, out _));
    }

    private static void Set(KeyValueStore store, int number, ulong ttl, int valueBytes = 1) =>
        store.Write(CommandKind.Set, MoveDriver.Key(number), new byte[valueBytes], new WriteOptions { TtlMilliseconds = ttl });

    private static void At(KeyValueStore store, ulong time) => store.Apply(store.AppliedIndex + 1, Command.EncodeTime(time));
}
