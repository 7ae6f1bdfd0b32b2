using System.Globalization;
using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Checks the figures that an operator sees of real nodes.</summary>
public sealed class ObserveTests
{
    [Fact]
    public async Task The_metrics_of_a_leader_and_a_follower_show_their_roles()
    {
        // The figures of a node belong to one role. If the leader changes meanwhile, only a new shard can show them.
        const int Shards = 5;
        for (int shard = 1; !await AreRolesShownAsync(); shard++) Assert.True(shard < Shards, $"the leader changed in each of {Shards} shards");
    }

    /// <summary>Returns false if the leader changed. Then nothing is said about the figures.</summary>
    private static async Task<bool> AreRolesShownAsync()
    {
        await using Shard shard = await Shard.StartAsync();
        Node leader = await shard.LeaderAsync();
        Node follower = shard.Nodes.First(node => node != leader);
        if (await leader.ClusterAsync() is not { } seen || seen.GetProperty("leader").GetString() != leader.Api) return false;
        double term = seen.GetProperty("term").GetDouble();
        for (int n = 0; n < 5; n++) await shard.WriteAsync(follower, $"k{n}", "v"); // redirected

        bool isSameTerm = await ShowsAsync(leader, term, ("gache_server_is_leader", 1), ("gache_server_has_leader", 1), ("gache_server_proposals_total", 5))
            && await ShowsAsync(follower, term, ("gache_server_is_leader", 0), ("gache_server_has_leader", 1), ("gache_server_proposals_total", 0))
            && await ShowsAsync(leader, term, ("gache_network_active_peers", 2), ("gache_server_write_duration_seconds_count", 5), ("gache_server_replicate_duration_seconds_count", 5))
            && await ShowsAsync(follower, term, ("gache_network_active_peers", 2), ("gache_server_write_duration_seconds_count", 0), ("gache_server_queue_duration_seconds_count", 0));
        string documented = (await follower.Client.SendAsync(HttpMethod.Get, $"{follower.Url}/openapi.json")).Json.GetProperty("openapi").GetString()!;
        Assert.StartsWith("3.1", documented, StringComparison.Ordinal);
        return isSameTerm;
    }

    /// <summary>
    /// Waits for these metrics. The replica's figures may be a moment old, and an answer is counted only after it was sent.
    /// </summary>
    /// <returns>False if the node came to another term first.</returns>
    private static async Task<bool> ShowsAsync(Node node, double term, params (string Name, double Value)[] wanted)
    {
        bool isSameTerm = true;
        await Wait.UntilAsync($"{node.Name} shows {string.Join(", ", wanted)}", async () =>
        {
            Answer answer = await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/metrics");
            if (answer.Status != 200) return false;
            isSameTerm = Value(answer.Text, "gache_raft_term") == term;
            return !isSameTerm || wanted.All(one => Value(answer.Text, one.Name) == one.Value);
        });
        return isSameTerm;
    }

    private static double Value(string figures, string name)
    {
        Match match = Regex.Match(figures, $@"^{name}(\{{[^}}]*\}})? (\S+)", RegexOptions.Multiline);
        Assert.True(match.Success, $"{name} is not shown");
        return double.Parse(match.Groups[2].Value, CultureInfo.InvariantCulture);
    }
}
