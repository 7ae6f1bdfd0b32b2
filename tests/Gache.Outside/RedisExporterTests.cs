using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Checks what Debian's <c>prometheus-redis-exporter</c> shows of a node, with no setting but the address.</summary>
public sealed class RedisExporterTests
{
    [Theory]
    [InlineData("standalone")]
    [InlineData("cluster")]
    public async Task The_exporter_shows_uptime_commands_hits_memory_and_keys(string mode)
    {
        await using Shard shard = await Shard.StartOfClusterAsync(1, "--redis-mode", mode);
        using RespClient redis = await RespClient.OpenAsync(shard.First.Port);
        await Wait.UntilAsync("the node has its slots", async () => await redis.AskLineAsync("SET a 1") == "OK");
        Assert.Equal(["OK", "\"1\"", "\"2\"", "nil"], await redis.AskLinesAsync("SET b 2 EX 1000", "GET a", "GET b", "GET c"));

        string address = $"127.0.0.1:{Ports.Free()}";
        string[] line = ["-redis.addr", $"redis://{shard.First.Api}", "-web.listen-address", address];
        await using var exporter = new ChildProcess("exporter", "prometheus-redis-exporter", line, shard.Folder.Path);
        Dictionary<string, double> shown = [];
        await Wait.UntilAsync("the exporter shows both keys, and that the node has run for a second", async () =>
        {
            Answer answer = await shard.Client.SendAsync(HttpMethod.Get, $"http://{address}/metrics");
            shown = answer.Status == 200 ? SeriesOf(answer.Text) : [];
            return shown.GetValueOrDefault("redis_db_keys{db=\"db0\"}") == 2 && shown.GetValueOrDefault("redis_uptime_in_seconds") > 0;
        });

        Assert.Equal(1, shown["redis_up"]);
        Assert.Equal(0, shown["redis_exporter_last_scrape_error{err=\"\"}"]);
        Assert.Equal(3, shown["redis_commands_total{cmd=\"get\"}"]);
        Assert.Equal(2, shown["redis_keyspace_hits_total"]);
        Assert.Equal(1, shown["redis_keyspace_misses_total"]);
        Assert.Equal(1, shown["redis_db_keys_expiring{db=\"db0\"}"]);
        Assert.InRange(shown["redis_memory_used_bytes"], 1, shown["redis_memory_max_bytes"]);
        Assert.InRange(shown["redis_connected_clients"], 2, shown["redis_config_maxclients"]);
        Assert.InRange(shown["redis_cpu_user_seconds_total"] + shown["redis_cpu_sys_seconds_total"], 0.001, 1_000);
        Assert.Contains("redis_slowlog_length", shown);

        // The exporter's own commands must not fill the graph of errors.
        Assert.DoesNotContain("errorstat_ERR", await redis.AskLineAsync("INFO errorstats"), StringComparison.Ordinal);
        Assert.DoesNotContain("level=error", $"{exporter.Log}", StringComparison.Ordinal);
    }

    private static Dictionary<string, double> SeriesOf(string page) => page.Split('\n')
        .Where(static line => line.StartsWith("redis_", StringComparison.Ordinal))
        .ToDictionary(
            static line => line[..line.LastIndexOf(' ')],
            static line => double.Parse(line[line.LastIndexOf(' ')..], CultureInfo.InvariantCulture));
}
