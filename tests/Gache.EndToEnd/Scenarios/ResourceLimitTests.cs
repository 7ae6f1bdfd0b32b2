using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>P10: when open files are limited, the node refuses clients before it fails itself.</summary>
public sealed class ResourceLimitTests
{
    private const int OpenFiles = 512; // if the server is not a native executable, its libraries take about 170 of them
    private const int Unavailable = 69;

    [Fact]
    public async Task Too_many_idle_clients_take_no_files_from_the_log_and_others_get_an_answer()
    {
        using var folder = new TestFolder();
        await using var node = new Node("node", folder["data"]) { HasRaft = false };
        node.Start(After($"ulimit -n {OpenFiles}"));
        await node.ReadyAsync();
        using (await IdleClients.ConnectAsync(node.Port))
        {
            using var late = new Client();
            await Wait.UntilAsync("a further client is refused", async () => (await late.SendAsync(HttpMethod.Get, node.Key("a"))).Code == "not-serving");
            await Wait.UntilAsync("a health check is answered", async () => (await late.SendAsync(HttpMethod.Get, $"{node.Url}/livez")).Status == 200);

            // node.Client connected earlier. This much data needs new segments and a snapshot.
            byte[] value = new byte[1 << 20];
            for (int n = 0; !node.Process.Log.Contains("snapshot at index"); n++)
            {
                Answer answer = await node.Client.SendAsync(HttpMethod.Post, node.Key($"k{n % 10}"), value);
                Assert.True(answer.Status == 200, $"write {n}: {answer}\n{node.Process.Log}");
            }

            Assert.Single(node.Process.Log.Lines, line => line.Contains("Its limit of open files is", StringComparison.Ordinal));
        }

        using var next = new Client();
        await Wait.UntilAsync("a client is served once others have gone", async () => (await next.SendAsync(HttpMethod.Get, node.Key("k1"))).Status == 200);
    }

    [Fact]
    public async Task Three_nodes_that_are_full_of_idle_clients_elect_a_leader_and_take_a_member_back()
    {
        await using Shard shard = await Shard.StartAsync();
        foreach (Node node in shard.Nodes)
        {
            await using var limit = new ChildProcess("prlimit", "prlimit", [$"--nofile={OpenFiles}:{OpenFiles}", "--pid", node.Process.Id.ToString(CultureInfo.InvariantCulture)], folder: "/");
            Assert.Equal(0, await limit.ExitAsync());
            await shard.ReadAsync(node, "a"); // opens this client's connections to each node
        }

        Node leader = await shard.LeaderAsync();
        List<IdleClients> crowds = [];
        try
        {
            foreach (Node node in shard.Nodes) crowds.Add(await IdleClients.ConnectAsync(node.Port));
            foreach (Node node in shard.Nodes)
            {
                using var late = new Client();
                await Wait.UntilAsync($"{node.Name} is full", async () => (await late.SendAsync(HttpMethod.Get, node.Key("a"))).Code == "not-serving");
            }

            await leader.Process.KillAsync();
            await shard.WriteAsync(shard.Running.First(), "after", "the election");
            leader.Start();
            await leader.ReadyAsync();
            await shard.VotersAsync(3);
            await shard.WriteAsync(shard.Running.First(), "after", "the return");
        }
        finally
        {
            foreach (IdleClients crowd in crowds) crowd.Dispose();
        }
    }

    [Fact]
    public async Task A_node_with_too_few_open_files_names_the_limit_to_raise()
    {
        using var folder = new TestFolder();
        await using var node = new Node("node", folder["data"]) { HasRaft = false };
        node.Start(After("ulimit -n 40"));

        Assert.Equal(Unavailable, await node.Process.ExitAsync());
        string last = node.Process.Errors.Lines[^1];
        Assert.Contains("the limit of open files is 40", last, StringComparison.Ordinal);
        Assert.Contains("ulimit -n", last, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_may_write_only_small_files_names_the_limit_to_raise()
    {
        using var folder = new TestFolder();
        await using var node = new Node("node", folder["data"]) { HasRaft = false };
        node.Start(After("export DOTNET_EnableWriteXorExecute=0; ulimit -f 1000")); // otherwise a runtime with a JIT compiler needs a large file itself

        Assert.Equal(Unavailable, await node.Process.ExitAsync());
        Assert.Contains("ulimit -f", node.Process.Errors.Lines[^1], StringComparison.Ordinal);
    }

    private static string[] After(string command) => ["sh", "-c", $"{command}; exec \"$0\" \"$@\""];

    /// <summary>More idle connections than a node can accept.</summary>
    private sealed class IdleClients : IDisposable
    {
        private const int Count = 600;

        private readonly List<Socket> sockets = [];

        public static async Task<IdleClients> ConnectAsync(int port)
        {
            var clients = new IdleClients();
            for (int n = 0; n < Count; n++)
            {
                var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                clients.sockets.Add(socket);
                try
                {
                    await socket.ConnectAsync(new IPEndPoint(IPAddress.Loopback, port), TestContext.Current.CancellationToken);
                }
                catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionReset)
                {
                    // The node was full and closed the connection.
                }
            }

            return clients;
        }

        public void Dispose()
        {
            foreach (Socket socket in sockets) socket.Dispose();
        }
    }
}
