using System.Text;
using Gache.Store.Backups;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Eviction;
using Gache.Store.Moves;
using Gache.Store.Paging;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Gache.Store.Tests.Backups;
using Gache.Store.Tests.Moves;
using Gache.Store.Time;
using Xunit;

namespace Gache.Store.Tests.Paging;

/// <summary>P21: a walk through data on disk has many reads under way, waits for none in the step, and stays in its memory.</summary>
public sealed class WalkTests : IDisposable
{
    private const long BudgetBytes = SlotTable.EmptyBytes + (4 << 20);
    private const int Keys = 40_000;

    private readonly MoveDriver move = new();
    private readonly TestScratch disk = new();
    private readonly KeyValueStore store;
    private long readsBefore;
    private long blockingReadsBefore;
    private int waits;

    public WalkTests()
    {
        disk.Attach(store = move.Source, BudgetBytes);
        store.Pager.Sizes = store.Pager.Sizes with { ReadBytes = new PagerSizes().ReadBytes };
        MoveDriver.Apply(store, FeatureLevels.Encode(FeatureLevels.Latest));
    }

    private long Reads => store.Pager.ReadCount - readsBefore;

    public void Dispose() => move.Dispose();

    [Theory]
    [InlineData("", 3, false)]
    [InlineData("", 4_000, false)]
    [InlineData("", 500, true)]
    [InlineData("k7", 1_000, false)]
    [InlineData("none", 4_000, false)]
    public void A_scan_lists_each_key_once(string prefix, int tags, bool withValues)
    {
        Fill(number => KeyOf(number, tags));
        var query = new ScanQuery(Encoding.ASCII.GetBytes(prefix), default, Slot.Count - 1, 1_000, ScanQuery.MaxBytesOfPage, withValues);
        List<ScannedKey> found = [];
        while (!query.From.IsEnd)
        {
            ScanPage page = Repeat(() => store.Scan(query));
            found.AddRange(page.Keys);
            query = query with { From = page.Next };
        }

        Assert.Equal(NamesWith(prefix, tags), found.Select(NameOf).Order(StringComparer.Ordinal));
        Assert.Equal(withValues, found.Exists(static key => key.Value?.Length == 3_000));
        AssertSmooth();
    }

    [Fact]
    public void A_small_page_reads_few_leaves_and_an_empty_database_none()
    {
        Fill(static number => KeyOf(number, tags: 500));
        var query = new ScanQuery(Databases.PrefixOf(1).ToArray(), default, Slot.Count - 1, 16, ScanQuery.MaxBytesOfPage, false);
        Assert.Equal((ScanEnd.Complete, 0), (Repeat(() => store.Scan(query)).End, Reads));
        Assert.Equal(16, Repeat(() => store.Scan(query with { Prefix = default, From = new ScanPosition(5_000, default) })).Keys.Count);
        Assert.InRange(Reads, 1, 12);
    }

