using System.Text;
using Gache.Commands.Indexes;
using Gache.Search;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Effects;
using Gache.Store.Paging;
using Gache.Store.Slots;
using Gache.Store.Tests.Paging;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>P21: long commands, indexes and searches pass data on disk in bounded memory, and only long commands wait for it.</summary>
public sealed class ColdWalkTests : IDisposable
{
    private const long BudgetBytes = 6 << 20;
    private const int Count = 20_000;

    private static readonly StoredCatalog OneIndex = StoredCatalog.Of(Catalog.Empty.Change(Split("FT.CREATE i SCHEMA t TAG")).Catalog!);

    private readonly TestKeys keys = new() { IsLong = true };
    private readonly TestScratch disk = new();

    public ColdWalkTests() => disk.Attach(Store, BudgetBytes);

    private KeyValueStore Store => keys.Store;

    public void Dispose() => keys.Dispose();

    [Theory]
    [InlineData("RPUSH {q}a ?", "LPOS {q}a !", ":19999")]
    [InlineData("RPUSH {q}a ?", "LREM {q}a 0 !", ":1")]
    [InlineData("RPUSH {q}a ?", "LINSERT {q}a BEFORE ! x", ":20001")]
    [InlineData("SADD {q}a ?", "SINTERCARD 2 {q}a {q}a", ":20000")]
    [InlineData("SADD {q}a ?", "SDIFF {q}a {q}small {q}a", "*0")]
    [InlineData("ZADD {q}a 1 ?", "ZINTERCARD 2 {q}a {q}a", ":20000")]
    [InlineData("SET {q}# ?", "EVAL return#redis.call('KEYS','*9999') 0", ":2")]
    [InlineData("SET {q}# ?", "EVAL local~n=0~for~i=0,19999~do~n=n+#redis.call('GET','{q}'..i)~end~return~n 0", ":18000000")]
    [InlineData("SET {q}# ???", "EVAL redis.call('SET','{q}',1)~for~i=0,9999~do~redis.call('GET','{q}'..i)~end~return~1 0", ":1")]
    public void A_long_command_frees_what_it_has_read(string write, string command, string reply)
    {
        keys.Ask("SADD {q}small a b c");
        Fill(write);
        long mostBytes = 0;
        disk.BeforeRead = () => mostBytes = Math.Max(mostBytes, Store.ResidentBytes);
        string line = command.Replace("!", TextOf(Count - 1), StringComparison.Ordinal);

        Assert.Equal(reply, keys.Ask(WordsOf(line)));
        Assert.InRange(mostBytes, 1, BudgetBytes + (4 << 20));
    }

    [Theory]
    [InlineData("MGET")]
    [InlineData("EXISTS")]
    [InlineData("EVAL for~_,key~in~ipairs(KEYS)~do~redis.call('TTL',key)~end 2000")]
    public void A_long_command_reads_its_named_keys_ahead(string command)
    {
        Fill("SET {q}# ?");
        (long reads, long blockingReads) = (Store.Pager.ReadCount, Store.Pager.BlockingReads);
        disk.RunJobsInEachRead();
        keys.Ask([.. WordsOf(command), .. Enumerable.Range(0, 2_000).Select(static number => $"{{q}}{9 * number}")]);
        Assert.InRange(Store.Pager.BlockingReads - blockingReads, 1, (Store.Pager.ReadCount - reads) / 10);
    }

    [Theory]
    [InlineData("EVAL for~i=1,9999~do~pcall(redis.call,'GET','{q}'..i)~end 0")]
    [InlineData("EVAL for~i=1,9999~do~redis.pcall('GET','{q}'..i)~end 0")]
    [InlineData("EVAL xpcall(function()~redis.call('KEYS','*')~end,tostring) 0")]
    public void A_script_cannot_catch_a_refusal_of_the_pager(string script)
    {
        Fill("SET {q}# ?");
        Store.WaitsInApply = false;
        using PagerMode refusing = Store.Pager.Refuse();
        Assert.Throws<ColdDataException>(() => keys.Ask(WordsOf(script)));
    }

    [Theory]
    [InlineData("HSET {#}doc t x m # pad ?")]
    [InlineData("HSET {q}# t x m # pad ???")]
    public void An_index_is_built_and_searched_with_many_reads_under_way(string write)
    {
        const int Documents = Count / 4;
        ShardIndexes.AttachTo(Store, new() { Failed = static bug => Assert.Fail(bug.ToString()) });
        Fill(write, Documents);
        Store.Pager.BudgetBytes = BudgetBytes - (1 << 20);
        keys.Run(OneIndex.Replacing(Scope.Ordinary, StoredCatalog.Empty.Version).Args);
        (Store.WaitsInApply, long reads, long blockingReads, int waits) = (false, Store.Pager.ReadCount, Store.Pager.BlockingReads, 0);

        do
        {
            using (Store.Pager.Refuse()) Store.Indexes!.Work(IndexWork.Keys | IndexWork.Slots);
            EndStep(Store.Indexes.Awaited);
        }
        while (Store.Indexes.Left != IndexWork.None);

        string[] queries =
        [
            "FT.SEARCH i * LIMIT 0 300", "FT.AGGREGATE i * LOAD 1 @m GROUPBY 0 REDUCE SUM 1 @m",
            "FT.AGGREGATE i * LOAD 1 @m SORTBY 2 @m DESC LIMIT 0 3",
        ];
        string[] results = Array.ConvertAll(queries, Search);
        Assert.Equal(blockingReads, Store.Pager.BlockingReads);
        Assert.InRange(waits, 1, (Store.Pager.ReadCount - reads) / 10);
        Store.WaitsInApply = true;
        Assert.Equal(Array.ConvertAll(queries, Search), results);
        Assert.Contains("998", results[^1], StringComparison.Ordinal); // the field is sorted as a text

        string Search(string query)
        {
            using var search = new PendingSearch(firstUnits: 1);
            var applied = new AppliedKeys(Store);
            applied.Begin(keys.Now);
            applied.BeginCommand(slot: 0, outdated: null);
            new CommandCall([SearchPart.Asking(Scope.Ordinary, SlotSet.All, OneIndex, Split(query))])
            { Options = new(false, 1 << 20, 1 << 20) }
                .Execute(new CommandContext(applied, ReplyBuffer.Unbudgeted(applied, 1 << 20)) { Search = search });
            while (search.RunSlice(PendingSearch.DefaultFirstUnits)) EndStep(search.Awaited);
            return Encoding.Latin1.GetString(SearchPart.Read(search.Finish()).Results.Span);
        }

        void EndStep(PageJob? awaited)
        {
            if (awaited is not null) waits++;
            if (awaited is not null || Store.Pager.Obstacle is not null) disk.RunJobs();
            Store.EndStep();
        }
    }

    private static byte[][] Split(string line) => [.. line.Split(' ').Select(Encoding.ASCII.GetBytes)];

    private static string[] WordsOf(string line) => [.. line.Split(' ').Select(static word => word.Replace('~', ' '))];

    private static string TextOf(int number) => $"{number:D9}".PadRight(900, 'x');

    private void Fill(string write, int count = Count)
    {
        keys.IsLong = false;
        foreach (int[] numbers in Enumerable.Range(0, count).Chunk(100))
        {
            keys.RunInOneEntry(numbers.Select(number => (RandomLines.ArgsOf(write.Replace("#", $"{number}", StringComparison.Ordinal)
                .Replace("?", TextOf(number), StringComparison.Ordinal).Split(' ')), false)));
        }

        keys.IsLong = true;
        disk.RunJobs();
    }
}
