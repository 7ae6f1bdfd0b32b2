using Gache.Store.Effects;
using Gache.Tests;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Tests of streams that a comparison with Redis cannot make: dates, the log, memory and bounds.</summary>
public sealed class StreamTests : IDisposable
{
    private readonly TestKeys keys = new();

    public void Dispose() => keys.Dispose();

    [Fact]
    public void A_plus_reads_the_last_entry_and_waits_behind_the_last_id_of_an_empty_stream()
    {
        using var own = new TestKeys();
        own.Play("XADD x 1-1 f 1 => 1-1 | XADD x 2-1 f 2 => 2-1 | XREAD COUNT 5 STREAMS x none + + => *1 *2 x *1 *2 2-1 *2 f 2");
        own.Play("XDEL x 2-1 => :1 | XREAD STREAMS x + => *1 *2 x *1 *2 1-1 *2 f 1 | XREAD.PIN STREAMS x + => *4 XREAD STREAMS x +");
        own.Play("XDEL x 1-1 => :1 | XREAD STREAMS x + => *-1 | XREAD.PIN STREAMS x + => *4 XREAD STREAMS x 2-1");
    }

    [Theory]
    [InlineData(3)]
    [InlineData(200)]
    public void The_summary_of_pending_entries_names_each_consumer_that_has_some(int entries)
    {
        using var keys = new TestKeys();
        string longName = new('b', 300);
        for (int i = 1; i <= entries; i++) keys.Ask($"XADD s {i}-1 f v");
        keys.Play("XGROUP CREATE s g 0 => +OK | XGROUP CREATECONSUMER s g idle => :1");
        keys.Ask($"XREADGROUP GROUP g {longName} COUNT 1 STREAMS s >");
        keys.Ask("XREADGROUP GROUP g a STREAMS s >");
        Assert.Equal($"*4 :{entries} 1-1 {entries}-1 *2 *2 a {entries - 1} *2 {longName} 1", keys.Ask("XPENDING s g"));
    }

    [Theory]
    [InlineData("XACKDEL s g ACKED IDS 3 1-0 1-0 1-5 => *3 :2 :-1 :-1 | XACKDEL s h ACKED IDS 1 1-0 => *1 :1 | XLEN s => :5")]
    [InlineData("XACKDEL s g IDS 1 1-0 => *1 :1 | XACKDEL s g DELREF IDS 1 1-1 => *1 :1 | XACK s h 1-0 => :1 | XACK s h 1-1 => :0")]
    [InlineData("XDELEX s ACKED IDS 2 1-0 1-5 => *2 :2 :2 | XDELEX s DELREF IDS 2 1-0 1-0 => *2 :1 :-1 | XACK s g 1-0 => :0")]
    [InlineData("XTRIM s MAXLEN 5 KEEPREF => :1 | XTRIM s MINID 1-3 DELREF => :2 | XACK s g 1-1 1-2 => :0 | XACK s h 1-0 1-3 => :2")]
    [InlineData("XACK s g 1-0 1-1 1-3 => :3 | XACK s h 1-1 1-2 1-3 => :3 | XTRIM s MAXLEN 0 ACKED => :2 | XDEL s 1-1 1-3 => :0")]
    [InlineData("XACK s g 1-1 1-2 => :2 | XACK s h 1-1 1-2 => :2 | XADD s ACKED MAXLEN 6 2 a b => 2-0 | XDEL s 1-1 => :0 | XLEN s => :6")]
    public void A_removal_treats_the_pending_entries_of_all_groups_as_its_mode_says(string story)
    {
        Fill(6);
        keys.Play("XGROUP CREATE s g 0 => +OK | XGROUP CREATE s h 0 => +OK");
        keys.Ask("XREADGROUP GROUP g ann COUNT 4 STREAMS s >");
        keys.Ask("XREADGROUP GROUP h bob COUNT 4 STREAMS s >");
        keys.Play(story);
    }

