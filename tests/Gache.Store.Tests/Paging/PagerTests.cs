using System.Text;
using Gache.Store.Backlogs;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Paging;
using Gache.Store.Slots;
using Gache.Store.Snapshots;
using Gache.Store.Tests.Blocks;
using Gache.Store.Tests.Moves;
using Gache.Store.Time;
using Xunit;

namespace Gache.Store.Tests.Paging;

/// <summary>A store with most of its data on disk equals one in memory (P5), and keeps the data in use in memory (P21).</summary>
public sealed class PagerTests : IDisposable
{
    private const long BudgetBytes = SlotTable.EmptyBytes + (2 << 20);

    private readonly KeyValueStore store = new();
    private readonly TestScratch disk = new();

    public PagerTests()
    {
        disk.Attach(store, BudgetBytes);
        Apply(store, FeatureLevels.Encode(FeatureLevels.Latest));
    }

    public void Dispose() => store.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Random_commands_give_the_state_and_the_snapshots_of_a_store_in_memory(int seed)
    {
        using var model = new KeyValueStore();
        Apply(model, FeatureLevels.Encode(FeatureLevels.Latest));
        (store.Pager.BudgetBytes, store.WaitsInApply, disk.CachedShare) = (seed << 17, seed == 1, 0.2);
        var dice = new Random(seed);
        (Rehearsal ofModel, Rehearsal ofStore, int refusals) = (new(model, 1 << 20), new(store, 1 << 20), 0);
        (SnapshotCapture Capture, KeyValueStore Target)? snapshot = null;
        byte[] chunk = new byte[SnapshotCapture.MinChunkBytes * 4];
        for (int round = 1; round <= 3_000; round++)
        {
            (var now, int command) = (new Moment((ulong)round), dice.Next());
            byte[][] expected = Rehearse(ofModel, now, command)!;
            byte[][]? entries;
            for (int tries = 0; (entries = Rehearse(ofStore, now, command, mayRefuse: tries < 4)) is null; tries++, refusals++) Step(dice);
            Assert.Equal(expected, entries);
            foreach (byte[] entry in entries.Append(dice.Next(20) == 0 ? Command.EncodeTime(now.StoreTime) : RandomWrite(dice)))
            {
                var loads = new Loads(isGuess: dice.Next(2) == 0);
                store.LoadDeletions(entry, ref loads);
                store.LoadChanges(entry, ref loads);
                Apply(model, entry);
                Apply(store, entry);
            }

            Step(dice);
            Assert.Equal(model.Checksum, store.Checksum);
            if (round % 200 == 0) store.Pager.Tidy();
            if (snapshot is null && round % 500 == 0)
            {
                snapshot = (store.BeginSnapshot(), new KeyValueStore());
                disk.Attach(snapshot.Value.Target, 1 << 17);
                snapshot.Value.Target.BeginRestore(snapshot.Value.Capture.Head);
            }

            if (snapshot is not var (capture, target)) continue;
            if (capture.Load() is null && capture.Fill(chunk) is > 0 and int length) target.RestoreChunk(chunk.AsSpan(0, length));
            if (capture.IsComplete) target.FinishRestore(capture.Head.Checksum);
            else if (round % 1_500 == 100) capture.Abandon();
            else continue;
            target.Dispose();
            snapshot = null;
        }

        snapshot?.Capture.Abandon();
        snapshot?.Target.Dispose();
        Assert.InRange(refusals, 300, int.MaxValue);
        Assert.InRange(store.ColdBytes, model.DataBytes / 2, model.DataBytes * 2);
        Assert.InRange(store.DataBytes, model.DataBytes / 10 * 9, model.DataBytes / 10 * 11);
        ForestStructure.Check(store.Table.Blocks);
        using (KeyValueStore restored = MoveDriver.ThroughSnapshot(store)) Assert.Equal(model.Checksum, restored.Checksum);
        store.Clear();
        disk.RunJobs();
        Assert.Equal((0, 0, 0), (store.NativeBytes, disk.Bytes, store.ResidentDataBytes));
    }

