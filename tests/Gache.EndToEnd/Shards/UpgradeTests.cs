using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;
using Gache.Store.Commands;
using Gache.Tests;

namespace Gache.EndToEnd.Shards;

/// <summary>
/// Checks that a rolling upgrade from each released version, and back, loses no write and applies none twice. Replicas of both versions keep
/// the same state (P5). Follower leases cause no stale read (P6).
/// </summary>
[StartsFirst]
public sealed partial class UpgradeTests
{
    private const int ChecksumEvery = 4_096; // replicas compare their states at multiples of this index
    private const int LargeBytes = 1 << 20;
    private const int LargeKeys = 8;
    private const int SlotsAMove = 60;

    private static readonly TimeSpan LongWait = TimeSpan.FromMinutes(6);

    private static readonly byte[][] LargeValues = [.. Enumerable.Range(0, LargeKeys).Select(i => Encoding.UTF8.GetBytes(Large(i)))];

    /// <summary>A batch that makes a quarter of the entries between two comparisons.</summary>
    private static readonly byte[] SmallWrites =
        Encoding.UTF8.GetBytes(string.Join('\n', Enumerable.Repeat("""{"op":"set","key":"large-not","value":""}""", ChecksumEvery / 4)));

    /// <summary>How often all nodes change to the present version and back.</summary>
    private static readonly int Rounds = int.TryParse(Environment.GetEnvironmentVariable("GACHE_UPGRADES"), CultureInfo.InvariantCulture, out int rounds) ? rounds : 1;

    /// <summary>
    /// True in the long form, which compares the replicas after each node's change. The other forms do so once each way. The thorough one
    /// sends snapshots only between versions of level 3 or more, and the short one none: the nodes must write 200 MB to need one.
    /// </summary>
    private static bool IsLong => Rounds > 1;

    [OlderVersionsFact]
    public async Task A_shard_changes_to_the_present_version_and_back_node_by_node_under_load()
    {
        var released = ReleasedProgram.Named(ReleasedProgram.First);
        await using Shard shard = await released.StartAsync(() => Shard.StartAsync());
        await ChangeThereAndBackAsync(shard, released, users: null);
    }

    [Theory]
    [InlineData(ReleasedProgram.Latest)]
    [OlderVersionsData(ReleasedProgram.Eighth)]
    [OlderVersionsData(ReleasedProgram.Seventh)]
    [OlderVersionsData(ReleasedProgram.Sixth)]
    [OlderVersionsData(ReleasedProgram.Fifth)]
    [OlderVersionsData(ReleasedProgram.Fourth)]
    [OlderVersionsData(ReleasedProgram.Third)]
    [OlderVersionsData(ReleasedProgram.Second)]
    public async Task A_shard_changes_to_the_present_version_and_back_and_is_then_upgraded_with_users_and_Redis_clients(string version)
    {
        var released = ReleasedProgram.Named(version);
        using var users = new UpgradeUsers();
        await using Shard shard = Shard.NotStarted(size: 3, users.Options);
        foreach (Node node in shard.Nodes) await released.StartReadyAsync(node);
        await users.CreateAsync(shard.Nodes);
        await shard.VotersAsync(shard.Nodes.Count);
        await ChangeThereAndBackAsync(shard, released, users);
    }

    /// <summary>0.4.0 knows neither <c>--redis-reads</c> nor <c>--count-downtime</c>. It must keep their settings unread.</summary>
    [OlderVersionsFact]
    public async Task A_shard_takes_the_Redis_profile_node_by_node_and_a_released_node_follows_it_without_an_alarm()
    {
        var released = ReleasedProgram.Named(ReleasedProgram.Sixth);
        string[] known = [.. Shard.Steady, "--redis-mode", "standalone", "--redis-flush"];
        await using Shard shard = await released.StartAsync(() => Shard.StartAsync(3, known));
        foreach (Node node in shard.Nodes)
        {
            Assert.Equal(0, await node.StopAsync());
            node.More = ["--profile", "redis"];
            await node.StartReadyAsync();
            await RaisesNoAlarmAsync();
        }

        Node last = shard.Nodes[^1];
        await StoresLeaseAsync(last);
        Assert.Equal(0, await last.StopAsync());
        await RollBackAsync(last, released);
        await LeadAsync(shard, last);
        await shard.WriteAsync(last, "a", "of the released leader");

        Assert.Equal("of the released leader", await shard.ReadAsync(shard.First, "a"));
        await RaisesNoAlarmAsync();

        async Task RaisesNoAlarmAsync()
        {
            foreach (Node node in shard.Nodes) Assert.False(await node.HasAlarmAsync("options-differ"), node.Name);
        }
    }

