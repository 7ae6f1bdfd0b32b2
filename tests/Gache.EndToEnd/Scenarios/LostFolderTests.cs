using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>P7: a node that lost its data returns as a new member, by the same command.</summary>
public sealed class LostFolderTests
{
    [Fact, ShortForm]
    public async Task A_wiped_follower_rejoins_with_its_own_command()
    {
        await using Shard shard = await Shard.StartAsync();
        await using var writers = new Writers(shard.Nodes);
        await writers.GoOnAsync();
        await shard.Nodes[2].Process.KillAsync();
        Directory.Delete(shard.Nodes[2].Folder, recursive: true);

        await shard.Nodes[2].StartReadyAsync();
        await shard.VotersAsync(3);
        await writers.GoOnAsync();

        await writers.VerifyAsync(shard);
    }

    /// <summary>
    /// The first node's command names no node to join. The other members, which still call it, tell it not to found a second shard.
    /// </summary>
    [Fact]
    public async Task A_wiped_first_node_with_its_own_command_founds_nothing_and_says_what_to_type()
    {
        await using Shard shard = await Shard.StartAsync();
        await using var writers = new Writers(shard.Nodes);
        await writers.GoOnAsync();
        await shard.First.Process.KillAsync();
        Directory.Delete(shard.First.Folder, recursive: true);

        shard.First.Start();
        await Wait.UntilAsync("it says that its address belongs to a shard, and how to rejoin", async () =>
        {
            Answer ready = await shard.Client.SendAsync(HttpMethod.Get, $"{shard.First.Url}/readyz");
            return ready.Status == 503 && ready.Text.Contains("--raft-join", StringComparison.Ordinal);
        });
        Answer write = await shard.Client.SendAsync(HttpMethod.Post, shard.First.Key("k"), [1]);

        Assert.Equal((503, RequestOutcome.NotApplied), (write.Status, write.Outcome));
        await writers.GoOnAsync();
    }

    /// <summary>
    /// If the first node starts before the others, it knows nothing of the shard and founds a new one. Then the only node on the others'
    /// lists belongs to another shard.
    /// </summary>
    [Fact]
    public async Task The_other_members_serve_if_the_first_one_lost_its_data_and_was_started_alone()
    {
        await using Shard shard = await Shard.StartAsync();
        await shard.WriteAsync(shard.First, "k", "v");
        foreach (Node node in shard.Nodes) await node.StopAsync();
        Directory.Delete(shard.First.Folder, recursive: true);

        await shard.First.StartReadyAsync();
        shard.Nodes[1].Start();
        await Wait.UntilAsync("the second one has noticed it", () => Task.FromResult(shard.Nodes[1].Process.Log.ToString()!.Contains("--raft-join lists nodes of other shards", StringComparison.Ordinal)));
        await shard.Nodes[2].StartReadyAsync();
        await shard.Nodes[1].ReadyAsync();

        Assert.Equal("v", await shard.ReadAsync(shard.Nodes[1], "k"));
        await Wait.UntilAsync("the first one serves nobody", async () => (await shard.Client.SendAsync(HttpMethod.Get, shard.First.Key("k"))).Status == 503);
    }

    [Fact]
    public async Task A_wiped_first_node_rejoins_when_raft_join_names_a_member()
    {
        await using Shard shard = await Shard.StartAsync();
        await using var writers = new Writers(shard.Nodes);
        await writers.GoOnAsync();
        await shard.First.Process.KillAsync();
        Directory.Delete(shard.First.Folder, recursive: true);

        await using var rejoining = new Node("node1 again", shard.First.Folder, shard.Nodes[1].Api)
        {
            From = shard.Folder.Path,
            Port = shard.First.Port,
            RaftPort = shard.First.RaftPort,
        };
        shard.Add(rejoining);
        await rejoining.StartReadyAsync();
        await shard.VotersAsync(3);

        await writers.StopAsync();
        await writers.ReplicasAgreeAsync([rejoining, shard.Nodes[1], shard.Nodes[2]]);
    }

    /// <summary>
    /// The copy lacks entries that this member had acknowledged. If it voted, these could be lost. Only the leader that got the
    /// acknowledgements knows this, so there must be no election.
    /// </summary>
    [Fact]
    public async Task A_node_with_a_folder_restored_from_an_old_copy_rejoins_empty_and_keeps_the_copy()
    {
        await using Shard shard = await Shard.StartAsync(3, Shard.Steady);
        await using var writers = new Writers(shard.Nodes);
        Node restored = shard.Nodes[2];
        await writers.GoOnAsync();
        await restored.StopAsync();
        TestFolder.Copy(restored.Folder, shard.Folder["copy"]);
        await restored.StartReadyAsync();
        await shard.WriteAsync(shard.First, "since-the-copy", "1");
        await restored.HasAsync("since-the-copy", "1");
        await writers.GoOnAsync();
        await restored.StopAsync();
        Directory.Delete(restored.Folder, recursive: true);
        Directory.Move(shard.Folder["copy"], restored.Folder);

        await restored.StartReadyAsync();
        await shard.VotersAsync(3);
        await writers.GoOnAsync();
        await Wait.UntilAsync("it says that it keeps its old data", () =>
            restored.Process.Log.Contains($"keeps its old data in {restored.Folder}"));

        await writers.VerifyAsync(shard);
    }

    /// <summary>A member without a log has forgotten its votes and acknowledgements, so it must not vote.</summary>
    [Fact]
    public async Task A_member_without_its_log_stops_with_exit_code_65_and_says_what_is_missing()
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        await shard.First.StopAsync();
        string log = Assert.Single(Directory.GetDirectories(shard.First.Folder, "log", SearchOption.AllDirectories));
        Directory.Delete(log, recursive: true);

        shard.First.Start();

        Assert.Equal(65, await shard.First.Process.ExitAsync());
        Assert.Contains("its log is missing", Assert.Single(shard.First.Process.Errors.Lines, line => line.StartsWith("gache:", StringComparison.Ordinal)), StringComparison.Ordinal);
    }
}