    [Fact]
    public void A_reader_claims_the_entries_that_were_idle_longest_before_it_gets_new_ones()
    {
        Fill(5);
        keys.Play("XGROUP CREATE s g 0 => +OK");
        keys.Ask("XREADGROUP GROUP g ann COUNT 4 STREAMS s >");
        keys.Play("XCLAIM s g ann 0 1-3 IDLE 50 JUSTID => *1 1-3 | XDEL s 1-0 => :1");
        keys.Pass(100, 100);
        keys.Play("XREADGROUP GROUP g bob COUNT 2 CLAIM 100 STREAMS s > => *1 *2 s *2 *4 1-3 *2 a b :150 :1 *4 1-1 *2 a b :100 :1");
        keys.Play("XREADGROUP GROUP g bob CLAIM 100 STREAMS s > => *1 *2 s *2 *4 1-2 *2 a b :100 :1 *4 1-4 *2 a b :0 :0");
        keys.Play("XREADGROUP GROUP g bob CLAIM 1 STREAMS s > => *-1 | XPENDING s g - + 2 => *2 *4 1-0 ann :100 :1 *4 1-1 bob :0 :2");
    }

    [Fact]
    public void An_id_from_the_date_never_goes_back()
    {
        keys.Play("XADD s * a 1 => 1800000000000-0 | XADD s * a 2 => 1800000000000-1");
        keys.Pass(5, 5);
        keys.Play("XADD s * a 3 => 1800000000005-0 | XTRIM s MAXLEN 0 => :3");
        keys.Now = keys.Now with { Date = 1_700_000_000_000 };
        keys.Play($"XADD s * a 4 => 1800000000005-1 | XSETID s 1900000000000-{ulong.MaxValue} => +OK | XADD s * a 5 => 1900000000001-0");
        keys.Play($"XSETID s {ulong.MaxValue}-{ulong.MaxValue} => +OK");
        Assert.StartsWith("-ERR The stream has exhausted", keys.Ask("XADD s * a 6"));
    }

    [Fact]
    public void An_empty_stream_exists_and_keeps_its_last_id_in_a_copy()
    {
        keys.Play("XADD s 5 a 1 => 5-0 | XDEL s 5 => :1 | TYPE s => +stream | XLEN s => :0 | COPY s t => :1 | XADD t 5-* a 1 => 5-1");
        keys.Play("XADD none NOMKSTREAM * a 1 => $-1 | XTRIM none MAXLEN 0 => :0 | EXISTS none => :0");
    }

    [Fact]
    public void The_last_id_of_a_stream_only_goes_back_to_its_newest_entry_or_deletion()
    {
        keys.Play("XADD s 5 a 1 => 5-0 | XSETID s 9 => +OK | XSETID s 5 => +OK");
        Assert.EndsWith("the target stream top item", keys.Ask("XSETID s 4"));
        keys.Play("XDEL s 5 => :1");
        Assert.EndsWith("current max_deleted_entry_id", keys.Ask("XSETID s 4"));
    }

    [Fact]
    public void An_entry_above_the_largest_value_is_refused_and_creates_no_key()
    {
        Assert.StartsWith("-ERR a value has at most", keys.Ask("XADD", "s", "*", "a", new string('x', keys.MaxValueBytes)));
        keys.Play("EXISTS s => :0");
    }

    [Fact]
    public void Approximate_trimming_removes_whole_steps_up_to_its_limit()
    {
        Fill(10_350);
        keys.Play("XTRIM s MAXLEN ~ 10251 => :0 | XTRIM s MINID ~ 1-199 LIMIT 0 => :100 | XTRIM s MAXLEN ~ 0 LIMIT 199 => :100");
        keys.Play("XTRIM s MAXLEN ~ 0 => :10000 | XTRIM s MAXLEN ~ 1 => :100 | XTRIM s MAXLEN ~ 0 => :50");
    }

    [Fact]
    public void Approximate_trimming_takes_large_entries_singly_and_only_a_few_at_once()
    {
        for (int i = 0; i < 119; i++) keys.Ask("XADD", "events", "*", "a", new string('x', 100));
        keys.Play("XTRIM events MAXLEN ~ 20 => :82"); // shared fields make entries smaller
        string large = new('x', 600_000);
        for (int i = 0; i < 10; i++) keys.Ask("XADD", "s", "*", "a", large);
        keys.Play("XTRIM s MAXLEN ~ 9 => :1 | XTRIM s MAXLEN ~ 1 => :4 | XTRIM s MAXLEN ~ 1 => :4");
    }

