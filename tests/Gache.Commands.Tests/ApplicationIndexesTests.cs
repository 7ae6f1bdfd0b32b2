using System.Text;
using Gache.Commands.Indexes;
using Gache.Commands.Scripts;
using Gache.Search;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Migration;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Gache.Store.WriteLimits;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>The indexes of an application cost its neighbours neither their time nor their memory (P13, P18).</summary>
public sealed class ApplicationIndexesTests : IDisposable
{
    private static readonly Scope Shop = Scope.Of(Databases.OneSlotFlag + 1);
    private static readonly Scope Blog = Scope.Of(2);
    private static readonly StoredCatalog OneIndex = StoredCatalog.Of(Catalog.Empty.Change(Split("FT.CREATE i SCHEMA t TAG")).Catalog!);
    private static readonly string NotReady = $":{(int)PartOutcome.NotReady}\r\n";

    private readonly TestKeys keys = new();

    private DerivedIndexes Indexes => keys.Store.Indexes!;

    public void Dispose() => keys.Dispose();

    [Fact]
    public void A_huge_slot_is_built_in_slices_and_a_small_build_does_not_wait_for_it()
    {
        ShardIndexes.AttachTo(keys.Store, new());
        Fill(Shop, 0, 30_000);
        Fill(Blog, 0, 10);
        Create(Shop);
        Indexes.Work(IndexWork.Keys | IndexWork.Slots);
        Create(Blog);
        for (int i = 0; i < 4; i++) Indexes.Work(IndexWork.Keys | IndexWork.Slots);
        Assert.Contains("key7", Search(Blog, 7), StringComparison.Ordinal);
        Assert.Equal(NotReady, Search(Shop, 7));

        LiveIndex index = ((ShardIndexes)Indexes).Of(Shop)!.Live[0];
        for (int before = 0; Indexes.Left != IndexWork.None; before = index.Index.DocumentCount)
        {
            Indexes.Work(IndexWork.Keys | IndexWork.Slots);
            Assert.InRange(index.Index.DocumentCount - before, 0, 1_000);
        }

        Assert.Contains("key29999", Search(Shop, 29_999), StringComparison.Ordinal);
        Assert.DoesNotContain("key29999", Search(Blog, 29_999), StringComparison.Ordinal);
    }

    [Fact]
    public void Changes_beyond_the_memory_of_dirty_keys_do_not_build_a_huge_slot_again()
    {
        ShardIndexes.AttachTo(keys.Store, new() { MaxDirtyBytes = 0 });
        Fill(Shop, 0, 4_000);
        Create(Shop);
        Finish();
        Fill(Shop, 4_000, 100);
        Assert.Contains("key4099", Search(Shop, 4_099), StringComparison.Ordinal);

        Fill(Shop, 4_100, 2_000); // their memory is still bounded
        Indexes.Work(IndexWork.None);
        Assert.True(Indexes.Left.HasFlag(IndexWork.Slots));
        Finish();
        Assert.Contains("key6099", Search(Shop, 6_099), StringComparison.Ordinal);
    }

    [Fact]
    public void One_application_leaves_memory_for_the_indexes_of_others()
    {
        const int MaxBytes = 1 << 20;
        ShardIndexes.AttachTo(keys.Store, new() { MaxBytes = MaxBytes });
        Create(Shop);
        Finish();
        int count = 0;
        for (; Fill(Shop, count, 50) == CommandEnd.Done; count += 50) Finish();
        Assert.InRange(Indexes.BuiltBytesOf(Shop), MaxBytes / 4 * 3, MaxBytes / 8 * 7);

        foreach (Scope other in (Scope[])[Blog, Scope.Ordinary])
        {
            Create(other);
            Assert.Equal(CommandEnd.Done, Fill(other, 0, 100));
            Finish();
            Assert.Contains("key99", Search(other, 99), StringComparison.Ordinal);
        }

        Assert.Contains($"key{count - 1}", Search(Shop, count - 1), StringComparison.Ordinal);
    }

    [Fact]
    public void An_index_that_is_allowed_for_one_scope_is_on_trial_in_another()
    {
        ShardIndexes.AttachTo(keys.Store, new());
        foreach (Scope scope in (Scope[])[Shop, Blog, Scope.Ordinary]) Create(scope);
        Finish();
        Assert.Equal(3, Indexes.ToAllow!.Distinct().Count());
    }

    [Fact]
    public void A_shard_of_the_last_release_stores_no_catalog_of_an_application()
    {
        using var old = new TestKeys(FeatureGates.ApplicationIndexes - 1);
        Assert.Equal(CommandEnd.Failed, Run(old, OneIndex.Replacing(Blog, StoredCatalog.Empty.Version)).End);
        Assert.Equal(0, old.Store.KeyCount);
    }

