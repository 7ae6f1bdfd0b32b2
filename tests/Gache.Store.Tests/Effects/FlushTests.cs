using System.Text;
using Gache.Store.Backups;
using Gache.Store.Changes;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Moves;
using Gache.Store.Scans;
using Gache.Store.Settings;
using Gache.Store.Slots;
using Gache.Store.Tests.Backups;
using Gache.Store.Tests.Moves;
using Gache.Store.Time;
using Xunit;

namespace Gache.Store.Tests.Effects;

/// <summary>P5, P10: a large flush hides its keys at once, and time entries delete them in slices.</summary>
public sealed class FlushTests : IDisposable, IChangeObserver
{
    private const int AtOnce = 8;

    private static readonly KeyEvents AllEvents = Enum.GetValues<KeyEvents>().Aggregate(static (all, one) => all | one);

    private readonly KeyValueStore store = new();
    private readonly List<KeyChangeKind> told = [];

    public FlushTests() => Apply(store, FeatureLevels.Encode(FeatureLevels.Latest));

    public void Dispose() => store.Dispose();

    void IChangeObserver.KeyChanged(in KeyChange change) => told.Add(change.Kind);

    [Theory]
    [InlineData(1, AtOnce, FeatureLevels.Oldest, FlushEnd.Deleted)]
    [InlineData(1, AtOnce + 1, FeatureLevels.Oldest, FlushEnd.Deferred)]
    [InlineData(0, AtOnce + 1, FeatureLevels.Oldest, FlushEnd.Deleted)]
    [InlineData(0, AtOnce, FeatureLevels.Latest, FlushEnd.Deleted)]
    [InlineData(0, AtOnce + 1, FeatureLevels.Latest, FlushEnd.Deferred)]
    public void Only_a_large_flush_takes_further_entries_if_the_level_allows_it(int database, int keys, uint level, FlushEnd end)
    {
        using var own = new KeyValueStore();
        Apply(own, FeatureLevels.Encode(level));
        for (int i = 0; i < keys; i++) own.Set(Key(database, $"{i}"), "v"u8);
        Assert.Equal((end, keys), Flush(own, database, database));
        Assert.Equal((0, end == FlushEnd.Deferred), (Size(own, database), own.IsBehind));
        Assert.Equal(end == FlushEnd.Deferred ? keys : 0, own.Table.KeysIn(database));
    }

