using System.Text.Json;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.Balance;
using Xunit;

namespace Gache.Cli.Tests.Operate;

/// <summary>Checks that <c>rebalance</c> spreads the leaders over the hosts.</summary>
public sealed class LeaderSpreadTests : IDisposable
{
    private const string Transfer = "POST /cluster/transfer";

    private readonly CannedNode node = new();

    /// <summary>A shard is the hosts of its members, and the first one leads.</summary>
    [Theory]
    [InlineData("abc abc abc", "b c a")]
    [InlineData("abc bca cab", "a b c")]
    [InlineData("aaa aaa", "a a")]
    [InlineData("abc abc abc abc", "b c a a")]
    [InlineData("a ab bc", "a b c")] // b passes its leader on
    [InlineData("aA Ab", "a b")]
    public void Leaders_are_spread_with_few_handovers(string shards, string leaders) =>
        Assert.Equal(leaders, string.Join(' ', Spread(ShardsOf(shards)).Select(static shard => LeaderPlanner.HostOf(shard.Leader))));

    [Fact]
    public void No_choice_of_leaders_is_more_even_and_a_second_plan_is_empty()
    {
        var random = new Random(1);
        for (int round = 0; round < 300; round++)
        {
            string[] hosts = [.. Enumerable.Range(0, 6).Select(_ => new string(random.GetItems<char>("aaabbcde", random.Next(1, 4))))];
            ShardJson[] spread = Spread(ShardsOf(string.Join(' ', hosts)));
            IEnumerable<string> choices = hosts.Aggregate(
                Enumerable.Repeat("", 1), static (before, shard) => before.SelectMany(_ => shard, static (some, host) => some + host));
            Assert.Equal(choices.Min(Unevenness), Unevenness(string.Concat(spread.Select(static shard => shard.Leader[0]))));
            Assert.Empty(LeaderPlanner.Plan(spread));
        }

        static int Unevenness(string leaders) => leaders.CountBy(static host => host).Sum(static host => host.Value * host.Value);
    }

    [Fact]
    public void Only_a_voter_that_answers_and_is_not_behind_takes_over()
    {
        ShardJson[] shards = ShardsOf("a ab");
        MemberJson other = shards[1].Members[1];
        MemberJson[] unfit =
        [
            other with { Role = "learner" }, other with { Role = "spare" }, other with { Reachable = false },
            other with { Missing = true }, other with { Late = true }, other with { Priority = 0 },
        ];
        Assert.Single(LeaderPlanner.Plan(shards));
        Assert.All(unfit, one => Assert.Empty(LeaderPlanner.Plan([shards[0], shards[1] with { Members = [shards[1].Members[0], one] }])));
    }

    [Fact]
    public async Task Rebalance_hands_over_although_no_slot_moves_and_a_second_run_does_nothing()
    {
        ShardJson[] shards = Serve("a ab");
        node.Answers(Transfer, () =>
        {
            Show(Spread(shards));
            return (202, "{}");
        });

        Said kept = await TypeAsync("--keep-leaders", "--yes"), planned = await TypeAsync("--dry-run");
        Assert.DoesNotContain("leader", kept.Output, StringComparison.Ordinal);
        Assert.Contains(
            "host a has 2 leaders and will have 1\nhost b has 0 leaders and will have 1\n", planned.Output, StringComparison.Ordinal);
        Assert.Contains("/cluster/transfer", planned.Output, StringComparison.Ordinal);
        Assert.Empty(node.Changes);

        Said first = await TypeAsync("--yes");
        Assert.Equal((0, ""), (first.ExitCode, first.Errors));
        Assert.EndsWith("shard 1 is led by b:11 now\n", first.Output, StringComparison.Ordinal);
        Assert.Equal(kept, await TypeAsync("--yes"));
        Assert.Equal([$$"""{{Transfer}} {"shard":"1","to":"11"}"""], node.Changes);
    }

    [Fact]
    public async Task A_refused_handover_fails_the_command_but_does_not_stop_the_others()
    {
        Serve("a ab ac a");
        node.Answers(Transfer, 503, """{"title":"no quorum","code":"no-quorum"}""");
        Said said = await TypeAsync("--yes");
        Assert.Equal((1, 2), (said.ExitCode, node.Changes.Count));
        Assert.Contains("c:21 has not become the leader of shard 2", said.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_leader_of_a_shard_that_is_drained_does_not_count()
    {
        Serve("a ab");
        Assert.DoesNotContain("the leadership", (await TypeAsync("--drain", "0", "--dry-run")).Output, StringComparison.Ordinal);
    }

    public void Dispose() => node.Dispose();

    private static ShardJson[] ShardsOf(string text)
    {
        string[] all = text.Split(' ');
        int share = 16_384 / all.Length;
        return [.. all.Select((hosts, i) => new ShardJson
        {
            Shard = $"{i}",
            Leader = $"{hosts[0]}:{(10 * i) + 100}",
            Slots = [[i * share, ((i + 1) * share) - 1]],
            Members = [.. hosts.Select((host, k) => new MemberJson
            {
                Id = $"{i}{k}",
                Api = k == 0 ? $"{host}:{(10 * i) + 100}" : $"{host}:{(10 * i) + k}",
                Role = k == 0 ? "leader" : "voter",
            })],
        })];
    }

    private static ShardJson[] Spread(ShardJson[] shards)
    {
        IReadOnlyList<Handover> plan = LeaderPlanner.Plan(shards);
        return [.. shards.Select(shard => plan.SingleOrDefault(one => one.Shard == shard)?.To is not { } to ? shard : shard with
        {
            Leader = to.Api!,
            Members = [.. shard.Members.Select(member => member with { Role = member == to ? "leader" : "voter" })],
        })];
    }

    /// <summary>Lets the node relay the page of each member, so that the tool dials no other address.</summary>
    private ShardJson[] Serve(string text)
    {
        ShardJson[] shards = ShardsOf(text);
        Show(shards);
        foreach (MemberJson asked in shards.SelectMany(static shard => shard.Members))
        {
            ShardJson[] seen = [.. shards.Select(shard => shard with
            {
                Members = [.. shard.Members.Select(member => member == asked ? member with { Version = "1" } : member)],
            })];
            node.Answers($"GET /cluster?node={Uri.EscapeDataString(asked.Api!)}", 200, TextOf(seen));
        }

        return shards;
    }

    private static string TextOf(ShardJson[] shards) => JsonSerializer.Serialize(shards, Wire.Default.ShardJsonArray);

    private void Show(ShardJson[] shards) => node.Answers("GET /cluster", 200, TextOf(shards));

    private Task<Said> TypeAsync(params string[] options) => Words.TypeAsync(["cluster", "rebalance", .. options, "--at", node.At]);
}
