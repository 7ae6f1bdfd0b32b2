using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Commands that store into one of their sources. In a line, T stands for the target.</summary>
public sealed class OwnSourceTests
{
    [Theory]
    [InlineData("z", "ZUNIONSTORE T 2 z few", true)]
    [InlineData("z", "ZUNIONSTORE T 4 few z some few WEIGHTS 0.1 1 0.7 3", true)]
    [InlineData("z", "ZUNIONSTORE T 2 few z AGGREGATE MIN", true)]
    [InlineData("z", "ZUNIONSTORE T 2 z missing", true)]
    [InlineData("z", "ZUNIONSTORE T 2 z most WEIGHTS 1 0", true)]
    [InlineData("z", "ZUNIONSTORE T 3 z z few AGGREGATE MAX", true)]
    [InlineData("z", "ZINTERSTORE T 2 z most WEIGHTS 1 0", true)]
    [InlineData("z", "ZDIFFSTORE T 2 z few", true)]
    [InlineData("z", "ZRANGESTORE T z 2 -4", true)]
    [InlineData("z", "ZRANGESTORE T z 0 289 REV", true)]
    [InlineData("s", "SUNIONSTORE T some s", true)]
    [InlineData("s", "SUNIONSTORE T s most", true)]
    [InlineData("s", "SUNIONSTORE T s", true)]
    [InlineData("s", "SINTERSTORE T most s", true)]
    [InlineData("s", "SDIFFSTORE T s some", true)]
    [InlineData("z", "ZUNIONSTORE T 2 z z", false)]
    [InlineData("z", "ZUNIONSTORE T 2 z few WEIGHTS 2 1", false)]
    [InlineData("z", "ZUNIONSTORE T 2 z few AGGREGATE COUNT", false)]
    [InlineData("z", "ZDIFFSTORE T 2 z z", false)]
    [InlineData("s", "ZUNIONSTORE T 2 s few", false)]
    [InlineData("s", "SDIFFSTORE T most s", false)]
    public void The_result_is_that_of_another_target_and_the_log_gets_only_the_difference(string key, string line, bool isSmallChange)
    {
        using var keys = new TestKeys();
        keys.Ask(["ZADD", "z", .. Scored(0, 300)]);
        keys.Ask(["ZADD", "few", .. Scored(298, 4)]);
        keys.Ask(["SADD", "s", .. Names(0, 300)]);
        keys.Ask(["SADD", "some", .. Names(299, 2)]);
        keys.Ask(["SADD", "most", .. Names(2, 301)]);
        string read = line[0] == 'Z' ? "ZRANGE T 0 -1 WITHSCORES" : "SORT T ALPHA";
        string reply = Ask(line, "other");
        keys.Play($"EXPIRE {key} 100 => :1");
        ulong revision = keys.Store.Revision;

        Assert.Equal(reply, Ask(line, key));

        if (isSmallChange) Assert.InRange(keys.LoggedBytes, 1, 8_000);
        Assert.True(keys.Store.Revision > revision, "WATCH would miss the command");
        Assert.Equal(Ask(read, "other"), Ask(read, key));
        Assert.Equal(Ask("TTL T", "other"), Ask("TTL T", key));

        string Ask(string command, string target) => keys.Ask([.. command.Split(' ').Select(word => word == "T" ? target : word)]);
    }

    private static IEnumerable<string> Names(int first, int count) =>
        Enumerable.Range(first, count).Select(static i => $"{i}".PadRight(i % 2 == 0 ? 20 : 400, 'x'));

    private static IEnumerable<string> Scored(int first, int count) =>
        Names(first, count).SelectMany(static (name, i) => (string[])[$"{i}.1", name]);
}
