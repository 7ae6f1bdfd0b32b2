using System.Text;
using Gache.Commands.Indexes;
using Gache.Search;
using Gache.Store.Changes;
using Gache.Store.Slots;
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
        keys.Store.Indexes!.Work(IndexWork.Slots, freeBytes: 1 << 30);
        Assert.Equal($":{(int)PartOutcome.NotReady}\r\n", Search(0));

        Finish(limitBytes: 1 << 30);
        Assert.All(Enumerable.Range(0, Documents), i => Assert.Contains($"key{i}", Search(i), StringComparison.Ordinal));
        Assert.True(keys.Store.Bytes > before + (50 * Documents));

        keys.Run(StoredCatalog.Empty.Replacing(OneIndex.Version).Args);
        Finish(limitBytes: 1 << 30);
        Assert.Equal(0, keys.Store.Indexes.Bytes);
    }

    [Fact]
    public void Changes_beyond_the_memory_of_marks_are_found_by_their_slots()
    {
        Fill(new() { MaxMarkBytes = 0 });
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
            indexes.Work(IndexWork.Keys, freeBytes: 1 << 30);
            Assert.Equal((IndexWork.LargeDocument, true, before), (indexes.Left, indexes.AreBehind, indexes.Bytes));
            indexes.Work(IndexWork.LargeDocument, freeBytes: 1 << 30);
            Assert.NotEqual(before, indexes.Bytes);
        }
    }

    private static byte[][] Split(string line) => [.. line.Split(' ').Select(Encoding.ASCII.GetBytes)];

    /// <summary>Stores the documents and the definition. Returns the store's memory without the index.</summary>
    private long Fill(IndexOptions options)
    {
        ShardIndexes.AttachTo(keys.Store, options);
        for (int i = 0; i < Documents; i++) keys.Ask($"HSET key{i} t v{i}");
        keys.Run(OneIndex.Replacing(StoredCatalog.Empty.Version).Args);
        return keys.Store.Bytes;
    }

    private void Finish(long limitBytes)
    {
        do keys.Store.Indexes!.Work(IndexWork.Keys | IndexWork.Slots, limitBytes - keys.Store.Bytes);
        while (keys.Store.Indexes.Left != IndexWork.None);
    }

    private string Search(int tag) =>
        keys.Run(SearchPart.Asking(SlotSet.All, OneIndex, Split($"FT.SEARCH i @t:{{v{tag}}} NOCONTENT")).Args).Reply;
}
