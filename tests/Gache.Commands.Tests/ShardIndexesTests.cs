using System.Text;
using Gache.Commands.Indexes;
using Gache.Commands.Types;
using Gache.Search;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Gache.Store.Time;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>The bounds of the indexes of a store (P10).</summary>
public sealed class ShardIndexesTests : IDisposable
{
    private const int Documents = 1_000;

    private static readonly StoredCatalog OneIndex = StoredCatalog.Of(Catalog.Empty.Change(Split("FT.CREATE i SCHEMA t TAG")).Catalog!);

    private readonly TestKeys keys = new() { IsLong = true, MaxValueBytes = 2 << 20 };

    public void Dispose() => keys.Dispose();

    [Fact]
    public void A_build_takes_slices_and_no_search_sees_a_part_of_it()
    {
        long before = Fill(new());
        keys.Store.Indexes!.Work(IndexWork.Slots);
        Assert.Equal($":{(int)PartOutcome.NotReady}\r\n", Search(0));

        Finish(limitBytes: 1 << 30);
        Assert.All(Enumerable.Range(0, Documents), i => Assert.Contains($"key{i}", Search(i), StringComparison.Ordinal));
        Assert.True(keys.Store.Bytes > before + (50 * Documents));

        keys.Run(StoredCatalog.Empty.Replacing(Scope.Ordinary, OneIndex.Version).Args);
        Finish(limitBytes: 1 << 30);
        Assert.Equal(0, keys.Store.Indexes.Bytes);
    }

    [Theory]
    [InlineData(false, 8)]
    [InlineData(true, 0)]
    public void Writes_go_on_during_the_last_slices_unless_a_search_waits(bool searches, int slicesBesideWrites)
    {
        Fill(new());
        Finish(limitBytes: 1 << 30);
        DerivedIndexes indexes = keys.Store.Indexes!;
        for (int i = 1_000; i < 7_000; i++) keys.Ask($"HSET key{i} t v{i}");
        if (searches) Assert.Equal($":{(int)PartOutcome.NotReady}\r\n", Search(0));
        else indexes.Work(IndexWork.Keys);
        Assert.True(indexes.HoldWrites);

        int slices = 0;
        for (; indexes.AreBehind; indexes.Work(IndexWork.Keys)) slices += indexes.HoldWrites ? 0 : 1;
        Assert.Equal((slicesBesideWrites, false), (slices, indexes.HoldWrites));
    }

    [Fact]
    public void Steady_writes_are_held_now_and_then_until_the_index_has_caught_up()
    {
        Fill(new());
        Finish(limitBytes: 1 << 30);
        DerivedIndexes indexes = keys.Store.Indexes!;
        string tag = new('x', 20_000); // a slice indexes one such document
        int written = 0;
        do
        {
            do keys.Ask($"HSET key{written++} t {tag}");
            while (written < 3);
            indexes.Work(IndexWork.Keys);
            Assert.True(indexes.AreBehind);
        }
        while (!indexes.HoldWrites && written < 200);

        Assert.InRange(written, 60, 70);
    }

    [Fact]
    public void Changes_beyond_the_memory_of_dirty_keys_are_found_by_their_slots()
    {
        Fill(new() { MaxDirtyBytes = 0 });
        Finish(limitBytes: 1 << 30);
        keys.Play("DEL key1 => :1 | HSET key2 t v1 => :0 | HSET added t v1 => :1");
        Assert.Equal($":{(int)PartOutcome.NotReady}\r\n", Search(1));

        Finish(limitBytes: 1 << 30);
        string found = Search(1);
        Assert.Equal(["key2", "added"], "key1 key2 added".Split(' ').Where(key => found.Contains(key, StringComparison.Ordinal)));
    }

    [Fact]
    public void A_build_that_does_not_fit_fails_and_begins_again_with_more_memory()
    {
        long before = Fill(new());
        for (int i = 0; i < 3; i++) Finish(limitBytes: before + 20_000);
        Assert.Equal(before, keys.Store.Bytes);
        Assert.Equal($"-ERR {keys.Store.Indexes!.Failure}\r\n", Search(7));
        Assert.Contains("raise --max-memory", Search(7), StringComparison.Ordinal);

        Finish(limitBytes: 1 << 30);
        keys.Ask("HSET key7 t v7");
        Finish(limitBytes: before); // a full store refuses writes, and keeps its built indexes
        Assert.Null(keys.Store.Indexes.Failure);
        Assert.Contains("key7", Search(7), StringComparison.Ordinal);
    }

