using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>
/// Checks that a start that cannot succeed gives the reason in one line and has its own exit code, and that unusual surroundings do not
/// prevent a start that can succeed.
/// </summary>
public sealed class StartTests : IDisposable
{
    private readonly TestFolder folder = new();

    [Theory]
    [InlineData(64, "--no-such-option", "--no-such-option")]
    [InlineData(64, "-p", "-p", "eighty")]
    [InlineData(64, "-p", "-p", "70000")]
    [InlineData(64, "--max-value", "--max-value", "15MiB")]
    [InlineData(64, "--cluster-slot", "--cluster-slot", "5000-0")]
    [InlineData(64, "--cluster-slot", "--cluster-slot", "0-16384")]
    [InlineData(64, "--cluster-members", "--cluster-members", "nowhere")]
    [InlineData(64, "--raft-addr", "--raft-addr", "nowhere")]
    [InlineData(64, "GACHE_PROT", "environment GACHE_PROT=1")]
    [InlineData(73, "/dev/null", "--raft-dir", "/dev/null/x")]
    public async Task Impossible_options_are_refused_with_their_names(int code, string named, params string[] arguments)
    {
        Dictionary<string, string> environment = [];
        if (arguments[0].Split(' ') is ["environment", var setting])
        {
            environment[setting.Split('=')[0]] = setting.Split('=')[1];
            arguments = [];
        }

        await using var process = new ChildProcess("gache", ServerBinary.Path, arguments, folder.Path, environment);

        Assert.Equal(code, await process.ExitAsync());
        Assert.Contains(named, Assert.Single(process.Errors.Lines), StringComparison.Ordinal);
        Assert.Empty(process.Output.Lines);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_port_in_use_is_named(bool isRaft)
    {
        using var holder = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        int port = Ports.Free();
        holder.Bind(new IPEndPoint(IPAddress.Loopback, port));
        holder.Listen();
        await using Node node = isRaft
            ? new Node("node", folder["node"]) { From = folder.Path, RaftPort = port }
            : new Node("node", folder["node"]) { From = folder.Path, Port = port };

        node.Start();

        Assert.Equal(69, await node.Process.ExitAsync());
        Assert.Contains(port.ToString(CultureInfo.InvariantCulture), Assert.Single(node.Process.Errors.Lines), StringComparison.Ordinal);
    }

    /// <summary>The answer tells a user who typed the wrong port which port that is.</summary>
    [Theory]
    [InlineData(true, "raft port")]
    [InlineData(false, "cluster port")]
    public async Task A_client_that_asks_a_port_between_nodes_is_told_where_the_API_is(bool isRaft, string port)
    {
        using var folder = new TestFolder();
        int clusterPort = Ports.Free();
        await using var node = new Node("node", folder["node"], null, "--cluster-port", $"{clusterPort}") { From = folder.Path };
        await node.StartReadyAsync();
        using var http = new HttpClient();
        using HttpResponseMessage answer = await http.GetAsync(new Uri($"http://127.0.0.1:{(isRaft ? node.RaftPort : clusterPort)}/key/a"), TestContext.Current.CancellationToken);
        Assert.Equal(421, (int)answer.StatusCode);
        Assert.Equal("utf-8", answer.Content.Headers.ContentType?.CharSet);
        Assert.Contains(port, await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken), StringComparison.Ordinal);
    }

    /// <summary>A shell usually allows 1,024 open files. With that many clients the log could not open its next file, and the node ended.</summary>
    [Fact]
    public async Task A_node_takes_more_clients_than_the_shell_that_started_it_allows_files()
    {
        await using var node = new Node("node", folder["node"]) { From = folder.Path };
        node.Start("/bin/sh", "-c", "ulimit -Sn 200; exec \"$0\" \"$@\"");
        await node.ReadyAsync();
        var clients = new List<Socket>();
        try
        {
            for (int i = 0; i < 300; i++)
            {
                var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                clients.Add(client);
                await client.ConnectAsync(IPAddress.Loopback, node.Port, TestContext.Current.CancellationToken);
            }

            Assert.Equal(200, (await node.Client.SendAsync(HttpMethod.Post, node.Key("a"), "1"u8.ToArray())).Status);
        }
        finally
        {
            foreach (Socket client in clients) client.Dispose();
        }
    }

    public void Dispose() => folder.Dispose();
}
