using System.Diagnostics;
using System.Globalization;
using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>No request ends a node of 128 MiB, and none holds its shard for long (P10).</summary>
/// <remarks><c>GACHE_LARGE_ROUNDS</c> makes the run longer. The output names the seed of each request.</remarks>
public sealed class LargeRequestsTests
{
    private const int Clients = 3;
    private const int RequestsOfClient = 12;
    private const string Heap = "DOTNET_GCHeapHardLimit=6000000"; // 96 MiB in hexadecimal: what the runtime takes of 128 MiB

    private static readonly int Rounds =
        int.TryParse(Environment.GetEnvironmentVariable("GACHE_LARGE_ROUNDS"), CultureInfo.InvariantCulture, out int rounds) ? rounds
        : Thorough.IsOn ? 4 : 1;

    private static readonly TimeSpan ElectionTimeout = TimeSpan.FromSeconds(1.5);

    /// <summary>A stop and its rest take three seconds. The other clients' commands may run before it, and a pipeline has three.</summary>
    private static readonly TimeSpan Bound = TimeSpan.FromSeconds((3 * Clients * 3) + 10);

    private static readonly string[] Faults = ["OutOfMemory", "\"level\":\"error\"", "\"level\":\"fatal\""];

    [Fact]
    public async Task A_transaction_compiles_each_script_once_although_the_cache_cannot_hold_them()
    {
        await using var shard = Shard.NotStarted(1, "--request-timeout", "60s");
        shard.First.Start("env", Heap);
        await shard.First.ReadyAsync();
        using RespClient client = await RespClient.OpenAsync(shard.First.Port);
        string body = string.Concat(Enumerable.Repeat("a=a+a ", 3_000));
        List<string> hashes = [];
        for (int i = 0; i < 30; i++) hashes.Add((await client.AskAsync("SCRIPT", "LOAD", $"do return {i} end local a=1 {body}")).Trim('"'));

        int[] calls = [.. Enumerable.Range(0, 2_000).Select(static call => call % 30)];
        await client.AskLinesAsync(["MULTI", .. calls.Select(script => $"EVALSHA {hashes[script]} 0")]);
        Assert.Equal($"[:{string.Join(" :", calls)}]", await client.AskAsync("EXEC"));
    }

    [Fact]
    public async Task Concurrent_transactions_with_many_scripts_do_not_exhaust_the_heap()
    {
        await using var shard = Shard.NotStarted(1, "--request-timeout", "60s");
        shard.First.Start("env", Heap);
        await shard.First.ReadyAsync();
        using RespClient loader = await RespClient.OpenAsync(shard.First.Port);
        string body = string.Concat(Enumerable.Repeat("a=a+a ", 660));
        List<string> calls = [];
        for (int i = 0; i < 600; i++)
            calls.Add($"EVALSHA {(await loader.AskAsync("SCRIPT", "LOAD", $"do return {i} end local a=1 {body}")).Trim('"')} 0");

        RespClient[] clients = await Task.WhenAll(Enumerable.Range(0, 96).Select(_ => RespClient.OpenAsync(shard.First.Port)));
        try
        {
            var random = new Random(1);
            foreach (RespClient client in clients) await client.AskLinesAsync(["MULTI", .. random.GetItems<string>([.. calls], 150)]);
            string[] replies = await Task.WhenAll(clients.Select(static client => client.AskAsync("EXEC")));
            Assert.All(replies, static reply => Assert.Matches(@"^(\[:\d|-TRYAGAIN)", reply));
        }
        finally
        {
            foreach (RespClient client in clients) client.Dispose();
        }

        // The refused transactions have returned their memory.
        await loader.AskLinesAsync(["MULTI", .. calls[..60]]);
        Assert.Equal($"[:{string.Join(" :", Enumerable.Range(0, 60))}]", await loader.AskAsync("EXEC"));
        Assert.DoesNotContain(Faults, shard.First.Process.Log.Contains);
    }

    [Fact(DisableParallelization = true)] // beside other tests, a collection of garbage may stop a leader for seconds
    public Task Random_large_commands_scripts_and_transactions_end_no_node_and_cause_no_election() =>
        StallMeter.RoundWithDiskAsync(ElectionTimeout, static async () =>
    {
        await using var shard = Shard.NotStarted(
            3, "--election-timeout", $"{ElectionTimeout.TotalMilliseconds}ms", "--max-command-time", "500ms");
        foreach (Node node in shard.Nodes)
        {
            node.Start("env", Heap);
            await node.ReadyAsync();
        }

        await shard.VotersAsync(3);
        string term = await shard.TermAsync();
        for (int round = 0; round < Rounds; round++)
        {
            await FillAsync(shard);
            await Task.WhenAll(shard.Nodes.Select((node, client) => SendAsync(shard, node, seed: (round * Clients) + client)));
        }

        await shard.WriteAsync(shard.First, "last", "1");
        foreach (Node node in shard.Nodes) await node.HasAsync("last", "1");
        Assert.All(shard.Nodes, static node => Assert.DoesNotContain(Faults, node.Process.Log.Contains));
        TimeLimitException.ThrowIf(term != await shard.TermAsync(), "the leader was silent for an election timeout");
    });

    [Fact]
    public async Task A_script_gets_a_fifth_of_a_small_heap_in_one_piece_each_time()
    {
        await using var shard = Shard.NotStarted(1, "--max-command-time", "60s");
        shard.First.Start("env", Heap);
        await shard.First.ReadyAsync();
        using RespClient client = await RespClient.OpenAsync(shard.First.Port);
        var random = new Random(1);
        for (int round = 0; round < (Thorough.IsOn ? 100 : 25); round++)
        {
            for (int key = random.Next(12); key > 0; key--) await client.AskAsync("SET", $"k{key}", new string('x', random.Next(1 << 20)));
            Assert.Equal(":20000000", await client.AskAsync("EVAL", "return #string.rep('x', 20000000)", "0"));
        }

        Assert.DoesNotContain(Faults, shard.First.Process.Log.Contains);
    }

    private static async Task FillAsync(Shard shard)
    {
        using RespClient client = await RespClient.OpenAsync((await shard.LeaderAsync()).Port);
        await Wait.UntilAsync("the keys are filled", async () =>
        {
            string[][] commands = [.. LargeRequests.Fillings()];
            await client.SendAllAsync([.. commands.Select(RespClient.Encode)]);
            int refused = 0;
            foreach (string[] _ in commands) refused += (await client.ReadAsync())[0] == '-' ? 1 : 0;
            return refused == 0; // the memory of deleted keys comes back a little later
        });
    }

    /// <summary>Sends requests, each on a connection of its own. Any reply will do, but the node must come to an end with it.</summary>
    private static async Task SendAsync(Shard shard, Node node, int seed)
    {
        var requests = new LargeRequests(new Random(seed));
        for (int i = 0; i < RequestsOfClient; i++)
        {
            (string description, byte[] bytes) = requests.Next();
            long began = Stopwatch.GetTimestamp();
            using RespClient client = await RespClient.OpenAsync(node.Port);
            client.Patience = Bound;
            Task<bool> closing = client.SkipUntilClosedAsync();
            await client.TrySendLastAsync(bytes);
            bool isClosed = await closing;
            TestContext.Current.TestOutputHelper?.WriteLine(
                $"seed {seed}, {Stopwatch.GetElapsedTime(began).TotalMilliseconds:0} ms at {node.Name}: {description}");
            Assert.All(shard.Nodes, one => Assert.True(one.IsRunning, $"{one.Name} has ended; the last request was {description}"));
            Assert.True(isClosed, $"{node.Name} stands still: {description}");
        }
    }
}
