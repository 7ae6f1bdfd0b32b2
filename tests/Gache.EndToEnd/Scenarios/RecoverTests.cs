using System.Globalization;
using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Store.Slots;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Checks that a shard which lost its majority for good continues with one member's folder.</summary>
public sealed class RecoverTests
{
    private const int Keys = 50;
    private const ulong RevisionsRaised = 1ul << 32;
    private const ulong EpochsRaised = 1ul << 16;

    /// <summary>The two other members return with their old data. They are a majority of the old shard.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_shard_is_recovered_from_one_folder_and_the_other_members_return_only_as_new_ones(bool areTogether)
    {
        await using Shard shard = await Shard.StartAsync();
        for (int i = 0; i < Keys; i++) await shard.WriteAsync(shard.First, $"key-{i}", $"value-{i}");
        GrowingCollections collections = await GrowingCollections.CreateAsync(shard.First);
        Node kept = await shard.LeaderAsync();
        ulong revision = Revision(await Wait.ForAnswerAsync(() => shard.Client.FollowAsync(HttpMethod.Get, kept.Key($"key-{Keys - 1}"))));
        JsonElement before = (await kept.ClusterAsync())!.Value;
        string id = before.GetProperty("shard").GetString()!;
        foreach (Node node in shard.Nodes) await node.Process.KillAsync();

        (int Code, string Text) compared = await RecoverAsync(kept, "--raft-dir", shard.Nodes.First(node => node != kept).Folder);
        Assert.Equal(0, compared.Code);
        Assert.Contains($"The longest log of shard {id} is in {shard.Folder.Path}", compared.Text, StringComparison.Ordinal);
        (int Code, string Text) wrong = await RecoverAsync(kept, "--yes-lose", new string('0', 31) + "1");
        (int Code, string Text) dry = await RecoverAsync(kept, "--dry-run");
        (int Code, string Text) part = await RecoverAsync(kept, "--yes-lose", id[..8]);
        (int Code, string Text) unasked = await RecoverAsync(kept);
        Assert.Equal((64, 0, 64, 64), (wrong.Code, dry.Code, part.Code, unasked.Code));
        foreach (string text in new[] { wrong.Text, part.Text }) Assert.Contains($"is not the shard's id. Type the whole id: {id}", text, StringComparison.Ordinal);
        Assert.Contains($"nothing was done: recover needs --yes-lose {id}, because there is no terminal for the confirmation", unasked.Text, StringComparison.Ordinal);
        foreach (string text in new[] { wrong.Text, dry.Text }) Assert.Contains("are permanently lost", text, StringComparison.Ordinal);
        Assert.Contains($"gache cluster recover --raft-dir {kept.Folder} --yes-lose {id}", dry.Text, StringComparison.Ordinal);
        (int Code, string Text) done = await RecoverAsync(kept, "--yes-lose", id);
        Assert.True(done.Code == 0, done.Text);

        // It leads alone, and its shard has a new id.
        await kept.StartReadyAsync();
        JsonElement after = (await kept.ClusterAsync())!.Value;
        string made = after.GetProperty("shard").GetString()!;
        Assert.Equal((true, 1), (made != id, after.GetProperty("members").GetArrayLength()));
        Assert.True(after.GetProperty("epoch").GetUInt64() > before.GetProperty("epoch").GetUInt64() + EpochsRaised, after.ToString());
        for (int i = 0; i < Keys; i++) Assert.Equal($"value-{i}", await shard.ReadAsync(kept, $"key-{i}"));
        Answer written = await shard.Client.SendAsync(HttpMethod.Post, kept.Key("key-0"), "new"u8.ToArray());
        Assert.True(Revision(written) > revision + RevisionsRaised, $"{written.ETag} after {revision}");

        Node[] others = [.. shard.Nodes.Where(node => node != kept)];
        foreach (Node other in others)
        {
            other.Start();
            if (!areTogether) await AdvisesToJoinAsync(other, kept, made);
        }

        foreach (Node other in others)
        {
            await AdvisesToJoinAsync(other, kept, made);
            Assert.Equal(503, (await other.Client.SendAsync(HttpMethod.Get, other.Key("key-0"))).Status);
        }

        // The others do as the message says.
        foreach (Node other in others)
        {
            await other.StopAsync();
            Directory.Delete(other.Folder, recursive: true);
            other.More = ["--raft-join", kept.Api];
            await other.StartReadyAsync();
            Assert.Equal("new", await shard.ReadAsync(other, "key-0"));
        }

        await shard.VotersAsync(3);
        await collections.VerifyAsync(others[0]);
        Assert.Equal(made, (await kept.ClusterAsync())!.Value.GetProperty("shard").GetString());
    }

