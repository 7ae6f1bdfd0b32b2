using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Store.Commands;
using Gache.Tests;

namespace Gache.EndToEnd.Shards;

/// <summary>Checks moves, transactions and backups in a cluster whose shards have different feature levels and versions (P5).</summary>
public sealed class MixedLevelsTests
{
    private const int NotRestorable = 65;
    private static readonly TimeSpan LongWait = TimeSpan.FromMinutes(2);

    [OlderVersionsFact]
    public async Task A_released_version_gets_no_data_of_an_upgraded_shard_and_backups_of_both_versions_work()
    {
        var released = ReleasedProgram.Named(ReleasedProgram.Second);
        string old = await released.StartAsync(() => Task.FromResult(ServerBinary.Path)), present = ServerBinary.Path;
        await using ShardedCluster cluster = ShardedCluster.NotStarted(replicas: 1);
        foreach (Node node in cluster.Nodes) await released.StartAsync(node);
        await cluster.ReadyAsync();
        string[] shards = await cluster.ShardIdsAsync();
        Node first = cluster.Nodes[0];
        await cluster.WriteAsync(first, "a", "of the last shard");
        Assert.Equal(0, await first.StopAsync());
        await first.StartReadyAsync();

        // The other shards' leaders know no key order and no times in listings.
        foreach (string query in (string[])["order=key", "ttl=true"])
        {
            Answer tooOld = await Wait.ForAsync(query, async () =>
            {
                Answer tried = await cluster.Client.SendAsync(HttpMethod.Get, $"{first.Url}/keys?{query}");
                return tried.Status == 503 && tried.Code != "member-too-old" ? null : tried;
            });
            Assert.Equal("member-too-old", tooOld.Code);
        }

        // Before the upgrade, the released version can restore what the present one copies.
        const string OnTwoSlots = """{"then":[{"op":"add","key":"b","value":-1},{"op":"add","key":"f","value":1}]}"""; // slots 3300, 3168
        Answer early = await PostAsync(cluster, first, "/txn", OnTwoSlots);
        Assert.Equal((400, "txn-cross-slot"), (early.Status, early.Code));
        await RunAsync(cluster, 0, present, "backup", "early", "--at", first.Api);
        await RunAsync(cluster, 0, old, "backup", "--verify", "early");

        Assert.Equal(200, (await PostAsync(cluster, first, "/cluster/upgrade", "{}")).Status);
        Assert.Equal(200, (await PostAsync(cluster, first, "/txn", OnTwoSlots)).Status);
        Answer counted = await cluster.Client.SendAsync(HttpMethod.Get, $"{first.Url}/cluster/moves?shard={shards[0]}");
        Assert.Equal(1, counted.Json.GetProperty("commandsAcrossSlots").GetInt32());
        Answer refused = await PostAsync(cluster, first, "/cluster/move", $$"""{"slots":[[3300,3300]],"to":"{{shards[1]}}"}""");
        Assert.Equal("member-too-old", refused.Code);
        foreach (string program in new[] { old, present })
        {
            string taken = await RunAsync(cluster, 0, program, "backup", "late", "--at", first.Api);
            Assert.Contains("has 3 keys", taken, StringComparison.Ordinal);
            await RunAsync(cluster, 0, present, "backup", "--verify", "late");
            string why = await RunAsync(cluster, NotRestorable, old, "backup", "--verify", "late");
            Assert.Contains($"feature level {FeatureLevels.Latest}", why, StringComparison.Ordinal);
        }

        Node second = cluster.Nodes[1];
        Assert.Equal(0, await second.StopAsync());
        await second.StartReadyAsync();
        Assert.Equal(200, (await PostAsync(cluster, second, "/cluster/upgrade", "{}")).Status);
        await cluster.MoveAsync(first, "[[3168,3168]]", shards[1]);
        await Wait.UntilAsync("no slot is moving", async () => await cluster.MovesLeftAsync() == 0, LongWait);
        Assert.Equal("txn-cross-slot", (await PostAsync(cluster, first, "/txn", OnTwoSlots)).Code);
        Assert.Equal("1", await cluster.ReadAsync(first, "f"));
    }

    /// <summary>Repeats a request until a leader has decided about it.</summary>
    private static Task<Answer> PostAsync(ShardedCluster cluster, Node node, string path, string body) => Wait.ForAsync(path, async () =>
    {
        Answer answer = await cluster.Client.FollowAsync(HttpMethod.Post, node.Url + path, Encoding.UTF8.GetBytes(body));
        return answer.Status == 503 && answer.Code != "member-too-old" ? null : answer;
    });

    private static async Task<string> RunAsync(ShardedCluster cluster, int exitCode, string program, params string[] arguments)
    {
        await using var process = new ChildProcess(arguments[0], program, arguments, cluster.Folder.Path);
        Assert.True(await process.ExitAsync(LongWait) == exitCode, process.Log.ToString());
        return process.Log.ToString();
    }
}
