using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Shards;

/// <summary>P16: writers note what was acknowledged when, through faults and moves. Each random moment must agree with the notes.</summary>
public sealed class AsOfTrialTests
{
    private const int LargeItems = 300_000;

    private static readonly int Seconds =
        int.TryParse(Environment.GetEnvironmentVariable("GACHE_AS_OF_SECONDS"), out int seconds) ? seconds : 600;

    [Fact(Explicit = true)]
    public async Task Fifty_moments_agree_with_the_notes_of_the_writers()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 3, "--redis-mode", "standalone");
        string[] shards = await cluster.ShardIdsAsync();
        NotingWriter[] writers = [.. cluster.Nodes.Select(static (node, number) => new NotingWriter(node, $"{{w{number}}}"))];
        DateTimeOffset began = DateTimeOffset.UtcNow.AddSeconds(2);
        await using (var clients = new BackgroundClients(writers.Select(static writer => (Func<Task<bool>>)writer.WriteAsync)))
        {
            for (int round = 0; DateTimeOffset.UtcNow < began.AddSeconds(Seconds); round++)
            {
                await DisturbAsync(cluster, shards, round);
                int written = writers.Sum(static writer => writer.Count);
                await clients.UntilAsync("the writers go on", () => writers.Sum(static writer => writer.Count) > written + 500);
                DateTimeOffset next = began.AddSeconds((round + 1) * Seconds / 20.0);
                await Wait.UntilAsync("the next round is due", () => DateTimeOffset.UtcNow > next);
            }

            await clients.StopAsync();
        }

        Array.ForEach(writers, static writer => writer.Dispose());
        Assert.NotEmpty(Directory.GetFiles(cluster.Folder.Path, "*.segment", SearchOption.AllDirectories));
        for (int n = 0; n < 50; n++) await CheckAsync(cluster, writers, began.AddSeconds(Random.Shared.NextDouble() * Seconds));
        TestContext.Current.SendDiagnosticMessage($"50 moments agree with {writers.Sum(static writer => writer.Count)} transactions");
    }

    private static async Task DisturbAsync(ShardedCluster cluster, string[] shards, int round)
    {
        Node leader = await cluster.LeaderAsync(round % shards.Length);
        Node lost = round == 10 ? cluster.Nodes[1] : leader;
        await lost.Process.KillAsync();
        if (round == 10) Directory.Delete(lost.Folder, recursive: true);
        await lost.StartReadyAsync();
        await cluster.MoveAsync(leader, "[[3000,7000]]", shards[round % shards.Length]);
        await Wait.UntilAsync("the slots have moved", async () => await cluster.MovesLeftAsync() == 0);

        using RespClient redis = await RespClient.OpenAsync(leader.Port);
        await redis.AskAsync("EVAL", $"redis.call('DEL', KEYS[1]) for i = 1, {LargeItems} do redis.call('SADD', KEYS[1], i) end", "1", "b");
        string filler = new('f', 500_000); // brings snapshots
        for (int n = 0; n < 80; n++) await redis.AskAsync("SET", $"filler{n % 8}", filler);
    }

    private static async Task CheckAsync(ShardedCluster cluster, NotingWriter[] writers, DateTimeOffset moment)
    {
        using var folder = new TestFolder();
        await AsOfTests.RunAsync(folder, 0, "backup", "file", "--as-of", $"{moment:O}", "--at", cluster.Nodes[0].Api);
        await AsOfTests.RunAsync(folder, 0, "restore", "file", "--raft-dir", folder["restored"]);
        await using var restored = new Node("restored", folder["restored"]) { HasRaft = false, From = folder.Path };
        await restored.StartReadyAsync();
        using RespClient redis = await RespClient.OpenAsync(restored.Port);
        Assert.Contains(await redis.AskLineAsync("SCARD b"), (string[])[":0", $":{LargeItems}"]);
        foreach (NotingWriter writer in writers) await writer.CheckAsync(redis, moment.AddSeconds(-1), moment);
    }
}