    /// <summary>Follows the steps of docs/recovery.md for a restore, although the shard is alive.</summary>
    [Fact]
    public async Task A_copy_of_a_member_of_a_live_shard_is_not_recovered_and_the_shard_continues()
    {
        await using Shard shard = await Shard.StartAsync();
        await shard.WriteAsync(shard.First, "key", "old");
        Node copied = shard.Nodes[2];
        await copied.StopAsync();
        string backup = shard.Folder["backup"];
        TestFolder.Copy(copied.Folder, backup);
        await copied.StartReadyAsync();
        await shard.WriteAsync(shard.First, "key", "new");
        string id = (await copied.ClusterAsync())!.Value.GetProperty("shard").GetString()!;
        await copied.StopAsync();
        Directory.Delete(copied.Folder, recursive: true);
        TestFolder.Copy(backup, copied.Folder);

        (int Code, string Text) told = await RecoverOfLiveShardAsync(copied, id);
        Assert.Equal(73, told.Code);
        Assert.Contains($"shard {id} is alive and needs no recovery", told.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("To lose fewer writes", told.Text, StringComparison.Ordinal); // healthy nodes continue

        // The command was typed while no node could be reached. The first start checks again.
        foreach (Node node in shard.Nodes.Take(2)) await node.Process.KillAsync();
        (int Code, string Text) wanted = await RecoverAsync(copied, "--yes-lose", id);
        Assert.True(wanted.Code == 0, wanted.Text);
        foreach (Node node in shard.Nodes.Take(2)) node.Start();
        foreach (Node node in shard.Nodes.Take(2)) await node.ReadyAsync();
        Assert.Equal(73, await copied.Start().ExitAsync());
        Assert.Contains($"move {copied.Folder} away and start this node with --raft-join", copied.Process.Log.ToString(), StringComparison.Ordinal);

        foreach (Node node in shard.Nodes.Take(2))
        {
            Assert.Equal("new", await shard.ReadAsync(node, "key"));
            Assert.Equal(id, (await node.ClusterAsync())!.Value.GetProperty("shard").GetString());
        }

        Directory.Delete(copied.Folder, recursive: true);
        await copied.StartReadyAsync(); // with its own command, which has --raft-join
        Assert.Equal("new", await shard.ReadAsync(copied, "key"));
    }

    /// <summary>As docs/recovery.md says, one member's folder is copied while the member is stopped. Later all members are lost.</summary>
    [Fact]
    public async Task A_shard_comes_back_from_a_backup()
    {
        await using Shard shard = await Shard.StartAsync();
        await shard.WriteAsync(shard.First, "before", "v");
        Node copied = shard.Nodes[2];
        await copied.HasAsync("before", "v");
        await copied.StopAsync();
        string backup = shard.Folder["backup"];
        TestFolder.Copy(copied.Folder, backup);
        await copied.StartReadyAsync();
        await shard.WriteAsync(shard.First, "after", "v");
        string id = (await copied.ClusterAsync())!.Value.GetProperty("shard").GetString()!;
        foreach (Node node in shard.Nodes) await node.Process.KillAsync();
        foreach (Node node in shard.Nodes) Directory.Delete(node.Folder, recursive: true);

        TestFolder.Copy(backup, copied.Folder);
        (int Code, string Text) done = await RecoverAsync(copied, "--yes-lose", id);
        Assert.True(done.Code == 0, done.Text);
        await copied.StartReadyAsync();
        await using var joiner = new Node("joiner", shard.First.Folder, copied.Api) { From = shard.Folder.Path };
        await joiner.StartReadyAsync();

        Assert.Equal("v", await shard.ReadAsync(joiner, "before"));
        Assert.Null(await shard.ReadAsync(joiner, "after"));
    }

    [Fact]
    public async Task A_recovered_shard_owns_the_old_slots_and_the_cluster_finds_it()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        for (int i = 0; i < Keys; i++) await cluster.WriteAsync(cluster.Nodes[0], $"key-{i}", $"value-{i}");
        Node recovered = cluster.Nodes[1];
        string shard = await ShardOfAsync(recovered);
        await recovered.StopAsync();
        (int Code, string Text) own = await RecoverAsync(recovered, "--yes-lose", shard);
        Assert.Equal(64, own.Code);
        Assert.Contains("Start this member instead of recovering the shard. If", own.Text, StringComparison.Ordinal);
        (int Code, string Text) done = await RecoverAsync(recovered, "--copy", "--yes-lose", shard);
        Assert.True(done.Code == 0, done.Text);

        recovered.Start();
        await cluster.ReadyAsync();
        for (int i = 0; i < Keys; i++) Assert.Equal($"value-{i}", await cluster.ReadAsync(cluster.Nodes[2], $"key-{i}"));
        string made = await ShardOfAsync(recovered);
        await Wait.UntilAsync("another node knows the raised epoch", async () =>
            (await ShardedCluster.ShardsAsync(cluster.Nodes[2])).Any(one => one.GetProperty("shard").GetString() == made && one.GetProperty("epoch").GetUInt64() > EpochsRaised));
    }

