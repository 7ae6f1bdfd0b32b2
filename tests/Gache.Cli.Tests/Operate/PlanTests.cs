using System.Text.Json;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.Balance;
using Gache.Cli.Operate.View;
using Xunit;
using static Gache.Cli.Tests.Operate.CannedPages;

namespace Gache.Cli.Tests.Operate;

/// <summary>Checks what plans of moves make of linked slots and of memory.</summary>
public sealed class PlanTests : IDisposable
{
    private const long MiB = 1 << 20;
    private const string All = "[[0,16383]]", Lower = "[[0,8191]]", Upper = "[[8192,16383]]";

    private readonly CannedNode node = new();

    public void Dispose() => node.Dispose();

    [Theory]
    [InlineData]
    [InlineData("--tidy")]
    [InlineData("--by", "Memory")]
    [InlineData("--by", " \"MEMORY\" ")]
    public async Task A_rebalance_leaves_linked_slots_and_says_why(params string[] more)
    {
        Cluster(new(A, All) { Groups = [Group("9000,16383")], BytesOf = static _ => 1_000 }, new(B, "[]"));

        Said said = await PlanAsync(["rebalance", .. more]);

        Assert.InRange(MovedTo(said, B).Length, 8_190, 8_192);
        Assert.DoesNotContain(MovedTo(said, B), static slot => slot is 9_000 or 16_383);
        AssertHas(said.Output, "does not move 2 slots", "commands: EVAL", "key prefixes: \"jobs:\"", "{tag}", "--split");
    }

    [Theory]
    [InlineData("0-13000", false)]
    [InlineData("0-40", true)]
    public async Task Nothing_moves_if_too_little_is_left_unless_the_operator_splits(string slots, bool isGrowing)
    {
        Cluster(new(A, All) { Groups = [Group(slots) with { Growing = isGrowing }] }, new(B, "[]"));

        Said said = await TypeAsync("rebalance", "--yes");
        Said split = await PlanAsync("rebalance", "--split");

        Assert.Equal((1, 0), (said.ExitCode, node.Changes.Count));
        AssertHas(said.Output, "too many of them are used together", "EVAL", "jobs:", "{tag}");
        Assert.Equal(8_192, MovedTo(split, B).Length);
        AssertHas(split.Output, "WARNING: this plan separates");
    }

    [Fact]
    public void Memory_that_only_a_huge_slot_could_even_out_moves_nothing()
    {
        ShardLoad[] shards = [new("a", 1, [.. Enumerable.Range(0, 8_192)]), new("b", 1, [.. Enumerable.Range(8_192, 8_192)])];

        Assert.Empty(MemoryPlanner.Plan(shards, static slot => slot switch { 0 => 8_000_000, 9_000 => 6_000_000, _ => slot % 2 }));
    }

    [Fact]
    public async Task Other_shards_are_balanced_beside_one_that_cannot_give_slots()
    {
        Cluster(new(A, Lower) { Groups = [Group("0-40") with { Growing = true }] }, new(B, Upper), new(C, "[]"));

        Said said = await PlanAsync("rebalance");

        Assert.Equal(Enumerable.Range(12_288, 4_096), MovedTo(said, C));
        AssertHas(said.Output, "shard aaaa0000 keeps all its slots");
    }

    [Theory]
    [InlineData("retire", C)]
    [InlineData("rebalance", "--drain", C)]
    [InlineData("rebalance", "--drain", C, "--by", "memory")]
    public async Task An_emptied_shard_sends_linked_slots_to_one_shard_and_warns(params string[] line)
    {
        Cluster(new(A, "[[0,4095]]"), new(B, "[[4096,8191]]"), new(C, Upper) { Groups = [Group("8192,16383")], BytesOf = static _ => 99 });

        Said said = await PlanAsync(line);

        Assert.Equal(Enumerable.Range(8_192, 8_192), MovedTo(said, A).Concat(MovedTo(said, B)).Order());
        Assert.Equal(MovedTo(said, A).Contains(8_192), MovedTo(said, A).Contains(16_383));
        Assert.InRange(MovedTo(said, A).Length, 4_000, 4_200);
        AssertHas(said.Output, "WARNING: this plan moves 2 slots", "EVAL", "jobs:", "{tag}");
    }