    [Fact]
    public void Idle_times_follow_the_date_and_decide_claims()
    {
        Fill(2);
        keys.Play("XGROUP CREATE s g 0 => +OK | XREADGROUP GROUP g ann COUNT 1 STREAMS s > => *1 *2 s *1 *2 1-0 *2 a b");
        keys.Pass(300, 300);
        keys.Play("XREADGROUP GROUP g ann STREAMS s > => *1 *2 s *1 *2 1-1 *2 a b");
        keys.Pass(200, 200);
        keys.Play("XPENDING s g - + 9 => *2 *4 1-0 ann :500 :1 *4 1-1 ann :200 :1");
        keys.Play("XPENDING s g IDLE 201 - + 9 ann => *1 *4 1-0 ann :500 :1");
        keys.Play("XCLAIM s g bob 501 1-0 JUSTID => *0 | XAUTOCLAIM s g bob 500 - => *3 0-0 *1 *2 1-0 *2 a b *0");
        keys.Pass(50, 50);
        keys.Play("XINFO CONSUMERS s g => *2 *8 name ann pending :1 idle :250 inactive :250 *8 name bob pending :1 idle :50 inactive :50");
        keys.Now = keys.Now with { Date = 1_700_000_000_000 };
        keys.Play("XPENDING s g - + 1 => *1 *4 1-0 bob :0 :2 | XCLAIM s g ann 0 1-0 JUSTID => *1 1-0");
    }

    [Theory]
    [InlineData("XREADGROUP GROUP g ann STREAMS s >")]
    [InlineData("XREADGROUP GROUP g ann STREAMS s 0")]
    [InlineData("XAUTOCLAIM s g ann 0 -")]
    public void A_poll_that_finds_nothing_adds_its_consumer_and_then_writes_at_most_once_a_second(string poll)
    {
        keys.Play("XGROUP CREATE s g $ MKSTREAM => +OK");
        keys.Ask(poll);
        keys.Pass(999, 999);
        keys.Ask(poll);
        Assert.Equal(0, keys.LoggedBytes);
        keys.Pass(1, 1);
        keys.Ask(poll);
        keys.Play("XINFO CONSUMERS s g => *1 *8 name ann pending :0 idle :0 inactive :-1");
    }

    [Fact]
    public void The_lag_of_a_group_counts_its_unread_entries_unless_a_deletion_hides_their_number()
    {
        Fill(10);
        keys.Play("XGROUP CREATE s g 0 => +OK");
        foreach ((string command, string read, string lag) in ((string, string, string)[])
        [
            ("XLEN s", "$-1", ":10"), ("XREADGROUP GROUP g c COUNT 2 STREAMS s >", ":2", ":8"), ("XTRIM s MAXLEN 6", ":2", ":6"),
            ("XREADGROUP GROUP g c COUNT 2 STREAMS s >", ":6", ":4"), ("XDEL s 1-4", ":6", ":4"), ("XDEL s 1-7", ":6", "$-1"),
            ("XREADGROUP GROUP g c COUNT 2 STREAMS s >", "$-1", "$-1"), ("XREADGROUP GROUP g c STREAMS s >", ":10", ":0"),
            ("XADD s * a b", ":10", ":1"), ("XTRIM s MAXLEN 0", ":10", ":0"), ("XGROUP SETID s g $ ENTRIESREAD 99", ":11", ":0"),
        ])
        {
            keys.Ask(command);
            Assert.EndsWith($"entries-read {read} lag {lag}", keys.Ask("XINFO GROUPS s"));
        }
    }

    [Fact]
    public void A_destroyed_group_and_a_removed_consumer_leave_no_item()
    {
        Fill(5);
        string withoutGroup = keys.Ask("MEMORY USAGE s");
        keys.Play("XGROUP CREATE s g $ => +OK");
        string withGroup = keys.Ask("MEMORY USAGE s");
        keys.Play("XCLAIM s g ann 0 1-0 1-1 FORCE JUSTID => *2 1-0 1-1 | XGROUP DELCONSUMER s g ann => :2");
        keys.Play($"MEMORY USAGE s => {withGroup} | XCLAIM s g bob 0 1-0 FORCE JUSTID => *1 1-0");
        keys.Play($"XGROUP DESTROY s g => :1 | MEMORY USAGE s => {withoutGroup}");
    }

    [Theory]
    [InlineData("XREADGROUP GROUP g ann STREAMS s >", 7)]
    [InlineData("XREAD BLOCK 1 STREAMS s 0", 13)]
    public void A_worker_gets_as_many_entries_as_fit_a_reply(string second, int expected)
    {
        keys.IsLong = true;
        for (int i = 1; i <= 20; i++) keys.Ask("XADD", "s", $"{i}-0", "a", new string('x', 1_000_000));
        keys.Play("XGROUP CREATE s g 0 => +OK");
        Assert.StartsWith("*1 *2 s *13 ", keys.Ask("XREADGROUP GROUP g ann COUNT 20 STREAMS s >"), StringComparison.Ordinal);
        Assert.StartsWith($"*1 *2 s *{expected} ", keys.Ask(second), StringComparison.Ordinal);
    }

