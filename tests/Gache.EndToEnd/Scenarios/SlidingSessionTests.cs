using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>A command that renews and returns a large value at a follower replicates the new expiry, and not the value.</summary>
public sealed class SlidingSessionTests
{
    private const string Script = "redis.call('EXPIRE', KEYS[1], 900) return {1, redis.call('GET', KEYS[1])}";
    private const string ScriptOfHash = "redis.call('EXPIRE', KEYS[1], 900) return redis.call('HGETALL', KEYS[1])";

    [Fact]
    public async Task A_read_that_renews_a_session_does_not_replicate_it()
    {
        await using Shard shard = await Shard.StartAsync(size: 3, Shard.Steady);
        Node leader = await shard.LeaderAsync();
        using RespClient client = await RespClient.OpenAsync(shard.Nodes.First(node => node != leader).Port);
        string session = new('s', 100_000);
        await client.AskAsync("SET", "text", session);
        await client.AskAsync("HSET", "hash", "data", session);
        string[][] commands =
        [
            ["GETEX", "text", "EX", "800"], ["EVAL", Script, "1", "text"],
            ["HGETEX", "hash", "EX", "800", "FIELDS", "1", "data"], ["EVAL", ScriptOfHash, "1", "hash"],
        ];

        foreach (string[] command in commands)
        {
            double before = await leader.CountAsync("gache_network_peer_sent_bytes_total");
            for (int i = 0; i < 20; i++) Assert.Contains(session, await client.AskAsync(command), StringComparison.Ordinal);
            double sent = await leader.CountAsync("gache_network_peer_sent_bytes_total") - before;

            // The bound leaves room for the two writes above, which may still be on their way to one follower.
            Assert.True(sent < 5 * session.Length, $"20 times {command[0]} replicated {sent} bytes");
        }
    }
}
