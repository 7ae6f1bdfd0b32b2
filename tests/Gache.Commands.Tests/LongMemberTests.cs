using Gache.Store.Commands;
using Gache.Store.Effects;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Names that share more bytes than a key holds are in the order of all their bytes.</summary>
public sealed class LongMemberTests
{
    private const uint Hashed = FeatureGates.LabeledMembers - 1;
    private const uint Labeled = FeatureGates.LabeledMembers;

    private static readonly int[] SharedLengths = [0, 221, 222, 223, 224, 230, 253, 254, 255, 256, 300, 300, 300, 2_100];

    [Theory]
    [InlineData(1, Labeled, Labeled)]
    [InlineData(2, Labeled, Labeled)]
    [InlineData(3, Hashed, Hashed)]
    [InlineData(4, Hashed, Labeled)]
    [InlineData(5, Hashed, Labeled)]
    public void Random_commands_see_the_order_of_a_sorted_list(int seed, uint firstLevel, uint lastLevel)
    {
        using var keys = new TestKeys(firstLevel) { IsLong = true };
        var model = new Model(keys, new Random(seed), scores: 1 + (seed % 2 * 2));
        for (int step = 0; step < 600; step++)
        {
            if (step == 300) keys.Apply(FeatureLevels.Encode(lastLevel));
            model.Change();
            model.Check();
        }
    }

    [Theory]
    [InlineData("rising", 1)]
    [InlineData("falling", 1)]
    [InlineData("random", 1)]
    [InlineData("inwards", 12)]
    public void An_insertion_into_a_large_tie_writes_few_members(string order, int mostOnAverage)
    {
        const int Count = 3_000;
        using var keys = new TestKeys { IsLong = true };
        int[] numbers = [.. Enumerable.Range(0, Count).Select(i => order switch
        {
            "falling" => Count - 1 - i,
            "inwards" => i % 2 == 0 ? i / 2 : Count - 1 - (i / 2),
            _ => i,
        })];
        if (order == "random") new Random(1).Shuffle(numbers);
        keys.Play($"ZADD z 0 {Path(0)[..^1]} 0 {Path(Count)} => :2");
        long logged = 0;
        foreach (int[] some in numbers.Chunk(100))
        {
            Assert.Equal(":100", Add(keys, some));
            logged += keys.LoggedBytes;
        }

        Assert.InRange(logged, 0, 800L * mostOnAverage * Count);
        keys.Play($"ZRANGE z 1 {Count} => {Paths(0, Count)}");
        keys.Play($"ZRANGEBYLEX z ({Path(1_000)} + LIMIT 0 3 => {Paths(1_001, 3)}");
        Assert.InRange(keys.Work, 0, 100_000);
        keys.Play($"ZREMRANGEBYRANK z 1 1000 => :1000 | ZRANK z {Path(1_000)} => :1 | ZSCORE z {Path(999)} => $-1");
        keys.Play($"ZREMRANGEBYRANK z 11 -11 => :{Count - 1_019} | ZRANK z {Path(Count - 1)} => :19 | ZREM z {Path(1_009)} => :1");
    }

    [Theory]
    [InlineData("ZADD z 0 {0}x", 1_001)]
    [InlineData("ZPOPMAX z", 999)]
    public void A_change_converts_a_stored_tie_if_there_is_space(string change, int count)
    {
        using var keys = new TestKeys(Hashed) { IsLong = true };
        Add(keys, Enumerable.Range(0, 1_001));
        long WorkOfPage()
        {
            keys.Play($"ZRANGEBYLEX z ({Path(500)} + LIMIT 0 3 => {Paths(501, 3)}");
            return keys.Work;
        }

        keys.Apply(FeatureLevels.Encode(Labeled));
        keys.HasSpace = false;
        keys.Play($"ZPOPMIN z => *2 {Path(0)} 0");
        Assert.InRange(WorkOfPage(), 1_000_000, long.MaxValue);

        keys.HasSpace = true;
        keys.Ask(change.Replace("{0}", Path(7), StringComparison.Ordinal));
        Assert.InRange(WorkOfPage(), 0, 100_000);
        keys.Play($"ZCARD z => :{count}");
    }

    [Fact]
    public void The_last_release_gets_no_labels()
    {
        using TestKeys old = new(Hashed), keys = new(Labeled);
        foreach (TestKeys each in (TestKeys[])[old, keys])
        {
            Add(each, [2, 1]);
            each.Play($"ZPOPMIN z => *2 {Path(1)} 0 | ZADD z 0 {Path(3)} => :1");
            each.Play($"ZUNIONSTORE y 1 z => :2 | ZADD short 0 {Path(1)[..224]} => :1");
        }

        long MemoryOf(TestKeys of, string key) => long.Parse(of.Ask($"MEMORY USAGE {key}")[1..], provider: null);
        Assert.All((string[])["z", "y"], key => Assert.Equal(2 * 24, MemoryOf(keys, key) - MemoryOf(old, key)));
        Assert.Equal(MemoryOf(old, "short"), MemoryOf(keys, "short"));
    }

    [Fact]
    public void A_stored_search_of_places_is_in_order()
    {
        using var keys = new TestKeys();
        for (int i = 0; i < 5; i++) keys.Ask($"GEOADD g {10 - i} 10 {Path(i)}");
        keys.Play($"GEOADD g 10 10 {Path(6)} 10 10 {Path(5)} => :2 | GEOSEARCHSTORE z g FROMLONLAT 10 10 BYRADIUS 1 km DESC => :3");
        keys.Play($"ZRANGE z 0 -1 => *3 {Path(0)} {Path(5)} {Path(6)}");
    }

