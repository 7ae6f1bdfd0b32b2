using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>An operator finds a subscriber that does not read as on Redis: by <c>omem</c> in CLIENT LIST.</summary>
public sealed class StuckSubscriberTests
{
    [Fact]
    public async Task CLIENT_LIST_shows_the_bytes_that_wait_for_a_subscriber()
    {
        const int MessageBytes = 500_000;
        await using Shard shard = await Shard.StartAsync(size: 1, "--request-timeout", "60s");
        using RespClient stuck = await RespClient.OpenAsync(shard.First.Port), admin = await RespClient.OpenAsync(shard.First.Port);
        await stuck.AskLineAsync("SUBSCRIBE prices");
        string line = "";

        await Wait.UntilAsync("four messages wait", async () =>
        {
            await admin.AskAsync("PUBLISH", "prices", new string('p', MessageBytes));
            line = await admin.AskLineAsync("CLIENT LIST TYPE pubsub");
            return Field("oll") >= 4;
        });

        Assert.InRange(Field("omem"), 4 * MessageBytes, Field("tot-mem"));

        long Field(string name) => long.Parse(line.Split($" {name}=")[1].Split(' ')[0], CultureInfo.InvariantCulture);
    }
}