    /// <summary>
    /// Members of the first released version could not apply such a command, and an operator may still want to return to that version.
    /// </summary>
    [OlderVersionsFact]
    public async Task New_features_are_refused_until_all_members_are_upgraded_and_an_operator_turns_them_on()
    {
        var released = ReleasedProgram.Named(ReleasedProgram.First);
        await using Shard shard = await released.StartAsync(() => Shard.StartAsync());
        await shard.WriteAsync(shard.First, "{s}session", "data");
        byte[] touch = """{"then":[{"op":"touch","key":"{s}session","ttl":"1h"},{"op":"get","key":"{s}session"}]}"""u8.ToArray();
        foreach (Node node in shard.Nodes)
        {
            if (node != shard.First)
            {
                await IsRefusedAsync(shard, "/txn", touch, node.Api);
                await IsRefusedAsync(shard, "/cluster/upgrade", "{}"u8.ToArray(), node.Api);
            }

            Assert.Equal(0, await node.StopAsync());
            await node.StartReadyAsync();
        }

        // All nodes can still return to the old version here. The last one does, and is upgraded again.
        await IsRefusedAsync(shard, "/txn", touch, "gache cluster upgrade");
        Node last = shard.Nodes[^1];
        Assert.Equal(0, await last.StopAsync());
        await released.StartReadyAsync(last);
        Assert.Equal(0, await last.StopAsync());
        await last.StartReadyAsync();

        await UpgradeAsync(shard, released);
        Answer touched = await Wait.ForAsync("a leader answers", async () =>
            await shard.Client.FollowAsync(HttpMethod.Post, $"{shard.First.Url}/txn", touch) is { Status: not (0 or 503 or 504) } answer ? answer : null);
        Assert.True(touched.Status == 200 && touched.Text.Contains("data", StringComparison.Ordinal), touched.Text);
        Assert.Equal("data", await shard.ReadAsync(shard.First, "{s}session"));
    }

    [Theory]
    [OlderVersionsData(ReleasedProgram.First, false)]
    [OlderVersionsData(ReleasedProgram.Second, true)]
    [OlderVersionsData(ReleasedProgram.Third, true)]
    [OlderVersionsData(ReleasedProgram.Fourth, true)]
    [OlderVersionsData(ReleasedProgram.Fifth, true)]
    [OlderVersionsData(ReleasedProgram.Sixth, true)]
    [OlderVersionsData(ReleasedProgram.Seventh, true)]
    [OlderVersionsData(ReleasedProgram.Eighth, true)]
    [ThoroughData(ReleasedProgram.Latest, true)]
    public async Task Slots_move_between_nodes_of_a_released_and_the_present_version_under_load(string version, bool hasUsers)
    {
        var released = ReleasedProgram.Named(version);
        using UpgradeUsers? users = hasUsers ? new UpgradeUsers() : null;
        await using ShardedCluster cluster = ShardedCluster.NotStarted(replicas: 1, users?.Options ?? []);
        foreach (Node node in cluster.Nodes) await released.StartAsync(node);
        await cluster.ReadyAsync();
        if (users is not null) await users.CreateAsync(cluster.Nodes);
        string[] shards = await cluster.ShardIdsAsync();
        await using var load = new UpgradeLoad(cluster.Nodes, users);
        if (released.FeatureLevel >= FeatureLevels.Third) await load.AddQueuesAsync(); // their slot is among those that move
        await load.GoOnAsync();

        // The first node has the present version, and the others do not.
        Assert.Equal(0, await cluster.Nodes[0].StopAsync());
        await cluster.Nodes[0].StartReadyAsync();
        await load.GoOnAsync();
        await load.ChangeUsersAsync();
        await MoveAsync(cluster, 10_001, shards[0]);
        await MoveAsync(cluster, 0, shards[1]);
        await load.GoOnAsync();

        // Now the other way round: the slots move back, and the first node returns to the old version.
        Assert.Equal(0, await cluster.Nodes[1].StopAsync());
        await cluster.Nodes[1].StartReadyAsync();
        await cluster.Nodes[0].Process.KillAsync();
        await released.StartReadyAsync(cluster.Nodes[0]);
        await load.GoOnAsync();
        await load.ChangeUsersAsync();
        await MoveAsync(cluster, 10_001, shards[1]);
        await MoveAsync(cluster, 0, shards[0]);
        await load.GoOnAsync();

        await load.StopAsync();
        await cluster.ReadyAsync();
        load.IsAllThere(await StoredAsync(cluster.Nodes[2]));
    }

