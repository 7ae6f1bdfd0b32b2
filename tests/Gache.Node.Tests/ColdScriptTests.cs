using System.Text;
using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Commands.Tests;
using Gache.Node.Commands;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Reads;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Paging;
using Gache.Store.Tests.Paging;
using Gache.Store.Time;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Node.Tests;

/// <summary>P21: a script or a command with many cold keys or items waits for the disk a few times, and not once for each.</summary>
public sealed class ColdScriptTests : IDisposable
{
    private const int Keys = 20_000;
    private const string SetString = "redis.call('SET', key, string.rep('x', 900))";
    private const string SetLargeString = "redis.call('SET', key, string.rep('x', 2500))";
    private const string SetItems = "for f = 1, 5 do redis.call('HSET', key, f, string.rep('x', 900)) end";

    private readonly KeyValueStore store = new();
    private readonly TestScratch disk = new();
    private readonly CommandParts parts = new(new ByteBudget(64 << 20), NullLogger.Instance);
    private int waits;

    public ColdScriptTests()
    {
        store.Apply(1, FeatureLevels.Encode(FeatureLevels.Latest));
        disk.Attach(store, budgetBytes: 8 << 20);
    }

    public void Dispose() => store.Dispose();

    [Theory]
    [InlineData(SetString, "n = n + #redis.call('GET', key)", 90_000)]
    [InlineData(SetString, "if redis.call('EXISTS', key) == 1 then n = n + redis.call('DEL', key, key .. ':logs') end", 100)]
    [InlineData(SetString, "n = n + redis.pcall('APPEND', key, 'y')", 90_100)]
    [InlineData(SetLargeString, "n = n + #redis.call('GET', key)", 250_000)]
    [InlineData(SetItems, "n = n + #redis.call('HMGET', key, 1, 5)[2]", 90_000)]
    public void A_loop_over_a_hundred_keys_stays_in_the_step(string fill, string body, int result)
    {
        Fill(fill, Keys);
        long blockingReads = store.Pager.BlockingReads;
        Assert.Equal($":{result}", Run(Loop(100, body), isLong: false, applies: false));
        Assert.InRange(waits, 2, 16);
        Assert.Equal(blockingReads, store.Pager.BlockingReads);
    }

    [Theory]
    [InlineData("n = n + #redis.call('GET', key)", 1_800_000)]
    [InlineData("n = redis.call('INCRBY', 'sum', redis.call('STRLEN', key))", 1_800_000)]
    [InlineData("n = n + redis.call('DEL', key, key .. ':logs')", 2_000)]
    public void A_long_script_reads_its_keys_ahead_and_takes_effect_once(string body, int result)
    {
        Fill(SetString, Keys);
        (long reads, long blockingReads) = (store.Pager.ReadCount, store.Pager.BlockingReads);
        disk.RunJobsInEachRead();
        Assert.Equal($":{result}", Run(Loop(2_000, body), isLong: true, applies: false));
        Assert.InRange(store.Pager.BlockingReads - blockingReads, 1, (store.Pager.ReadCount - reads) / 10);
    }

    [Theory]
    [InlineData("'ZADD', 'big', i, key .. pad", "ZADD", "1e6, name .. 'new'")]
    [InlineData("'ZADD', 'big', i, key .. pad", "ZMSCORE", "name")]
    [InlineData("'ZADD', 'big', i, key .. pad", "ZREM", "name .. 'missing'")]
    [InlineData("'SADD', 'big', key .. pad", "SADD", "name .. 'new'")]
    [InlineData("'SADD', 'big', key .. pad", "SMISMEMBER", "name")]
    [InlineData("'SADD', 'big', key .. pad", "SREM", "name")]
    [InlineData("'HSET', 'big', key .. pad, i", "HSET", "name, 1")]
    [InlineData("'HSET', 'big', key .. pad, i", "HMGET", "name")]
    [InlineData("'HSET', 'big', key .. pad, i", "HDEL", "name")]
    public void A_command_reads_its_named_items_together(string fill, string command, string arguments)
    {
        Fill($"local pad = string.rep('x', 900) redis.call({fill})", Keys);
        long blockingReads = store.Pager.BlockingReads;
        Assert.Equal(":1", Run(ScriptOf(100), isLong: false, applies: false));
        Assert.InRange(waits, 1, 16);
        Assert.Equal(blockingReads, store.Pager.BlockingReads);

        long reads = store.Pager.ReadCount;
        disk.RunJobsInEachRead();
        Assert.Equal(":1", Run(ScriptOf(2_000), isLong: true, applies: false));
        Assert.InRange(store.Pager.BlockingReads - blockingReads, 1, (store.Pager.ReadCount - reads) / 3); // a removal may merge leaves

        string ScriptOf(int names) => $$"""
            local all = {}
            for i = 1, {{names}} do
                local name = 'job:' .. i * 7 .. string.rep('x', 900)
                for _, one in ipairs({ {{arguments}} }) do all[#all + 1] = one end
            end
            redis.call('{{command}}', 'big', unpack(all))
            return 1
            """;
    }