    /// <summary>The shard is recovered, and lost again before the slots have arrived that were on their way. The operator names the shard that is lost now.</summary>
    [Fact]
    public async Task Slots_on_their_way_to_a_shard_that_is_lost_twice_go_back_to_their_source()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        (Node source, Node other, Node lost) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        string[] shards = await cluster.ShardIdsAsync();
        for (int i = 0; i < Keys; i++) await cluster.WriteAsync(source, $"key-{i}", $"value-{i}");
        await cluster.MoveAsync(other, "[[0,5000]]", shards[2]);
        int[] handed = [];
        while (handed.Length == 0)
        {
            if (!lost.IsRunning) await lost.StartReadyAsync();
            int before = 0;
            await Wait.UntilAsync("slots move", async () => (before = await cluster.MovesLeftAsync()) > 0);
            await Wait.UntilAsync("some arrive", async () => await cluster.MovesLeftAsync() is >= 0 and var left && left < before);
            await lost.Process.KillAsync();
            handed = [.. (await source.Client.SendAsync(HttpMethod.Get, $"{source.Url}/cluster/moves")).Json.GetProperty("moves").EnumerateArray()
                .Where(move => move.GetProperty("state").GetString() == "handed").Select(move => move.GetProperty("slot").GetInt32())];
        }

        (int Code, string Text) done = await RecoverAsync(lost, "--copy", "--yes-lose", shards[2]);
        Assert.True(done.Code == 0, done.Text);
        lost.Start();
        string made = await Wait.ForAsync("the others have heard of the new shard", async () =>
            (await ShardedCluster.ShardsAsync(source)).Select(shard => shard.GetProperty("shard").GetString()!).FirstOrDefault(id => !shards.Contains(id)));
        await lost.Process.KillAsync();