    /// <summary>Each node asks the shards of the other version. The first one then reads what the present version has written.</summary>
    [Theory]
    [OlderVersionsData(ReleasedProgram.Eighth)]
    [ThoroughData(ReleasedProgram.Latest)]
    public async Task Documents_are_written_and_found_across_shards_of_a_released_and_the_present_version(string version)
    {
        var released = ReleasedProgram.Named(version);
        await using ShardedCluster cluster = ShardedCluster.NotStarted(replicas: 1, []);
        foreach (Node node in cluster.Nodes) await released.StartAsync(node);
        await cluster.ReadyAsync();
        Node first = cluster.Nodes[0];
        string created = await AskAsync(first, "FT.CREATE carts ON JSON SCHEMA $.total AS total NUMERIC SORTABLE $.state AS state TAG");
        Assert.Matches("^OK$|already exists", created); // an earlier try may have had an unknown outcome
        int count = 0;

        foreach (Func<Node, Task> start in (Func<Node, Task>[])[static node => node.StartReadyAsync(), released.StartReadyAsync])
        {
            Assert.Equal(0, await first.StopAsync());
            await start(first);
            await cluster.ReadyAsync();
            foreach (Node node in cluster.Nodes)
            {
                for (int end = count + 8; count < end; count++)
                    await AnswersAsync(node, $$"""JSON.SET cart:{{count}} $ {"total":{{count}},"state":"paid"}""", "OK");
                await AnswersAsync(
                    node, "FT.SEARCH carts @state:{paid} SORTBY total DESC LIMIT 0 2 NOCONTENT",
                    $"[:{count} \"cart:{count - 1}\" \"cart:{count - 2}\"]");
                await AnswersAsync(
                    node, "FT.AGGREGATE carts * GROUPBY 1 @state REDUCE SUM 1 @total AS sum",
                    $"[:1 [\"state\" \"paid\" \"sum\" \"{count * (count - 1) / 2}\"]]");
            }
        }

        static async Task AnswersAsync(Node node, string line, string expected) => Assert.Equal(expected, await AskAsync(node, line));

        static async Task<string> AskAsync(Node node, string line)
        {
            using var caller = new RedisCaller(node);
            return (await caller.RepeatAsync(line))[0];
        }
    }

    private static async Task ChangeThereAndBackAsync(Shard shard, ReleasedProgram released, UpgradeUsers? users)
    {
        string[] members = await MembersAsync(shard);
        bool sendsSnapshots = IsLong || (Thorough.IsOn && released.FeatureLevel >= FeatureLevels.Third);
        await using var load = new UpgradeLoad(shard.Nodes, users);
        if (released.FeatureLevel >= FeatureLevels.Third) await UseThirdLevelAsync(load);
        await WriteLargeAsync(shard);
        await load.GoOnAsync();

        try
        {
            for (int round = 0; round < Rounds; round++)
            {
                await ChangeAllAsync(shard, load, node => StartPresentAsync(node, released), sendsSnapshots);
                if (HasLease(released)) await Task.WhenAll(shard.Nodes.Select(StoresLeaseAsync));
                await ChangeAllAsync(shard, load, node => RollBackAsync(node, released), sendsSnapshots);
                if (HasLease(released)) await InheritsLeaseAsync(shard, load);
            }

            await load.GoOnAsync();
            if (users is not null) await UpgradeForGoodAsync(shard, load, released);
        }
        catch (Exception e) when (Differences(shard) is { Length: > 0 } differences)
        {
            // The shard keeps replacing a replica that differs. The first error of the test may only be a result of that.
            throw new InvalidOperationException(differences, e);
        }

        await load.StopAsync();
        // A replica that differs from a majority would start again as a new member.
        Assert.Equal(members, await MembersAsync(shard));
        await JudgeAsync(shard, load);
        TestContext.Current.SendDiagnosticMessage($"{load}: all there, each once");
    }

