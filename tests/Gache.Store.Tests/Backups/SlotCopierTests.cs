using System.Text;
using Gache.Store.Backups;
using Gache.Store.Commands;
using Gache.Store.Moves;
using Gache.Store.Slots;
using Gache.Store.Snapshots;
using Gache.Store.Tests.Moves;
using Xunit;

namespace Gache.Store.Tests.Backups;

/// <summary>Checks that a backup has the state of a single index, whatever changes while it is copied.</summary>
public sealed class SlotCopierTests : IDisposable
{
    private readonly KeyValueStore store = new();

    public void Dispose() => store.Dispose();

    [Fact]
    public async Task A_loaded_backup_has_every_key_with_its_value_and_revision()
    {
        for (int i = 0; i < 30_000; i++) store.Set(Key(i), StoreDriver.Value(i % 100, i));
        store.Set("large"u8, StoreDriver.Value(5_000_000, 1));
        store.Set("empty"u8, default);

        var now = new DateTimeOffset(2026, 10, 1, 0, 0, 0, TimeSpan.Zero);
        using KeyValueStore loaded = await CopiedStore.LoadAsync(CopiedStore.Copy(store), now);

        Assert.Equal(store.KeyCount, loaded.KeyCount);
        Assert.Equal(store.Revision + RecoveryRaise.At(now, store.Revision).Revisions, loaded.Revision);
        for (int slot = 0; slot < Slot.Count; slot++) Assert.Equal((slot, store.SlotChecksum(slot), true), (slot, loaded.SlotChecksum(slot), loaded.IsServed(slot)));
        Assert.Single(Enumerable.Range(0, Slot.Count).Select(slot => loaded.SlotAt(slot).Epoch).Distinct()); // otherwise every node would have to report thousands of ranges
        Assert.Empty(loaded.MovingSlots);
        using KeyValueStore started = MoveDriver.ThroughSnapshot(loaded);
        Assert.Equal(store.Get("large"u8), started.Get("large"u8));
    }

    /// <summary>A restore makes a new shard, which no earlier version has to understand.</summary>
    /// <summary>Earlier versions copied a slot as a move does: its changes follow its records.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(100_000)]
    public async Task Records_that_are_out_of_order_are_loaded_too(int frameBytes)
    {
        const int Count = 600;
        int slot = Slot.Of("{t}"u8);
        for (int i = 0; i < Count; i += 2) store.Set(Tagged(i), StoreDriver.Value(i * 5, i));
        var backup = new BackupWriter(default, DateTimeOffset.UnixEpoch);
        using SlotExport export = store.BeginExport(slot);
        backup.WriteRecords(slot, isFirst: true, export.Next(frameBytes));
        CatchUp();
        for (int i = 0; i < Count; i += 3) store.Set(Tagged(i), StoreDriver.Value(i, 1));
        for (int i = 0; i < Count; i += 7) store.Delete(Tagged(i));
        CatchUp();
        backup.WriteSlots(new(slot, slot, CopiedStore.Shard, 0, 1, store.Revision, 1, 0, store.KeyCount, store.SlotChecksum(slot)));
        backup.WriteEnd();

        using KeyValueStore loaded = await CopiedStore.LoadAsync(backup.Pending.ToArray());

        for (int i = 0; i < Count; i++) Assert.Equal(store.TryGet(slot, Tagged(i), out _), loaded.TryGet(slot, Tagged(i), out _));

        static byte[] Tagged(int number) => [.. "{t}"u8, (byte)(number >> 8), (byte)number];

        void CatchUp()
        {
            while (!export.IsCaughtUp) backup.WriteRecords(slot, isFirst: false, export.Next(frameBytes));
        }
    }

    [Fact]
    public async Task A_shard_from_a_backup_begins_with_the_latest_feature_level()
    {
        Assert.Equal(DataLevels.Initial, store.FeatureLevel);

        using KeyValueStore loaded = await CopiedStore.LoadAsync(CopiedStore.Copy(store));

        Assert.Equal(FeatureLevels.Latest, loaded.FeatureLevel);
    }

