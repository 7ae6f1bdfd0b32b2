using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Primitives.Keys;

namespace Gache.EndToEnd.Shards;

/// <summary>Gives nine nodes the cluster's key while clients write in clear text, replaces the key, and takes it away again (P12).</summary>
public sealed class ChangeOverTests : IDisposable
{
    private readonly TestFolder folder = new();
    private readonly ClusterKey old = ClusterKey.Create();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>It restarts 36 nodes, which takes some minutes. The same with three nodes runs always.</summary>
    [Fact(Explicit = true)]
    public async Task Nine_nodes_get_a_key_replace_it_and_lose_it_and_no_write_is_lost_or_refused()
    {
        await WriteKeyAsync(old);
        string[] withKey = ["--cluster-key", folder["key"]], both = [.. withKey, "--insecure-cluster"];
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(3);
        await using var writers = new Writers(cluster.Nodes, count: 2);
        await using var load = new MixedLoad(cluster.Nodes, clients: 3);
        await load.GoOnAsync();

        await RestartAsync(both);
        using (var owner = new Client(key: old))
        {
            byte[] all = """{"read":[""],"write":[""],"observe":true,"operate":true}"""u8.ToArray();
            Assert.Equal(200, (await owner.SendAsync(HttpMethod.Put, $"{cluster.Nodes[3].Url}/access/anyone", all)).Status); // the page says so: else they are locked out
        }

        await RestartAsync(withKey);
        await ReplaceKeyAsync();
        await RestartAsync(both);
        await RestartAsync([]);

        await writers.StopAsync();
        await load.StopAsync();
        string[] refused = [.. writers.NotApplied.Where(write => !write.Value.StartsWith("503", StringComparison.Ordinal)).Select(write => $"{write.Key}: {write.Value}")];
        Assert.True(refused.Length == 0, string.Join('\n', refused));
        Dictionary<string, KeyAtNode> stored = await StoredKeys.ScanAsync(cluster.Nodes[4]);
        foreach ((string key, string value) in writers.Acknowledged) Assert.Equal((key, value), (key, stored.GetValueOrDefault(key)?.Value));
        foreach ((string key, string? value) in load.Expected)
            if (!key.StartsWith("brief-", StringComparison.Ordinal)) Assert.Equal((key, value), (key, stored.GetValueOrDefault(key)?.Value));
        TestContext.Current.SendDiagnosticMessage($"{writers.Acknowledged.Count} writes and {load.Rounds} rounds of mixed writes: all there, none refused");

        async Task RestartAsync(string[] arguments)
        {
            foreach (Node node in cluster.Nodes)
            {
                Assert.Equal(0, await node.StopAsync());
                node.More = arguments;
                await node.StartReadyAsync();
                await load.GoOnAsync(3);
            }
        }

        // Requests over TLS with the key go on all the time, and none fails.
        async Task ReplaceKeyAsync()
        {
            ClusterKey trusted = old.WithNewPair(), next = trusted.WithLastPairOnly();
            int answered = 0;
            using var done = new CancellationTokenSource();
            Task asking = Task.Run(async () =>
            {
                using var client = new Client(key: trusted);
                while (!done.IsCancellationRequested)
                {
                    Node node = cluster.Nodes[answered++ % cluster.Nodes.Count];
                    Answer answer = await client.FollowAsync(HttpMethod.Post, node.Key($"rotation-{answered}"), Encoding.UTF8.GetBytes($"{answered}"));
                    Assert.True(answer.Status == 200, $"{node.Name}: {answer}");
                }
            }, Cancel);
            await WriteKeyAsync(trusted);
            await TrustAsync(trusted);
            await load.GoOnAsync(50);
            await WriteKeyAsync(next);
            await TrustAsync(next);
            await load.GoOnAsync(50);
            await Wait.UntilAsync("over 100 requests are sent over TLS", () => Volatile.Read(ref answered) > 100 || asking.IsCompleted);
            await done.CancelAsync();
            await asking;
            Assert.True(answered > 100, $"only {answered} requests");
        }

        Task TrustAsync(ClusterKey key) => Wait.UntilAsync("all nodes have read the file, and use its newest key", async () =>
        {
            using var client = new Client(key: key);
            foreach (Node node in cluster.Nodes)
            {
                (IReadOnlyList<string>? trusted, _) = await PeerHttp.AskTrustAsync(node.Api, key, Cancel);
                if (trusted is null || !trusted.SequenceEqual(key.Digits)) return false;
                string metrics = (await client.SendAsync(HttpMethod.Get, $"{node.Url}/metrics")).Text;
                if (!metrics.Split('\n').Any(line => line.StartsWith("gache_network_old_key_connections", StringComparison.Ordinal) && line.EndsWith(" 0", StringComparison.Ordinal))) return false;
            }

            return true;
        }, TimeSpan.FromMinutes(1));
    }

    public void Dispose() => folder.Dispose();

    /// <summary>Replaces the file in one step, as copying to a new name and renaming does.</summary>
    private async Task WriteKeyAsync(ClusterKey key)
    {
        await File.WriteAllTextAsync(folder["key.new"], key.ToSecretPem(), Cancel);
        File.Move(folder["key.new"], folder["key"], overwrite: true);
    }
}