    [Fact]
    public void Adding_and_removing_a_large_document_are_left_to_another_thread()
    {
        Fill(new());
        Finish(limitBytes: 1 << 30);
        DerivedIndexes indexes = keys.Store.Indexes!;
        string tags = string.Join(',', Enumerable.Range(0, 200_000).Select(static i => $"{i:x}"));
        foreach (string command in (string[])[$"HSET large t {tags}", "DEL large"])
        {
            long before = indexes.Bytes;
            keys.Ask(command);
            indexes.Work(IndexWork.Keys);
            Assert.Equal((IndexWork.LargeDocument, true, before), (indexes.Left, indexes.AreBehind, indexes.Bytes));
            indexes.Work(IndexWork.LargeDocument);
            Assert.NotEqual(before, indexes.Bytes);
        }
    }

    [Fact]
    public void The_count_of_a_build_is_exact_before_any_key_is_indexed_and_while_keys_change()
    {
        var catalog = StoredCatalog.Of(Catalog.Empty.Change(Split("FT.CREATE i PREFIX 3 {a}k k {a} SCHEMA t TEXT")).Catalog!);
        ShardIndexes.AttachTo(keys.Store, new());
        var random = new Random(1);
        Dictionary<string, bool> isHash = [];
        for (int i = 0; i < 600; i++) Change(i, toHash: i % 10 > 0);
        keys.Ask("HSET other t x");
        keys.Run(catalog.Replacing(Scope.Ordinary, StoredCatalog.Empty.Version).Args);
        DerivedIndexes indexes = keys.Store.Indexes!;
        int answersOfBuild = 0;
        do
        {
            indexes.Work(IndexWork.Keys | IndexWork.Slots);
            Change(random.Next(700), toHash: random.Next(2) == 0);
            indexes.Work(IndexWork.Keys);
            (LiveIndex index, IndexQuery query) = Open(catalog, "FT.INFO i");
            if (!index.IsReadyFor(query, SlotSet.All, keys.Now)) continue;
            Assert.Equal(isHash.Values.Count(static one => one), index.Index.DocumentCount + index.WaitingIn(SlotSet.All));
            if (index.WaitingIn(SlotSet.All) > 200) answersOfBuild++;
        }
        while (indexes.Left != IndexWork.None);

        Assert.True(answersOfBuild > 3);

        void Change(int number, bool toHash)
        {
            string key = number % 2 == 0 ? $"{{a}}k{number}" : $"k{number}";
            keys.Ask($"DEL {key}");
            keys.Ask(toHash ? ["HSET", key, "t", new string('x', 1_000)] : ["SET", key, "x"]);
            isHash[key] = toHash;
        }
    }

