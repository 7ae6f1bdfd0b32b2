using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Checks machines that get new addresses, and copies of machines that run beside the shard.</summary>
public sealed class MovedMembersTests
{
    /// <summary>As after a move to another subnet: no member is at the address that the others know.</summary>
    [Fact]
    public async Task Three_members_that_all_moved_find_each_other_by_their_list_and_continue()
    {
        await using Shard shard = await Shard.StartAsync();
        await shard.WriteAsync(shard.First, "key", "kept");
        string id = await ShardIdAsync(shard.First);
        foreach (Node node in shard.Nodes) Assert.Equal(0, await node.StopAsync());

        int[] ports = [Ports.Free(), Ports.Free(), Ports.Free()];
        string list = string.Join(',', ports.Select(port => $"127.0.0.1:{port}"));
        Node[] moved = [.. shard.Nodes.Zip(ports, (node, port) => new Node($"{node.Name}-moved", node.Folder, list) { Port = port, From = shard.Folder.Path })];
        try
        {
            foreach (Node node in moved) node.Start();
            foreach (Node node in moved) await node.ReadyAsync(TimeSpan.FromSeconds(90));
            foreach (Node node in moved) Assert.Equal((id, "kept"), (await ShardIdAsync(node), await shard.ReadAsync(node, "key")));
            await Wait.UntilAsync("the shard knows the new addresses of all three", async () => (await MembersAsync(moved[0])).SequenceEqual(moved.Select(node => node.Api).Order()));
            await shard.WriteAsync(moved[1], "key", "goes on");
        }
        finally
        {
            foreach (Node node in moved) await node.DisposeAsync();
        }
    }

    /// <summary>As when a restored machine is started beside the shard to look something up.</summary>
    [Fact]
    public async Task A_copy_of_a_member_that_runs_is_refused_and_leaves_the_shard_as_it_was()
    {
        await using Shard shard = await Shard.StartAsync();
        await shard.WriteAsync(shard.First, "key", "old");
        Node original = shard.Nodes[2];
        Assert.Equal(0, await original.StopAsync());
        TestFolder.Copy(original.Folder, shard.Folder["copy"]);
        await original.StartReadyAsync();
        await shard.WriteAsync(shard.First, "key", "new");
        string[] members = await MembersAsync(shard.First);

        await using var copy = new Node("copy", shard.Folder["copy"], shard.First.Api) { From = shard.Folder.Path };
        Assert.Equal(73, await copy.Start().ExitAsync());
        Assert.Contains($"already runs at {original.Api}", copy.Process.Log.ToString(), StringComparison.Ordinal);

        await shard.VotersAsync(3);
        Assert.Equal(members, await MembersAsync(shard.First));
        foreach (Node node in shard.Nodes)
        {
            await node.ReadyAsync();
            Assert.Equal("new", await shard.ReadAsync(node, "key"));
        }
    }

    [Fact]
    public async Task A_copy_of_a_member_that_was_replaced_does_not_join_unasked()
    {
        await using Shard shard = await Shard.StartAsync();
        await shard.WriteAsync(shard.First, "key", "old");
        Node replaced = shard.Nodes[2];
        await replaced.HasAsync("key", "old");
        Assert.Equal(0, await replaced.StopAsync());
        Directory.Move(replaced.Folder, shard.Folder["copy"]);
        await replaced.StartReadyAsync();
        await shard.VotersAsync(3);

        // The copy believes only members that it knows. If the new member leads, the copy just reports what that one says.
        await using var copy = new Node("copy", shard.Folder["copy"]) { From = shard.Folder.Path };
        copy.Start();
        await Wait.UntilAsync("the copy ends, or asks for a person", async () =>
            copy.Process.HasExited || await copy.HasAlarmAsync("unconfirmed-replacement"));
        if (copy.Process.HasExited)
        {
            Assert.Equal(73, await copy.Process.ExitAsync());
            Assert.Contains($"which ran at {replaced.Api} and was replaced", copy.Process.Log.ToString(), StringComparison.Ordinal);
        }

        Assert.DoesNotContain(copy.Api, await MembersAsync(shard.First));
    }

    private static async Task<string> ShardIdAsync(Node node) => (await node.ClusterAsync())!.Value.GetProperty("shard").GetString()!;

    private static async Task<string[]> MembersAsync(Node node) =>
        [.. (await node.ClusterAsync())!.Value.GetProperty("members").EnumerateArray().Select((JsonElement member) => member.GetProperty("apiAddr").GetString()!).Order()];
}
