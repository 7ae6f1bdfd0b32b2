using System.Text;
using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Store.Slots;
using Gache.Tests;

namespace Gache.EndToEnd.Shards;

/// <summary>Reads many large values of several shards at once. Those of the last ones arrive first, and have to wait in memory.</summary>
public sealed class LargeValuesTests
{
    private const int Bytes = 100_000;
    private const int Times = 170;
    private static readonly int[] SlotsOfShards = [0, 6_000, 12_000];
    private static readonly TimeSpan LongWait = TimeSpan.FromMinutes(2); // a busy machine needs long for 51 MB

    [Fact]
    public Task A_batch_and_a_pipeline_get_all_large_values_of_all_shards() =>
        StallMeter.RoundWithDiskAsync(Shard.LeaderTimeout, async () =>
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1, "--request-timeout", "30s");
        string[] keys = [.. SlotsOfShards.Select(least => Enumerable.Range(0, 1_000).Select(i => $"k{i}").First(key => Slot.Of(Encoding.ASCII.GetBytes(key)) is var slot && slot >= least && slot < least + 4_000))];
        foreach (string key in keys) await cluster.WriteAsync(cluster.Nodes[0], key, key + new string('x', Bytes));
        string[] all = [.. keys.SelectMany(key => Enumerable.Repeat(key, Times))];

        using var patient = new Client(LongWait);
        byte[] batch = Encoding.ASCII.GetBytes(string.Concat(all.Select(key => $$"""{"op":"get","key":"{{key}}"}""" + "\n")));
        string[] lines = (await patient.SendAsync(HttpMethod.Post, $"{cluster.Nodes[0].Url}/batch", batch)).Text.TrimEnd('\n').Split('\n');
        string[] refused = [.. lines.Where(line => line.Length < Bytes)];
        TimeLimitException.ThrowIf(refused.Length > 0 && refused.All(Answer.IsTimeoutLine), string.Join('\n', refused));
        Assert.Equal(all, lines.Select(line => JsonElement.Parse(line) is var one && one.TryGetProperty("value", out JsonElement value) ? value.GetString()!.TrimEnd('x') : line));

        using RespClient redis = await RespClient.OpenTimedAsync(cluster.Nodes[0].Port);
        await redis.SendAllAsync([.. all.Select(key => RespClient.Encode("GET", key))]);
        string[] replies = new string[all.Length];
        for (int i = 0; i < replies.Length; i++) replies[i] = (await redis.ReadAsync()).Trim('"').TrimEnd('x');
        Assert.Equal(all, replies);
    });
}
