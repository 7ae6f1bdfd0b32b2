using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Shards;

/// <summary>Follows docs/recovery.md after the loss of all disks, with a password, an archive and real kills.</summary>
public sealed class InitFromTests
{
    private const string Password = "open-sesame";

    private static readonly Dictionary<string, string> Login = new() { ["GACHE_PASSWORD"] = Password };

    [Fact]
    public async Task One_command_brings_back_keys_users_functions_and_settings_also_after_a_kill_of_the_tool_and_a_node()
    {
        using var folder = new TestFolder();
        await using Node first = NodeOf("first"), second = NodeOf("second");
        Node[] nodes = [first, second];
        foreach (Node node in nodes)
            node.More = ["--raft-join", $"{first.Api},{second.Api}", "--bootstrap", "manual", "--requirepass", Password, .. Shard.Steady];
        foreach (Node node in nodes) node.Start();
        await RunAsync("cluster", "init");
        using (RespClient client = await ConnectAsync("default", Password))
        {
            await client.AskAsync("FUNCTION", "LOAD", "#!lua name=shop\nredis.register_function('seven', function() return 7 end)");
            string[] lines = ["SET order 17", "ACL SETUSER ann on >secret ~order +get", "CONFIG SET slowlog-max-len 77"];
            Assert.Equal(["OK", "OK", "OK"], await client.AskLinesAsync(lines));
        }

        await using (ChildProcess archiver = Start("backup", "--follow", "archive"))
        {
            await Wait.UntilAsync("the archive follows", () => archiver.Log.Contains("following"));
            archiver.Send(UnixSignal.Terminate);
            await archiver.ExitAsync();
        }

        foreach (Node node in nodes) await node.Process.KillAsync();
        foreach (Node node in nodes) Directory.Delete(node.Folder, recursive: true);
        foreach (Node node in nodes) node.Start();

        await using (ChildProcess tool = Start("cluster", "init", "--from", "archive", "--timeout", "2m"))
        {
            await Wait.UntilAsync("the restore has begun", () => tool.Log.Contains("uploading"));
            await Task.WhenAll(tool.KillAsync(), first.Process.KillAsync());
        }

        first.Start();
        bool hadEnded = File.Exists(Path.Combine(first.Folder, "restore.old")); // a busy machine has delayed the kills
        if (!hadEnded) await RunAsync("cluster", "init", "--from", "archive", "--timeout", "2m");

        await second.ReadyAsync();
        using RespClient admin = await ConnectAsync("default", Password), ann = await ConnectAsync("ann", "secret");
        Assert.Equal("\"17\"", await ann.AskLineAsync("GET order"));
        Assert.Equal(":7", await admin.AskLineAsync("FCALL seven 0"));
        Assert.Contains("77", await admin.AskLineAsync("CONFIG GET slowlog-max-len"), StringComparison.Ordinal);

        Node NodeOf(string name) => new(name, folder[name]) { Password = Password };

        ChildProcess Start(params string[] line) => new("tool", ServerBinary.Path, [.. line, "--at", second.Api], folder.Path, Login);

        async Task RunAsync(params string[] line)
        {
            await using ChildProcess tool = Start(line);
            Assert.True(await tool.ExitAsync() == 0, tool.Log.ToString());
        }

        async Task<RespClient> ConnectAsync(string user, string password)
        {
            RespClient client = await RespClient.OpenAsync(first.Port);
            await Wait.UntilAsync($"{user} may log in", async () => await client.AskAsync("AUTH", user, password) == "OK");
            return client;
        }
    }
}
