using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Primitives;
using Gache.Replication;
using Xunit;

namespace Gache.Server.Tests.Alarms;

/// <summary>Checks what operators learn of zones, spares and maintenance, and of how many machines may fail.</summary>
public sealed class PlacementTests
{
    /// <summary>A member is written as host, or as host/zone. A star marks a spare.</summary>
    [Theory]
    [InlineData("h1 h2 h3", null)]
    [InlineData("h1 h2 h2", "host h2")]
    [InlineData("h1 h1 h1", null)]
    [InlineData("localhost 127.0.0.1 127.0.0.1", null)]
    [InlineData("h1/a h1/a h1/a", null)]
    [InlineData("h1/a h1/a h1/b", "zone a")]
    [InlineData("h1/a h2/a h3/a", "zone a")]
    [InlineData("h1/a", null)]
    [InlineData("h1 h2", null)]
    [InlineData("h1 h2 h3 *h3 *h3", null)]
    [InlineData("h1 h1 h1 *h2", "host h1")]
    [InlineData("h1 h2 h3 h3", "host h3")]
    [InlineData("h1 h1 h2 h2 h3", null)]
    [InlineData("h1/a h2/a h3/b h4/b h5/c", null)]
    public async Task An_alarm_tells_if_the_loss_of_one_zone_would_stop_the_shard(string places, string? risk)
    {
        await using TestNode node = await TestNode.StartAsync();
        MemberStatus[] members = [.. places.Split(' ').Select(MemberAt)];
        int voters = members.Count(static member => !member.IsSpare);
        int machines = (voters - 1) / 2;
        node.Shard.Status = node.Shard.Status with { Members = members, Size = voters, FailuresTolerated = machines };

        RawAnswer ready = await node.AskAsync("GET", "/readyz?scope=cluster");

        string[] lines = ready.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal((200, $"machines that may still fail: {machines}", risk is null ? 2 : 3), (ready.Status, lines[1], lines.Length));
        if (risk is not null) Assert.StartsWith($"warning: the loss of {risk} would stop a shard", lines[2], StringComparison.Ordinal);
        Assert.Matches($@"\ngache_server_failures_tolerated\S* {machines}\b", (await node.AskAsync("GET", "/metrics")).Text);
        JsonElement shard = JsonElement.Parse((await node.AskAsync("GET", "/cluster")).Text)[0];
        Assert.Equal((voters, machines), (shard.GetProperty("size").GetInt32(), shard.GetProperty("failuresTolerated").GetInt32()));
        Assert.Equal(
            members.Select(static member => ((string?)member.Zone, member.IsSpare)),
            shard.GetProperty("members").EnumerateArray()
                .Select(static member => (member.GetProperty("zone").GetString(), member.TryGetProperty("spare", out _))));
    }

    [Fact]
    public async Task A_member_that_hears_no_leader_names_none()
    {
        await using TestNode node = await TestNode.StartAsync();
        node.Shard.Status = node.Shard.Status with { IsLeaderHeard = false, IsLeaderless = true };

        string page = (await node.AskAsync("GET", "/cluster")).Text;

        Assert.Equal("", JsonElement.Parse(page)[0].GetProperty("leader").GetString());
        Assert.DoesNotContain("\"role\":\"leader\"", page, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Zones_and_maintenance_reach_all_shards()
    {
        await using var group = new ServerGroup();
        await group.StartTwoShardsAsync("--zone", "east", "--routing", "redirect");
        using RespClient redis = await group.ConnectAsync(0);
        Assert.Contains("availability_zone:east", await redis.AskLineAsync("INFO server"), StringComparison.Ordinal);
        await Polling.UntilAsync(async () => (await redis.AskLineAsync("CLUSTER SHARDS")).Split("availability-zone").Length == 3);
        await Polling.UntilAsync(async () => (await TypeAsync("show", "--check")).ExitCode == 0);

        Assert.Equal(0, (await TypeAsync("maintenance", "30m")).ExitCode);
        await Polling.UntilAsync(async () =>
            (await ReadyPagesAsync()).All(static page => page.Contains("maintenance", StringComparison.Ordinal)));
        (int code, string shown) = await TypeAsync("show", "--check");
        Assert.Equal(0, code);
        Assert.Contains("alarm maintenance at ", shown, StringComparison.Ordinal);

        Assert.Equal(0, (await TypeAsync("maintenance", "off")).ExitCode);
        await Polling.UntilAsync(async () => (await ReadyPagesAsync()).All(static page => page == "ready\n"));

        async Task<string[]> ReadyPagesAsync()
        {
            using var http = new HttpClient();
            return await Task.WhenAll(Enumerable.Range(0, 2).Select(async node =>
            {
                CancellationToken cancel = TestContext.Current.CancellationToken;
                using HttpResponseMessage page = await http.GetAsync(new Uri($"http://{group.Api(node)}/readyz"), cancel);
                return await page.Content.ReadAsStringAsync(cancel);
            }));
        }

        async Task<(int ExitCode, string Text)> TypeAsync(params string[] words)
        {
            using var text = new StringWriter();
            return (await TypedCommand.RunAsync(["cluster", .. words, "--at", group.Api(0)], text, text), text.ToString());
        }
    }

    private static MemberStatus MemberAt(string place, int index)
    {
        string[] names = place.TrimStart('*').Split('/');
        bool isSpare = place[0] == '*';
        string role = isSpare ? "learner" : index == 0 ? "leader" : "voter";
        NodeId id = index == 0 ? MemoryShard.Node : new NodeId((ulong)(100 + index));
        return new MemberStatus(id, $"{names[0]}:700{index}", $"{names[0]}:800{index}", role, 0, true)
        {
            Zone = names[^1], IsSpare = isSpare,
        };
    }
}
