using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Shards;

/// <summary>P9: a spare compares its slots with those of other shards as a voter does, and then serves reads.</summary>
public sealed class SpareReadTests
{
    [Fact]
    public async Task A_spare_serves_reads_in_its_zone_but_none_of_a_slot_that_its_old_shard_has_given_away()
    {
        const string Moved = "c", Kept = "z"; // slots 7365 and 8157
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        (Node first, Node old) = (cluster.Nodes[0], cluster.Nodes[1]);
        string[] shards = await cluster.ShardIdsAsync();
        foreach (string key in (string[])[Moved, Kept]) await cluster.WriteAsync(old, key, "old");
        await old.StopAsync();
        TestFolder.Copy(old.Folder, cluster.Folder["copy"]);
        await old.StartReadyAsync();
        await cluster.MoveAsync(first, "[[7365,7365]]", shards[0]);
        await Wait.UntilAsync("the slot has moved", async () => await cluster.MovesLeftAsync() == 0);
        await cluster.WriteAsync(first, Moved, "new");
        await old.StopAsync();
        Directory.Delete(old.Folder, recursive: true);
        Directory.Move(cluster.Folder["copy"], old.Folder);
        old.More = ["--raft-addr", $"127.0.0.1:{old.RaftPort}"];
        old.Start();
        await old.RaisesAsync("slots-contested");

        string[] options = ["--spare", "--zone", "East", "--cluster-port", $"{Ports.Free()}", "--profile", "redis"];
        await using var spare = new Node("spare", cluster.Folder["spare"], old.Api, options);
        spare.Start();
        using var caller = new RedisCaller(spare);
        await Wait.UntilAsync("the spare serves reads itself", async () =>
        {
            Assert.Equal(["\"new\""], await caller.RepeatAsync($"GET {Moved}"));
            Assert.Equal(["\"old\""], await caller.RepeatAsync($"GET {Kept}"));
            return await spare.CountAsync("gache_server_reads_total") >= 50;
        });

        Assert.Equal(1, await spare.CountAsync("gache_server_is_learner"));
        Assert.EndsWith("\"availability_zone\" \"east\"]", (await caller.AskAsync("HELLO"))[0], StringComparison.Ordinal);
    }
}
