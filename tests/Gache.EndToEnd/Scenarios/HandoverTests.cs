using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>A rebalance moves leaders under running applications. No client may get an error from that.</summary>
public sealed class HandoverTests
{
    private const int Handovers = 6;

    [Fact]
    public async Task Requests_that_wait_follow_any_number_of_handovers()
    {
        await using Shard shard = await Shard.StartOfClusterAsync(3, [.. Shard.Steady, "--routing", "proxy"]);
        using var patient = new Client(Wait.Deadline);
        Node asked = shard.Nodes[1];
        Answer held = await shard.Client.SendAsync(HttpMethod.Put, shard.First.Key("lock"), "first"u8.ToArray());
        Answer seen = await shard.Client.SendAsync(HttpMethod.Put, shard.First.Key("setting"), "old"u8.ToArray());
        Assert.True(held.ETag is not null && seen.ETag is not null, $"{held}; {seen}");

        Task<Answer> locking = patient.SendAsync(HttpMethod.Put, asked.Key("lock?wait=2m"), "second"u8.ToArray(), ("If-None-Match", "*"));
        Task<Answer> reading = patient.SendAsync(HttpMethod.Get, asked.Key("setting?wait=2m"), null, ("If-None-Match", seen.ETag));
        using RespClient worker = await RespClient.OpenAsync(asked.Port), counter = await RespClient.OpenAsync(asked.Port);
        worker.Patience = Wait.Deadline;
        Task<string> popping = worker.AskLineAsync("BLPOP jobs 0");
        for (int i = 1; i <= Handovers; i++)
        {
            Node leader = await shard.LeaderAsync();
            await Wait.UntilAsync("both requests wait at the leader", async () => locking.IsCompleted || reading.IsCompleted
                || (await shard.Client.SendAsync(HttpMethod.Get, $"{leader.Url}/metrics")).Text.Split('\n').Any(
                    static line => line.StartsWith("gache_server_requests_waiting", StringComparison.Ordinal)
                        && line.EndsWith(" 2", StringComparison.Ordinal)));
            Task<string> counting = counter.AskLineAsync("INCR count");
            await shard.TransferToAsync(shard.Nodes[(3 - (i % 3)) % 3]);
            Assert.Equal($"{i}", (await counting).TrimStart(':'));
        }

        await counter.AskLinesAsync("DEL lock", "SET setting new", "RPUSH jobs job");
        Assert.True((await locking).Status is 200 or 201 or 204, (await locking).ToString());
        Assert.Equal("200 new", (await reading).ToString());
        Assert.Contains("job", (await popping).Replace("jobs", "", StringComparison.Ordinal), StringComparison.Ordinal);
    }
}