    [Theory]
    [InlineData(200)]
    [InlineData(5_000)]
    public void Hot_keys_stay_in_memory_beside_ten_times_as_much_data_and_a_snapshot(int valueBytes)
    {
        int keys = Fill(valueBytes), hot = keys / 40;
        var dice = new Random(1);
        SnapshotCapture capture = store.BeginSnapshot();
        byte[] chunk = new byte[SnapshotCapture.ChunkBytes];
        (long misses, long peakBytes) = (0, 0);
        for (int read = -20 * hot; read < 20 * hot; read++)
        {
            long before = store.Pager.LoadedCount;
            Assert.True(store.TryGet(KeyOf(40 * dice.Next(hot)), out ValueRef value) && value.Bytes.Length == valueBytes);
            if (read >= 0 && store.Pager.LoadedCount > before) misses++;
            if (read >= 0 && read % (hot / 5) == 0) capture.Fill(chunk);
            store.Trim(waits: true);
            peakBytes = Math.Max(peakBytes, store.ResidentBytes - store.Pager.BufferBytes);
        }

        Assert.True(capture.IsComplete);
        Assert.InRange(misses, 0, hot);
        Assert.InRange(peakBytes, 0, BudgetBytes);
    }

    [Fact]
    public void A_snapshot_is_given_up_without_a_read_of_its_old_records()
    {
        int keys = Fill(valueBytes: 300);
        for (int i = 0; i < keys; i += 100) Apply(store, Command.EncodeSet(KeyOf(i), new byte[3_000]));
        SnapshotCapture capture = store.BeginSnapshot();
        for (int i = 0; i < keys; i++) Apply(store, Command.EncodeDelete(KeyOf(i)));
        long reads = store.Pager.ReadCount;

        capture.Abandon();

        Assert.Equal((reads, 0, 0), (store.Pager.ReadCount, store.Pager.UsedFileBytes, store.DataBytes));
    }

    [Fact]
    public void The_sample_of_groups_waits_for_no_cold_leaf()
    {
        Fill(valueBytes: 300);
        long waits = store.Pager.BlockingReads;
        store.Groups.Want(GroupCensus.AllKeys);
        int slices = 0;
        for (; store.Groups.FindLargest() is null; slices++)
        {
            Assert.InRange(slices, 0, 500);
            store.Groups.Sample();
            Assert.Equal(waits, store.Pager.BlockingReads);
            disk.RunJobs();
            store.EndStep();
        }

        Assert.True(slices > 1);
        Assert.InRange(store.Groups.FindLargest()!.First().Share, 0.9, 1);
    }

    [Fact]
    public void The_files_shrink_when_most_keys_are_deleted()
    {
        int keys = Fill(valueBytes: 300);
        long fullBytes = disk.Bytes;
        for (int i = 0; i < keys; i++)
            if (i % 50 != 0) Apply(store, Command.EncodeDelete(KeyOf(i)));

        for (int snapshots = 0; snapshots < 2; snapshots++)
        {
            SnapshotCapture capture = store.BeginSnapshot();
            for (int i = 0; i < 100; i++) store.Pager.Tidy();
            while (!capture.IsComplete)
            {
                _ = capture.Load();
                disk.RunJobs();
                capture.Fill(new byte[SnapshotCapture.ChunkBytes]);
            }
        }

        for (int i = 0; i < 100; i++) store.Pager.Tidy();
        disk.RunJobs();
        Assert.InRange(disk.Bytes, 0, fullBytes / 10);
    }

    [Theory]
    [InlineData(200)]
    [InlineData(5_000)]
    public void Wrong_bytes_on_the_disk_are_noticed(int valueBytes)
    {
        int keys = Fill(valueBytes);
        disk.RunJobs();
        disk.Damage();
        Assert.Throws<ScratchFailedException>(() =>
        {
            for (int i = 0; i < keys; i++)
                Assert.True(store.TryGet(KeyOf(i), out ValueRef value) && !value.Bytes.ContainsAnyExcept((byte)7));
        });
        Assert.NotNull(store.Pager.Failure);
    }

    [Fact]
    public void Data_stays_in_memory_while_the_disk_is_full_and_leaves_when_it_has_space_again()
    {
        disk.MaxBytes = 1 << 20;
        Fill(valueBytes: 300);
        Assert.True(store.Pager.IsDiskFull);
        Assert.Null(store.Pager.Obstacle);
        disk.MaxBytes = long.MaxValue;
        store.Pager.Tidy();
        store.Trim(waits: true);
        Assert.InRange(store.ResidentBytes - store.Pager.BufferBytes, 0, BudgetBytes);
    }

    [Fact]
    public void An_entry_whose_loads_are_done_waits_for_no_read()
    {
        int keys = Fill(valueBytes: 200);
        store.Pager.BudgetBytes *= 4;
        long before = store.Pager.BlockingReads;
        var dice = new Random(1);
        for (int i = 0; i < 3_000; i++)
        {
            byte[] key = KeyOf(dice.Next(keys / 20));
            byte[] entry = dice.Next(3) == 0 ? Command.EncodeDelete(key) : Command.EncodeSet(key, new byte[dice.Next(400)]);
            for (var loads = new Loads(isGuess: false); ; loads = new Loads(isGuess: false), disk.RunJobs())
            {
                store.LoadChanges(entry, ref loads);
                if (loads.Awaited is null) break;
            }

            Apply(store, entry);
        }

        Assert.Equal(before, store.Pager.BlockingReads);
    }