    /// <summary>Each key has a length of its own, so guessed replies are wrong.</summary>
    [Theory]
    [InlineData("if length == last then error('wrong') end")]
    [InlineData("if length == last then return 'wrong' end")]
    [InlineData("if length == last then redis.call('NOSUCH') end")]
    [InlineData("while length == last do end")]
    [InlineData("while length == last do pcall(redis.call, 'INCR', 'wrong') end")]
    [InlineData("local text = 'x' while length == last do text = text .. text end")]
    public void A_wrong_guess_has_no_effect(string branch)
    {
        Fill("redis.call('SET', key, string.rep('x', 800 + i % 100))", Keys);
        string body = $"local length = redis.call('STRLEN', key) {branch} last = length n = n + 1";
        foreach (bool isLong in new[] { false, true })
            Assert.Equal(":20", Run($"local last {Loop(20, body, first: isLong ? 5_000 : 0)}", isLong));

        Assert.Equal(":0", Run("return redis.call('EXISTS', 'wrong')", isLong: true));
    }

    /// <summary>P13: only the guess takes the branch, so the script gets no error for it.</summary>
    [Fact]
    public void A_guess_reads_no_key_that_is_forbidden()
    {
        Fill("redis.call('SET', key, string.rep('x', 800 + i % 100)) redis.call('SET', 'secret:' .. i, string.rep('x', 900))", Keys);
        const string Branch = "if length == last then for j = 1, 500 do redis.call('GET', 'secret:' .. j * 7) end end";
        string script = $"local last {Loop(20, $"local length = redis.call('STRLEN', key) {Branch} last = length n = n + 1")}";
        long reads = store.Pager.ReadCount;
        Assert.Equal(":20", Run(script, isLong: false, rights: new KeyRights([[.. "job:"u8]], [])));
        Assert.InRange(store.Pager.ReadCount - reads, 1, 40);
    }

    private static string Loop(int count, string body, int first = 0) =>
        $"local n = 0 for i = 0, {count - 1} do local key = 'job:' .. {first} + i * 7 {body} end return n";

    private void Fill(string write, int count)
    {
        for (int first = 0; first < count; first += 100)
            Run($"for i = {first}, {first + 99} do local key = 'job:' .. i {write} end", isLong: true);

        disk.RunJobs();
        waits = 0;
    }

    /// <summary>Runs a script as a replica does, and returns its reply, or else the kind of its result.</summary>
    private string Run(string script, bool isLong, bool applies = true, KeyRights? rights = null)
    {
        RespArgs args = RandomLines.ArgsOf(["EVAL", script, "0"]);
        var call = new CommandCall([new Invocation(CommandTable.Find(args.Span(0))!, args) { Script = Script.Compile(args[1].ToArray()) }])
        {
            Options = new(false, 1 << 20, 1 << 20) { Rights = rights ?? KeyRights.All },
        };
        for (; waits < 32; waits++)
        {
            using var share = new BudgetShare(new ByteBudget(64 << 20));
            var request = new ShardRequest([call], share, ReadLevel.Linearizable, 0, isLong, CancellationToken.None) { Parts = parts };
            var keys = new Rehearsal(store, maxEntryBytes: 14 << 20) { IsLong = isLong };
            keys.Begin(new Moment(StoreTime: 1_000, Date: 1_800_000_000_000));
            request.Run(keys, noSpace: null);
            (PageJob? awaited, byte[][] effects) = (keys.Awaited, keys.End());
            if (awaited is null)
            {
                foreach (byte[] entry in applies ? effects : []) store.Apply(store.AppliedIndex + 1, entry);
                ShardResult end = request.End()[0];
                return end.Kind == ShardResultKind.Replied ? Encoding.Latin1.GetString(end.Value.Span).TrimEnd() : $"{end.Kind}";
            }

            disk.RunJobs();
            store.EndStep();
        }

        return "too many waits";
    }
}