    [Fact]
    public void A_page_reads_a_bounded_part_even_if_the_cache_of_the_system_answers()
    {
        Fill(static number => KeyOf(number, tags: 4_000));
        (disk.CachedShare, long loadedBytes) = (1, store.Pager.LoadedBytes);
        Repeat(() => store.Scan(new ScanQuery("none"u8.ToArray(), default, Slot.Count - 1, 10, ScanQuery.MaxBytesOfPage, false)));
        Assert.InRange(store.Pager.LoadedBytes - loadedBytes, 1, 2 << 20);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2_000, false)]
    [InlineData(2_000, true)]
    public void A_page_in_key_order_is_full(int tags, bool withValues)
    {
        Fill(number => KeyOf(number, tags));
        var query = new OrderedQuery("k2"u8.ToArray(), default, SlotSet.All, 1_000, ScanQuery.MaxBytesOfPage) { WithValues = withValues };
        var merge = new OrderedMerge(query);
        while (!merge.IsComplete) merge.Add(Repeat(() => store.Scan(merge.Rest)));
        Assert.Equal(NamesWith("k2", tags).Take(1_000), merge.Keys.Select(NameOf));
        AssertSmooth();
    }

    [Theory]
    [InlineData(3)]
    [InlineData(4_000)]
    public async Task A_backup_has_one_index_although_its_old_records_exceed_their_memory(int tags)
    {
        Fill(number => KeyOf(number, tags));
        var copier = new SlotCopier(SlotSet.All, CopiedStore.Shard, maxKeptBytes: 100_000) { NeedsOneIndex = true };
        var backup = new BackupWriter(default, DateTimeOffset.UnixEpoch);
        UInt128[] checksums = [.. Enumerable.Range(0, Slot.Count).Select(store.SlotChecksum)];
        CopyState state = copier.CopyNext(store, 0, backup);
        Change(() => Array.ForEach([.. Enumerable.Range(0, 5_000)], number => store.Set(KeyOf(7 * number, tags), new byte[300])));
        while (state == CopyState.More) state = Repeat(() => copier.Load(store), () => copier.CopyNext(store, 0, backup));

        Assert.Equal(CopyState.Complete, state);
        AssertSmooth();
        backup.WriteEnd();
        using KeyValueStore loaded = await CopiedStore.LoadAsync(backup.Pending.ToArray());
        Assert.Equal(checksums, Enumerable.Range(0, Slot.Count).Select(loaded.SlotChecksum));
    }

    [Fact]
    public void The_backup_of_a_tool_stays_in_its_memory()
    {
        Fill(static number => KeyOf(number, tags: 50));
        (store.Pager.Background, store.WaitsInApply) = (null, true);
        CopiedStore.Copy(store, between: _ => Assert.InRange(store.ResidentBytes, 0, 2 * BudgetBytes));
    }

    [Fact]
    public void A_slot_moves_with_its_changes_and_is_cleaned()
    {
        const int ChunkBytes = 64 << 10;
        Fill(MoveDriver.Key);
        Assert.True(move.Leave() && move.BeginImport(epoch: 2));
        using SlotExport export = store.BeginExport(MoveDriver.Number);
        for (ulong chunk = 0; !export.IsCaughtUp; chunk++)
        {
            if (chunk == 100) Change(() => Array.ForEach([.. Enumerable.Range(0, 3_000)], one => store.Set(MoveDriver.Key(one), "x"u8)));
            Assert.True(move.Import(epoch: 2, stream: 1, chunk, Repeat(() => export.Load(ChunkBytes), () => export.Next(ChunkBytes))));
        }

        AssertSmooth();
        Assert.True(move.Hand(epoch: 1) && move.TakeOver(epoch: 2));
        AssertReadsAhead(() => MoveDriver.Release(store, epoch: 2, most: Keys));
    }

    [Fact]
    public void The_sizes_of_all_keys_are_read()
    {
        Fill(static number => KeyOf(number, tags: 2_000));
        (var slice, int keys) = (new SizeSlice(), 0);
        for (; !slice.Next.IsEnd; keys += slice.Count, Wait()) store.ReadSizes(slice);
        Assert.Equal((Keys, Slot.Count), (keys, slice.FinishedSlots));
        AssertSmooth();
    }

    [Fact]
    public void The_census_and_the_search_of_a_cache_find_its_keys_among_cold_ones()
    {
        Fill(static number => KeyOf(number, tags: 2_000));
        CacheKeys keys = CacheKeys.ParseTyped("k7*", out _)!;
        var census = new CacheCensus(store, keys);
        double? share;
        while ((share = census.Continue()) is null) Wait();
        Assert.InRange(share.Value, 0.02, 0.04);

        var cache = new ColdKeys(store, keys, new RecentReads(keys.Contains, BudgetBytes));
        HashSet<string> found = [];
        for (; found.Count < NamesWith("k7", 2_000).Count(); Wait())
        {
            Assert.InRange(waits, 0, 500);
            foreach (byte[] key in cache.Search(long.MaxValue))
            {
                Assert.True(found.Add(Encoding.ASCII.GetString(key)));
                Change(() => store.Delete(key));
            }
        }

        AssertSmooth();
    }

    [Fact]
    public void A_deletion_by_prefix_reads_ahead_over_slots()
    {
        Fill(static number => KeyOf(number, tags: 2_000));
        byte[] command = new DeleteRangeCommand("k7"u8.ToArray(), default, Slot.Count - 1, 1_000, 1_024).Encode();
        AssertReadsAhead(() => MoveDriver.Apply(store, command));
    }

    [Fact]
    public void A_flush_and_its_sweep_read_ahead_over_slots()
    {
        Fill(static number => KeyOf(number, tags: 2_000));
        var keys = new Rehearsal(store, 64 << 10) { IsLong = true };
        keys.Begin(new Moment(1, 1));
        keys.BeginCommand(0, null);
        Assert.Equal(FlushEnd.Deferred, keys.Flush(new DatabaseFlush(0, 0, SlotSet.All), out _, out _));
        keys.EndCommand(out _);
        AssertReadsAhead(() => MoveDriver.Apply(store, keys.End()[0]));
        AssertReadsAhead(() => MoveDriver.Apply(store, Command.EncodeTime(2)));
    }

    private static byte[] KeyOf(int number, int tags) => Encoding.ASCII.GetBytes($"k{number}{{{number % tags}}}");

    private static string NameOf(ScannedKey key) => Encoding.ASCII.GetString(key.Key.Span);

    private static IEnumerable<string> NamesWith(string prefix, int tags) => Enumerable.Range(0, Keys)
        .Select(number => Encoding.ASCII.GetString(KeyOf(number, tags)))
        .Where(name => name.StartsWith(prefix, StringComparison.Ordinal))
        .Order(StringComparer.Ordinal);

    /// <summary>Writes four times the memory, with some large values.</summary>
    private void Fill(Func<int, byte[]> keyOf)
    {
        (byte[] small, byte[] large) = (new byte[330], new byte[3_000]);
        foreach (int number in Enumerable.Range(0, Keys).OrderBy(number => Slot.Of(keyOf(number))))
            store.Set(keyOf(number), number % 47 == 0 ? large : small);

        disk.RunJobs();
        (store.WaitsInApply, readsBefore, blockingReadsBefore) = (false, store.Pager.ReadCount, store.Pager.BlockingReads);
    }

    /// <summary>Makes changes whose waits do not count.</summary>
    private void Change(Action change)
    {
        (long reads, long blockingReads, store.WaitsInApply) = (store.Pager.ReadCount, store.Pager.BlockingReads, true);
        change();
        store.WaitsInApply = false;
        readsBefore += store.Pager.ReadCount - reads;
        blockingReadsBefore += store.Pager.BlockingReads - blockingReads;
    }

    /// <summary>Lets the disk do all that is under way, and ends the step.</summary>
    private void Wait()
    {
        waits++;
        disk.RunJobs();
        EndStep();
    }

    private void EndStep()
    {
        store.EndStep();
        Assert.InRange(store.ResidentBytes - store.Pager.BufferBytes, 0, BudgetBytes + (3 << 20));
    }

    /// <summary>Repeats a look as the replica does.</summary>
    private T Repeat<T>(Func<T> look)
    {
        for (int tries = 0; ; tries++)
        {
            try
            {
                T seen;
                using (store.Pager.Refuse()) seen = look();
                EndStep();
                return seen;
            }
            catch (ColdDataException) when (tries < 16)
            {
                Wait();
            }
        }
    }

    private T Repeat<T>(Func<PageJob?> load, Func<T> work)
    {
        while (load() is { IsDone: false }) Wait();
        T result = work();
        EndStep();
        return result;
    }

    /// <summary>Checks that the walk has met the disk, has had many reads under way, and has waited for none in the step.</summary>
    private void AssertSmooth()
    {
        Assert.Equal(0, store.Pager.BlockingReads - blockingReadsBefore);
        Assert.InRange(waits, 1, Reads / 10);
    }

    /// <summary>Checks that an entry, which waits for the disk, gets many reads done in each wait.</summary>
    private void AssertReadsAhead(Func<bool> apply)
    {
        (long reads, long blockingReads) = (store.Pager.ReadCount, store.Pager.BlockingReads);
        disk.RunJobsInEachRead();
        Assert.True(apply());
        Assert.InRange(store.Pager.BlockingReads - blockingReads, 1, (store.Pager.ReadCount - reads) / 10);
    }
}