    private static bool HasLease(ReleasedProgram released) => released.FeatureLevel >= FeatureLevels.Seventh;

    private static Task StartPresentAsync(Node node, ReleasedProgram released)
    {
        node.More = HasLease(released) ? ["--redis-reads", "follower-lease"] : [];
        return node.StartReadyAsync();
    }

    private static Task RollBackAsync(Node node, ReleasedProgram released)
    {
        // A version that knows the value keeps it on its command line. To remove it there would revoke the option.
        if (released.FeatureLevel < FeatureLevels.Eighth) node.More = [];
        return released.StartReadyAsync(node);
    }

    private static Task StoresLeaseAsync(Node node) => Wait.UntilAsync("the lease is the cluster's option", () =>
        File.ReadAllText(Path.Combine(node.Folder, "options")).Contains("--redis-reads", StringComparison.Ordinal));

    /// <summary>Checks that released nodes use the lease. Those of 0.5.0 take it from the cluster, as <c>lease</c>.</summary>
    private static Task InheritsLeaseAsync(Shard shard, UpgradeLoad load) => load.Fresh!.UsesLeaseAsync([.. shard.Nodes]);

    /// <summary>Changes all nodes to the present version again, and raises the feature level while the clients go on.</summary>
    private static async Task UpgradeForGoodAsync(Shard shard, UpgradeLoad load, ReleasedProgram released)
    {
        foreach (Node node in shard.Nodes)
        {
            Assert.Equal(0, await node.StopAsync());
            await StartPresentAsync(node, released);
        }

        await load.GoOnAsync();
        await UpgradeAsync(shard, released);
        if (HasLease(released)) await Task.WhenAll(shard.Nodes.Select(node => load.Fresh!.UsesLeaseAsync(node)));
        await load.GoOnAsync(); // on the keys from before
        await UseThirdLevelAsync(load);
        await load.GoOnAsync();

        // This node reads a log with entries of both levels.
        Node leader = await shard.LeaderAsync();
        await leader.Process.KillAsync();
        await leader.StartReadyAsync();
        await load.GoOnAsync();
    }

    private static Task UseThirdLevelAsync(UpgradeLoad load)
    {
        load.Counting!.SpanSlots();
        return load.AddQueuesAsync();
    }

    /// <summary>Checks that the shard still has the level of the released version, and raises it to the latest one.</summary>
    private static async Task UpgradeAsync(Shard shard, ReleasedProgram released)
    {
        Assert.Equal(released.FeatureLevel, await FeatureLevelAsync(shard));
        Answer upgraded = await Wait.ForAsync("the leader has heard all members", async () =>
        {
            Answer answer = await shard.Client.FollowAsync(HttpMethod.Post, $"{shard.First.Url}/cluster/upgrade", "{}"u8.ToArray());
            return answer.Status == 200 ? answer : null;
        });

        // The level before is the latest one if a request without an answer had raised it.
        Assert.Matches($"\"before\":({released.FeatureLevel}|{FeatureLevels.Latest}),\"after\":{FeatureLevels.Latest}\\b", upgraded.Text);
    }

    private static async Task<uint> FeatureLevelAsync(Shard shard) =>
        (await (await shard.LeaderAsync()).ClusterAsync())!.Value.GetProperty("featureLevel").GetUInt32();