    [Fact]
    public void A_worker_gets_all_pending_entries_that_it_asks_for_or_an_error()
    {
        keys.IsLong = true;
        keys.Play("XGROUP CREATE s g 0 MKSTREAM => +OK");
        for (int i = 1; i <= 20; i++)
        {
            keys.Ask("XADD", "s", $"{i}-0", "a", new string('x', 1_000_000));
            keys.Ask("XREADGROUP GROUP g ann STREAMS s >");
        }

        Assert.StartsWith("*1\r\n*2\r\n$1\r\ns\r\n*15\r\n", Done("XREADGROUP GROUP g ann COUNT 15 STREAMS s 0".Split(' ')));
        Assert.Equal(CommandEnd.Failed, keys.Run(RandomLines.ArgsOf("XREADGROUP GROUP g ann STREAMS s 0".Split(' '))).End);
    }

    [Fact]
    public void Workers_empty_a_stream_when_memory_is_full()
    {
        Fill(2);
        keys.Play("XGROUP CREATE s g 0 => +OK");
        (keys.HasSpace, keys.HasReserve) = (false, true);
        Assert.NotEqual(CommandEnd.Done, keys.Run(RandomLines.ArgsOf("XADD", "s", "*", "a", "b")).End);
        keys.Play("XGROUP CREATECONSUMER s g ann => :1 | XREADGROUP GROUP g ann COUNT 1 STREAMS s > => *1 *2 s *1 *2 1-0 *2 a b");
        keys.Play("XCLAIM s g bob 0 1-1 FORCE JUSTID => *1 1-1 | XAUTOCLAIM s g eve 3600000 - => *3 0-0 *0 *0");
        keys.Play("XACK s g 1-0 1-1 => :2 | XDEL s 1-0 => :1 | XTRIM s MAXLEN 0 => :1");
    }

    [ThoroughFact]
    public void A_long_command_reads_or_changes_a_hundred_thousand_entries_and_a_small_change_logs_little()
    {
        const int Count = 100_000;
        Fill(Count);
        keys.Play("XGROUP CREATE s g 0 => +OK");
        keys.IsLong = true;
        Assert.StartsWith($"*1\r\n*2\r\n$1\r\ns\r\n*{Count}\r\n", Done("XREADGROUP GROUP g ann STREAMS s >".Split(' ')));
        keys.IsLong = false;
        foreach (string change in (string[])["XADD s * a b", "XCLAIM s g bob 0 1-500", "XACK s g 1-600", "XDEL s 1-700"])
        {
            keys.Ask(change);
            Assert.InRange(keys.LoggedBytes, 1, 400);
        }

        keys.IsLong = true;
        Assert.Equal($":{Count - 1}\r\n", Done(["XACK", "s", "g", .. Enumerable.Range(0, Count).Select(static i => $"1-{i}")]));
        keys.Play($"XTRIM s MAXLEN 0 => :{Count}");
    }

    [Fact]
    public void A_script_reads_a_stream_and_never_waits()
    {
        CommandRow row = Scripts.CallableCommands.Find("XREAD"u8)!;
        Assert.Equal("*-1\r\n", Read(context => row.Run!(context, RandomLines.ArgsOf("xread", "STREAMS", "s", "$"))));
        Assert.Equal("*-1\r\n", Read(context => row.Run!(context, RandomLines.ArgsOf("xread", "BLOCK", "0", "STREAMS", "s", "$"))));
    }

    [Theory]
    [InlineData("XREAD COUNT 1 STREAMS a b 0 0", "a b")]
    [InlineData("XREAD STREAMS streams a 0 0", "streams a")]
    [InlineData("XREADGROUP GROUP streams streams NOACK STREAMS a >", "a")]
    [InlineData("XREAD COUNT streams a 0", "")]
    [InlineData("XINFO CONSUMERS a g", "a")]
    [InlineData("XGROUP HELP", "")]
    public void Keys_are_found_wherever_the_options_put_them(string line, string expected)
    {
        RespArgs args = RandomLines.ArgsOf(line.Split(' '));
        var found = new List<string>();
        foreach (int i in CommandTable.Find(args.Span(0))!.Keys.In(args)) found.Add(args.Text(i));
        Assert.Equal(expected, string.Join(' ', found));
    }

