using System.Globalization;
using System.Text;
using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>An HTTP write at a living follower sees no failover: it gets no error, and is applied once (P11).</summary>
public sealed class HttpFailoverTests
{
    private const string Password = "secret";
    private const int Failovers = 10;
    private const int BatchLines = 20;

    [Fact]
    public Task Forwarded_writes_get_their_results_through_killed_and_paused_leaders() =>
        StallMeter.RoundWithDiskAsync(Shard.LeaderTimeout, async () =>
    {
        // Only the planned failovers may happen. A leader that steps down tells its own clients that the outcome is unknown.
        await using Shard shard = await Shard.StartWithPasswordAsync(
            Password, "--election-timeout", "800ms", "--request-timeout", "60s", "--routing", "proxy");
        long added = 0;
        for (int round = 0; round < Failovers; round++)
        {
            Node leader = await shard.LeaderAsync();
            using var clients = new Counters([.. shard.Nodes.Where(node => node != leader)]);
            await clients.GoOnAsync();
            bool isKilled = round % 2 == 0;
            if (isKilled) await leader.Process.KillAsync();
            else leader.Process.Send(UnixSignal.Stop);
            try
            {
                await clients.GoOnAsync();
            }
            finally
            {
                if (!isKilled) leader.Process.Send(UnixSignal.Continue);
            }

            if (isKilled) await leader.StartReadyAsync();
            await shard.VotersAsync(3);
            long[] sums = await clients.StopAsync();

            // All clients add 1 to one key. So each sum was told to exactly one of them.
            Assert.Equal(Enumerable.Range(1, sums.Length).Select(i => added + i), sums.Order());
            added += sums.Length;
            Assert.Equal($"{added}", (await shard.First.Client.SendAsync(HttpMethod.Get, shard.First.Key("n"))).InTime().Text);
        }
    });

    /// <summary>At each node, one client for each way to write.</summary>
    private sealed class Counters : IDisposable
    {
        private const string Add = """{"op":"add","key":"n","value":1}""";

        private static readonly Func<Client, Node, Task<long[]>>[] Ways =
            [AddToKeyAsync, AddInBatchAsync, AddInTxnAsync, AddUnderLockAsync];

        private readonly Client client = new(Wait.Deadline, token: Password);
        private readonly Task<List<long>>[] running;
        private readonly int[] requests;
        private volatile bool isStopped;

        public Counters(Node[] nodes)
        {
            requests = new int[nodes.Length * Ways.Length];
            running = [.. requests.Select((_, i) => RunAsync(i, nodes[i / Ways.Length], Ways[i % Ways.Length]))];
        }

        /// <summary>Waits until each client has the answer to a request that it has sent after this call.</summary>
        public Task GoOnAsync()
        {
            int[] before = [.. requests];
            return Wait.UntilAsync("all clients go on", async () =>
            {
                foreach (Task failed in running.Where(static one => one.IsFaulted)) await failed;
                return requests.Zip(before).All(static counts => counts.First >= counts.Second + 2);
            });
        }

        /// <summary>Returns all sums that the clients were told.</summary>
        public async Task<long[]> StopAsync()
        {
            isStopped = true;
            return [.. (await Task.WhenAll(running)).SelectMany(static sums => sums)];
        }

        public void Dispose()
        {
            isStopped = true;
            client.Dispose();
        }

        private static async Task<Answer> PostAsync(Client client, string url, string? body, params (string, string)[] headers)
        {
            Answer answer = await client.SendAsync(HttpMethod.Post, url, body is null ? null : Encoding.UTF8.GetBytes(body), headers);
            Assert.True(answer.Status == 200, $"{url}: {answer}");
            return answer;
        }

        private static long SumOf(JsonElement result) =>
            result.TryGetProperty("value", out JsonElement sum) && result.GetProperty("status").GetInt32() == 200
                ? long.Parse(sum.ToString(), CultureInfo.InvariantCulture)
                : throw new InvalidOperationException($"an addition has failed: {result}");

        private static async Task<long[]> AddToKeyAsync(Client client, Node node) =>
            [long.Parse((await PostAsync(client, node.Key("n?add=1"), null)).Text, CultureInfo.InvariantCulture)];

        private static async Task<long[]> AddInBatchAsync(Client client, Node node)
        {
            Answer answer = await PostAsync(client, $"{node.Url}/batch", string.Join('\n', Enumerable.Repeat(Add, BatchLines)));
            return [.. answer.Text.TrimEnd().Split('\n').Select(static line => SumOf(JsonElement.Parse(line)))];
        }

        private static async Task<long[]> AddInTxnAsync(Client client, Node node) =>
            [SumOf((await PostAsync(client, $"{node.Url}/txn", $$"""{"then":[{{Add}}]}""")).Json.GetProperty("results")[0])];

        /// <summary>The clients at both nodes want one lock, so one of them mostly waits at the leader.</summary>
        private static async Task<long[]> AddUnderLockAsync(Client client, Node node)
        {
            Answer held = await PostAsync(client, node.Key("lock?wait=1m"), node.Name, ("If-None-Match", "*"));
            long[] sums = await AddToKeyAsync(client, node);
            Answer released = await client.SendAsync(HttpMethod.Delete, node.Key("lock"), null, ("If-Match", held.ETag!));
            Assert.True(released.Status == 204, $"{released}");
            return sums;
        }

        private async Task<List<long>> RunAsync(int number, Node node, Func<Client, Node, Task<long[]>> add)
        {
            List<long> sums = [];
            for (; !isStopped; Interlocked.Increment(ref requests[number])) sums.AddRange(await add(client, node));
            return sums;
        }
    }
}