        byte[] wish = System.Text.Encoding.UTF8.GetBytes($$"""{"lost":"{{made}}","to":"{{shards[1]}}"}""");
        Answer adopted = await Wait.ForAsync("its node is judged dead", async () => await cluster.Client.SendAsync(HttpMethod.Post, $"{other.Url}/cluster/adopt", wish) is { Status: 200 } answer ? answer : null);
        TestContext.Current.TestOutputHelper?.WriteLine($"{adopted.Text} handed: {string.Join(", ", handed)}");
        await source.ReadyAsync(query: "?scope=cluster");
    }

    /// <summary>
    /// Two of three members have moved to addresses where the third cannot find them. The third is recovered, and both shards serve.
    /// </summary>
    [Fact]
    public async Task After_a_partition_the_recovered_shard_takes_no_more_writes_if_the_old_one_kept_serving()
    {
        await using Shard shard = await Shard.StartAsync();
        await shard.WriteAsync(shard.First, "key", "before");
        string id = (await shard.First.ClusterAsync())!.Value.GetProperty("shard").GetString()!;
        foreach (Node node in shard.Nodes) await node.StopAsync();
        await using var one = new Node("one", shard.Nodes[0].Folder) { RaftPort = shard.Nodes[0].RaftPort, From = shard.Folder.Path };
        await using var two = new Node("two", shard.Nodes[1].Folder) { RaftPort = shard.Nodes[1].RaftPort, From = shard.Folder.Path };
        one.Start();
        two.Start();
        await one.ReadyAsync();
        await two.ReadyAsync();

        Node third = shard.Nodes[2];
        await using var cut = new Node("cut", third.Folder) { Port = third.Port, From = shard.Folder.Path };
        (int Code, string Text) done = await RecoverAsync(cut, "--yes-lose", id);
        Assert.True(done.Code == 0, done.Text);
        await cut.StartReadyAsync();
        await shard.WriteAsync(cut, "key", "recovered");
        await shard.WriteAsync(one, "key", "old");
        await Wait.UntilAsync("the old shard reports it", async () =>
            await one.HasAlarmAsync("shard-duplicated") || await two.HasAlarmAsync("shard-duplicated"));

        // The old members call its old raft address again.
        await cut.StopAsync();
        await using var met = new Node("met", third.Folder) { Port = third.Port, RaftPort = third.RaftPort, From = shard.Folder.Path };
        met.Start();
        Assert.Contains($"old data of shard {id}", await met.RaisesAsync("shard-superseded"), StringComparison.Ordinal);
        Answer refused = await met.Client.SendAsync(HttpMethod.Post, met.Key("key"), "more"u8.ToArray());
        Assert.Equal((503, "not-serving"), (refused.Status, refused.Code));
        Assert.Equal("recovered", await shard.ReadAsync(met, "key"));
        Assert.Equal("old", await shard.ReadAsync(two, "key"));
        await shard.WriteAsync(two, "key", "goes on");
    }

    /// <summary>The other members may still call the removed one at this address. They must not take the copy for it.</summary>
    [Fact]
    public async Task A_copy_that_starts_at_the_address_of_a_removed_member_takes_over_no_other_member()
    {
        await using Shard shard = await Shard.StartAsync();
        await shard.WriteAsync(shard.First, "key", "old");
        (Node gone, Node copied) = (shard.Nodes[1], shard.Nodes[2]);
        await copied.StopAsync();
        TestFolder.Copy(copied.Folder, shard.Folder["backup"]);
        await copied.StartReadyAsync();
        JsonElement before = (await shard.First.ClusterAsync())!.Value;
        string id = before.GetProperty("shard").GetString()!;
        string member = before.GetProperty("members").EnumerateArray().Single(one => one.GetProperty("apiAddr").GetString() == gone.Api).GetProperty("id").GetString()!;
        await Wait.UntilAsync("the member is removed", async () => (await shard.Client.FollowAsync(
            HttpMethod.Post, $"{(await shard.LeaderAsync()).Url}/cluster/members", System.Text.Encoding.ASCII.GetBytes($$"""{"remove":"{{member}}"}"""))).Status == 200);
        Assert.Equal(77, await gone.Process.ExitAsync());
        await shard.WriteAsync(shard.First, "key", "new");

        await using var copy = new Node("copy", shard.Folder["backup"]) { Port = gone.Port, RaftPort = gone.RaftPort, From = shard.Folder.Path };
        Assert.Equal(73, await copy.Start().ExitAsync()); // without a recovery
        Assert.Contains($"already runs at {copied.Api}", copy.Process.Log.ToString(), StringComparison.Ordinal);
        (int Code, string Text) refused = await RecoverOfLiveShardAsync(copy, id);
        Assert.Equal(73, refused.Code);
        Assert.Contains("is alive and needs no recovery", refused.Text, StringComparison.Ordinal);

        foreach (Node node in new[] { shard.First, copied })
        {
            await node.ReadyAsync();
            Assert.Equal("new", await shard.ReadAsync(node, "key"));
            Assert.Equal((id, 2), ((await node.ClusterAsync())!.Value.GetProperty("shard").GetString(), (await node.ClusterAsync())!.Value.GetProperty("members").GetArrayLength()));
        }
    }

    /// <summary>A user who copies one folder to all machines, and recovers each copy, still gets a single shard.</summary>
    [Fact]
    public async Task Three_machines_that_are_restored_from_one_backup_make_one_shard()
    {
        await using Shard shard = await Shard.StartAsync();
        await shard.WriteAsync(shard.First, "key", "v");
        await shard.Nodes[1].HasAsync("key", "v");
        string id = (await shard.First.ClusterAsync())!.Value.GetProperty("shard").GetString()!;
        foreach (Node node in shard.Nodes) await node.Process.KillAsync();
        string backup = shard.Folder["backup"];
        TestFolder.Copy(shard.Nodes[1].Folder, backup);
        foreach (Node node in shard.Nodes)
        {
            Directory.Delete(node.Folder, recursive: true);
            TestFolder.Copy(backup, node.Folder);
            (int Code, string Text) done = await RecoverAsync(node, "--yes-lose", id);
            Assert.True(done.Code == 0, done.Text);
        }

        foreach (Node node in shard.Nodes) node.Start();
        await Wait.UntilAsync("two have ended", () => Task.FromResult(shard.Running.Count() == 1));
        Node made = shard.Running.Single();
        await made.ReadyAsync();
        Assert.Equal("v", await shard.ReadAsync(made, "key"));
        foreach (Node node in shard.Nodes.Where(node => node != made))
        {
            Assert.Equal(73, await node.Process.ExitAsync());
            Assert.Contains($"move {node.Folder} away and start this node with --raft-join {made.Api}", node.Process.Log.ToString(), StringComparison.Ordinal);
        }
    }

    /// <summary>
    /// A fencing token must never be given out twice. Without a recovery, a started copy would count from an old revision again.
    /// </summary>
    [Fact]
    public async Task A_copy_of_a_shard_of_one_is_recovered_and_its_tokens_rise()
    {
        using var folder = new TestFolder();
        await using var node = new Node("alone", folder["alone"]) { HasRaft = false, From = folder.Path };
        await node.StartReadyAsync();
        await node.Client.SendAsync(HttpMethod.Post, node.Key("lock"), "1"u8.ToArray());
        string id = (await node.ClusterAsync())!.Value.GetProperty("shard").GetString()!;
        await node.StopAsync();
        TestFolder.Copy(node.Folder, folder["backup"]);
        await node.StartReadyAsync();
        ulong token = 0;
        for (int i = 0; i < 5; i++) token = Revision(await node.Client.SendAsync(HttpMethod.Post, node.Key("lock"), "2"u8.ToArray()));

        // The copy starts at another address beside the living node. It is refused, and the living node continues.
        await using var copy = new Node("copy", folder["backup"]) { HasRaft = false, From = folder.Path };
        Assert.Equal(73, await copy.Start().ExitAsync());
        Assert.Contains($"is a copy of its data directory", copy.Process.Log.ToString(), StringComparison.Ordinal);
        (int Code, string Text) alive = await RecoverAsync(copy, "--copy", "--yes-lose", id);
        Assert.Equal(73, alive.Code);

        await node.Process.KillAsync();
        Directory.Delete(node.Folder, recursive: true);
        TestFolder.Copy(copy.Folder, node.Folder);
        (int Code, string Text) done = await RecoverAsync(node, "--copy", "--yes-lose", id);
        Assert.True(done.Code == 0, done.Text);
        await node.StartReadyAsync();
        Assert.Equal("1", (await node.Client.SendAsync(HttpMethod.Get, node.Key("lock"))).Text);
        Assert.True(Revision(await node.Client.SendAsync(HttpMethod.Post, node.Key("lock"), "3"u8.ToArray())) > token);
    }

    /// <summary>The old value must not hide what another shard has acknowledged since.</summary>
    [Fact]
    public async Task A_slot_that_moved_away_since_the_backup_stays_where_it_is()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        string[] keys = [.. Enumerable.Range(0, Keys).Select(i => $"key-{i}")];
        foreach (string key in keys) await cluster.WriteAsync(cluster.Nodes[0], key, "old");
        Node lost = cluster.Nodes[1];
        string id = await ShardOfAsync(lost);
        string[] shards = await cluster.ShardIdsAsync();
        await lost.StopAsync();
        string backup = cluster.Folder["backup"];
        TestFolder.Copy(lost.Folder, backup);
        await lost.StartReadyAsync();
        await cluster.ReadyAsync();
        await cluster.MoveAsync(cluster.Nodes[0], "[[5001,5500]]", shards[0]);
        await Wait.UntilAsync("the slots have moved", async () => await cluster.MovesLeftAsync() == 0, TimeSpan.FromSeconds(120));
        foreach (string key in keys) await cluster.WriteAsync(cluster.Nodes[0], key, "new");
        await lost.Process.KillAsync();
        Directory.Delete(lost.Folder, recursive: true);
        TestFolder.Copy(backup, lost.Folder);

        (int Code, string Text) done = await RecoverAsync(lost, "--copy", "--yes-lose", id);
        Assert.True(done.Code == 0, done.Text);
        lost.Start();
        await cluster.ReadyAsync();
        foreach (string key in keys)
        {
            int slot = Slot.Of(System.Text.Encoding.ASCII.GetBytes(key));
            Assert.Equal(slot is > 5500 and <= 10000 ? "old" : "new", await cluster.ReadAsync(cluster.Nodes[2], key));
        }

        await Wait.UntilAsync("it says why", () => Task.FromResult(lost.Process.Log.Contains("gave up slots 5001-5500: another shard took them over after this data directory was written")));
    }

    [Fact]
    public async Task Slots_that_were_moving_to_a_shard_that_is_then_recovered_stay_at_their_source()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        for (int i = 0; i < Keys; i++) await cluster.WriteAsync(cluster.Nodes[0], $"key-{i}", $"value-{i}");
        Node lost = cluster.Nodes[1];
        string[] shards = await cluster.ShardIdsAsync();
        await lost.Process.KillAsync();
        await cluster.MoveAsync(cluster.Nodes[0], "[[0,999]]", shards[1]);
        (int Code, string Text) done = await RecoverAsync(lost, "--copy", "--yes-lose", shards[1]);
        Assert.True(done.Code == 0, done.Text);

        lost.Start();
        await cluster.ReadyAsync();
        await Wait.UntilAsync("no slot is moving", async () => await cluster.MovesLeftAsync() == 0, TimeSpan.FromSeconds(120));
        string made = await ShardOfAsync(lost);
        foreach (JsonElement shard in await ShardedCluster.ShardsAsync(cluster.Nodes[2]))
            Assert.Equal(shard.GetProperty("shard").GetString() == made ? "[[5001,10000]]" : shard.GetProperty("shard").GetString() == shards[0] ? "[[0,5000]]" : "[[10001,16383]]", shard.GetProperty("slots").ToString());
        for (int i = 0; i < Keys; i++) Assert.Equal($"value-{i}", await cluster.ReadAsync(cluster.Nodes[2], $"key-{i}"));
    }

    /// <summary>
    /// As docs/recovery.md says, data that only an old member of a recovered shard has is read beside the living shard, and written back.
    /// </summary>
    [Fact]
    public async Task Data_that_was_set_aside_can_be_read_and_copied_back()
    {
        using var folder = new TestFolder();
        await using var node = new Node("alone", folder["alone"]) { HasRaft = false, From = folder.Path };
        await node.StartReadyAsync();
        for (int i = 0; i < Keys; i++) await node.Client.SendAsync(HttpMethod.Post, node.Key($"key-{i}"), System.Text.Encoding.UTF8.GetBytes($"value-{i}"));
        JsonElement before = (await node.ClusterAsync())!.Value;
        await node.StopAsync();
        (int Code, string Text) done = await RecoverAsync(node, "--copy", "--yes-lose", before.GetProperty("shard").GetString()!);
        Assert.True(done.Code == 0, done.Text);
        await node.StartReadyAsync();
        await node.Client.SendAsync(HttpMethod.Delete, $"{node.Url}/keys?prefix=key-");

        // The node runs, and the data that it set aside belongs to the old member.
        string old = before.GetProperty("members")[0].GetProperty("id").GetString()!;
        (int Code, string Text) which = await RecoverAsync(node, "--apart", folder["other"], "--node", "zz");
        Assert.Equal(64, which.Code);
        Assert.Contains($"{old} of shard {before.GetProperty("shard").GetString()}, set aside", which.Text, StringComparison.Ordinal);
        (int Code, string Text) made = await RecoverAsync(node, "--apart", folder["apart"]);
        Assert.True(made.Code == 0, made.Text);

        await using var apart = new Node("apart", folder["apart"]) { HasRaft = false, From = folder.Path };
        await apart.StartReadyAsync();
        JsonElement keys = (await apart.Client.SendAsync(HttpMethod.Get, $"{apart.Url}/keys?prefix=key-&values=true&limit=1000")).Json.GetProperty("keys");
        Assert.Equal(Keys, keys.GetArrayLength());
        string lines = string.Join('\n', keys.EnumerateArray().Select(key => $$"""{"op":"set","key":{{key.GetProperty("key").GetRawText()}},"value":{{key.GetProperty("value").GetRawText()}}}"""));
        Assert.Equal(200, (await node.Client.SendAsync(HttpMethod.Post, $"{node.Url}/batch", System.Text.Encoding.UTF8.GetBytes(lines))).Status);
        for (int i = 0; i < Keys; i++) Assert.Equal($"value-{i}", (await node.Client.SendAsync(HttpMethod.Get, node.Key($"key-{i}"))).Text);
        Assert.NotEqual((await node.ClusterAsync())!.Value.GetProperty("cluster").GetString(), (await apart.ClusterAsync())!.Value.GetProperty("cluster").GetString());
    }

    /// <summary>Waits until <c>/readyz</c> contains a text.</summary>
    private static async Task AdvisesToJoinAsync(Node old, Node recovered, string shard) => Assert.Contains(
        $"{shard} at {recovered.Api}. To join shard {shard}, move {old.Folder} away",
        await old.RaisesAsync("shard-replaced"),
        StringComparison.Ordinal);

    /// <summary>Runs <c>gache recover</c> on a node's folder.</summary>
    internal static async Task<(int Code, string Text)> RecoverAsync(Node node, params string[] more)
    {
        await using var process = new ChildProcess("recover", ServerBinary.Path, ["recover", "--raft-dir", node.Folder, .. more], node.From);
        int code = await process.ExitAsync();
        return (code, process.Log.ToString());
    }

    /// <summary>
    /// Runs <c>gache recover</c> on a folder whose shard is alive. While the members know no leader it changes nothing and advises to start the
    /// member, so it is repeated then.
    /// </summary>
    private static async Task<(int Code, string Text)> RecoverOfLiveShardAsync(Node node, string shard)
    {
        (int Code, string Text) told = default;
        await Wait.UntilAsync("the members know their leader", async () => (told = await RecoverAsync(node, "--yes-lose", shard)).Code != 64);
        return told;
    }

    private static async Task<string> ShardOfAsync(Node node) =>
        (await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/cluster")).Json.EnumerateArray()
            .Single(shard => shard.GetProperty("apiAddr").GetString() == node.Api).GetProperty("shard").GetString()!;

    private static ulong Revision(Answer answer) => ulong.Parse(answer.ETag!.Trim('"'), CultureInfo.InvariantCulture);
}