    /// <summary>Waits until the first node refuses a request as the leader. It has the present version, and a leader of the released one answers otherwise.</summary>
    private static Task IsRefusedAsync(Shard shard, string path, byte[] body, string words) => Wait.UntilAsync($"{path} is refused, and the reason says '{words}'", async () =>
    {
        await LeadAsync(shard, shard.First);
        Answer refused = await shard.Client.SendAsync(HttpMethod.Post, $"{shard.First.Url}{path}", body);
        if (refused.Status is 0 or 307) return false; // it stood still, and another node may lead now
        Assert.True(refused.Status == 503, refused.Text); // also during an election
        return refused.Text.Contains("member-too-old", StringComparison.Ordinal) && refused.Text.Contains(words, StringComparison.Ordinal);
    });

    /// <summary>Changes the program of every node. Each node leads once beside nodes of the other version.</summary>
    private static async Task ChangeAllAsync(Shard shard, UpgradeLoad load, Func<Node, Task> start, bool sendsSnapshot)
    {
        Node last = await shard.LeaderAsync();
        Node[] others = [.. shard.Nodes.Where(node => node != last)];

        Assert.Equal(0, await others[0].StopAsync());
        if (sendsSnapshot) await FillAsync(shard, last);
        await start(others[0]);
        await Wait.UntilAsync("it loads a snapshot of a leader of the other version", async () =>
            !sendsSnapshot || await FigureAsync(others[0], "gache_snapshot_installed_total") > 0);
        await LeadAsync(shard, others[0], load);
        await load.ChangeUsersAsync();
        if (IsLong) await CompareAsync(shard, load);

        // The others start from snapshots and logs that their old version wrote.
        await LeadAsync(shard, others[1], load);
        await others[1].Process.KillAsync();
        await load.GoOnAsync();
        await start(others[1]);
        await LeadAsync(shard, others[1], load);
        await load.ChangeUsersAsync();
        await CompareAsync(shard, load); // both versions still run, and the checksums cover all earlier steps

        await LeadAsync(shard, last, load);
        Assert.Equal(0, await last.StopAsync());
        await load.GoOnAsync();
        await start(last);
        await load.ChangeUsersAsync();
        if (IsLong) await CompareAsync(shard, load);
    }

    /// <summary>Writes until every running node has deleted the log entries that a stopped node needs.</summary>
    private static async Task FillAsync(Shard shard, Node leader)
    {
        ulong early = await FigureAsync(leader, "gache_raft_last_index"); // perhaps of a moment before the node stopped
        ulong index = early;
        await Wait.UntilAsync("the leader shows a later index", async () =>
            (index = await FigureAsync(leader, "gache_raft_last_index")) > early);
        await Wait.UntilAsync("the logs begin later", async () =>
        {
            await WriteLargeAsync(shard);
            foreach (Node node in shard.Running) if (await FigureAsync(node, "gache_raft_first_index") <= index + 1) return false;
            return true;
        }, LongWait);
    }

    /// <summary>
    /// Writes until every node has passed another index at which replicas compare their states, and checks that none found a difference.
    /// </summary>
    private static async Task CompareAsync(Shard shard, UpgradeLoad load)
    {
        ulong next = ((await FigureAsync(await shard.LeaderAsync(), "gache_raft_last_index") / ChecksumEvery) + 1) * ChecksumEvery;
        await Wait.UntilAsync($"all apply index {next}", async () =>
        {
            await shard.Client.FollowAsync(HttpMethod.Post, $"{shard.First.Url}/batch", SmallWrites);
            foreach (Node node in shard.Nodes) if (await FigureAsync(node, "gache_raft_applied_index") < next) return false;
            return true;
        }, LongWait);
        await load.GoOnAsync(); // lets the nodes exchange their checksums
        Assert.Equal("", Differences(shard));
    }

    /// <summary>Returns the nodes' log lines about replicas whose states differ.</summary>
    private static string Differences(Shard shard) =>
        string.Join('\n', shard.Nodes.SelectMany(node => node.Process.Log.Lines).Where(line => line.Contains("differs from", StringComparison.Ordinal)));