    [Theory]
    [InlineData("SET session x PX 10", false)]
    [InlineData("SET key7 x PX 10", false)]
    [InlineData("SET LONG x PX 10", false)]
    [InlineData("PEXPIRE key7 10", true)]
    [InlineData("PEXPIREAT key7 1800000000010", true)]
    [InlineData("HPEXPIRE key7 10 FIELDS 1 t", true)]
    [InlineData("PEXPIRE LONG 10", true)]
    public void A_search_is_overdue_only_if_a_key_of_its_index_is(string command, bool isOverdue)
    {
        string longKey = new('k', 100);
        Fill(new());
        keys.Play($"EXPIRE key1 1000 => :1 | HSET {longKey} t v => :1");
        keys.Ask(command.Replace("LONG", longKey, StringComparison.Ordinal));
        Finish(limitBytes: 1 << 30);
        var later = new Moment(keys.Now.StoreTime + 20, keys.Now.Date + 20);
        (LiveIndex index, IndexQuery query) = Open(OneIndex, "FT.SEARCH i *");

        keys.Store.BeginRead();
        Assert.True(index.IsReadyFor(query, SlotSet.All, later));
        Assert.Equal(isOverdue, keys.Store.HasFoundOverdue(() => later));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void No_search_finds_a_flushed_key_and_the_sweep_holds_no_write(bool isOfAllSlots)
    {
        Fill(new());
        Finish(limitBytes: 1 << 30);
        (string kept, SlotSet slots) = (Search(2), SlotSet.Of(0, Slot.Count - 1));
        if (!isOfAllSlots) slots.Remove(Slot.Of("key2"u8));
        var flush = new Rehearsal(keys.Store, 64 << 10) { IsLong = true, FlushedAtOnce = 100 };
        flush.Begin(keys.Now);
        flush.BeginCommand(0, null);
        Assert.Equal(FlushEnd.Deferred, flush.Flush(new DatabaseFlush(0, 0, slots), out _, out _));
        flush.EndCommand(out _);
        keys.Apply(Assert.Single(flush.End()));
        if (!isOfAllSlots)
        {
            Assert.Equal($":{(int)PartOutcome.NotReady}\r\n", Search(1));
            Finish(limitBytes: 1 << 30);
        }

        keys.Ask("HSET key3 t v3");
        Assert.Equal(Search(Documents), Search(1));
        Assert.Equal(isOfAllSlots ? Search(Documents) : kept, Search(2));
        while (keys.Store.HasFlushedKeys) keys.Pass(1, 1);
        keys.Store.Indexes!.Work(IndexWork.None);
        Assert.False(keys.Store.Indexes.AreBehind);
        Assert.Contains("key3", Search(3), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(FeatureGates.FlushDropsIndexes, 0, false, true)]
    [InlineData(FeatureGates.FlushDropsIndexes, 0, true, true)]
    [InlineData(FeatureGates.FlushDropsIndexes, 1, false, false)]
    [InlineData(FeatureGates.FlushDropsIndexes, 1, true, false)]
    [InlineData(FeatureGates.FlushDropsIndexes - 1, 0, false, false)]
    public void The_entry_that_flushes_database_0_drops_the_catalog(uint level, int database, bool isQueued, bool drops)
    {
        using var own = new TestKeys(level) { IsLong = true };
        own.Run(OneIndex.Replacing(Scope.Ordinary, StoredCatalog.Empty.Version).Args);
        own.Play("SET a 1 => +OK");
        var flush = new DatabaseFlush(database, database, SlotSet.All);
        (CommandEnd end, string reply) = own.Run((isQueued ? ShardFlushCommand.QueuedOf(flush) : ShardFlushCommand.Of(flush)).Args);
        Assert.Equal((CommandEnd.Done, !drops), (end, own.Store.TryGet(ReservedKeys.IndexCatalog, out _)));
        if (!isQueued) Assert.Equal(drops, ShardFlushCommand.ReadReply(Encoding.Latin1.GetBytes(reply)).HasDroppedIndexes);
    }

    [Fact]
    public void Only_the_first_slice_of_a_drop_with_documents_begins_a_deletion()
    {
        Fill(new());
        var deletions = new MassDeletions();
        keys.Ask("DEL key1");
        Assert.Null(deletions.BegunBy(keys.LastEntry));
        foreach (bool isFirst in (bool[])[true, false])
        {
            keys.Run(DocumentRemoval.Of(Scope.Ordinary, OneIndex.Catalog.Indexes[0], [], ScanPosition.Start).Args);
            Assert.True(keys.LoggedBytes > 0);
            Assert.Equal(isFirst, deletions.BegunBy(keys.LastEntry) is not null);
        }
    }

    private (LiveIndex Index, IndexQuery Query) Open(StoredCatalog catalog, string command)
    {
        IndexQuery query = IndexQuery.Parse(Split(command), catalog.Catalog, out _)!;
        return (((ShardIndexes)keys.Store.Indexes!).Of(Scope.Ordinary)!.Find(query.Index)!, query);
    }

    private static byte[][] Split(string line) => [.. line.Split(' ').Select(Encoding.ASCII.GetBytes)];

    /// <summary>Stores the documents and the definition. Returns the store's memory without the index.</summary>
    private long Fill(IndexOptions options)
    {
        ShardIndexes.AttachTo(keys.Store, options);
        for (int i = 0; i < Documents; i++) keys.Ask($"HSET key{i} t v{i}");
        keys.Run(OneIndex.Replacing(Scope.Ordinary, StoredCatalog.Empty.Version).Args);
        return keys.Store.Bytes;
    }

    private void Finish(long limitBytes)
    {
        keys.Store.Indexes!.Memory = new(limitBytes);
        do keys.Store.Indexes.Work(IndexWork.Keys | IndexWork.Slots);
        while (keys.Store.Indexes.Left != IndexWork.None);
    }

    private string Search(int tag) =>
        keys.Run(SearchPart.Asking(Scope.Ordinary, SlotSet.All, OneIndex, Split($"FT.SEARCH i @t:{{v{tag}}} NOCONTENT")).Args).Reply;
}