    /// <summary>A snapshot and another backup run meanwhile. There are large values, kept answers, and a slot of many pages.</summary>
    [Fact]
    public async Task All_slots_are_as_they_were_at_the_first_page()
    {
        var random = new Random(1);
        for (int i = 0; i < 20_000; i++) Change();
        UInt128[] before = ChecksumsOf(store);
        long keys = store.KeyCount;
        SnapshotCapture snapshot = store.BeginSnapshot();
        var other = new SlotCopier(SlotSet.All, CopiedStore.Shard, 64 << 20);
        int pages = 0;

        using KeyValueStore loaded = await CopiedStore.LoadAsync(CopiedStore.Copy(store, between: _ =>
        {
            if (++pages % 2 == 0) Assert.Equal(CopyState.More, other.CopyNext(store, 0, new BackupWriter(default, default)));
            for (int i = 0; i < 500; i++) Change();
        }));

        Assert.True(pages > 5, $"only {pages} pages");
        Assert.Equal(keys, loaded.KeyCount);
        Assert.Equal(before, ChecksumsOf(loaded));
        Assert.False(snapshot.IsAbandoned);
        store.Clear();
        Assert.Equal(CopyState.Failed, other.CopyNext(store, 0, new BackupWriter(default, default)));
        Assert.Equal(0, store.NativeBytes);

        void Change()
        {
            byte[] key = random.Next(2) == 0 ? Key(random.Next(10_000)) : MoveDriver.Key(random.Next(10_000));
            byte[] value = StoreDriver.Value(random.Next(100) == 0 ? 5_000 : random.Next(50), random.Next(9));
            if (random.Next(4) == 0) store.Delete(key);
            else if (random.Next(4) > 0) store.Set(key, value);
            else store.Write(CommandKind.Set, key, value, new WriteOptions { IdempotencyKey = Key(random.Next()) });
        }
    }

    [Fact]
    public async Task A_slot_that_moves_away_while_it_is_copied_is_complete()
    {
        for (int i = 0; i < 20_000; i++) store.Set(MoveDriver.Key(i), StoreDriver.Value(50, i));
        UInt128[] before = ChecksumsOf(store);
        var slot = SlotSet.Of(MoveDriver.Number, MoveDriver.Number);

        using KeyValueStore loaded = await CopiedStore.LoadAsync(CopiedStore.Copy(store, between: page =>
        {
            if (page != 3) return;
            Apply(new SlotsCommand(CommandKind.Leave, MoveDriver.TargetShard, false, slot).Encode());
            Apply(new SlotCommand(CommandKind.Hand, MoveDriver.Number, 1, MoveDriver.TargetShard).Encode());
            Apply(new SlotCommand(CommandKind.Release, MoveDriver.Number, 2, Number: 20_000).Encode());
        }));

        Assert.Equal(0, store.KeyCount);
        Assert.Equal(before, ChecksumsOf(loaded));

        void Apply(byte[] command) => Assert.Equal(ApplyStatus.Done, store.Apply(store.AppliedIndex + 1, command).Status);
    }

    /// <summary>The removed records exceed the limit in the middle of a large slot.</summary>
    [Theory]
    [InlineData(2, true, 10_000)]
    [InlineData(1, true, 0)]
    [InlineData(1, false, 20_000)]
    public async Task A_copy_keeps_removed_records_until_their_memory_is_needed(int deletesEvery, bool isMemoryNeeded, int left)
    {
        for (int i = 0; i < 20_000; i++) store.Set(MoveDriver.Key(i), StoreDriver.Value(50, i));

        using KeyValueStore loaded = await CopiedStore.LoadAsync(CopiedStore.Copy(store, maxKeptBytes: 100_000, between: page =>
        {
            for (int i = 0; page == 3 && i < 20_000; i += deletesEvery) store.Delete(MoveDriver.Key(i));
            if (isMemoryNeeded) store.ReleaseBackupRecords();
        }));

        Assert.Equal(left, loaded.KeyCount);
    }

    /// <summary>The writers change more records between two calls than a page has, and the limit is a tenth of the slot.</summary>
    [Fact]
    public async Task A_huge_slot_is_copied_at_one_index_under_many_writes()
    {
        const int Keys = 200_000;
        var random = new Random(1);
        for (int i = 0; i < Keys; i++) store.Set(MoveDriver.Key(i), StoreDriver.Value(50, i));
        UInt128[] before = ChecksumsOf(store);

        using KeyValueStore loaded = await CopiedStore.LoadAsync(CopiedStore.Copy(store, maxKeptBytes: Keys * 10, between: page =>
        {
            for (int i = 0; i < 3_000; i++) store.Set(MoveDriver.Key(random.Next(Keys)), StoreDriver.Value(50, page));
        }));

        Assert.Equal(before, ChecksumsOf(loaded));
    }

    [Fact]
    public void A_copy_fails_if_one_slot_exceeds_the_limit_again_and_again()
    {
        var copier = new SlotCopier(SlotSet.All, CopiedStore.Shard, 100_000);
        CopyState state = CopyState.More;
        for (int page = 0; page < 10 && state == CopyState.More; page++)
        {
            for (int i = 0; i < 1_000; i++) store.Set(MoveDriver.Key(i), StoreDriver.Value(10_000, page)); // more than one call copies
            state = copier.CopyNext(store, 0, new BackupWriter(default, default));
        }

        Assert.Equal(CopyState.Failed, state);
    }

