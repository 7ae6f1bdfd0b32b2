using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Slots;
using Gache.Tests;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Lists with runs take less memory, and give the replies and the packed bytes of lists without runs (P5).</summary>
public sealed class ListRunTests : IDisposable
{
    /// <summary>K stands for a key, E for an element, M for many, I for an index, and N for a small number.</summary>
    private static readonly string[] Lines =
    [
        "RPUSH K M", "LPUSH K M", "RPUSH K M", "RPUSH K E", "LPUSH K E", "LPOP K", "RPOP K", "LPOP K N", "RPOP K N", "LINDEX K I", "LLEN K",
        "LRANGE K I I", "LSET K I E", "LSET K N E", "LINSERT K BEFORE E E", "LINSERT K AFTER E E", "LREM K N E", "LREM K 0 E",
        "LPOS K E RANK N COUNT 3", "LTRIM K 3 -4", "RPOPLPUSH K K", "LMOVE K K LEFT RIGHT", "SORT K BY nosort DESC LIMIT I 9",
    ];

    private static readonly string[] RareLines =
        ["LTRIM K I I", "RPOP K I", "COPY K K REPLACE", "RENAME K K", "SORT K ALPHA STORE K", "DEL K", "DUMP K"];

    private static readonly string[] Keys = ["{a}0", "{a}1", "{b}0"];

    private static readonly string[] OddElements =
        ["", "0", "-0", "007", "-129", "-9223372036854775808", "9223372036854775808", new('x', 64), new('x', 65), new('y', 2_100)];

    /// <summary>An element with this prefix is too long for a run.</summary>
    private static readonly string Padding = new('~', ListRun.MaxElementBytes + 1);

