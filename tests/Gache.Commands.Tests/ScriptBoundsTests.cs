using System.Text;
using Gache.Commands.Scripts;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Effects;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Scripts stay within their bounds while they are compiled, kept and run (P10).</summary>
public sealed class ScriptBoundsTests
{
    [Fact]
    public void A_script_that_is_used_outlasts_any_number_of_others()
    {
        var budget = new ByteBudget(64 * 1024);
        var cache = new ScriptCache(budget, new ByteBudget(0));
        Script used = cache.Load(Scope.Ordinary, Text(0)), unused = cache.Load(Scope.Ordinary, Text(1));
        for (int i = 2; i < 1_000; i++)
        {
            cache.Load(Scope.Ordinary, Text(i));
            Assert.Same(used, cache.Find(Scope.Ordinary, used.Hash));
            Assert.InRange(budget.Taken, 1, budget.LimitBytes);
        }

        Assert.Null(cache.Find(Scope.Ordinary, unused.Hash));
        cache.Clear(Scope.Ordinary);
        Assert.Equal(0, budget.Taken);
    }

    [Fact]
    public void A_script_counts_all_keys_without_listing_them_and_counts_no_others_than_its_caller_may_read()
    {
        using var keys = new TestKeys();
        keys.Ask(["MSET", .. Enumerable.Range(0, 2_000).SelectMany(static i => new[] { $"{(i < 5 ? 'a' : 'b')}{i}", "v" })]);
        const string Count = "redis.call('SADD', 'aset', 1) local n for i = 1, 100 do n = redis.call('DBSIZE') end return n";
        Assert.Equal(":2001", keys.Ask("EVAL", Count, "0"));
        Assert.Equal(":0", keys.Ask("EVAL", "redis.call('SELECT', 1) return redis.call('DBSIZE')", "0"));
        keys.Rights = new KeyRights([[(byte)'a']], []);
        Assert.Equal(":6", keys.Ask("EVAL", "return redis.call('DBSIZE')", "0"));
    }

    [Fact]
    public void A_long_text_is_compiled_only_if_there_is_memory_for_that()
    {
        var compiling = new ByteBudget(1_000_000);
        var cache = new ScriptCache(new ByteBudget(0), compiling);
        byte[] blanks = [.. Enumerable.Repeat((byte)' ', 10_001)];
        Assert.Equal("ERR the script is too large: this node accepts at most 10000 bytes", cache.Load(Scope.Ordinary, blanks).Error?.Text);
        Assert.Null(cache.Load(Scope.Ordinary, blanks.AsSpan(1)).Error);
        compiling.Take(1);
        Assert.Equal(ScriptCache.Busy, cache.Load(Scope.Ordinary, blanks.AsSpan(1)).Error);
    }

    [Fact]
    public void A_script_cannot_store_much_more_than_fits_into_its_entry()
    {
        using var store = new KeyValueStore();
        var keys = new Rehearsal(store, maxEntryBytes: 1 << 20) { IsLong = true };
        keys.Begin(default);
        Run(keys, "redis.call('SET', 'k', 1)", 1); // only the first command of an entry may fill a group
        keys.EndCommand(out _);
        Run(keys, "local value = ('x'):rep(1e6) for i = 1, 400 do redis.call('SET', i, value) end", 1);
        Assert.Equal(CommandEnd.TooLarge, keys.Verdict);
        Assert.InRange(store.Bytes, 1, 20 << 20);
        keys.EndCommand(out _);
        keys.End();
    }

    [Theory]
    [InlineData(1, CommandEnd.Done)]
    [InlineData(3, CommandEnd.TooMuchWork)]
    public void The_scripts_of_a_transaction_share_their_part_of_the_step(int scripts, CommandEnd end)
    {
        using var store = new KeyValueStore();
        var keys = new AppliedKeys(store);
        keys.Begin(default);
        Run(keys, "for i = 1, 1e6 do end", scripts);
        Assert.Equal(end, keys.Verdict);
    }

