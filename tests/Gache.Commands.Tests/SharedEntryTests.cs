using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Commands that share a log entry have the results that they would have alone.</summary>
public sealed class SharedEntryTests
{
    [Theory]
    [InlineData("HSET h f# #|HSET h f# same|HINCRBY h n #|HPEXPIRE h #000 FIELDS 1 f#")]
    [InlineData("LPUSH l #|LPUSH l #|RPUSH l e#|LSET l 0 #|RPOP l")]
    [InlineData("LPUSH l #|LPUSH {l}2 #|LMOVE l {l}2 LEFT LEFT|PEXPIRE l #000")]
    [InlineData("LPUSH l #LONG|RPUSH l #LONG|LPUSH l #LONG #LONG|LPUSH l #|RPOP l|LPOP l 2|LINDEX l 0|LRANGE l -2 -1")]
    [InlineData("LPUSH l #LONG|LPUSH {l}2 #LONG|RPUSH {l}2 #LONG|LPUSH m #LONG|LMOVE l {l}2 RIGHT LEFT|LTRIM l 0 #|LRANGE {l}2 0 1")]
    [InlineData("ZADD z # m#|ZINCRBY z 1 m#|SADD s m#|PEXPIRE z #000|PERSIST z")]
    [InlineData("INCR k|SET k #|SET k # PX #000|SET k # KEEPTTL|SET k # PXAT 1|SET k# # PX #000|DEL k")]
    public void Each_command_keeps_its_reply_revision_event_and_refusal(string lines)
    {
        using TestKeys alone = new(), shared = new();
        ToldValues toldAlone = [], toldShared = [];
        alone.Store.Observe(toldAlone);
        shared.Store.Observe(toldShared);
        var dice = new Random(1);
        string[] patterns = lines.Replace("LONG", new string('x', 300), StringComparison.Ordinal).Split('|'); // too long for a run
        for (int i = 0; i < 10; i++) Assert.Equal(alone.Ask($"RPUSH l {i}"), shared.Ask($"RPUSH l {i}"));
        for (int round = 0; round < 100; round++)
        {
            List<(RespArgs Args, bool IsRefused)> commands = [];
            for (string pattern = ""; commands.Count < 40;)
            {
                if (commands.Count == 0 || dice.Next(3) == 0) pattern = patterns[dice.Next(patterns.Length)];
                string line = string.Concat(pattern.Select(one => one == '#' ? $"{dice.Next(1, 900)}" : $"{one}"));
                commands.Add((RandomLines.ArgsOf(line.Split(' ')), dice.Next(8) == 0));
            }

            string[] replies = [.. commands.Where(static one => !one.IsRefused).Select(one => alone.Run(one.Args).Reply)];
            Assert.Equal(replies, shared.RunInOneEntry(commands));
            Assert.Equal(toldAlone, toldShared);
            Assert.Equal(StateOf(alone), StateOf(shared));
            toldAlone.Clear();
            toldShared.Clear();
        }

        alone.Pass(500_000, 500_000);
        shared.Pass(500_000, 500_000);
        Assert.Equal(StateOf(alone), StateOf(shared));
    }

    /// <summary>This compares no checksums: dropped items are deleted between entries, and a new list may then get their id.</summary>
    [Fact]
    public void A_push_finds_the_end_of_its_own_list_after_that_was_replaced()
    {
        using TestKeys alone = new(), shared = new();
        string[] lines =
        [
            "LPUSH l #", "LPUSH l #", "RPUSH l #", "RPUSH l #", "LPUSH {l}2 #", "RPUSH {l}2 #",
            "COPY l {l}2 REPLACE", "RENAME {l}2 l", "DEL {l}2", "LRANGE l 0 -1",
        ];
        var dice = new Random(1);
        for (int round = 0; round < 200; round++)
        {
            IEnumerable<string> chosen = dice.GetItems(lines, 20)
                .Select(line => line.Replace("#", $"{dice.Next(),300}".Replace(' ', 'x'), StringComparison.Ordinal));
            RespArgs[] commands = [.. chosen.Select(static line => RandomLines.ArgsOf(line.Split(' ')))];
            string[] replies = [.. commands.Select(one => alone.Run(one).Reply)];
            Assert.Equal(replies, shared.RunInOneEntry(commands.Select(static one => (one, false))));
        }
    }

    [Theory]
    [InlineData(CommandGroup.Strings)]
    [InlineData(CommandGroup.Hashes)]
    [InlineData(CommandGroup.Lists)]
    [InlineData(CommandGroup.Sets)]
    [InlineData(CommandGroup.SortedSets)]
    [InlineData(CommandGroup.Streams)]
    [InlineData(CommandGroup.Json)]
    public void Deferred_keys_change_no_reply_and_no_entry(CommandGroup group)
    {
        using TestKeys eager = new(), deferring = new();
        CommandRow[] rows = [.. RandomLines.OnKeys.Where(row => row.Group == group || (row.Group == CommandGroup.Keys && row.IsWrite))];
        var dice = new Random(1);
        for (int round = 0; round < 1_500; round++)
        {
            var commands = new (RespArgs, bool)[dice.Next(1, 8)];
            for (int i = 0; i < commands.Length; i++) commands[i] = (RandomLines.ArgsOf(RandomLines.Next(dice, rows)), dice.Next(8) == 0);
            Assert.Equal(eager.RunInOneEntry(commands, defersKeys: false), deferring.RunInOneEntry(commands));
            Assert.Equal(eager.LastEntry, deferring.LastEntry);
        }

        Assert.InRange(deferring.Store.Revision, 100ul, ulong.MaxValue);
        Assert.Equal(StateOf(eager), StateOf(deferring));
    }

    [Fact]
    public void Item_that_keeps_its_value_gives_its_key_a_revision_and_is_not_logged()
    {
        using var keys = new TestKeys();
        string value = new('v', 1_000);
        for (int i = 0; i < 600; i++) keys.Ask("HSET", "h", $"f{i}", value);
        ulong revision = keys.Store.Revision;
        keys.Play($"HSET h f1 {value} => :0");
        Assert.Equal(revision + 1, keys.Store.Revision);
        Assert.InRange(keys.LoggedBytes, 1, 200);
        keys.Play($"HEXPIRE h 100 FIELDS 1 f1 => *1 :1 | HSET h f1 {value} => :0 | HTTL h FIELDS 1 f1 => *1 :-1");
    }

    private static (ulong, UInt128, long, ulong) StateOf(TestKeys keys) =>
        (keys.Store.Revision, keys.Store.Checksum, keys.Store.ExpiringKeyCount, keys.Store.NextDueMilliseconds);
}