    private static void Apply(KeyValueStore target, byte[] entry) => target.Apply(target.AppliedIndex + 1, entry);

    private static byte[] KeyOf(int number) => Encoding.UTF8.GetBytes($"{{{number % 50}}}session:{number}");

    /// <summary>A tenth of the keys get most of the commands, so that leaves become partial.</summary>
    private static byte[] RandomKey(Random dice)
    {
        int number = dice.Next(4) == 0 ? dice.Next(3_000) : 10 * dice.Next(dice.Next(300));
        return Encoding.UTF8.GetBytes($"{{{number % 7}}}{number}".PadRight(number % 97 == 0 ? 2_100 : number % 31 == 0 ? 600 : 0, 'k'));
    }

    private static byte[] RandomValue(Random dice) =>
        StoreDriver.Value(dice.Next(10) switch { 0 => dice.Next(1_900, 9_000), < 5 => 100, _ => dice.Next(400) }, dice.Next());

    private static byte[] RandomWrite(Random dice) =>
        dice.Next(5) == 0 ? Command.EncodeDelete(RandomKey(dice)) : Command.EncodeSet(RandomKey(dice), RandomValue(dice));

    /// <summary>Returns the entries of a random command; null if it has met cold data.</summary>
    private static byte[][]? Rehearse(Rehearsal keys, Moment now, int command, bool mayRefuse = false)
    {
        var dice = new Random(command);
        keys.IsLong = !mayRefuse && command % 2 == 0;
        keys.Begin(now);
        keys.BeginCommand(0, null);
        try
        {
            using PagerMode refusing = mayRefuse ? keys.RefuseColdData() : default;
            for (int changes = dice.Next(1, 4); changes > 0; changes--) Change(keys, dice);
        }
        catch (ColdDataException cold)
        {
            keys.Refuse(cold);
        }

        CommandEnd end = keys.EndCommand(out _);
        byte[][] entries = keys.End();
        return end == CommandEnd.Done ? entries : null;
    }

    private static void Change(Rehearsal keys, Random dice)
    {
        (byte[] key, byte[] queue) = (RandomKey(dice), Encoding.UTF8.GetBytes($"{{{dice.Next(2)}}}queue{dice.Next(4)}"));
        Expiry expiry = dice.Next(2) == 0 ? new Expiry(ExpiryKind.After, (ulong)dice.Next(1, 5_000)) : Expiry.Never;
        switch (dice.Next(40))
        {
            case < 12: keys.Put(key, RandomValue(dice), expiry); break;
            case < 16: keys.SetExpiry(key, expiry); break;
            case < 18: keys.Remove(key); break;
            case < 22: keys.Put(RandomKey(dice), keys.Find(key).Value.ToArray(), expiry); break;
            case < 24: keys.Copy(key, RandomKey(dice), expiry, removesSource: dice.Next(2) == 0); break;
            case < 33 when keys.Open(queue, ValueKind.Stream) is { } items:
                for (int left = dice.Next(1, 20); left > 0; left--) items.Put(BitConverter.GetBytes(dice.Next(3_000)), RandomValue(dice));
                items.Count = items.Items;
                break;
            case < 39 when keys.Open(queue, ValueKind.Stream) is { Exists: true } items:
                long first = dice.Next((int)items.Items), sum = 0;
                foreach (Item item in items.Read(first, 40)) sum += item.Value.IsEmpty ? 0 : item.Value[^1];
                items.RemoveRange(first, Math.Min(items.Items - first, sum % 20));
                items.Count = items.Items;
                break;
            case 39 when dice.Next(10) == 0: keys.SetExpiry(queue, expiry); break;
        }
    }

    private void Step(Random dice)
    {
        disk.RunJobs(dice.Next(40));
        store.EndStep();
    }

    /// <summary>Writes ten times the memory. Returns the number of keys.</summary>
    private int Fill(int valueBytes)
    {
        int keys = (20 << 20) / (valueBytes + 30);
        byte[] value = new byte[valueBytes];
        value.AsSpan().Fill(7);
        for (int i = 0; i < keys; i++) Apply(store, Command.EncodeSet(KeyOf(i), value));
        return keys;
    }
}