    [Fact]
    public void Groups_and_consumers_of_a_stream_are_listed_in_order()
    {
        using var keys = new TestKeys();
        string[] names = [.. Enumerable.Range(0, 8).Select(Path)];
        foreach (string name in names.Reverse()) keys.Play($"XGROUP CREATE x {name} 0 MKSTREAM => +OK");
        foreach (string name in names.Reverse())
        {
            keys.Ask("XADD x * f v");
            keys.Ask($"XREADGROUP GROUP {names[0]} {name} STREAMS x >");
        }

        string[] NamesIn(string line) => [.. keys.Ask(line).Split(' ').Where(names.Contains)];
        Assert.Equal(names, NamesIn("XINFO GROUPS x"));
        Assert.Equal(names, NamesIn($"XINFO CONSUMERS x {names[0]}"));
        Assert.Equal(names, NamesIn($"XPENDING x {names[0]}"));
        Assert.Equal([.. names, .. names[1..]], NamesIn("XINFO STREAM x FULL")[^15..]);
    }

    private static string Path(int number) => $"{new string('p', 300)}{number:D5}";

    private static string Paths(int first, int count) => ArrayOf(Enumerable.Range(first, count).Select(Path));

    private static string ArrayOf(IEnumerable<string> names) => string.Join(' ', [$"*{names.Count()}", .. names]);

    private static string Add(TestKeys keys, IEnumerable<int> numbers) =>
        keys.Ask(["ZADD", "z", .. numbers.SelectMany(static number => (string[])["0", Path(number)])]);

    /// <summary>Sends commands on one sorted set, and keeps its members in a list.</summary>
    private sealed class Model(TestKeys keys, Random random, int scores)
    {
        private List<(string Name, int Score)> members = [];

        public void Change()
        {
            int first = random.Next(members.Count + 1), count = Math.Min(1 + random.Next(4), members.Count - first);
            switch (members.Count < 8 ? 0 : random.Next(16))
            {
                case < 8:
                    (string Name, int Score)[] added = [.. Enumerable.Range(0, 3).Select(_ => (Name(), random.Next(scores)))];
                    keys.Ask(["ZADD", "z", .. added.SelectMany(static one => (string[])[$"{one.Score}", one.Name])]);
                    members = [.. added.Reverse().Concat(members).DistinctBy(static one => one.Name)
                        .OrderBy(static one => one.Score).ThenBy(static one => one.Name, StringComparer.Ordinal)];
                    break;
                case 8:
                    keys.Play($"ZPOPMIN z => *2 {members[0].Name} {members[0].Score}");
                    members.RemoveAt(0);
                    break;
                case 9:
                    keys.Play($"ZPOPMAX z => *2 {members[^1].Name} {members[^1].Score} | ZREM z {members[1].Name} => :1");
                    members = [members[0], .. members[2..^1]];
                    break;
                case 10 or 11 when count > 0:
                    keys.Play($"ZREMRANGEBYRANK z {first} {first + count - 1} => :{count}");
                    members.RemoveRange(first, count);
                    break;
                case 12:
                    keys.Play($"ZRANGESTORE y z 1 -3 => :{members.Count - 3} | RENAME y z => +OK");
                    members = members[1..^2];
                    break;
                case 13:
                    keys.Play($"ZRANGESTORE z z 2 -2 => :{members.Count - 3}");
                    members = members[2..^1];
                    break;
                case 14 when random.Next(8) == 0:
                    keys.Play($"ZUNIONSTORE y 1 z => :{members.Count} | RENAME y z => +OK");
                    break;
                case 15 when random.Next(8) == 0:
                    string dump = keys.Run(RandomLines.ArgsOf("DUMP", "z")).Reply;
                    string payload = dump[(dump.IndexOf('\n', StringComparison.Ordinal) + 1)..^2];
                    Assert.Equal((CommandEnd.Done, "+OK\r\n"), keys.Run(RandomLines.ArgsOf("RESTORE", "z", "0", payload, "REPLACE")));
                    break;
            }
        }

        public void Check()
        {
            string[] names = [.. members.Select(static one => one.Name)];
            int rank = random.Next(names.Length);
            keys.Play($"ZRANGE z 0 -1 => {ArrayOf(names)} | ZRANK z {names[rank]} => :{rank}");
            keys.Play($"ZREVRANGE z {rank} {rank + 2} => {ArrayOf(names.Reverse().Skip(rank).Take(3))}");
            keys.Play($"SORT z BY nosort LIMIT {rank} 2 => {ArrayOf(names.Skip(rank).Take(2))}");
            keys.Play($"ZSCAN z 0 COUNT 9999 MATCH {names[rank]} => *2 0 *2 {names[rank]} {members[rank].Score}");
            if (scores > 1) return;
            (string low, string high) = (Name(), names[rank]);
            string[] between = [.. names.Where(name => string.CompareOrdinal(low, name) < 0 && string.CompareOrdinal(name, high) <= 0)];
            keys.Play($"ZRANGEBYLEX z ({low} [{high} => {ArrayOf(between)}");
        }

        private string Name() => new string('m', SharedLengths[random.Next(SharedLengths.Length)])
            + new string(random.GetItems<char>("\0amz\u00ff", 1 + random.Next(3)));
    }
}
