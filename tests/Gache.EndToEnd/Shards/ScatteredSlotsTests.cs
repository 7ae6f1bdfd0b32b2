using System.Globalization;
using System.Text;
using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Shards;

/// <summary>
/// P6, P9 for two shards whose slots are scattered. Also counts what requests on many keys cost there; it does not measure time.
/// </summary>
public sealed class ScatteredSlotsTests
{
    private const int Keys = 400;
    private const int SlotsOfRange = 128;

    [Fact]
    public async Task Scans_deletions_and_watches_take_as_few_steps_as_with_whole_ranges()
    {
        using var folder = new TestFolder();
        int port = Ports.Free();
        await using Node even = Of("node1", folder, port, 0);
        await using Node odd = Of("node2", folder, Ports.Free(), 1, "--cluster-members", ShardedCluster.Local(port));
        Node[] both = [even, odd];
        foreach (Node node in both) node.Start();
        foreach (Node node in both) await node.ReadyAsync(TimeSpan.FromSeconds(60), "?scope=cluster");

        await using var watching = new Watching([odd], "prefix=user");
        await watching.StandsAsync();
        byte[] lines = Encoding.UTF8.GetBytes(string.Join('\n', Enumerable.Range(0, Keys).Select(i => $$"""{"op":"set","key":"user:{{i}}","value":"{{i}}","idempotency_key":"fill"}"""))); // so a repeat changes nothing
        await Wait.UntilAsync("all keys are written", async () =>
            (await even.Client.SendAsync(HttpMethod.Post, $"{even.Url}/batch", lines)).Text.Split('\n').Count(line => line.Contains("\"status\":201", StringComparison.Ordinal)) == Keys);
        await Wait.UntilAsync("all changes are reported", () => Task.FromResult(watching.Changes.Count() == Keys));
        Assert.Equal(Keys, watching.Changes.Select(change => change.Key).Distinct().Count());

        // Metrics may be 200 ms old. Once they have all keys, they also have the entries that wrote them.
        await Wait.UntilAsync("the metrics have all keys", async () => await SumAsync(both, "gache_store_keys") == Keys);
        foreach (Node node in both)
        {
            foreach (string how in (string[])["&limit=100", "&limit=90&values=true"])
            {
                await Wait.UntilAsync("a listing takes few pages", async () => // each ends early if a shard does not answer
                {
                    (int pages, List<JsonElement> keys) = await ListAsync(node, $"prefix=user{how}");
                    Assert.Equal(Enumerable.Range(0, Keys).Select(i => $"user:{i}").Order(), keys.Select(key => key.GetProperty("key").GetString()!).Order());
                    return how.Contains("values", StringComparison.Ordinal) || pages <= 6; // out of 128 ranges
                });
            }

            foreach (string how in (string[])["", "&values=true"]) Assert.Equal((1, 0), Count(await ListAsync(node, $"prefix=none{how}")));
            long before = await EntriesAsync(both);
            Assert.Equal("""{"deleted":0}""" + "\n", (await Wait.ForAnswerAsync(() => node.Client.SendAsync(HttpMethod.Delete, $"{node.Url}/keys?prefix=none"))).Text);
            Assert.InRange(await EntriesAsync(both) - before, 0, 5); // the entries that time itself causes
        }

        int? deleted = await WholePrefix.RunAsync(odd, "user");
        Assert.True(deleted is null or Keys, $"{deleted} keys");
        await Wait.UntilAsync("all deletions are reported", () => Task.FromResult(watching.Changes.Count() == 2 * Keys));
    }

    private static (int, int) Count((int Pages, List<JsonElement> Keys) listed) => (listed.Pages, listed.Keys.Count);

    private static async Task<(int Pages, List<JsonElement> Keys)> ListAsync(Node node, string query)
    {
        (int pages, var keys, string next) = (0, new List<JsonElement>(), "");
        do
        {
            Answer answer = await Wait.ForAnswerAsync(() => node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/keys?{query}{next}"));
            Assert.True(answer.Status == 200, answer.Text);
            keys.AddRange(answer.Json.GetProperty("keys").EnumerateArray());
            next = answer.Json.TryGetProperty("cursor", out JsonElement cursor) ? $"&cursor={cursor.GetString()}" : "";
            pages++;
        }
        while (next.Length > 0);

        return (pages, keys);
    }

    private static Task<long> EntriesAsync(Node[] nodes) => SumAsync(nodes, "gache_raft_commit_index");

    private static async Task<long> SumAsync(Node[] nodes, string metric)
    {
        long sum = 0;
        foreach (Node node in nodes)
        {
            string metrics = (await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/metrics")).Text;
            string line = metrics.Split('\n').First(one => one.Split(' ', '{')[0] == metric);
            sum += long.Parse(line[(line.IndexOf('}', StringComparison.Ordinal) + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries)[^1], CultureInfo.InvariantCulture);
        }

        return sum;
    }

    private static Node Of(string name, TestFolder folder, int clusterPort, int remainder, params string[] more)
    {
        IEnumerable<string> ranges = Enumerable.Range(0, 16_384 / SlotsOfRange).Where(range => range % 2 == remainder)
            .Select(range => string.Create(CultureInfo.InvariantCulture, $"{range * SlotsOfRange}-{((range + 1) * SlotsOfRange) - 1}"));
        return new Node(name, folder[name], null, ["--cluster-port", clusterPort.ToString(CultureInfo.InvariantCulture), "--cluster-slot", string.Join(',', ranges), .. more])
        {
            HasRaft = false, From = folder.Path,
        };
    }
}
