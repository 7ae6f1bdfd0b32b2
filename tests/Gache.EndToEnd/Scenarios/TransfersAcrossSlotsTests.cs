using System.Globalization;
using System.Text;
using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Checks that transfers between keys of random slots keep their sum in every read and in every backup (P9, P11).</summary>
public sealed class TransfersAcrossSlotsTests
{
    private const int Accounts = 100, Clients = 3;
    private static readonly TimeSpan LongWait = TimeSpan.FromMinutes(2);

    private int transfers;

    [Fact]
    public async Task The_sum_holds_in_one_shard_while_its_leaders_are_killed()
    {
        await using Shard shard = await Shard.StartAsync();
        await using Load load = Transfer(shard.Nodes);
        for (int kill = 0; kill < 2; kill++)
        {
            await GoOnAsync();
            Node leader = await shard.LeaderAsync();
            Task backup = AssertBackupAsync(shard.Folder, shard.Nodes.First(node => node != leader), $"backup{kill}");
            await leader.Process.KillAsync();
            await GoOnAsync();
            Assert.Equal(0, await ReadSumAsync(shard.Client, shard.Nodes));
            await backup;
            await leader.StartReadyAsync();
        }
    }

    /// <summary>Transfers are refused while their keys are in different shards. Moves bring other keys together.</summary>
    [Fact]
    public async Task The_sum_holds_in_backups_of_three_shards_while_slots_move_and_a_node_is_killed()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        await using Load load = Transfer(cluster.Nodes);
        await using var mover = new Mover(cluster, slotsAtOnce: 1_000);
        for (int round = 0; round < 2; round++)
        {
            int moved = mover.Slots;
            await Wait.UntilAsync("slots are on their way", () => Task.FromResult(mover.Slots > moved), LongWait);
            await GoOnAsync();
            Task backup = AssertBackupAsync(cluster.Folder, cluster.Nodes[0], $"backup{round}");
            if (round == 1)
            {
                await cluster.Nodes[2].Process.KillAsync();
                await cluster.Nodes[2].StartReadyAsync();
            }

            await backup;
        }
    }

    private Load Transfer(IReadOnlyList<Node> nodes)
    {
        var stop = new CancellationTokenSource();
        return new Load(stop, Task.WhenAll(Enumerable.Range(0, Clients).Select(n => Task.Run(() => TransferAsync(nodes, n, stop.Token)))));
    }

    private async Task TransferAsync(IReadOnlyList<Node> nodes, int number, CancellationToken stop)
    {
        var random = new Random(number);
        using var client = new Client();
        for (int n = 0; !stop.IsCancellationRequested; n++)
        {
            int amount = random.Next(1, 1_000);
            byte[] body = Then([Add(random.Next(Accounts), -amount), Add(random.Next(Accounts), amount)]);
            string url = $"{nodes[random.Next(nodes.Count)].Url}/txn";
            Answer answer = await client.FollowAsync(HttpMethod.Post, url, body, ("Idempotency-Key", $"{number}-{n}"));
            if (answer.Status == 200) Interlocked.Increment(ref transfers);
            if (answer.Status == 400) Assert.Equal("txn-cross-slot", answer.Code);
            if (answer.Status != 200) await Task.Delay(20, CancellationToken.None); // a refusal comes at once
        }

        static string Add(int account, int amount) => $$"""{"op":"add","key":"account{{account}}","value":{{amount}}}""";
    }

    private Task GoOnAsync()
    {
        int wanted = Volatile.Read(ref transfers) + 50;
        return Wait.UntilAsync("transfers go on", () => Task.FromResult(Volatile.Read(ref transfers) >= wanted), LongWait);
    }

    private static byte[] Then(IEnumerable<string> operations) =>
        Encoding.UTF8.GetBytes($$"""{"then":[{{string.Join(',', operations)}}]}""");

    private static async Task<long> ReadSumAsync(Client client, IReadOnlyList<Node> nodes)
    {
        byte[] body = Then(Enumerable.Range(0, Accounts).Select(account => $$"""{"op":"get","key":"account{{account}}"}"""));
        Answer answer = await Wait.ForAsync("the accounts are read", async () =>
        {
            Answer tried = await client.FollowAsync(HttpMethod.Post, $"{nodes[Random.Shared.Next(nodes.Count)].Url}/txn", body);
            return tried.Status == 200 ? tried : null;
        }, LongWait);
        long[] balances = [.. answer.Json.GetProperty("results").EnumerateArray().Select(result =>
            result.TryGetProperty("value", out JsonElement value) ? long.Parse(value.GetString()!, CultureInfo.InvariantCulture) : 0)];
        Assert.Contains(balances, balance => balance != 0);
        return balances.Sum();
    }

    private static async Task AssertBackupAsync(TestFolder folder, Node at, string name)
    {
        await RunAsync(folder, "backup", folder[$"{name}.gache"], "--at", at.Api);
        await RunAsync(folder, "restore", folder[$"{name}.gache"], "--raft-dir", folder[name]);
        await using var restored = new Node(name, folder[name]) { HasRaft = false, From = folder.Path };
        await restored.StartReadyAsync();
        Assert.Equal(0, await ReadSumAsync(restored.Client, [restored]));
    }

    private static async Task RunAsync(TestFolder folder, params string[] arguments)
    {
        await using var process = new ChildProcess(arguments[0], ServerBinary.Path, arguments, folder.Path);
        Assert.True(await process.ExitAsync(LongWait) == 0, process.Log.ToString());
        Assert.DoesNotMatch("warning(?!: the backup has 3 shards)", process.Log.ToString()); // one node gets all keys on purpose
    }

    /// <summary>The clients that transfer until this is disposed.</summary>
    private sealed class Load(CancellationTokenSource stop, Task clients) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync()
        {
            await stop.CancelAsync();
            await clients;
            stop.Dispose();
        }
    }
}
