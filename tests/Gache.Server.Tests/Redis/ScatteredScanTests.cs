using Gache.EndToEnd.Harness;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Listings of two shards whose slots lie in many small ranges.</summary>
public sealed class ScatteredScanTests
{
    [Fact]
    public async Task The_calls_of_a_SCAN_follow_its_keys_and_not_the_ranges_of_slots()
    {
        await using var group = new ServerGroup();
        ProcessTests.Run[] runs = [Start(0), Start(1)];
        foreach (ProcessTests.Run run in runs) await run.IsReadyAsync();
        using RespClient client = await group.ConnectAsync(0);
        await Polling.UntilAsync(async () => await client.AskLineAsync("DBSIZE") == ":0");
        string[] keys = [.. Enumerable.Range(10, 20).Select(static i => $"user:{i}")];
        await client.AskLinesAsync([.. keys.Select(static key => $"SADD {key} 1"), "SET other 1"]);

        foreach ((string options, int most) in ((string, int)[])[("MATCH user:* COUNT 1000", 1), ("TYPE set COUNT 3", 8)])
        {
            (List<string> found, int calls) = ([], 0);
            for (string cursor = "0"; calls == 0 || cursor != "0"; calls++)
            {
                string[] page = (await client.AskLineAsync($"SCAN {cursor} {options}")).Split('"');
                found.AddRange(page.Where(static (_, i) => i > 1 && i % 2 == 1));
                cursor = page[1];
            }

            Assert.Equal(keys, found.Order(StringComparer.Ordinal));
            Assert.InRange(calls, 1, most);
        }

        ProcessTests.Run Start(int node)
        {
            IEnumerable<string> ranges = Enumerable.Range(0, 64).Select(i => 128 * ((2 * i) + node)).Select(at => $"{at}-{at + 127}");
            return group.Start(node, "--redis-mode", "standalone", "--cluster-slot", string.Join(',', ranges));
        }
    }
}