    /// <summary>The keys of database 0 sort before and behind the reserved ones.</summary>
    [Fact]
    public void The_sweep_of_database_0_passes_other_databases_and_reserved_keys()
    {
        for (int i = 0; i < 30; i++) store.Set(Key(0, $"{(i % 2 == 0 ? "\0a" : "z")}{{a}}{i}"), "v"u8);
        byte[][] others = [Key(1, "{a}"), Key(16, "{a}"), Key(0, "\0gache/own{a}")];
        foreach (byte[] key in others) store.Set(key, "v"u8);
        Flush(store, 0, 0);
        Assert.Equal((0, 2), (Scan(store, 0).Length, store.UserKeyCount));
        while (store.HasFlushedKeys) PassTime(store);
        Assert.Equal(others.Length, store.KeyCount);
        Assert.All(others, key => Assert.NotNull(store.Get(key)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void The_count_of_expiring_keys_leaves_out_flushed_ones(int database)
    {
        var expiring = new WriteOptions { TtlMilliseconds = 1_000_000 };
        for (int i = 0; i < 100; i++) store.Write(CommandKind.Set, Key(database, $"{i}"), "v"u8, expiring);
        Flush(store, database, database);
        store.Set(Key(database, "1"), "v"u8);
        store.Write(CommandKind.Set, Key(database, "2"), "v"u8, expiring);
        Store.Snapshots.SnapshotCapture capture = store.BeginSnapshot();
        using var restored = new KeyValueStore();
        restored.Restore(capture.Head, capture.Drain());
        Assert.Equal([new DatabaseSize(database, 2, 1)], restored.DatabaseSizes());
        for (; store.HasFlushedKeys; PassTime(store)) Assert.Equal([new DatabaseSize(database, 2, 1)], store.DatabaseSizes());
    }

    /// <summary>The databases sort before the tombstone, behind it, or both. A slot has more records than one frame.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(16)]
    public async Task The_counts_of_a_backup_leave_out_flushed_keys(int database)
    {
        var expiring = new WriteOptions { TtlMilliseconds = 1_000 };
        for (int i = 0; i < 6_000; i++)
            store.Write(CommandKind.Set, Key(database, $"{(i % 2 == 0 ? "\0a" : "z")}{{a}}{i}"), "v"u8, expiring);

        store.Set(Key(2, "{a}other"), "v"u8);
        Flush(store, database, database);
        PassTime(store);
        store.Write(CommandKind.Set, Key(database, "z{a}1"), "v"u8, expiring);
        var overdue = new OverdueKeys(new BackupAge(default, default(DateTimeOffset).AddDays(1), CountsDowntime: true));
        BackupReader backup = await CopiedStore.ReadAsync(new MemoryStream(CopiedStore.Copy(store)), overdue.Take);
        Assert.Equal((2, 1), (backup.UserKeys, overdue.Expired));
    }

    /// <summary>The model runs each command and each flush as an entry of its own, and deletes flushed keys at once.</summary>
    [Fact]
    public void A_transaction_with_flushes_does_the_same_as_its_commands_one_by_one()
    {
        using var model = new KeyValueStore();
        Apply(model, FeatureLevels.Encode(FeatureLevels.Latest));
        var dice = new Random(2);
        for (ulong time = 1; time < 400; time++)
        {
            int[] seeds = [.. Enumerable.Range(0, dice.Next(1, 30)).Select(_ => dice.Next())];
            string[] RunAll(Rehearsal keys) => Array.ConvertAll(seeds, seed => FlushOf(seed) is { } flush
                ? $"{keys.FlushInTransaction(flush)}"
                : Change(keys, new Random(seed)));

            UInt128 before = store.Checksum;
            var refused = new Rehearsal(store, 64 * 1024) { IsLong = true, FlushedAtOnce = AtOnce };
            refused.Begin(new Moment(time, 1));
            refused.BeginCommand(0, null);
            RunAll(refused);
            refused.Refuse(CommandEnd.Failed);
            refused.EndCommand(out bool hasChanged);
            refused.End();
            Assert.Equal((false, before), (hasChanged, store.Checksum));

            string[] expected = Array.ConvertAll(seeds, seed => FlushOf(seed) is { } flush
                ? $"{Flush(model, flush.First, flush.Last, time, int.MaxValue).Keys}"
                : Rehearse(model, time, keys => Change(keys, new Random(seed))));
            Assert.Equal(expected, Rehearse(store, time, RunAll));
            Assert.Equal(model.DatabaseSizes(), store.DatabaseSizes());
            if (dice.Next(2) == 0) PassTime(store, time);
        }

        Flush(store, 0, 3, time: 400);
        while (store.IsBehind) PassTime(store, 400);
        Assert.All(Enumerable.Range(0, Slot.Count), slot => Assert.Equal(0, store.RecordCountOf(slot)));

        static DatabaseFlush? FlushOf(int seed) =>
            seed % 19 == 0 ? new DatabaseFlush(seed % 4, Math.Max(seed % 4, seed % 3), SlotSet.All) : null;
    }

    /// <summary>The larger transaction fills a group of entries, and its flush is in the first one.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    public void No_rehearsal_follows_the_flush_of_a_transaction_and_the_log_names_it(int keysAfter)
    {
        var keys = new Rehearsal(store, 64 * 1024) { IsLong = true };
        keys.Begin(new Moment(1, 1));
        keys.BeginCommand(0, null);
        keys.Put(Key(2, "before"), "v"u8, Expiry.Never);
        keys.FlushInTransaction(new DatabaseFlush(2, 2, SlotSet.All));
        for (int i = 0; i < keysAfter; i++) keys.Put(Key(2, $"{i}"), new byte[1_000], Expiry.Never);
        keys.EndCommand(out _);
        byte[] last = keys.End()[^1];
        Assert.Null(Rehearsal.CostToFollow(last, date: 1));
        Assert.Equal(new MassDeletion("a flush", Database: 2), new MassDeletions().BegunBy(last));
    }

    [Theory]
    [InlineData("{one slot}")]
    [InlineData("")]
    public void Each_time_entry_deletes_one_slice_and_keeps_new_keys(string tag)
    {
        for (int i = 0; i < 100; i++) store.Set(Key(1, $"{tag}{i}"), "old"u8);
        store.Set(Key(10, $"{tag}other"), "v"u8);
        Flush(store, 1, 1);
        for (int i = 0; i < 100; i += 2) Assert.False(store.Set(Key(1, $"{tag}{i}"), "new"u8).Existed);
        while (store.HasFlushedKeys)
        {
            Assert.Equal((50, 50), (Size(store, 1), Scan(store, 1).Length));
            long before = store.Table.Reserved.KeysOf(1);
            PassTime(store);
            Assert.InRange(before - store.Table.Reserved.KeysOf(1), 0, AtOnce);
        }

        Assert.Equal((51, false), (store.KeyCount, store.IsBehind));
        Assert.Equal("new"u8.ToArray(), store.Get(Key(1, $"{tag}98")));
    }

    [Fact]
    public void Counts_for_operators_leave_out_flushed_keys_also_in_a_slot_that_was_handed_over()
    {
        using var move = new MoveDriver();
        Apply(move.Source, FeatureLevels.Encode(FeatureLevels.Latest));
        for (int i = 0; i < 100; i++) move.Source.Set(Moved(i), "old"u8);
        Flush(move.Source, 1, 1);
        PassTime(move.Source);
        move.Source.Set(Moved(99), "new"u8);
        Assert.Equal((1, 1), (move.Source.UserKeyCount, move.Source.UserKeyCountOf(MoveDriver.Number)));

        ulong epoch = move.Source.SlotAt(MoveDriver.Number).Epoch;
        Assert.True(move.Leave() && move.Hand(epoch));
        Assert.Equal(1, move.Source.UserKeyCountOf(MoveDriver.Number));
        Assert.InRange(move.Source.KeyCountOf(MoveDriver.Number), 90, 101); // a backup counts each record
    }

    [Fact]
    public void A_walk_for_sizes_names_no_flushed_key_and_passes_them_in_slices()
    {
        for (int i = 0; i < 3 * SizeSlice.MaxKeys; i++) store.Set(Key(1, $"{{a}}{i}"), "old"u8);
        Flush(store, 1, 1);
        store.Set(Key(1, "{a}5"), "new"u8);
        (List<string> names, int slices) = ([], 0);
        for (var slice = new SizeSlice(); !slice.Next.IsEnd; slices++)
        {
            store.ReadSizes(slice);
            for (int i = 0; i < slice.Count; i++)
                if (Databases.Of(slice[i].Key.Span) == 1) names.Add(Encoding.UTF8.GetString(Databases.NameOf(slice[i].Key.Span)));
        }

        Assert.Equal(["{a}5"], names);
        Assert.InRange(slices, 3, 4);
    }

    [Fact]
    public void A_flushed_key_sends_no_notification_even_if_its_time_comes_before_the_sweep()
    {
        Apply(store, (ShardSettings.None with { OptionEvents = AllEvents }).EncodeCommand());
        for (int i = 0; i < 100; i++) store.Write(CommandKind.Set, Key(1, $"{i}"), "v"u8, new WriteOptions { TtlMilliseconds = 5 });
        Flush(store, 1, 1);
        store.Observe(this);
        while (store.HasFlushedKeys) PassTime(store, 10);
        Assert.Equal(Enumerable.Repeat(KeyChangeKind.Delete, 100), told);
        Assert.Equal((0, 0), (store.ExpiredKeys, store.KeyCount));
    }

    /// <summary>The model is a store whose flushes delete their keys at once.</summary>
    [Fact]
    public void Commands_see_the_same_as_after_a_flush_at_once_and_a_restored_replica_stays_equal()
    {
        using KeyValueStore model = new(), replica = new();
        Apply(model, FeatureLevels.Encode(FeatureLevels.Latest));
        Apply(replica, FeatureLevels.Encode(FeatureLevels.Latest));
        var dice = new Random(1);
        for (ulong time = 1; time < 4_000; time++)
        {
            int seed = dice.Next(), first = dice.Next(4), last = dice.Next(first, 4), what = dice.Next(60);
            string[] seen =
            [
                .. ((KeyValueStore[])[model, store, replica]).Select(one => what switch
                {
                    0 => $"{Flush(one, first, last, time, one == model ? int.MaxValue : AtOnce).Keys}",
                    < 8 => $"{PassTime(one, time).Status}",
                    _ => Rehearse(one, time, keys => Change(keys, new Random(seed))),
                }),
            ];
            Assert.Equal([seen[0], seen[0], seen[0]], seen);
            Assert.Equal(store.Checksum, replica.Checksum);
            if (time % 200 != 0) continue;
            Store.Snapshots.SnapshotCapture capture = replica.BeginSnapshot();
            replica.Restore(capture.Head, capture.Drain());
            for (int database = 0; database < 4; database++) Assert.Equal(Scan(model, database), Scan(replica, database));
        }

        Flush(store, 0, 3, time: 4_000);
        while (store.IsBehind) PassTime(store, 4_000);
        Assert.All(Enumerable.Range(0, Slot.Count), slot => Assert.Equal(0, store.RecordCountOf(slot)));
    }

    [Fact]
    public async Task A_backup_from_the_middle_of_a_sweep_has_only_the_new_keys()
    {
        for (int i = 0; i < 100; i++) store.Set(Key(1, $"{{{i % 3}}}{i}"), "v"u8);
        Flush(store, 1, 1);
        PassTime(store);
        store.Set(Key(1, "{1}new"), "v"u8);
        using KeyValueStore loaded = await CopiedStore.LoadAsync(CopiedStore.Copy(store));
        Assert.Equal(["{1}new"], Scan(loaded, 1));
        loaded.Set(Key(1, "{2}2"), "v"u8);
        while (loaded.HasFlushedKeys) PassTime(loaded);
        Assert.Equal((2, 2), (loaded.KeyCount, Size(loaded, 1)));
    }

    [Fact]
    public void The_target_of_a_move_goes_on_with_the_sweep()
    {
        using var move = new MoveDriver();
        foreach (KeyValueStore one in (KeyValueStore[])[move.Source, move.Target]) Apply(one, FeatureLevels.Encode(FeatureLevels.Latest));
        for (int i = 0; i < 100; i++) move.Source.Set(Moved(i), "old"u8);
        ulong epoch = move.Source.SlotAt(MoveDriver.Number).Epoch;
        Assert.True(move.Leave() && move.BeginImport(epoch + 1));
        using SlotExport export = move.Source.BeginExport(MoveDriver.Number);
        ulong chunk = move.Stream(export, epoch + 1, 1, 0);
        Flush(move.Source, 1, 1);
        PassTime(move.Source);
        move.Source.Set(Moved(99), "new"u8);
        Assert.True(move.Hand(epoch));
        move.Stream(export, epoch + 1, 1, chunk);
        Assert.True(move.TakeOver(epoch + 1));

        Assert.Equal((false, 1), (move.Source.HasFlushedKeys, Size(move.Target, 1)));
        Assert.Null(move.Target.Get(Moved(98)));
        move.Target.Set(Moved(98), "new"u8);
        while (move.Target.HasFlushedKeys) PassTime(move.Target);
        Assert.Equal(2, move.Target.KeyCount);
    }

    /// <summary>The target has the tombstone of a later slice, but not the removals of that slice.</summary>
    [Fact]
    public void A_torn_import_shows_no_flushed_key_that_the_tombstone_has_passed()
    {
        using var move = new MoveDriver();
        foreach (KeyValueStore one in (KeyValueStore[])[move.Source, move.Target]) Apply(one, FeatureLevels.Encode(FeatureLevels.Latest));
        for (int i = 0; i < 100; i++) move.Source.Set(Moved(i), "old"u8);
        ulong epoch = move.Source.SlotAt(MoveDriver.Number).Epoch + 1;
        Assert.True(move.Leave() && move.BeginImport(epoch));
        using SlotExport export = move.Source.BeginExport(MoveDriver.Number);
        ulong chunk = move.Stream(export, epoch, 1, 0);
        Flush(move.Source, 1, 1);
        for (int i = 0; i < 3; i++) PassTime(move.Source);
        Assert.True(move.Import(epoch, 1, chunk, export.Next(maxBytes: 1)));
        SlotCommand end = move.Target.EndOfImport(MoveDriver.Number, move.Target.SlotAt(MoveDriver.Number));
        Assert.True(MoveDriver.Apply(move.Target, end.Encode()));

        Assert.Equal((true, 100), (move.Target.HasFlushedKeys, move.Target.Table.Reserved.KeysOf(1)));
        move.Target.Set(Moved(0), "new"u8);
        while (move.Target.HasFlushedKeys) PassTime(move.Target);
        Assert.Equal(1, move.Target.KeyCount);
    }

    private static byte[] Moved(int number) => Databases.KeyOf(1, MoveDriver.Key(number)).ToArray();

    private static byte[] Key(int database, string name) => Databases.KeyOf(database, Encoding.UTF8.GetBytes(name)).ToArray();

    private static ApplyResult Apply(KeyValueStore store, byte[] entry) => store.Apply(store.AppliedIndex + 1, entry);

    private static ApplyResult PassTime(KeyValueStore store, ulong time = 0) =>
        Apply(store, time % 2 == 0 ? Command.EncodeTime(time, false) : EffectsEntry.EncodeEmpty(new Moment(time, 1)));

    private static long Size(KeyValueStore store, int database) => store.Count(new CountQuery(database, SlotSet.All)).Keys;

    private static string[] Scan(KeyValueStore store, int database)
    {
        List<string> names = [];
        for (ScanPosition at = ScanPosition.Start; !at.IsEnd;)
        {
            ScanPage page = store.Scan(new ScanQuery(Databases.PrefixOf(database).ToArray(), at, Slot.Count - 1, 99, int.MaxValue, false));
            names.AddRange(page.Keys.Select(static one => Encoding.UTF8.GetString(Databases.NameOf(one.Key.Span))));
            at = page.Next;
        }

        return [.. names];
    }

    private static (FlushEnd End, long Keys) Flush(KeyValueStore store, int first, int last, ulong time = 0, int atOnce = AtOnce) =>
        Rehearse(store, time, keys => (keys.Flush(new DatabaseFlush(first, last, SlotSet.All), out _, out long count), count), atOnce);

    private static T Rehearse<T>(KeyValueStore store, ulong time, Func<Rehearsal, T> command, int flushedAtOnce = AtOnce)
    {
        var keys = new Rehearsal(store, 64 * 1024) { IsLong = true, FlushedAtOnce = flushedAtOnce };
        keys.Begin(new Moment(time, 1));
        keys.BeginCommand(0, null);
        T seen = command(keys);
        Assert.Equal(CommandEnd.Done, keys.EndCommand(out _));
        foreach (byte[] entry in keys.End()) Apply(store, entry);
        return seen;
    }

    /// <summary>Changes a key. Returns all that it held before, and the size of its database afterwards.</summary>
    private static string Change(Rehearsal keys, Random dice)
    {
        int database = dice.Next(4);
        byte[] key = Key(database, $"{{{dice.Next(3)}}}{dice.Next(8)}{new string('k', dice.Next(8) == 0 ? 3_000 : 0)}");
        StoredKey found = keys.Find(key);
        List<string> seen = [$"{found.Exists} {(found.Head is null ? found.Value.Length : -1)}"];
        Collection? items = keys.Open(key, ValueKind.Set);
        if (items is not null)
            foreach (Item item in items.Read()) seen.Add($"{item.Key[0]}");

        var expiry = new Expiry(ExpiryKind.After, 1_000_000);
        switch (dice.Next(10))
        {
            case > 7:
                keys.Copy(key, Key(dice.Next(4), $"{{{dice.Next(3)}}}{dice.Next(8)}"), Expiry.Never, removesSource: dice.Next(2) == 0);
                break;
            case < 3: keys.Put(key, new byte[dice.Next(4_000)], dice.Next(2) == 0 ? expiry : Expiry.Never); break;
            case 3: keys.Remove(key); break;
            case 4: keys.SetExpiry(key, expiry); break;
            case > 4 when items is not null:
                for (int i = dice.Next(1, 30); i > 0; i--) items.Put([(byte)dice.Next(200)], new byte[100]);
                items.Count = items.Items;
                keys.Find(key); // stores the head
                break;
        }

        return $"{string.Join(',', seen)} {keys.CountKeys(database)}";
    }
}