    /// <summary>
    /// Fills the log quickly with large values. Each key always gets the same value, so it does not matter which writes were applied.
    /// </summary>
    private static async Task WriteLargeAsync(Shard shard)
    {
        Node leader = await shard.LeaderAsync(); // a redirect would send each value twice
        await Task.WhenAll(Enumerable.Range(0, LargeKeys).Select(i =>
            Wait.ForAnswerAsync(() => shard.Client.FollowAsync(HttpMethod.Post, leader.Key($"large-{i}"), LargeValues[i]))));
    }

    private static string Large(int key) => new((char)('a' + key), LargeBytes);

    /// <summary>Hands the leadership to <paramref name="node"/> and waits until writes succeed under it.</summary>
    private static async Task LeadAsync(Shard shard, Node node, UpgradeLoad? load = null)
    {
        await Wait.UntilAsync($"{node.Name} leads", async () =>
        {
            if (await node.ClusterAsync() is not { } view) return false;
            if (view.GetProperty("leader").GetString() == node.Api) return true;
            string id = view.GetProperty("members").EnumerateArray().Single(member => member.GetProperty("apiAddr").GetString() == node.Api).GetProperty("id").GetString()!;
            string body = $$"""{"shard":"{{view.GetProperty("shard").GetString()}}","to":"{{id}}"}""";
            await shard.Client.FollowAsync(HttpMethod.Post, $"{node.Url}/cluster/transfer", Encoding.UTF8.GetBytes(body));
            return false;
        }, LongWait);
        if (load is not null) await load.GoOnAsync();
    }

    /// <summary>Moves some slots to a shard and waits until they have arrived.</summary>
    private static async Task MoveAsync(ShardedCluster cluster, int first, string to)
    {
        await cluster.MoveAsync(cluster.Nodes[2], $"[[{first},{first + SlotsAMove - 1}]]", to);
        await Wait.UntilAsync("no slot is moving", async () => await cluster.MovesLeftAsync() == 0, LongWait);
    }

    /// <summary>
    /// Lets each replica lead once and return all that it stores. All must have the same state, and it must match what the clients know.
    /// </summary>
    private static async Task JudgeAsync(Shard shard, UpgradeLoad load)
    {
        Dictionary<string, KeyAtNode>? first = null;
        foreach (Node node in shard.Nodes)
        {
            await LeadAsync(shard, node);
            Dictionary<string, KeyAtNode> stored = await StoredAsync(node);
            load.IsAllThere(stored);
            for (int i = 0; i < LargeKeys; i++) Assert.True(stored[$"large-{i}"].Value == Large(i), $"large-{i} has another value");
            first ??= stored;
            Assert.Empty(stored.Except(first));
            Assert.Equal(first.Count, stored.Count);
        }
    }

    /// <summary>Returns all keys after the expiring ones are gone.</summary>
    private static Task<Dictionary<string, KeyAtNode>> StoredAsync(Node node) => Wait.ForAsync("brief keys are gone", async () =>
    {
        Dictionary<string, KeyAtNode> stored = await StoredKeys.ScanAsync(node);
        return stored.Keys.Any(key => key.StartsWith("brief-", StringComparison.Ordinal)) ? null : stored;
    });

    /// <summary>Returns the ids of the members with their addresses.</summary>
    private static async Task<string[]> MembersAsync(Shard shard) =>
        [.. (await (await shard.LeaderAsync()).ClusterAsync())!.Value.GetProperty("members").EnumerateArray().Select(IdAndAddress).Order()];

    private static string IdAndAddress(JsonElement member) => $"{member.GetProperty("id")} {member.GetProperty("apiAddr")}";

    private static async Task<ulong> FigureAsync(Node node, string name)
    {
        Answer answer = await Wait.ForAsync($"{node.Name} tells its figures", async () =>
        {
            Answer tried = await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/metrics");
            return tried.Status == 200 ? tried : null;
        });
        string line = answer.Text.Split('\n').Single(line => line.StartsWith(name, StringComparison.Ordinal));
        return ulong.Parse(Figure().Match(line).Groups[1].ValueSpan, CultureInfo.InvariantCulture);
    }

    [GeneratedRegex(@"^\w+(?:\{.*\})? (\d+)")]
    private static partial Regex Figure();
}