    [Fact]
    public void The_oldest_stored_scripts_go_when_their_bytes_exceed_the_bound()
    {
        const int Fitting = StoredScripts.MaxBytes / Script.MaxBytes;
        using var store = new KeyValueStore();
        var keys = new Rehearsal(store, maxEntryBytes: int.MaxValue);
        keys.Begin(default);
        byte[][] hashes = [.. Enumerable.Range(0, Fitting + 2).Select(static i => Script.HashOf(Text(i)))];
        CommandRow keep = CommandTable.Find("SCRIPT.KEEP"u8)!;
        byte[] text = new byte[Script.MaxBytes];
        foreach (byte[] hash in hashes) Run(new Invocation(keep, RespArgs.Of("SCRIPT.KEEP"u8.ToArray(), hash, text)));
        Assert.Equal("*3\r\n:0\r\n:1\r\n:1\r\n", Run(StoredScripts.Asking(Scope.Ordinary, [hashes[1], hashes[2], hashes[^1]])));
        Run(StoredScripts.Clearing(Scope.Ordinary));
        Assert.Equal(0, store.KeyCount);
        keys.End();

        string Run(Invocation command)
        {
            var call = new CommandCall([command]) { Options = new CallOptions(false, Script.MaxBytes, 1_000) };
            var reply = ReplyBuffer.Unbudgeted(keys, 1_000);
            keys.BeginCommand(call.Slot, outdated: null);
            call.Execute(new CommandContext(keys, reply));
            Assert.Equal(CommandEnd.Done, keys.EndCommand(out _));
            return Encoding.ASCII.GetString(reply.Written.Span);
        }
    }

    [Theory]
    [InlineData("script-index")]
    [InlineData("script-ring")]
    public void A_flush_removes_the_scripts_of_an_old_form(string form)
    {
        using var keys = new TestKeys();
        OldData.Load(keys, form);
        keys.Play($"SCRIPT.HAS {HashOf(0)} {HashOf(99)} => *2 :1 :1 | SCRIPT.CLEAR => +OK");
        Assert.Equal(0, keys.Store.KeyCount);
    }

    [Theory]
    [InlineData("script-index")]
    [InlineData("script-ring")]
    [InlineData(null)]
    public void The_script_that_was_loaded_longest_ago_is_evicted(string? oldForm)
    {
        const int Earlier = 100, Most = StoredScripts.MaxCount;
        using var keys = new TestKeys();
        List<int> expected = [.. Enumerable.Range(0, Earlier)]; // the oldest first
        if (oldForm is not null) OldData.Load(keys, oldForm);
        for (int i = 0; oldForm is null && i < Earlier; i++) Keep(i);
        Keep(0);
        for (int i = Earlier; i < Most; i++) Keep(i);

        var random = new Random(1);
        for (int next = Most; next < Most + 200; next++)
        {
            Keep(expected[random.Next(4) switch { 0 => 0, 1 => Most - 1, 2 => Most - 2, _ => random.Next(Most) }]);
            int oldest = expected[0];
            Assert.Equal("*1 :1", keys.Ask("SCRIPT.HAS", HashOf(oldest)));
            Keep(next);
            Assert.InRange(keys.LoggedBytes, 1, 1_200);
            Assert.Equal("*1 :0", keys.Ask("SCRIPT.HAS", HashOf(oldest)));
        }

        ulong revision = keys.Store.Revision;
        Keep(expected[^1]);
        Assert.Equal((revision, (2L * Most) + 1), (keys.Store.Revision, keys.Store.KeyCount));
        keys.IsLong = true;
        keys.Ask("SCRIPT.CLEAR");
        Assert.Equal(0, keys.Store.KeyCount);

        void Keep(int number)
        {
            Assert.Equal("+OK", keys.Ask("SCRIPT.KEEP", HashOf(number), $"return {number}"));
            expected.Remove(number);
            expected.Add(number);
            if (expected.Count > Most) expected.RemoveAt(0);
        }
    }

    private static string HashOf(int number) => Encoding.ASCII.GetString(Script.HashOf(Text(number)));

    private static void Run(AppliedKeys keys, string text, int times)
    {
        var command = new Invocation(CommandTable.Find("EVAL"u8)!, RandomLines.ArgsOf("EVAL", text, "0"))
        {
            Script = Script.Compile(Encoding.ASCII.GetBytes(text)),
        };
        var options = new CallOptions(false, 1 << 20, 1 << 20) { Rights = KeyRights.All };
        keys.BeginCommand(0, outdated: null);
        new CommandCall([.. Enumerable.Repeat(command, times)]) { Options = options, IsTransaction = true }
            .Execute(new CommandContext(keys, ReplyBuffer.Unbudgeted(keys, 1 << 20)));
    }

    private static byte[] Text(int number) => Encoding.ASCII.GetBytes($"return {number}");
}
