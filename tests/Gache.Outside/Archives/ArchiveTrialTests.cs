using Gache.EndToEnd.Harness;

namespace Gache.Outside.Archives;

/// <summary>P16: writers note what was acknowledged when. Then all is lost, and each moment of the archive must agree with them.</summary>
public sealed class ArchiveTrialTests
{
    private const string Archive = "s3://bucket/shop";

    private static readonly string[] Standalone = ["--redis-mode", "standalone"];

    [Fact(Explicit = true)]
    public async Task Fifty_moments_agree_with_the_writers_and_the_last_is_at_most_five_seconds_old()
    {
        await using Bucket bucket = await Bucket.StartAsync();
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 3, Standalone);
        string[] shards = await cluster.ShardIdsAsync();
        List<Node> nodes = [.. cluster.Nodes];
        NotingWriter[] writers = [.. nodes.Skip(3).Select(static (node, number) => new NotingWriter(node, $"{{w{number}}}"))];
        List<ChildProcess> archivers = [Follow(nodes[0])];
        await Wait.UntilAsync("it follows", () => archivers[0].Log.Contains("following:"));
        DateTimeOffset began = DateTimeOffset.UtcNow, lost;
        try
        {
            await using var clients = new BackgroundClients(writers.Select(static writer => (Func<Task<bool>>)writer.WriteAsync));
            for (int round = 0; round < 6; round++)
            {
                bucket.Fault = round switch { 1 => BucketFault.Away, 3 => BucketFault.Answers500, _ => BucketFault.None };
                if (round < 3) await ReplaceAsync(nodes[round]);
                if (round is 3 or 5) await archivers[^1].KillAsync();
                if (round >= 3) archivers.Add(Follow(nodes[3 + round])); // from the fifth round on, two run at once
                await DisturbAsync(cluster, bucket, round, shards);
            }

            await bucket.RunAsync(0, "cluster", "rebalance", "--yes", "--at", nodes[3].Api);
            lost = DateTimeOffset.UtcNow;
            await Task.WhenAll(archivers.Concat(nodes.Select(static node => node.Process)).Select(static process => process.KillAsync()));
        }
        finally
        {
            foreach (IAsyncDisposable one in archivers.Concat<IAsyncDisposable>(nodes.Except(cluster.Nodes))) await one.DisposeAsync();
            Array.ForEach(writers, static writer => writer.Dispose());
        }

        string verdict = await bucket.RunAsync(0, "backup", "--verify", Archive);
        Assert.Contains("is intact", verdict, StringComparison.Ordinal);
        string latest = await CheckAsync(bucket, writers, lost.AddSeconds(-5), DateTimeOffset.MaxValue);
        for (int n = 0; n < 50; n++)
        {
            DateTimeOffset moment = began + (Random.Shared.NextDouble() * (lost.AddSeconds(-5) - began));
            await CheckAsync(bucket, writers, moment.AddSeconds(-1), moment, "--as-of", $"{moment:O}");
        }

        int count = writers.Sum(static writer => writer.Count);
        TestContext.Current.SendDiagnosticMessage($"{count} transactions; lost at {lost:O}\n{verdict}\n{latest}\n{archivers[0].Log}");

        ChildProcess Follow(Node at) => bucket.Start("backup", "--follow", Archive, "--at", at.Api);

        async Task ReplaceAsync(Node old)
        {
            string[] options = ["--cluster-port", $"{Ports.Free()}", "--cluster-members", ShardedCluster.Local(cluster.ClusterPorts[3])];
            nodes.Add(new Node($"new-{old.Name}", cluster.Folder[$"new-{old.Name}"], old.Api, [.. options, .. Standalone]));
            await nodes[^1].StartReadyAsync();
            await old.StopAsync();
        }
    }

    private static async Task DisturbAsync(ShardedCluster cluster, Bucket bucket, int round, string[] shards)
    {
        DateTimeOffset end = DateTimeOffset.UtcNow.AddSeconds(15);
        Node leader = await cluster.LeaderAsync(1 + (round % 2));
        await leader.Process.KillAsync();
        await leader.StartReadyAsync();
        await bucket.RunAsync(0, "cluster", "move", "3000-12000", "--to", shards[round % shards.Length], "--yes", "--at", leader.Api);
        using RespClient redis = await RespClient.OpenAsync(leader.Port);
        string filler = new('f', 500_000); // brings snapshots
        for (int n = 0; n < 80; n++) await redis.AskAsync("SET", $"filler{n % 8}", filler);
        await Wait.UntilAsync("the round is over", () => DateTimeOffset.UtcNow > end);
    }

    private static async Task<string> CheckAsync(
        Bucket bucket, NotingWriter[] writers, DateTimeOffset least, DateTimeOffset most, params string[] options)
    {
        using var folder = new TestFolder();
        string told = await bucket.RunAsync(0, ["restore", Archive, "--raft-dir", folder["restored"], .. options]);
        await using var restored = new Node("restored", folder["restored"]) { HasRaft = false, From = folder.Path };
        await restored.StartReadyAsync();
        using RespClient redis = await RespClient.OpenAsync(restored.Port);
        foreach (NotingWriter writer in writers) await writer.CheckAsync(redis, least, most);
        return told;
    }
}
