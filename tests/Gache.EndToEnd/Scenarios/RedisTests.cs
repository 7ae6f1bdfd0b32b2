using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Primitives.Keys;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>
/// Clients of the Redis protocol at real nodes: OK means kept, nothing counts twice, and commands keep their order (P14).
/// </summary>
public sealed class RedisTests
{
    private const int Clients = 12;
    private const string Unknown = "-ERR outcome unknown";

    [Fact]
    public async Task Acknowledged_commands_survive_the_kill_of_a_lone_node()
    {
        await using Shard shard = await Shard.StartAsync(size: 1, "--request-timeout", "30s");
        int written = 0;
        using (RespClient client = await RespClient.OpenAsync(shard.First.Port))
        {
            for (; written < 200; written++) Assert.Equal("OK", await client.AskLineAsync($"SET k{written} v{written}"));
            await shard.First.Process.KillAsync();
        }

        shard.First.Start();
        await shard.First.ReadyAsync();
        using RespClient again = await RespClient.OpenAsync(shard.First.Port);
        for (int i = 0; i < written; i++) Assert.Equal($"\"v{i}\"", await again.AskLineAsync($"GET k{i}"));
        Assert.Equal("v7", await shard.ReadAsync(shard.First, "k7"));
        Assert.Equal(":1", await again.AskLineAsync("EXPIRE k7 1000"));
        await Wait.UntilAsync("INFO counts the key that expires", async () =>
            (await again.AskLineAsync("INFO keyspace")).Contains($"keys={written},expires=1,", StringComparison.Ordinal));
    }

    /// <summary>The clients know nothing of the cluster and repeat nothing. Each adds to a counter of its own at a node that may or may not lead.</summary>
    [Fact]
    public async Task No_addition_is_lost_or_counts_twice_while_the_leader_is_killed()
    {
        await using Shard shard = await Shard.StartAsync();
        Node leader = await shard.LeaderAsync();
        using var stop = new CancellationTokenSource();
        Task<Tally>[] adding = [.. Enumerable.Range(0, Clients).Select(n => AddAsync(shard.Nodes[n % shard.Nodes.Count].Port, $"counter{n}", stop.Token))];
        for (int n = 0; n < Clients; n++) await Wait.UntilAsync("there are additions", async () => long.Parse(await shard.ReadAsync(shard.First, $"counter{n}") ?? "0", CultureInfo.InvariantCulture) > 21);
        await leader.Process.KillAsync();
        Node next = await shard.LeaderAsync();
        int living = shard.Nodes.Index().First(one => one.Item == next).Index; // the client of the dead node has ended
        long before = await CountAsync(living);
        await Wait.UntilAsync("the additions go on", async () => await CountAsync(living) > before);
        await stop.CancelAsync();

        Tally[] tallies = await Task.WhenAll(adding);
        for (int n = 0; n < Clients; n++)
        {
            long value = await CountAsync(n);
            Assert.InRange(value, tallies[n].Done, tallies[n].Done + tallies[n].Unknown);
        }

        Assert.True(tallies.Sum(tally => tally.Done) > Clients * 20);

        async Task<long> CountAsync(int n) => long.Parse((await shard.ReadAsync(next, $"counter{n}"))!, CultureInfo.InvariantCulture);
    }

    /// <summary>Each client is at another node, so two of them are at followers.</summary>
    [Fact, ShortForm]
    public async Task One_order_explains_the_replies_to_pipelines_before_during_and_after_a_failover()
    {
        const int Commands = 600;
        await using Shard shard = await Shard.StartAsync();
        using var history = new RedisHistory(client => RespClient.OpenAsync(shard.Running.ElementAt(client % shard.Running.Count()).Port));
        Assert.Null(await history.FindFaultAsync(Commands));
        Node leader = await shard.LeaderAsync();
        int before = history.Answered;
        Task<string?> during = history.FindFaultAsync(Commands);
        await Wait.UntilAsync("pipelines are under way", () => Task.FromResult(history.Answered > before || during.IsCompleted));
        await leader.Process.KillAsync();
        Assert.Null(await during);
        Assert.Null(await history.FindFaultAsync(Commands));
    }