    [Fact]
    public async Task A_move_takes_linked_slots_along_unless_the_operator_splits()
    {
        Cluster(new(A, Lower) { Groups = [Group("5,700")] }, new(B, Upper));

        Said whole = await PlanAsync("move", "5-6", "--to", B), split = await PlanAsync("move", "5-6", "--to", B, "--split");

        Assert.Equal([5, 6, 700], MovedTo(whole, B));
        AssertHas(whole.Output, "also moves slots 700", "WARNING: this plan moves");
        Assert.Equal([5, 6], MovedTo(split, B));
        AssertHas(split.Output, "WARNING: this plan separates");
        Assert.DoesNotContain("WARNING", (await PlanAsync("move", "6", "--to", B)).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_plan_warns_of_MSETs_that_it_parts()
    {
        Cluster(new(A, All) { Groups = [Group("5,16383") with { Required = false }] }, new(B, "[]"));

        Said said = await PlanAsync("rebalance");

        Assert.Equal(Enumerable.Range(8_192, 8_192), MovedTo(said, B));
        AssertHas(said.Output, "MSETs lose their atomicity");
    }

    [Theory]
    [InlineData(6, 2)]
    [InlineData(2, 1)]
    [InlineData(1, 0)]
    public async Task Large_slots_are_spread_by_memory_as_far_as_they_can_be(int tenants, int toEach)
    {
        Cluster(new(A, All) { BytesOf = slot => slot < tenants ? (10 * MiB) + slot : 0 }, new(B, "[]"), new(C, "[]"));

        Said said = await PlanAsync("rebalance", "--by", "memory");

        Assert.Equal(toEach, Math.Max(MovedTo(said, B).Length, MovedTo(said, C).Length));
        Assert.Equal(tenants - Math.Max(1, toEach), MovedTo(said, B).Length + MovedTo(said, C).Length);
    }

    [Fact]
    public async Task Small_slots_move_in_a_range_and_a_shard_with_more_memory_gets_more()
    {
        Cluster(new(A, All) { BytesOf = static slot => slot % 2 * 4_096 }, new(B, "[]") { LimitBytes = 300 * MiB });

        Said said = await PlanAsync("rebalance", "--by", "memory");

        Assert.Equal(Enumerable.Range(4_097, 12_287), MovedTo(said, B));
        AssertHas(said.Output, "shard aaaa0000 uses 32 MiB (32 %) of 100 MiB, and will use 8 MiB (8 %)", "will use 24 MiB (8 %)");
    }

    [Theory]
    [InlineData("retire", B)]
    [InlineData("rebalance", "--drain", B)]
    [InlineData("move", "8192-16383", "--to", A)]
    public async Task Moves_that_do_not_fit_are_refused_unless_the_target_evicts(params string[] line)
    {
        Shard first = new(A, Lower) { BytesOf = static _ => 6_400 }, second = first with { Id = B, Slots = Upper };
        Cluster(first, second);
        Said said = await TypeAsync([.. line, "--yes"]);
        Assert.Equal((1, 0), (said.ExitCode, node.Changes.Count));
        AssertHas(said.Errors, "do not fit: shard aaaa0000 would use 100 MiB (100 %)");

        Cluster(first with { Evicts = true }, second);
        AssertHas((await PlanAsync(line)).Output, "will evict keys");

        Cluster(first with { LimitBytes = 1_000 * MiB, MaxIndexBytes = 50 * MiB }, second with { MaxIndexBytes = 50 * MiB });
        AssertHas((await TypeAsync([.. line, "--yes"])).Errors, "the search indexes of shard aaaa0000 would use 50 MiB of 50 MiB");
    }

    [Fact]
    public async Task A_retired_shard_spares_one_that_is_nearly_full()
    {
        Cluster(
            new(A, "[[0,99]]") { BytesOf = static _ => 850 << 10 }, new(B, "[[100,8191]]"), new(C, Upper) { BytesOf = static _ => 4_096 });

        Assert.Equal(8_192, MovedTo(await PlanAsync("retire", C), B).Length);
    }

    [Fact]
    public async Task A_rebalance_waits_for_a_whole_map_and_fails_without_one()
    {
        node.Answers("GET /cluster", 200, ClusterPage((A, "[]")), ClusterPage((A, "[]")), ClusterPage((A, All), (B, "[]")));
        Assert.Equal(8_192, MovedTo(await PlanAsync("rebalance"), B).Length);

        node.Answers("GET /cluster", 200, ClusterPage((A, "[]")));
        Assert.Equal(1, (await TypeAsync("rebalance", "--yes")).ExitCode);
    }

    [Theory]
    [InlineData(B, 503, "rebalance", "--weight", A + "=3")]
    [InlineData(B, 500, "rebalance", "--weight", A + "=3")]
    [InlineData(B, 502, "rebalance", "--by", "memory")]
    [InlineData(B, 400, "rebalance", "--drain", B)]
    [InlineData(B, 200, "rebalance", "--drain", B)] // an answer that cannot be read
    [InlineData(B, 503, "move", "9000", "--to", A)]
    [InlineData(A, 503, "move", "9000", "--to", A)]
    [InlineData(B, 503, "retire", B)]
    [InlineData(A, 500, "retire", B)]
    public async Task No_plan_goes_on_without_the_report_of_a_giver_or_taker(string shard, int status, params string[] line)
    {
        Cluster(new(A, Lower), new(B, Upper));
        node.Answers(ReportOf(shard), status, "{}");
        if (status == 400) node.Answers($"GET /cluster/moves?shard={shard}", status, "{}");

        Said said = await TypeAsync([.. line, "--yes"]);

        Assert.Equal((1, 0), (said.ExitCode, node.Changes.Count));
        AssertHas(said.Errors, $"shard {shard[..8]} does not report", $"HTTP {status}");
    }

    [Theory]
    [InlineData(false, "move", "9000", "--to", A)]
    [InlineData(true, "move", "9000", "--to", A)]
    [InlineData(false, "retire", B)]
    [InlineData(true, "retire", B)]
    public async Task A_plan_waits_for_the_links_of_a_giver_that_changes_its_leader(bool showsNoLeader, params string[] line)
    {
        ShardJson[] shards = Cluster(new(A, Lower), new(B, Upper) { Groups = [Group("9000,9900")], Refusals = showsNoLeader ? 0 : 2 });
        if (showsNoLeader) node.Answers("GET /cluster", 200, Page([shards[0], shards[1] with { Leader = "" }]), Page(shards));

        Said said = await PlanAsync(line);

        Assert.Contains(9_900, MovedTo(said, A));
        AssertHas(said.Output, "WARNING: this plan moves 2 slots");
    }

    [Theory]
    [InlineData(false, "move", "9000", "--to", A)]
    [InlineData(true, "move", "9000", "--to", A)]
    [InlineData(true, "retire", B)]
    public async Task A_shard_that_neither_gives_nor_takes_may_be_silent_or_dead(bool losesLeader, params string[] line)
    {
        ShardJson[] shards = Cluster(new(A, Lower), new(B, Upper), new(C, "[]") { Refusals = int.MaxValue });
        if (losesLeader) node.Answers("GET /cluster", 200, Page(shards), Page([.. shards[..2], shards[2] with { Leader = "" }]));

        Said said = await PlanAsync(line);

        Assert.Contains(9_000, MovedTo(said, A));
        Assert.Empty(MovedTo(said, C));
    }

    [Theory]
    [InlineData("rebalance", "--by", "keys")]
    [InlineData("rebalance", "--by", "memory", "--tidy")]
    [InlineData("move", "1", "--abort", "--split")]
    public async Task Options_without_effect_are_refused(params string[] line) => Assert.Equal(64, (await TypeAsync(line)).ExitCode);

    [Theory]
    [InlineData]
    [InlineData("--by", "memory")]
    public async Task A_rebalance_places_applications_by_their_size_and_names_them(params string[] more)
    {
        PlacedAppJson[] applications = [new("shop", 9_000), new("mail", 9_001), new("blog", 5), new("cache", null)];
        Shard first = new(A, All) { Applications = applications, BytesOf = static slot => MiB * SizeOf(slot) };
        Cluster(first, new(B, "[]"));

        Said said = await PlanAsync(["rebalance", .. more]);

        int[] moved = MovedTo(said, B);
        Assert.InRange(moved.Sum(SizeOf), 19, 20);
        AssertHas(said.Output, moved.Contains(9_000) ? "the application shop (20 MiB) to shard" : "mail (10 MiB), blog (9 MiB) to shard");
        Cluster(first with { Slots = Ranges(Enumerable.Range(0, 16_384).Except(moved)) }, first with { Id = B, Slots = Ranges(moved) });
        AssertHas((await PlanAsync(["rebalance", .. more])).Output, "there is nothing to move");

        static int SizeOf(int slot) => slot switch { 9_000 => 20, 9_001 => 10, 5 => 9, _ => 0 };

        static string Ranges(IEnumerable<int> slots) =>
            $"[{string.Join(',', SlotRanges.Pairs(slots).Select(static pair => $"[{pair[0]},{pair[1]}]"))}]";
    }

    [Theory]
    [InlineData]
    [InlineData("--by", "memory")]
    public async Task Applications_leave_a_shard_with_a_growing_queue_unless_it_uses_their_slot(params string[] more)
    {
        Shard first = new(A, All)
        {
            Applications = [new("shop", 9_000), new("blog", 5)],
            Groups = [Group("0-40") with { Growing = true, Prefixes = null, Application = "mail" }],
            BytesOf = static slot => slot is 5 or 9_000 ? 10 * MiB : 1,
        };
        Cluster(first, new(B, "[]"));

        Said said = await PlanAsync(["rebalance", .. more]);

        Assert.Equal([9_000], MovedTo(said, B));
        AssertHas(said.Output, "the application shop", "applications: mail", "about 1 in 16,384");
    }

    [Fact]
    public async Task An_application_moves_by_its_name_unless_that_parts_other_keys()
    {
        Cluster(new(A, Lower) { Applications = [new("shop", 6), new("blog", 5)], Groups = [Group("5,700")] }, new(B, Upper));

        Said parted = await MoveAsync("blog", B);

        Assert.Equal(6, Assert.Single(MovedTo(await MoveAsync(" 'shop' ", B), B)));
        Assert.Equal(1, parted.ExitCode);
        AssertHas(parted.Output + parted.Errors, "share slot 5 with blog", "EVAL", "jobs:", "--split");
        Assert.Equal(5, Assert.Single(MovedTo(await MoveAsync("blog", B, "--split"), B)));
        AssertHas((await MoveAsync("shop", A)).Output, "in that shard already");
        AssertHas((await MoveAsync("shoe", B)).Errors, "there is no application 'shoe'");

        Task<Said> MoveAsync(params string[] line) => Words.TypeAsync(["app", "move", .. line, "--dry-run", "--at", node.At]);
    }

    private static GroupJson Group(string slots)
    {
        Assert.Null(SlotRanges.Parse(slots, out IReadOnlyList<int> all));
        return new GroupJson(SlotRanges.Pairs(all), Required: true, Growing: false, ["EVAL"], ["jobs:"]);
    }

    private static void AssertHas(string text, params string[] parts) =>
        Assert.All(parts, part => Assert.Contains(part, text, StringComparison.Ordinal));

    private static int[] MovedTo(Said said, string shard) =>
    [
        .. said.Output.Split('\n').Where(static line => line.StartsWith("would send", StringComparison.Ordinal))
            .Select(static line => JsonSerializer.Deserialize(line.Split('\'')[1], Wire.Default.MoveRequest)!)
            .Where(move => move.To == shard).SelectMany(static move => SlotRanges.Slots(move.Slots)).Order(),
    ];

    private static string ReportOf(string shard) => $"GET /cluster/moves?shard={shard}&report=true&prefixes=true";

    private static string Page(ShardJson[] shards) => JsonSerializer.Serialize(shards, Wire.Default.ShardJsonArray);

    private ShardJson[] Cluster(params Shard[] shards)
    {
        string page = ClusterPage([.. shards.Select(static shard => (shard.Id, shard.Slots))]);
        ShardJson[] listed = JsonSerializer.Deserialize(page, Wire.Default.ShardJsonArray)!;
        listed = [.. listed.Select(static (one, i) => one with { Founding = i == 0 })];
        node.Answers("GET /cluster", 200, Page(listed));
        foreach ((Shard shard, ShardJson json) in shards.Zip(listed))
        {
            long[] bytes = new long[SlotRanges.Count];
            foreach (int slot in ClusterView.SlotsOf(json)) bytes[slot] = shard.BytesOf(slot);
            var report = new SlotReportJson(bytes.Sum(), shard.LimitBytes, shard.Evicts, bytes, shard.Groups)
            {
                IndexBytes = shard.MaxIndexBytes is null ? 0 : bytes.Sum() / 2, MaxIndexBytes = shard.MaxIndexBytes,
                Applications = shard.Applications,
            };
            string answer = JsonSerializer.Serialize(new MovesJson([], 0) { Report = report }, Wire.Default.MovesJson);
            string plain = JsonSerializer.Serialize(new MovesJson([], 0), Wire.Default.MovesJson);
            int asked = 0;
            node.Answers($"GET /cluster/moves?shard={shard.Id}", 200, plain).Answers(
                ReportOf(shard.Id),
                () => asked++ < shard.Refusals ? (503, "{}") : (200, answer));
        }

        return listed;
    }

    private async Task<Said> PlanAsync(params string[] line)
    {
        Said said = await TypeAsync([.. line, "--dry-run"]);
        Assert.True(said.ExitCode == 0, said.Errors);
        return said;
    }

    private Task<Said> TypeAsync(params string[] line) => Words.TypeAsync(["cluster", .. line, "--at", node.At]);

    private sealed record Shard(string Id, string Slots)
    {
        public GroupJson[] Groups { get; init; } = [];

        public PlacedAppJson[] Applications { get; init; } = [];

        public Func<int, long> BytesOf { get; init; } = static _ => 0;

        public long LimitBytes { get; init; } = 100 * MiB;

        /// <summary>If it is set, half of the memory is that of search indexes.</summary>
        public long? MaxIndexBytes { get; init; }

        public bool Evicts { get; init; }

        /// <summary>How often its leader says "not now" before it reports.</summary>
        public int Refusals { get; init; }
    }
}
