using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Checks a node under a service manager: <c>deploy/systemd</c> and sd_notify(3).</summary>
public sealed class ServiceManagerTests
{
    private const int Usage = 64;
    private const int FolderNotUsable = 73;

    /// <summary>Runs the command of the unit. Only the paths of the program and of the folder are changed.</summary>
    [Fact]
    public async Task The_command_of_the_unit_reports_when_it_serves_its_status_and_its_stop()
    {
        using var folder = new TestFolder();
        using var manager = new NotifyListener(folder["notify"]);
        string[] command = UnitCommand(folder["data"]);
        int port = Ports.Free();
        using var client = new Client();
        await using var node = new ChildProcess("gache.service", command[0], command[1..], folder.Path, Environment(manager, port));
        string url = string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{port}");

        await Wait.UntilAsync("it says that it serves", () => Task.FromResult(manager.WasTold("READY=1")));
        Assert.Equal(200, (await client.SendAsync(HttpMethod.Get, $"{url}/livez")).Status); // no retry is needed: READY=1 means that the port is open
        await Wait.UntilAsync("its status is the text of /readyz", () => Task.FromResult(manager.Status == "ready"));
        Assert.Equal("ready\n", (await client.SendAsync(HttpMethod.Get, $"{url}/readyz")).Text);
        Assert.Equal(200, (await client.SendAsync(HttpMethod.Post, $"{url}/key/a", "v"u8.ToArray())).Status);
        Assert.False(manager.WasTold("STOPPING=1"), string.Join('\n', manager.Told));

        node.Send(UnixSignal.Terminate);
        Assert.Equal(0, await node.ExitAsync());
        await Wait.UntilAsync("it said that it stops", () => Task.FromResult(manager.WasTold("STOPPING=1")));
        Assert.StartsWith("EXTEND_TIMEOUT_USEC=", manager.Told[0], StringComparison.Ordinal);
        Assert.StartsWith("STOPPING=1\n", manager.Told[^1], StringComparison.Ordinal);
        Assert.Equal("SIGTERM: stopping", manager.Status);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_single_node_says_ready_only_when_it_has_loaded_its_data(bool hasRaft)
    {
        using var folder = new TestFolder();
        using var manager = new NotifyListener(folder["notify"]);
        await using var node = new Node("node", folder["data"]) { HasRaft = hasRaft };
        await node.StartReadyAsync();
        byte[] value = new byte[1 << 20];
        for (int n = 0; n < 20; n++) Assert.Equal(200, (await node.Client.SendAsync(HttpMethod.Post, node.Key($"k{n}"), value)).Status);
        await node.Process.KillAsync();

        node.Start("env", $"NOTIFY_SOCKET={manager.Address}");

        Assert.StartsWith("READY=1\nSTATUS=ready", await ReadyNoticeAsync(manager), StringComparison.Ordinal);
    }

    /// <summary>The first node has no <c>--raft-join</c>. Only its data says that it needs the others.</summary>
    [Fact]
    public async Task A_member_says_ready_without_a_majority()
    {
        using var folder = new TestFolder();
        using var manager = new NotifyListener(folder["notify"]);
        await using Shard shard = await Shard.StartAsync();
        foreach (Node node in shard.Nodes) await node.Process.KillAsync();

        shard.Nodes[0].Start("env", $"NOTIFY_SOCKET={manager.Address}");

        Assert.DoesNotContain("STATUS=ready", await ReadyNoticeAsync(manager), StringComparison.Ordinal);
    }

    /// <summary>Two of three nodes stop. The third reports the change by itself.</summary>
    [Fact]
    public async Task A_lost_majority_is_also_reported_at_an_abstract_socket()
    {
        using var manager = new NotifyListener($"@gache-e2e-{Guid.NewGuid():n}");
        await using Shard shard = await Shard.StartAsync();
        await using Node watched = shard.Another("watched");
        watched.Start("env", $"NOTIFY_SOCKET={manager.Address}");
        await Wait.UntilAsync("it reports that it is ready", () => Task.FromResult(manager.Status == "ready"));
        await shard.VotersAsync(4);

        foreach (Node node in shard.Nodes) await node.Process.KillAsync();

        await Wait.UntilAsync("it reports that there is no leader", () => Task.FromResult(manager.Status?.StartsWith("no leader", StringComparison.Ordinal) == true));
        Assert.Single(manager.Told, notice => notice.StartsWith("READY=1\n", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_node_that_may_not_start_never_says_ready()
    {
        using var folder = new TestFolder();
        using var manager = new NotifyListener(folder["notify"]);
        await File.WriteAllTextAsync(folder["file"], "", TestContext.Current.CancellationToken);

        await using var misled = new ChildProcess("misled", ServerBinary.Path, UnitCommand(folder["file"])[1..], folder.Path, Environment(manager, Ports.Free()));
        Assert.Equal(FolderNotUsable, await misled.ExitAsync());
        await using var misspelt = new ChildProcess("misspelt", ServerBinary.Path, ["--raft-dri", folder["data"]], folder.Path, Environment(manager, Ports.Free()));
        Assert.Equal(Usage, await misspelt.ExitAsync());

        Assert.Empty(manager.Told);
    }

    [Fact]
    public async Task A_missing_service_manager_is_logged_and_the_node_serves()
    {
        using var folder = new TestFolder();
        int port = Ports.Free();
        var environment = new Dictionary<string, string> { ["NOTIFY_SOCKET"] = folder["nobody"], ["GACHE_PORT"] = port.ToString(CultureInfo.InvariantCulture) };
        await using var node = new ChildProcess("alone", ServerBinary.Path, ["--raft-dir", folder["data"]], folder.Path, environment);
        using var client = new Client();

        await Wait.UntilAsync("it is ready", async () => (await client.SendAsync(HttpMethod.Get, string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{port}/readyz"))).Status == 200);
        node.Send(UnixSignal.Terminate);
        Assert.Equal(0, await node.ExitAsync());
        Assert.Contains(folder["nobody"], node.Errors.ToString(), StringComparison.Ordinal);
    }

    private static async Task<string> ReadyNoticeAsync(NotifyListener manager)
    {
        await Wait.UntilAsync("it says that it has started", () => Task.FromResult(manager.WasTold("READY=1")));
        return Assert.Single(manager.Told, static notice => notice.StartsWith("READY=1\n", StringComparison.Ordinal));
    }

    private static string[] UnitCommand(string data)
    {
        const string Key = "ExecStart=";
        string line = Assert.Single(File.ReadLines(Path.Combine(ServerBinary.Root, "deploy/systemd/gache.service")), line => line.StartsWith(Key, StringComparison.Ordinal));
        string[] command = line[Key.Length..].Split(' ');
        Assert.Equal("/usr/bin/gache", command[0]);
        Assert.Contains("/var/lib/gache", command);
        return [ServerBinary.Path, .. command[1..].Select(part => part == "/var/lib/gache" ? data : part)];
    }

    private static Dictionary<string, string> Environment(NotifyListener manager, int port) => new()
    {
        ["NOTIFY_SOCKET"] = manager.Address,
        ["GACHE_PORT"] = port.ToString(CultureInfo.InvariantCulture), // as in /etc/gache/gache.env
    };
}
