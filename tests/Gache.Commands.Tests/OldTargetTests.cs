using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Commands that store into a source, or over an earlier result. In a line, T stands for the target.</summary>
public sealed class OldTargetTests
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

    [Theory]
    [InlineData("SUNIONSTORE T s r")]
    [InlineData("SUNIONSTORE T s r s")]
    [InlineData("SINTERSTORE T s r")]
    [InlineData("SDIFFSTORE T s r")]
    [InlineData("ZUNIONSTORE T 2 z r")]
    [InlineData("ZINTERSTORE T 2 z y WEIGHTS 2 3")]
    [InlineData("ZINTERSTORE T 2 s r")]
    [InlineData("ZDIFFSTORE T 2 z r")]
    [InlineData("ZRANGESTORE T z 5 -5")]
    public void A_result_that_is_like_the_last_one_logs_only_the_difference(string line)
    {
        using var keys = new TestKeys();
        keys.Ask(["ZADD", "z", .. Scored(0, 1_500)]);
        keys.Ask(["ZADD", "y", .. Scored(700, 1_000)]);
        keys.Ask(["SADD", "s", .. Names(0, 1_500)]);
        keys.Ask(["SADD", "r", .. Names(700, 1_000)]);
        string read = line[0] == 'Z' ? "ZRANGE T 0 -1 WITHSCORES" : "SORT T ALPHA";
        var dice = new Random(1);
        Ask(line, "t");
        foreach (int changes in (int[])[0, 1, 5, 5, 400, 0])
        {
            for (int i = 0; i < changes; i++)
            {
                (string gone, string come) = (Names(dice.Next(1_500), 1).Single(), Names(dice.Next(1_800), 1).Single());
                foreach (string change in (string[])[$"SREM s {gone}", $"ZREM z {gone}", $"SADD s {come}", $"ZADD z {i} {come}"])
                    keys.Ask(change);
            }

            keys.Ask("EXPIRE t 100");
            keys.Ask("DEL other");
            string reply = Ask(line, "other");
            (int wholeBytes, ulong revision) = (keys.LoggedBytes, keys.Store.Revision);

            Assert.Equal(reply, Ask(line, "t"));

            if (changes <= 5) Assert.InRange(keys.LoggedBytes, 1, wholeBytes / 10);
            Assert.True(keys.Store.Revision > revision, "WATCH would miss the command");
            Assert.Equal(Ask(read, "other"), Ask(read, "t"));
            keys.Play("TTL t => :-1");
        }

        string Ask(string command, string target) => keys.Ask([.. command.Split(' ').Select(word => word == "T" ? target : word)]);
    }

    [Theory]
    [InlineData(600, 600, 300)]
    [InlineData(2_000, 600, 1_700)]
    [InlineData(600, 6_000, 100)]
    [InlineData(20, 600, 10)]
    public void Large_sets_are_combined_as_their_members_say(int size, int otherSize, int otherFirst)
    {
        using var keys = new TestKeys();
        (string[] one, string[] other) = ([.. Names(0, size)], [.. Names(otherFirst, otherSize)]);
        keys.Ask(["SADD", "s", .. one]);
        keys.Ask(["SADD", "r", .. other]);
        keys.Ask(["ZADD", "z", .. Scored(0, size)]);
        keys.Ask(["ZADD", "y", .. Scored(otherFirst, otherSize)]);
        foreach (string line in (string[])["SINTER s r", "ZINTER 2 z y", "ZINTER 2 s y", "ZINTER 3 r z y"])
            Check(line, one.Intersect(other));

        foreach (string line in (string[])["SDIFF s r", "ZDIFF 2 z y", "ZDIFF 2 z r"]) Check(line, one.Except(other));
        Check("SDIFF r s", other.Except(one));
        Check("SUNION s r", one.Union(other));
        Check("SUNION r r", other);

        void Check(string line, IEnumerable<string> members) =>
            Assert.Equal(members.Order(StringComparer.Ordinal), keys.Ask(line).Split(' ').Skip(1).Order(StringComparer.Ordinal));
    }

    private static IEnumerable<string> Names(int first, int count) =>
        Enumerable.Range(first, count).Select(static i => $"{i}".PadRight(i % 2 == 0 ? 20 : 400, 'x'));

    private static IEnumerable<string> Scored(int first, int count) =>
        Names(first, count).SelectMany(static (name, i) => (string[])[$"{i}.1", name]);
}
