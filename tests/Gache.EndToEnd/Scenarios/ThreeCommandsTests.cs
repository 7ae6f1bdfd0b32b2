using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Runs the commands that the manual tells a user to type.</summary>
public sealed class ThreeCommandsTests
{
    /// <summary>The first start builds the server, if the other tests run <c>GACHE_TEST_SERVER</c>.</summary>
    private static readonly TimeSpan FirstStart = TimeSpan.FromMinutes(18);

    [Fact]
    public async Task The_three_commands_of_the_manual_make_a_shard_and_any_node_answers()
    {
        await using Shard shard = await Shard.StartAsync();

        for (int i = 0; i < shard.Nodes.Count; i++)
        {
            await shard.WriteAsync(shard.Nodes[i], $"{i}", "key-value");
            foreach (Node node in shard.Nodes) Assert.Equal("key-value", await shard.ReadAsync(node, $"{i}"));
        }
    }

    [Fact]
    public async Task A_node_that_does_not_lead_redirects_with_the_same_target()
    {
        await using Shard shard = await Shard.StartAsync();
        await shard.RedirectsAsync("/key/a%2Fb//c;d?level=linearizable");
    }

    [ThoroughFact]
    public async Task One_command_and_two_curl_lines_work_from_any_folder_through_a_link()
    {
        _ = ServerBinary.Path; // the script then finds the native program, and makes no quick build
        using var folder = new TestFolder();
        using var client = new Client();
        int port = Ports.Free();
        File.CreateSymbolicLink(folder["start"], Path.Combine(ServerBinary.Root, "gache"));
        await using var node = new ChildProcess("gache", folder["start"], ["-p", $"{port}", "--raft-dir", "./data"], folder.Path);
        string url = $"http://127.0.0.1:{port}";
        await Wait.UntilAsync("it is ready", async () =>
        {
            if (node.HasExited) Assert.Fail($"it ended with {await node.ExitAsync()}:\n{node.Log}");
            return (await client.SendAsync(HttpMethod.Get, $"{url}/readyz")).Status == 200;
        }, FirstStart);

        Answer written = await client.FollowAsync(HttpMethod.Post, $"{url}/key/2", "key2-value"u8.ToArray());
        Answer read = await client.FollowAsync(HttpMethod.Get, $"{url}/key/2");

        Assert.Equal((200, 200, "key2-value"), (written.Status, read.Status, read.Text));
        Assert.True(Directory.Exists(folder["data"]), "the data folder is not in the user's working directory");
        node.Send(UnixSignal.Terminate);
        Assert.Equal(0, await node.ExitAsync());
    }
}
