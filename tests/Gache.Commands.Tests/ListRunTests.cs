using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Slots;
using Gache.Tests;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Lists with runs take less memory, and give the replies and the packed bytes of the released forms (P5).</summary>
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

    private readonly TestKeys released = new(FeatureLevels.Fourth), latest = new(FeatureLevels.Fourth);

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, Repeats.Of(Thorough.IsOn ? 6 : 3))];

    public void Dispose()
    {
        released.Dispose();
        latest.Dispose();
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Random_commands_give_the_replies_of_the_released_forms_also_across_the_upgrade(int seed)
    {
        var random = new Random(seed);
        int stepsWithLessMemory = 0;
        for (int step = 0; step < 2_000; step++)
        {
            if (step == 300 * (seed % 2)) Upgrade();
            RespArgs[] call = [.. Enumerable.Range(0, random.Next(8) == 0 ? 4 : 1).Select(_ => Choose(random, seed))];
            Assert.Equal((step, released.Run(call)), (step, latest.Run(call)));
            if (step % 10 == 0) Assert.All(Keys, key => Assert.True(PackedOf(released, key).SequenceEqual(PackedOf(latest, key))));
            if (latest.Store.ContentBytes < released.Store.ContentBytes) stepsWithLessMemory++;
        }

        Assert.InRange(stepsWithLessMemory, 100, 2_000);
    }

    [Fact]
    public void A_command_that_is_refused_at_any_point_changes_nothing()
    {
        Upgrade();
        var random = new Random(1);
        var keys = new Rehearsal(latest.Store, 1 << 20);
        for (int step = 0; step < 300; step++)
        {
            RespArgs args = Choose(random, seed: 1);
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
        Upgrade();
        AskBoth(["RPUSH", "k", .. Numbers(600)]);
        string pivot = "1000300";
        for (int i = 0; i < 700; i++) AskBoth("LINSERT", "k", i % 2 == 0 ? "AFTER" : "BEFORE", pivot, pivot = $"{i}".PadRight(70, '.'));
        AskBoth("LRANGE", "k", "0", "-1");
    }

    [Fact]
    public void A_trim_with_few_survivors_copies_their_runs()
    {
        Upgrade();
        AskBoth(["RPUSH", "k", .. Numbers(10_000).Select(static number => number.PadRight(60, '.'))]);
        latest.HasSpace = false;
        AskBoth("LTRIM", "k", "5003", "5050");
        Assert.InRange(latest.LoggedBytes, 48 * 60, 4_000);
        AskBoth("LRANGE", "k", "0", "-1");
    }

    [Theory]
    [InlineData(100, 480)]
    [InlineData(10_000, 42_000)]
    public void Numbers_take_four_bytes_and_a_change_logs_little_also_when_memory_is_full(int count, int maxBytes)
    {
        Upgrade();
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
        Upgrade();
        (ToldValues expected, ToldValues told) = (new(), new());
        released.Store.Observe(expected);
        latest.Store.Observe(told);
        foreach (string number in Numbers(100)) AskBoth("RPUSH", "a", number);
        AskBoth("COPY", "a", "k");
        foreach (string element in OddElements) AskBoth("LINSERT", "a", "BEFORE", "1000050", element);
        AskBoth("RPUSH", "a", new string('z', PackedValue.MaxSmallBytes));
        foreach (string number in Numbers(30)) AskBoth("LPUSH", "k", number);
        AskBoth("LTRIM", "k", "0", "9");
        Assert.Equal(expected, told);
    }

    private static IEnumerable<string> Numbers(int count) => Enumerable.Range(1_000_000, count).Select(static number => $"{number}");

    private static byte[] PackedOf(TestKeys keys, string name)
    {
        byte[] key = System.Text.Encoding.ASCII.GetBytes(name);
        if (!keys.Store.TryGet(key, out ValueRef value)) return [];
        return value.IsHead ? keys.Store.Pack(Slot.Of(key), value, 8 << 20)! : value.Bytes.ToArray();
    }

    private static RespArgs Choose(Random random, int seed)
    {
        int many = seed % 3 == 0 ? 12 : 400;
        return RandomLines.ArgsOf([.. Pick(random.Next(25) == 0 ? RareLines : Lines).Split(' ').SelectMany(Expand)]);

        IEnumerable<string> Expand(string word) => word switch
        {
            "K" => [Pick(Keys)],
            "E" => [Element(oddEvery: 2)],
            "M" when random.Next(8) == 0 => Enumerable.Repeat(Pick(OddElements[..^1]), random.Next(1, many)),
            "M" => Enumerable.Range(0, random.Next(1, many)).Select(_ => Element(oddEvery: seed % 3 == 1 ? 4 : 100)),
            "I" => [$"{random.Next(-3 * many, 3 * many)}"],
            "N" => [$"{random.Next(-3, 6)}"],
            _ => [word],
        };

        string Element(int oddEvery) => random.Next(oddEvery) == 0 ? Pick(OddElements) : $"{random.Next(40) * 7_919}";

        string Pick(string[] choices) => choices[random.Next(choices.Length)];
    }

    private void AskBoth(params string[] words) => Assert.Equal(released.Ask(words), latest.Ask(words));

    private void Upgrade() => latest.Apply(FeatureLevels.Encode(FeatureLevels.Latest));
}