    [Fact]
    public async Task Any_node_takes_transactions_and_tells_the_topology()
    {
        await using Shard shard = await Shard.StartAsync(3, "--redis-mode", "cluster");
        foreach (Node node in shard.Nodes)
        {
            using RespClient client = await RespClient.OpenAsync(node.Port);
            string[] replies = [];
            await Wait.UntilAsync("no election interrupts the transaction", async () =>
            {
                replies = [await client.AskAsync("WATCH", "{t}a"), await client.AskAsync("MULTI"), await client.AskAsync("SET", "{t}a", node.Name), await client.AskAsync("APPEND", "{t}a", "!"), await client.AskAsync("EXEC")];
                return !replies.Any(reply => reply.StartsWith('-'));
            });
            Assert.Equal(["OK", "OK", "QUEUED", "QUEUED", $"[OK :{node.Name.Length + 1}]"], replies);
            await Wait.UntilAsync($"{node.Name} names every member that answers", async () =>
            {
                string slots = await client.AskLineAsync("CLUSTER SLOTS"); // leaves out a member that was not heard for a moment
                Assert.StartsWith("[[:0 :16383 [\"127.0.0.1\" :", slots, StringComparison.Ordinal);
                return shard.Nodes.All(one => slots.Contains($":{one.Port} ", StringComparison.Ordinal));
            });
            Assert.Equal(3, (await client.AskLineAsync("CLUSTER NODES")).Split('\n', StringSplitOptions.RemoveEmptyEntries).Count(line => line.Contains("127.0.0.1", StringComparison.Ordinal)));
            Assert.Equal(":1", await client.AskLineAsync("WAIT 1 0"));
        }
    }

    [Fact, ShortForm]
    public async Task A_secured_node_asks_for_TLS_and_a_token()
    {
        using var folder = new TestFolder();
        var key = ClusterKey.Create();
        await File.WriteAllTextAsync(folder["key"], key.ToSecretPem(), TestContext.Current.CancellationToken);
        await using var node = new Node("node1", folder["node1"], null, ["--cluster-key", folder["key"]]);
        await node.StartReadyAsync();
        using var owner = new HttpClient(PeerHttp.Secure(new SocketsHttpHandler { UseProxy = false }, () => key));
        using HttpResponseMessage made = await owner.PutAsync($"{node.Url}/access/ann", new StringContent("""{"read":["a"],"write":["a"]}"""), TestContext.Current.CancellationToken);
        Assert.Equal(HttpStatusCode.OK, made.StatusCode);
        using HttpResponseMessage token = await owner.PostAsync($"{node.Url}/access/ann/tokens", null, TestContext.Current.CancellationToken);
        string secret = (await token.Content.ReadFromJsonAsync<JsonElement>(TestContext.Current.CancellationToken)).GetProperty("token").GetString()!;

        using RespClient client = await RespClient.OpenAsync(new IPEndPoint(IPAddress.Loopback, node.Port), async stream =>
        {
#pragma warning disable CA5359 // The test knows whom it talks to.
            var tls = new SslStream(stream, false, static (_, _, _, _) => true);
#pragma warning restore CA5359
            await tls.AuthenticateAsClientAsync("localhost");
            return tls;
        });
        Assert.StartsWith("-NOAUTH", await client.AskLineAsync("GET a"), StringComparison.Ordinal);
        Assert.Equal("OK", await client.AskAsync("AUTH", "ann", secret));
        Assert.Equal("OK", await client.AskLineAsync("SET a 1"));
        Assert.StartsWith("-NOPERM", await client.AskLineAsync("SET b 1"), StringComparison.Ordinal);
    }

    /// <summary>Adds 1 again and again. A client whose connection was lost continues with another one, and does not repeat.</summary>
    private static async Task<Tally> AddAsync(int port, string counter, CancellationToken stop)
    {
        var tally = new Tally();
        RespClient? client = null;
        while (!stop.IsCancellationRequested)
        {
            try
            {
                client ??= await RespClient.OpenAsync(port);
                string reply = await client.AskAsync("INCR", counter);
                if (reply.StartsWith(':')) tally.Done++;
                else if (reply.StartsWith(Unknown, StringComparison.Ordinal)) tally.Unknown++;
                else Assert.Matches("^-(CLUSTERDOWN|TRYAGAIN|LOADING) ", reply);
            }
            catch (Exception lost) when (lost is IOException or System.Net.Sockets.SocketException)
            {
                if (client is null)
                {
                    if (tally.Done > 0) break; // its node is dead
                }
                else
                {
                    tally.Unknown++;
                }

                client?.Dispose();
                client = null;
            }
        }

        client?.Dispose();
        return tally;
    }

    private sealed class Tally
    {
        public long Done { get; set; }

        public long Unknown { get; set; }
    }
}