    [Theory]
    [InlineData(3, 20_000 - 6_667)]
    [InlineData(1, 0)] // it is empty by then
    public async Task A_slot_whose_copy_broke_off_may_come_once_more(int deletesEvery, int left)
    {
        for (int i = 0; i < 20_000; i++) store.Set(MoveDriver.Key(i), StoreDriver.Value(50, i));
        var joined = new BackupWriter(default, default);
        int parts = 0;
        for (int attempt = 0; attempt < 2; attempt++)
        {
            BackupReader part = await BackupReader.OpenAsync(new MemoryStream(CopiedStore.Copy(store)), CancellationToken.None);
            for (BackupFrameKind kind; (kind = await part.ReadAsync(CancellationToken.None)) != BackupFrameKind.End;)
            {
                if (kind == BackupFrameKind.Slots && attempt == 0) continue;
                if (kind == BackupFrameKind.Slots) joined.WriteSlots(part.Slots);
                else if (attempt == 1 || ++parts < 4) joined.WriteRecords(part.Slot, part.IsFirst, part.Records.Span);
            }

            for (int i = 0; i < 20_000; i += deletesEvery) store.Delete(MoveDriver.Key(i));
        }

        joined.WriteEnd();
        using KeyValueStore loaded = await CopiedStore.LoadAsync(joined.Pending.ToArray());

        Assert.Equal(left, loaded.KeyCount);
    }

    /// <summary>The first member ended while it sent the slot. Before the next one is asked, all keys of the slot were deleted or had expired.</summary>
    [Fact]
    public async Task A_slot_whose_copy_broke_off_may_be_empty_when_it_comes_once_more()
    {
        for (int i = 0; i < 20_000; i++) store.Set(MoveDriver.Key(i), StoreDriver.Value(50, i));
        var joined = new BackupWriter(default, default);
        int parts = 0;
        for (int attempt = 0; attempt < 2; attempt++)
        {
            BackupReader part = await BackupReader.OpenAsync(new MemoryStream(CopiedStore.Copy(store)), CancellationToken.None);
            for (BackupFrameKind kind; (kind = await part.ReadAsync(CancellationToken.None)) != BackupFrameKind.End;)
            {
                if (kind == BackupFrameKind.Slots && attempt == 1) joined.WriteSlots(part.Slots);
                else if (kind == BackupFrameKind.Records && (attempt == 1 || ++parts < 4)) joined.WriteRecords(part.Slot, part.IsFirst, part.Records.Span);
            }

            for (int i = 0; i < 20_000; i++) store.Delete(MoveDriver.Key(i));
        }

        joined.WriteEnd();
        using KeyValueStore loaded = await CopiedStore.LoadAsync(joined.Pending.ToArray());

        Assert.Equal(0, loaded.KeyCount);
    }

    /// <summary>Since the key was written, only heartbeats told the time, and no entry.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(300_000)]
    public async Task After_a_restore_a_key_has_its_remaining_time(int waited)
    {
        store.Apply(store.AppliedIndex + 1, Command.EncodeTime(5_000_000));
        store.Write(CommandKind.Set, "session"u8, "ann"u8, new WriteOptions { TtlMilliseconds = 600_000 });

        using KeyValueStore loaded = await CopiedStore.LoadAsync(CopiedStore.Copy(store, now: 5_000_000 + (ulong)waited));

        Assert.True(loaded.TryGet("session"u8, out ValueRef value));
        Assert.Equal(
            600_000ul - (ulong)waited, loaded.RemainingMilliseconds(Slot.Of("session"u8), value, new(loaded.StoreTimeMilliseconds)));
    }

    /// <summary>An empty slot adds only a few frames, so the backup of an idle node is small.</summary>
    [Fact]
    public void Empty_slots_take_no_space() => Assert.InRange(CopiedStore.Copy(store).Length, 1, 2_000);

    /// <summary>A move of the slot and the backup read it at the same time.</summary>
    [Fact]
    public async Task A_backup_does_not_disturb_a_move()
    {
        using var move = new MoveDriver();
        for (int i = 0; i < 5_000; i++) move.Source.Set(MoveDriver.Key(i), "v"u8);
        Assert.True(move.Leave());
        using Gache.Store.Moves.SlotExport export = move.Source.BeginExport(MoveDriver.Number);
        _ = export.Next(4_096);

        using KeyValueStore loaded = await CopiedStore.LoadAsync(CopiedStore.Copy(move.Source));

        Assert.False(export.HasFailed);
        Assert.Equal(5_000, loaded.KeyCount);
    }

    private static UInt128[] ChecksumsOf(KeyValueStore store) => [.. Enumerable.Range(0, Slot.Count).Select(store.SlotChecksum)];

    private static byte[] Key(int number) => Encoding.UTF8.GetBytes($"key-{number}");
}
