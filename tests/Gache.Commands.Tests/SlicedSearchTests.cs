using System.Text;
using Gache.Commands.Indexes;
using Gache.Search;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Effects;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>A search reads the stored documents as they were at its start, in whatever way they change between its slices (P18).</summary>
public sealed class SlicedSearchTests : IDisposable
{
    private const int Documents = 12;

    private static readonly StoredCatalog OneIndex = StoredCatalog.Of(Catalog.Empty.Change(Split("FT.CREATE i SCHEMA t TAG")).Catalog!);

    private readonly TestKeys keys = new();

    /// <summary>Odd keys have so long a field that each of their fields is a record of its own.</summary>
    public SlicedSearchTests()
    {
        ShardIndexes.AttachTo(keys.Store, new());
        keys.Run(OneIndex.Replacing(Scope.Ordinary, StoredCatalog.Empty.Version).Args);
        for (int i = 0; i < Documents; i++) keys.Ask($"HSET k{i} t x m {i} pad {new string('p', i % 2 * 3_000)}p");
        keys.Play("PEXPIRE k8 50 => :1 | PEXPIRE k9 50 => :1 | HPEXPIRE k7 50 FIELDS 1 m => *1 :1");
        UpdateIndex();
    }

    public void Dispose() => keys.Dispose();

    [Theory]
    [InlineData("HSET k? m 99")]
    [InlineData("HDEL k? m")]
    [InlineData("DEL k?")]
    [InlineData("SET k? text")]
    [InlineData("HSET new? t x m 1")]
    public void Writes_and_expiry_between_any_slices_change_nothing(string write)
    {
        string[] queries = ["FT.SEARCH i * LIMIT 0 20", "FT.AGGREGATE i * LOAD 1 @m GROUPBY 0 REDUCE SUM 1 @m"];
        string[] expected = Array.ConvertAll(queries, query => Finish(Begin(query)));
        List<(PendingSearch Search, string Expected)> searches = [];
        for (int slices = 0; slices < 2 * Documents; slices += 2)
        {
            for (int i = 0; i < queries.Length; i++)
            {
                searches.Add((Begin(queries[i]), expected[i]));
                for (int done = 0; done < slices; done++) searches[^1].Search.RunSlice(units: 1);
            }
        }

        keys.Pass(100, 100);
        for (int i = 0; i < Documents; i++) keys.Run(RandomLines.ArgsOf(write.Replace("?", $"{i}", StringComparison.Ordinal).Split(' ')));
        UpdateIndex();
        Assert.All(searches, one => Assert.Equal(one.Expected, Finish(one.Search)));
        Assert.Null(keys.Store.KeyChanging);
    }

    [Fact]
    public void A_search_is_outdated_when_the_store_loses_its_state()
    {
        using PendingSearch search = Begin("FT.SEARCH i *");
        keys.Store.Clear();
        Assert.False(search.RunSlice(units: 1));
        Assert.True(search.IsOutdated);
    }

    [Fact]
    public void Abandoned_searches_do_not_pile_up_in_a_store_without_writes()
    {
        for (int i = 0; i < 100; i++) Begin("FT.SEARCH i *").Dispose();
        Assert.Single(keys.Store.KeyChanging!.GetInvocationList());
    }

    private static byte[][] Split(string line) => [.. line.Split(' ').Select(Encoding.ASCII.GetBytes)];

    private static string Finish(PendingSearch search)
    {
        using (search)
        {
            Assert.False(search.RunSlice(int.MaxValue));
            Assert.False(search.IsOutdated);
            return Encoding.Latin1.GetString(SearchPart.Read(search.Finish()).Results.Span);
        }
    }

    private PendingSearch Begin(string query)
    {
        var search = new PendingSearch(firstUnits: 1);
        var applied = new AppliedKeys(keys.Store);
        applied.Begin(keys.Now);
        applied.BeginCommand(slot: 0, outdated: null);
        var call = new CommandCall([SearchPart.Asking(Scope.Ordinary, SlotSet.All, OneIndex, Split(query))])
        { Options = new(false, 1 << 20, 1 << 20) };
        call.Execute(new CommandContext(applied, ReplyBuffer.Unbudgeted(applied, 1 << 20)) { Search = search });
        Assert.NotNull(search.Open);
        return search;
    }

    private void UpdateIndex()
    {
        do keys.Store.Indexes!.Work(IndexWork.Keys | IndexWork.Slots);
        while (keys.Store.Indexes.Left != IndexWork.None);
    }
}