    [Theory]
    [InlineData("XREAD BLOCK 5 STREAMS s 1-3", long.MaxValue)]
    [InlineData("XREAD BLOCK 5 STREAMS s 1-4", 0)]
    [InlineData("XREAD BLOCK 5 STREAMS none 0", 0)]
    [InlineData("XREAD BLOCK 5 STREAMS text 0", 0)]
    [InlineData("XREADGROUP GROUP g c BLOCK 5 STREAMS s >", 1)]
    [InlineData("XREADGROUP GROUP g c BLOCK 5 COUNT 2 STREAMS s >", 3)]
    [InlineData("XREADGROUP GROUP done c BLOCK 5 STREAMS s >", 0)]
    [InlineData("XREADGROUP GROUP none c BLOCK 5 STREAMS s >", long.MaxValue)]
    [InlineData("XREADGROUP GROUP g c BLOCK 5 STREAMS text >", long.MaxValue)]
    public void A_stream_tells_how_many_waiting_readers_it_can_serve(string line, long expected)
    {
        Fill(5);
        keys.Play("SET text a => +OK | XGROUP CREATE s g 0 => +OK | XGROUP CREATE s done $ => +OK");
        RespArgs args = RandomLines.ArgsOf(line.Split(' '));
        Blocking blocking = CommandTable.Find(args.Span(0))!.Blocking!;
        Assert.Equal(5, blocking.TimeoutOf(args));
        AwaitedItems items = AwaitedBy(args);
        Assert.Equal($":{expected}\r\n", Read(context => context.Reply.Number(items.Available(context, args.Count - 2))));
    }

    [Fact]
    public void Readers_of_long_group_names_wait_with_short_questions_that_tell_the_groups_apart()
    {
        byte[] one = QuestionOf(new string('g', 100_000) + "1"), other = QuestionOf(new string('g', 100_000) + "2");
        Assert.InRange(one.Length, 1, 300);
        Assert.NotEqual(one, other);

        static byte[] QuestionOf(string group) =>
            AwaitedBy(RandomLines.ArgsOf($"XREADGROUP GROUP {group} c BLOCK 5 STREAMS s >".Split(' '))).QuestionOf(7);
    }

    [Fact]
    public void A_reader_that_names_a_stream_several_times_waits_only_behind_its_least_id() =>
        Assert.Equal([6, 5], AwaitedBy(RandomLines.ArgsOf("XREAD BLOCK 5 STREAMS s t s s 9 1 7 8".Split(' '))).KeyIndexes);

    [Fact]
    public void A_reader_that_waits_gets_the_last_ids_in_the_place_of_dollars()
    {
        Fill(5);
        Func<RespArgs, RespArgs?> pinnedBy = CommandTable.Find("XREAD"u8)!.Blocking!.PinnedBy!;
        Assert.Null(pinnedBy(RandomLines.ArgsOf("XREAD BLOCK 0 STREAMS $ 0".Split(' '))));
        RespArgs pin = pinnedBy(RandomLines.ArgsOf("XREAD BLOCK 0 STREAMS s none s $ $ 1".Split(' ')))!.Value;
        Assert.Equal("*10 XREAD BLOCK 0 STREAMS s none s 1-4 0-0 1", keys.Ask([.. Enumerable.Range(0, pin.Count).Select(pin.Text)]));
    }

    private static AwaitedItems AwaitedBy(RespArgs args)
    {
        CommandRow row = CommandTable.Find(args.Span(0))!;
        return row.Blocking!.ItemsOf(args, row.Keys.In(args));
    }

    private void Fill(int count)
    {
        foreach (RespArgs[] part in Enumerable.Repeat(RandomLines.ArgsOf("XADD", "s", "1-*", "a", "b"), count).Chunk(5_000))
            Assert.Equal(CommandEnd.Done, keys.Run(part).End);
    }

    private string Done(params string[] words)
    {
        (CommandEnd end, string reply) = keys.Run(RandomLines.ArgsOf(words));
        Assert.Equal(CommandEnd.Done, end);
        return reply;
    }

    private string Read(Action<CommandContext> function)
    {
        var applied = new AppliedKeys(keys.Store);
        var reply = ReplyBuffer.Unbudgeted(applied, 1 << 10);
        applied.Begin(keys.Now);
        applied.BeginCommand(slot: 0, outdated: null);
        function(new CommandContext(applied, reply));
        return System.Text.Encoding.Latin1.GetString(reply.Written.Span);
    }
}