    /// <summary>The log advises an import of these keys. One of the ordinary keys would bring back what clients have deleted.</summary>
    [Fact]
    public void A_drop_with_documents_is_a_deletion_of_its_application()
    {
        var deletions = new MassDeletions();
        foreach (Scope scope in (Scope[])[Shop, Blog, Scope.Ordinary])
        {
            Fill(scope, 0, 3);
            byte[]? entry = Run(keys, DocumentRemoval.Of(scope, OneIndex.Catalog.Indexes[0], [], ScanPosition.Start)).Entry;
            Assert.Equal(new MassDeletion("FT.DROPINDEX DD", Database: 0, scope.Application), deletions.BegunBy(entry));
        }
    }

    [Fact]
    public void The_removal_of_an_application_is_no_deletion_of_ordinary_keys()
    {
        byte[][] prefixes = [CatalogKeys.PrefixOf(Shop), CodeKeys.PrefixOf(Shop), UnfinishedImports.PrefixOf(Shop)];
        Assert.All(prefixes, static prefix => Assert.Null(new MassDeletions().BegunBy(
            new DeleteRangeCommand(prefix, ScanPosition.Start, LastSlot: 100, MaxKeys: 1, MaxSlots: 1).Encode())));
    }

    /// <summary>Those keys are a format. Earlier releases took the highest of the suffixes that give a slot.</summary>
    [Fact]
    public void The_key_of_a_copy_has_its_slot_and_names_its_scope()
    {
        foreach (Scope scope in (Scope[])[Scope.Ordinary, Shop, Blog])
        {
            byte[] prefix = CatalogKeys.PrefixOf(scope);
            byte[][] expected = new byte[Slot.Count][];
            for (int suffix = 0; suffix <= ushort.MaxValue; suffix++)
            {
                byte[] key = [.. prefix, (byte)(suffix >> 8), (byte)suffix];
                expected[Slot.Of(key)] = key;
            }

            Assert.All(expected.Index(), one => Assert.True(one.Item.SequenceEqual(CatalogKeys.CopyOf(scope, one.Index))));
            Assert.All(expected, key => Assert.Equal(scope, CatalogKeys.ScopeOf(key)));
        }
    }

    private static byte[][] Split(string line) => [.. line.Split(' ').Select(Encoding.ASCII.GetBytes)];

    private static (CommandEnd End, string Reply, byte[]? Entry) Run(TestKeys on, params Invocation[] commands)
    {
        bool hasIndexes = on.Store.Indexes is { Bytes: > 0 };
        BatchLimits limits = BatchLimits.None with { Indexed = hasIndexes ? new IndexedWrites(long.MaxValue, long.MaxValue) : null };
        var rehearsal = new Rehearsal(on.Store, 8 << 20) { IsLong = true, WriteLimits = limits };
        var reply = ReplyBuffer.Unbudgeted(rehearsal, 1 << 20);
        var call = new CommandCall(commands) { Options = new(false, 1 << 20, 1 << 20) };
        rehearsal.Begin(on.Now);
        rehearsal.BeginCommand(call.Slot, outdated: null);
        call.Execute(new CommandContext(rehearsal, reply));
        CommandEnd end = rehearsal.EndCommand(out _);
        byte[]? last = null;
        foreach (byte[] entry in rehearsal.End()) on.Apply(last = entry);
        return (end, Encoding.Latin1.GetString(reply.Written.Span), last);
    }

    private CommandEnd Fill(Scope scope, int first, int count)
    {
        IEnumerable<Invocation> writes = Enumerable.Range(first, count).Select(i =>
            new Invocation(CommandTable.Find("HSET"u8)!, RandomLines.ArgsOf(["HSET", $"key{i}", "t", $"v{i}"]))
            {
                Database = scope.DatabaseOf(0),
            });
        return Run(keys, [.. writes]).End;
    }

    private void Create(Scope scope) => Assert.Equal(":1\r\n", Run(keys, OneIndex.Replacing(scope, StoredCatalog.Empty.Version)).Reply);

    private void Finish()
    {
        do Indexes.Work(IndexWork.Keys | IndexWork.Slots);
        while (Indexes.Left != IndexWork.None);
    }

    private string Search(Scope scope, int tag) =>
        Run(keys, SearchPart.Asking(scope, SlotSet.All, OneIndex, Split($"FT.SEARCH i @t:{{v{tag}}} NOCONTENT"))).Reply;
}
