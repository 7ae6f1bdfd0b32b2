using Gache.EndToEnd.Harness;
using Gache.Primitives.Keys;
using Gache.Tests;

namespace Gache.EndToEnd.Shards;

/// <summary>Kills nodes while a cluster gets the cluster's key, replaces it or loses it, and lets nodes miss the whole change (P12).</summary>
public sealed class ChangeOverRestartTests : IDisposable
{
    private const string Change = "--insecure-cluster";

    private readonly TestFolder keys = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>A service manager starts a killed node again with the options that it had. These are the new ones for some nodes, and the old ones for others.</summary>
    [ThoroughFact]
    public async Task Nodes_that_are_killed_in_the_middle_of_a_change_over_come_back_and_no_write_is_lost_or_refused()
    {
        ClusterKey key = ClusterKey.Create();
        string[] withKey = ["--cluster-key", await WriteAsync("key", key)], both = [.. withKey, Change];
        await using Shard shard = await Shard.StartOfClusterAsync(3);
        await using var writers = new Writers(shard.Nodes, count: 2);
        foreach (string[] next in new[] { both, withKey, both, [] })
        {
            string[] before = shard.First.More;
            foreach (Node node in shard.Nodes)
            {
                await node.Process.KillAsync();
                node.More = next;
                await node.StartReadyAsync();
                if (node == shard.First) await KillAndStartAsync(shard.Nodes[2]); // it still has the old options
                await writers.GoOnAsync();
            }

            if (before.Length == 0) await AllowAllAsync(shard.First, key);
        }

        await writers.StopAsync();
        string[] refused = [.. writers.NotApplied.Values.Where(answer => !(answer.Length > 3 && answer[..3] is "503" or "307" or "508")).Distinct()];
        Assert.True(refused.Length == 0, string.Join('\n', refused));
        await writers.VerifyAsync(shard);
    }

    [ThoroughFact]
    public async Task A_node_that_was_down_for_a_whole_change_over_takes_part_again_with_the_new_options()
    {
        ClusterKey key = ClusterKey.Create();
        string[] withKey = ["--cluster-key", await WriteAsync("key", key)];
        await using Shard shard = await Shard.StartOfClusterAsync(3);
        Node late = shard.Nodes[2];
        string[][] there = [[.. withKey, Change], withKey], back = [[.. withKey, Change], []];
        foreach (string[][] steps in new[] { there, back })
        {
            string[] old = late.More;
            await late.Process.KillAsync();
            foreach (string[] next in steps)
            {
                foreach (Node node in shard.Nodes.Take(2))
                {
                    Assert.Equal(0, await node.StopAsync());
                    node.More = next;
                    await node.StartReadyAsync();
                }

                if (next.Length > withKey.Length) await AllowAllAsync(shard.First, key);
            }

            string written = $"written-{steps[1].Length}";
            await shard.WriteAsync(shard.First, written, "1");

            // With the old options it cannot reach the others. It must say so, and not serve.
            late.Start();
            await Wait.UntilAsync("the late node says that it is not ready", async () => (await late.Client.SendAsync(HttpMethod.Get, $"{late.Url}/readyz")).Status == 503);
            Assert.NotEqual(200, (await late.Client.FollowAsync(HttpMethod.Get, late.Key(written))).Status);
            Assert.Equal(old, late.More);
            await late.Process.KillAsync();

            late.More = steps[1];
            await late.StartReadyAsync();
            await shard.VotersAsync(3);
            Assert.Equal("1", await shard.ReadAsync(late, written));
        }
    }

    /// <summary>Each node has a key file of its own, as on several machines.</summary>
    [Fact]
    public async Task Nodes_that_are_killed_or_down_while_the_key_is_replaced_take_part_again()
    {
        ClusterKey old = ClusterKey.Create(), trusted = old.WithNewPair(), next = trusted.WithLastPairOnly();
        await using Shard shard = await Shard.StartOfClusterAsync(3);
        Node late = shard.Nodes[2];
        foreach (string[] more in new[] { new[] { Change }, [] })
        {
            foreach (Node node in shard.Nodes)
            {
                Assert.Equal(0, await node.StopAsync());
                node.More = ["--cluster-key", await WriteAsync(node.Name, old), .. more];
                await node.StartReadyAsync();
            }

            if (more.Length > 0) await AllowAllAsync(shard.First, old);
        }

        // The others know both keys when this node comes back with the old file.
        await late.Process.KillAsync();
        foreach (Node node in shard.Nodes.Take(2)) await WriteAsync(node.Name, trusted);
        await TrustAsync(shard.Nodes.Take(2), trusted);
        await late.StartReadyAsync();
        await KillAndStartAsync(shard.First);
        await shard.VotersAsync(3);
        await shard.WriteAsync(late, "between", "1");

        // The others have forgotten the old key. The node needs the new file, but no restart.
        await late.Process.KillAsync();
        foreach (Node node in shard.Nodes.Take(2)) await WriteAsync(node.Name, next);
        await TrustAsync(shard.Nodes.Take(2), next);
        await shard.WriteAsync(shard.First, "after", "1");
        late.Start();
        await Wait.UntilAsync("a node says that it has another key", () => Task.FromResult(
            shard.Nodes.Any(node => node.Process.Log.ToString().Contains("another cluster's key", StringComparison.Ordinal))));
        await WriteAsync(late.Name, next);
        await late.ReadyAsync();
        await shard.VotersAsync(3);
        Assert.Equal("1", await shard.ReadAsync(late, "between"));
        Assert.Equal("1", await shard.ReadAsync(late, "after"));
    }

    public void Dispose() => keys.Dispose();

    private static async Task KillAndStartAsync(Node node)
    {
        await node.Process.KillAsync();
        await node.StartReadyAsync();
    }

    /// <summary>Gives all rights for keys to clients without a login, as the manual page says. Otherwise they would be locked out.</summary>
    private static async Task AllowAllAsync(Node node, ClusterKey key)
    {
        using var owner = new Client(key: key);
        byte[] all = """{"read":[""],"write":[""],"observe":true,"operate":true}"""u8.ToArray();
        await Wait.UntilAsync("everybody may do everything", async () => (await owner.SendAsync(HttpMethod.Put, $"{node.Url}/access/anyone", all)).Status == 200);
    }

    private static Task TrustAsync(IEnumerable<Node> nodes, ClusterKey key) => Wait.UntilAsync("the nodes have read the file", async () =>
    {
        foreach (Node node in nodes)
        {
            (IReadOnlyList<string>? trusted, _) = await PeerHttp.AskTrustAsync(node.Api, key, Cancel);
            if (trusted is null || !trusted.SequenceEqual(key.Digits)) return false;
        }

        return true;
    });

    /// <summary>Replaces a key file in one step, as copying to a new name and renaming does.</summary>
    private async Task<string> WriteAsync(string name, ClusterKey key)
    {
        await File.WriteAllTextAsync(keys[$"{name}.new"], key.ToSecretPem(), Cancel);
        File.Move(keys[$"{name}.new"], keys[name], overwrite: true);
        return keys[name];
    }
}