    private readonly TestKeys padded = new(), latest = new();

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, Repeats.Of(Thorough.IsOn ? 6 : 3))];

    public void Dispose()
    {
        padded.Dispose();
        latest.Dispose();
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Random_commands_give_the_replies_of_lists_whose_elements_share_no_run(int seed)
    {
        (Random random, Random twin) = (new(seed), new(seed));
        for (int step = 0; step < 2_000; step++)
        {
            (RespArgs[] call, RespArgs[] longer) = (ChooseCall(random, seed, padding: ""), ChooseCall(twin, seed, Padding));
            if (call.Any(static args => args.Is(0, "DUMP"u8))) continue;
            Assert.Equal((step, Unpadded(padded, longer)), (step, Unpadded(latest, call)));
            if (step % 100 == 0) Assert.All(Keys, key => AskBoth("LRANGE", key, "0", "-1"));
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Random_commands_give_the_same_replies_and_packed_bytes_for_lists_from_before_runs(int seed)
    {
        var random = new Random(seed);
        for (int round = 0; round < 10; round++)
        {
            using TestKeys upgraded = new(), fresh = new();
            foreach (string[] line in OldData.Load(upgraded, "lists")) fresh.Ask(line);
            Assert.InRange(fresh.Store.DataBytes, 1, upgraded.Store.DataBytes - 1);
            for (int step = 0; step < 100; step++)
            {
                RespArgs[] call = ChooseCall(random, seed, padding: "");
                Assert.Equal((round, step, fresh.Run(call)), (round, step, upgraded.Run(call)));
                if (step % 10 == 0) Assert.All(Keys, key => Assert.True(PackedOf(upgraded, key).SequenceEqual(PackedOf(fresh, key))));
            }
        }
    }

    [Fact]
    public void A_command_that_is_refused_at_any_point_changes_nothing()
    {
        var random = new Random(1);
        var keys = new Rehearsal(latest.Store, 1 << 20);
        for (int step = 0; step < 300; step++)
        {
            RespArgs args = Choose(random, seed: 1, padding: "");
            CommandEnd end = CommandEnd.TooMuchWork;
            for (long work = 0; end != CommandEnd.Done; work += 1_000 + (work / 16))
            {
                keys.Begin(latest.Now);
                keys.BeginCommand(Slot.Of(args.Span(1)), outdated: null);
                keys.AllowWork(work);
                CommandTable.Find(args.Span(0))!.Run!(new CommandContext(keys, ReplyBuffer.Unbudgeted(keys, 1 << 20)), args);
                end = keys.EndCommand(out _);
                Assert.True((end, keys.End()) is (CommandEnd.Done, _) or (CommandEnd.TooMuchWork, []));
            }

            latest.Run(args);
        }
    }

    [Fact]
    public void Insertions_at_one_spot_keep_the_order_when_runs_get_new_places()
    {
        List<string> model = [.. Numbers(600)];
        latest.Ask(["RPUSH", "k", .. model]);
        for (int i = 0, at = 300; i < 700; i++)
        {
            (string pivot, string element) = (model[at], $"{i}".PadRight(70, '.'));
            at += i % 2 == 0 ? 1 : 0;
            model.Insert(at, element);
            Assert.Equal($":{model.Count}", latest.Ask("LINSERT", "k", i % 2 == 0 ? "AFTER" : "BEFORE", pivot, element));
        }

        AssertElements("k", model);
    }

    [Fact]
    public void A_trim_with_few_survivors_copies_their_runs()
    {
        string[] elements = [.. Numbers(10_000).Select(static number => number.PadRight(60, '.'))];
        latest.Ask(["RPUSH", "k", .. elements]);
        latest.HasSpace = false;
        latest.Ask("LTRIM k 5003 5050");
        Assert.InRange(latest.LoggedBytes, 48 * 60, 4_000);
        AssertElements("k", elements[5003..5051]);
    }

    [Theory]
    [InlineData(100, 480)]
    [InlineData(10_000, 42_000)]
    public void Numbers_take_four_bytes_and_a_change_logs_little_also_when_memory_is_full(int count, int maxBytes)
    {
        foreach (string[] some in Numbers(count).Chunk(10)) latest.Ask(["LPUSH", "k", .. some]);
        Assert.InRange(latest.Store.RecordBytesOf(Slot.Of("k"u8)), 1, maxBytes);
        latest.HasSpace = false;
        foreach (string line in (string[])["LPOP k", "RPOP k", "LREM k 1 1000050", "LSET k 9 1", "LTRIM k 1 -2"])
        {
            latest.Ask(line);
            Assert.InRange(latest.LoggedBytes, 1, 150);
        }

        Assert.Equal(CommandEnd.NoSpace, latest.Run(RandomLines.ArgsOf("RPUSH", "k", "1")).End);
    }

    [Fact]
    public void Watches_get_each_value_of_a_small_list_with_runs()
    {
        var told = new ToldValues();
        latest.Store.Observe(told);
        foreach (string number in Numbers(100)) Change("a", isSmall: true, "RPUSH", "a", number);
        Change("k", isSmall: true, "COPY", "a", "k");
        foreach (string element in OddElements) Change("a", isSmall: true, "LINSERT", "a", "BEFORE", "1000050", element);
        Change("a", isSmall: false, "RPUSH", "a", new string('z', PackedValue.MaxSmallBytes));
        foreach ((int i, string number) in Numbers(30).Index())
            Change("k", isSmall: 100 + i < PackedValue.MaxSmallElements, "LPUSH", "k", number);

        Change("k", isSmall: false, "LTRIM", "k", "0", "9");

        void Change(string key, bool isSmall, params string[] words)
        {
            latest.Ask(words);
            string[] elements = latest.Ask($"LRANGE {key} 0 -1").Split(' ')[1..];
            string ofLarge = $"Put {new CollectionSize(ValueKind.List, elements.Length)} ";
            Assert.Equal(isSmall ? ToldValues.OfPacked(ValueKind.List, elements) : ofLarge, told[^1]);
        }
    }

    private static IEnumerable<string> Numbers(int count) => Enumerable.Range(1_000_000, count).Select(static number => $"{number}");

    private static byte[] PackedOf(TestKeys keys, string name)
    {
        byte[] key = System.Text.Encoding.ASCII.GetBytes(name);
        if (!keys.Store.TryGet(key, out ValueRef value)) return [];
        return value.IsHead ? keys.Store.Pack(Slot.Of(key), value, 8 << 20)! : value.Bytes.ToArray();
    }

    private static RespArgs[] ChooseCall(Random random, int seed, string padding) =>
        [.. Enumerable.Range(0, random.Next(8) == 0 ? 4 : 1).Select(_ => Choose(random, seed, padding))];

    private static RespArgs Choose(Random random, int seed, string padding)
    {
        int many = seed % 3 == 0 ? 12 : 400;
        return RandomLines.ArgsOf([.. Pick(random.Next(25) == 0 ? RareLines : Lines).Split(' ').SelectMany(Expand)]);

        IEnumerable<string> Expand(string word) => word switch
        {
            "K" => [Pick(Keys)],
            "E" => [Element(oddEvery: 2)],
            "M" when random.Next(8) == 0 => Enumerable.Repeat(padding + Pick(OddElements[..^1]), random.Next(1, many)),
            "M" => Enumerable.Range(0, random.Next(1, many)).Select(_ => Element(oddEvery: seed % 3 == 1 ? 4 : 100)),
            "I" => [$"{random.Next(-3 * many, 3 * many)}"],
            "N" => [$"{random.Next(-3, 6)}"],
            _ => [word],
        };

        string Element(int oddEvery) => padding + (random.Next(oddEvery) == 0 ? Pick(OddElements) : $"{random.Next(40) * 7_919}");

        string Pick(string[] choices) => choices[random.Next(choices.Length)];
    }

    /// <summary>Runs a call. Returns its reply without the padding and the lengths of strings.</summary>
    private static string Unpadded(TestKeys keys, params RespArgs[] call)
    {
        (CommandEnd end, string reply) = keys.Run(call);
        Assert.Equal(CommandEnd.Done, end);
        string[] lines = reply.Replace(Padding, "", StringComparison.Ordinal).Split("\r\n");
        return string.Join(' ', lines.Where(static line => line == "$-1" || !line.StartsWith('$')));
    }

    private void AskBoth(params string[] words) =>
        Assert.Equal(Unpadded(padded, RandomLines.ArgsOf(words)), Unpadded(latest, RandomLines.ArgsOf(words)));

    private void AssertElements(string key, IEnumerable<string> expected) =>
        Assert.Equal(expected, latest.Ask($"LRANGE {key} 0 -1").Split(' ')[1..]);
}
