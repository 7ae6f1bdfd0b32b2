using System.Text;
using Gache.Primitives;
using Gache.Store.Effects;
using Gache.Tests;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Sets, and the scan and the random choice that all collections share.</summary>
public sealed class SetTests
{
    [Theory]
    [InlineData("SADD s abcdefgi abcdefghz abcdefgh 3 ! 2 => :6 | SMEMBERS s => *6 2 3 ! abcdefgh abcdefghz abcdefgi")]
    [InlineData("SADD s z 9223372036854775808 9223372036854775807 => :3 | SMEMBERS s => *3 9223372036854775807 9223372036854775808 z")]
    [InlineData("SADD s 10 b -3 2 a 007 => :6 | SMEMBERS s => *6 -3 2 10 007 a b | SSCAN s 0 COUNT 1 => *2 0 *6 -3 2 10 007 a b")]
    [InlineData("SADD a 3 1 => :2 | SADD b 2 3 => :2 | SUNION a b => *3 1 2 3 | SPOP b 5 => *2 2 3 | EXISTS b => :0")]
    [InlineData("SADD a 1 2 => :2 | SADD b 2 3 => :2 | EXPIRE a 9 => :1 | SUNIONSTORE a b a => :3 | TTL a => :-1 | SDIFF a b => *1 1")]
    [InlineData("SADD a 1 => :1 | SDIFFSTORE a a a => :0 | EXISTS a => :0 | SET b x => +OK | SINTERSTORE b a => :0 | EXISTS b => :0")]
    [InlineData("SADD a 1 => :1 | SMOVE a a 1 => :1 | SMOVE a b 1 => :1 | EXISTS a => :0 | SMISMEMBER b 1 2 => *2 :1 :0")]
    public void Commands_on_small_sets_answer_as_in_Redis(string story)
    {
        using var keys = new TestKeys();
        keys.Play(story);
    }

    [Fact]
    public void A_member_that_is_added_again_changes_nothing()
    {
        using var keys = new TestKeys();
        keys.Play("SADD s a => :1 | SADD s a => :0");
        Assert.Equal(0, keys.LoggedBytes);
    }

    [Fact]
    public void A_scan_gives_each_member_that_stays_once_while_others_come_and_go()
    {
        using var keys = new TestKeys();
        string[] staying = [.. Names("stay", 150), .. Names(new string('x', 300), 5), .. WithEqualChecksums()];
        keys.Ask(["SADD", "s", .. staying, .. Names("go", 100)]);
        List<string> seen = [];
        int pages = 0;
        for (string cursor = "0"; pages == 0 || cursor != "0"; pages++)
        {
            string[] reply = keys.Ask($"SSCAN s {cursor} COUNT 1 MATCH [^g]*").Split(' ');
            cursor = reply[1];
            seen.AddRange(reply[3..]);
            keys.Ask(pages % 2 == 0 ? $"SREM s go{pages / 2}" : $"SADD s grown{pages}");
            Assert.InRange(pages, 0, 1_000);
        }

        Assert.Equal(staying.Order(StringComparer.Ordinal), seen.Order(StringComparer.Ordinal));
        Assert.InRange(pages, 150, 1_000);
    }

    [Fact]
    public void Pops_give_each_member_once()
    {
        using var keys = new TestKeys();
        keys.Ask(["SADD", "s", .. Names("m", 300)]);
        List<string> popped = [keys.Ask("SPOP s")];
        foreach (int count in new[] { 1, 250, 47, 1 }) popped.AddRange(keys.Ask($"SPOP s {count}").Split(' ').Skip(1));
        Assert.Equal(Names("m", 300).Order(), popped.Order());
        keys.Play("SPOP s => $-1 | EXISTS s => :0");
    }

    [Fact]
    public void Each_pair_of_members_is_chosen_equally_often()
    {
        using var keys = new TestKeys();
        keys.Ask("SADD s a b c d");
        RespArgs choose = RandomLines.ArgsOf("SRANDMEMBER", "s", "2");
        string[] replies = keys.Run([.. Enumerable.Repeat(choose, 2_400)]).Reply.Split('*', StringSplitOptions.RemoveEmptyEntries);
        int[] counts = [.. replies.CountBy(static reply => reply).Select(static one => one.Value)];
        Assert.Equal(4 * 3, counts.Length);
        Assert.All(counts, static count => Assert.InRange(count, 150, 250));
    }

    [Theory]
    [InlineData("SADD k a", "SRANDMEMBER k -9999999999")]
    [InlineData("HSET k a 1", "HRANDFIELD k -4611686018427387903 WITHVALUES")]
    public void A_huge_random_choice_is_refused(string before, string line)
    {
        using var keys = new TestKeys { IsLong = true };
        keys.Ask(before);
        Assert.Equal(CommandEnd.TooMuchWork, keys.Run(RandomLines.ArgsOf(line.Split(' '))).End);
    }

    [ThoroughFact]
    public void A_long_command_reads_or_changes_100_000_members()
    {
        using var keys = new TestKeys { IsLong = true };
        Assert.Equal(":100001", keys.Ask(["SADD", "a", .. Names("member:", 100_001)]));
        keys.Play("SUNIONSTORE b a => :100001");
        Assert.StartsWith("*100000\r\n", keys.Run(RandomLines.ArgsOf("SPOP", "b", "100000")).Reply, StringComparison.Ordinal);
        keys.IsLong = false;
        keys.Play("SINTERCARD 2 a b => :1 | SDIFF b a => *0 | SINTERCARD 2 a a LIMIT 5 => :5");
    }

    private static IEnumerable<string> Names(string prefix, int count) => Enumerable.Range(0, count).Select(i => $"{prefix}{i}");

    /// <summary>Returns two names between which no cursor can point.</summary>
    private static string[] WithEqualChecksums()
    {
        var random = new Random(1);
        Dictionary<uint, string> names = [];
        while (true)
        {
            string name = $"{random.NextInt64()}";
            uint checksum = Crc32C.Compute(Encoding.ASCII.GetBytes(name));
            if (!names.TryAdd(checksum, name)) return [name, names[checksum]];
        }
    }
}
