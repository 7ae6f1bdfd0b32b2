using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>P19: floods of Redis commands at three nodes of 256 MiB give no client an error.</summary>
public sealed class FloodTests
{
    private const string Heap = "DOTNET_GCHeapHardLimit=C000000"; // 192 MiB in hexadecimal: what the runtime takes of 256 MiB

    [Theory]
    [InlineData(60, 1_000, 10)]
    [InlineData(90, 1, 1_000_000)]
    public async Task Pipelines_and_large_values_at_all_nodes_wait_and_HTTP_gets_no_429(int connections, int depth, int valueBytes)
    {
        await using var shard = Shard.NotStarted(3, [.. Shard.Steady, "--profile", "redis", "--routing", "proxy"]);
        foreach (Node node in shard.Nodes) node.Start("env", Heap);
        foreach (Node node in shard.Nodes) await node.ReadyAsync();
        await shard.VotersAsync(3);
        string value = new('x', valueBytes);
        Task flood = Task.WhenAll(Enumerable.Range(0, connections).Select(FloodAsync));

        using RespClient bystander = await RespClient.OpenAsync(shard.Nodes[1].Port);
        for (int count = 1; !flood.IsCompleted; count++)
        {
            Assert.Equal($":{count}", await bystander.AskLineAsync("INCR beats"));
            Node asked = shard.Nodes[count % 3];
            Assert.Equal(201, (await asked.Client.SendAsync(HttpMethod.Put, asked.Key($"small{count}"), "1"u8.ToArray())).Status);
        }

        await flood;

        async Task FloodAsync(int number)
        {
            using RespClient client = await RespClient.OpenAsync(shard.Nodes[number % 3].Port);
            byte[] pair = [.. RespClient.Encode("SET", $"k{number % 8}", value), .. RespClient.Encode("INCR", $"n{number}")];
            await client.SendAllAsync([.. Enumerable.Repeat(pair, depth), RespClient.Encode("GETEX", $"k{number % 8}", "PERSIST")]);
            for (int count = 1; count <= depth; count++)
                Assert.Equal(("OK", $":{count}"), (await client.ReadAsync(), await client.ReadAsync()));

            Assert.Equal($"\"{value}\"", await client.ReadAsync());
        }
    }
}
