using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>
/// Checks that Prometheus, with the settings of <c>deploy/monitoring</c>, sees a cluster. Each panel of the dashboard has data, and alerts
/// fire and end.
/// </summary>
public sealed partial class PrometheusTests
{
    [Fact]
    public async Task Every_query_of_the_dashboard_has_an_answer_once_a_cluster_has_had_some_load()
    {
        await using Shard shard = await Shard.StartOfClusterAsync(3);
        await using Prometheus prometheus = await Prometheus.StartAsync(shard);
        JsonElement[] targets = [.. JsonElement.Parse(await DeployedAsync("monitoring/dashboard.json")).GetProperty("panels").EnumerateArray()
            .Where(panel => panel.TryGetProperty("targets", out _)).SelectMany(panel => panel.GetProperty("targets").EnumerateArray())];
        Assert.True(targets.Length > 20);

        using RespClient redis = await RespClient.OpenAsync(IPEndPoint.Parse(shard.First.Api));
        foreach (string report in (string[])["done", $"archive?until={DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()}"])
            await shard.Client.SendAsync(HttpMethod.Post, $"{shard.First.Url}/backup/{report}");

        int written = 0;
        foreach (JsonElement target in targets)
        {
            string query = target.GetProperty("expr").GetString()!.Replace("$__rate_interval", "1m", StringComparison.Ordinal);
            if (query.Contains("gache_app_", StringComparison.Ordinal))
            {
                await prometheus.QueryAsync(query); // it must be valid, but this shard has no applications
                continue;
            }

            JsonElement series = default;
            await Wait.UntilAsync($"there is an answer to {query}", async () =>
            {
                // Latency figures need requests between two scrapes.
                await shard.WriteAsync(shard.First, $"key-{written++ % 100}", "value");
                await shard.ReadAsync(shard.First, "key-0");
                await redis.AskLinesAsync("PING", "SWAPDB 0 1"); // the second is refused
                JsonElement[] found = [.. (await prometheus.QueryAsync(query)).EnumerateArray()];
                series = found.FirstOrDefault(one => one.GetProperty("value")[1].GetString() != "NaN");
                return series.ValueKind == JsonValueKind.Object;
            });
            string[] labels = [.. series.GetProperty("metric").EnumerateObject().Select(label => label.Name)];
            string legend = target.TryGetProperty("legendFormat", out JsonElement format) ? format.GetString()! : "";
            Assert.All(LegendLabel().Matches(legend).Select(match => match.Groups[1].Value), label => Assert.Contains(label, labels));
        }
    }

    [Fact]
    public async Task A_dead_member_and_a_missing_leader_raise_their_alerts_which_end_when_the_members_are_back()
    {
        await using Shard shard = await Shard.StartOfClusterAsync(3);
        await using Prometheus prometheus = await Prometheus.StartAsync(shard);
        int rules = AlertLine().Count(await DeployedAsync("monitoring/alerts.yml"));
        Assert.True(rules > 5);
        await Wait.UntilAsync("every rule was evaluated, and these alerts have no reason to fire", async () =>
        {
            JsonElement[] seen = [.. await prometheus.RulesAsync()];
            return seen.Length == rules && seen.All(rule => rule.GetProperty("health").GetString() == "ok"
                && (rule.GetProperty("name").GetString() is not ("GacheDown" or "GacheNoLeader") || rule.GetProperty("state").GetString() == "inactive")); // a busy machine may be a reason for others
        });

        await shard.Nodes[2].Process.KillAsync();
        await prometheus.FiresAsync("GacheDown", shard.Nodes[2]);
        await prometheus.FiresAsync("GacheNoMachineMayFail", shard.Nodes[1]);

        await shard.Nodes[1].Process.KillAsync();
        await prometheus.FiresAsync("GacheNoLeader", shard.Nodes[0]);

        await shard.RestartAllAsync();
        await Wait.UntilAsync("these alerts have ended", async () => (await prometheus.QueryAsync("""ALERTS{alertname=~"GacheDown|GacheNoLeader"}""")).GetArrayLength() == 0);
    }

    [Fact]
    public async Task Prometheus_logs_in_and_raises_an_alert_for_refused_Redis_commands()
    {
        const string Password = "a-long-password-for-prometheus";
        await using Shard shard = Shard.NotStarted(1, "--requirepass", Password, "--redis-flush=false");
        await shard.First.StartReadyAsync();
        await using Prometheus prometheus = await Prometheus.StartAsync(shard, Password);
        using RespClient redis = await RespClient.OpenAsync(IPEndPoint.Parse(shard.First.Api));

        await redis.AskLinesAsync($"AUTH {Password}", "FLUSHALL");

        await prometheus.FiresAsync("GacheRedisRefuses", shard.First);
    }

    private static Task<string> DeployedAsync(string file) => File.ReadAllTextAsync(Path.Combine(ServerBinary.Root, "deploy", file), TestContext.Current.CancellationToken);

    [GeneratedRegex(@"\{\{\s*(\w+)\s*\}\}")]
    private static partial Regex LegendLabel();

    [GeneratedRegex(@"^\s*- alert: ", RegexOptions.Multiline)]
    private static partial Regex AlertLine();

    /// <summary>
    /// Prometheus from its package, with the settings of <c>deploy/monitoring</c>, but other addresses and shorter times.
    /// </summary>
    private sealed partial class Prometheus : IAsyncDisposable
    {
        private readonly ChildProcess process;
        private readonly Client client = new();
        private readonly string url;

        private Prometheus(ChildProcess process, string url) => (this.process, this.url) = (process, url);

        public static async Task<Prometheus> StartAsync(Shard shard, string? password = null)
        {
            string folder = shard.Folder["prometheus"];
            Directory.CreateDirectory(folder);
            string settings = await DeployedAsync("monitoring/prometheus.yml");
            for (int n = 0; n < 3; n++) settings = Replace(settings, $"127.0.0.1:800{n + 1}", shard.Nodes[n % shard.Nodes.Count].Api);
            if (password is not null)
            {
                settings = Replace(settings, "# authorization:", "authorization:");
                await File.WriteAllTextAsync(Path.Combine(folder, "gache.token"), password + "\n", TestContext.Current.CancellationToken);
            }

            settings = Replace(settings, "_interval: 10s", "_interval: 1s");
            string alerts = await DeployedAsync("monitoring/alerts.yml");
            await File.WriteAllTextAsync(Path.Combine(folder, "prometheus.yml"), settings, TestContext.Current.CancellationToken);
            await File.WriteAllTextAsync(Path.Combine(folder, "alerts.yml"), Duration().Replace(alerts, "for: 1s"), TestContext.Current.CancellationToken);

            await using (var check = new ChildProcess("promtool", "promtool", ["check", "config", "prometheus.yml"], folder)) Assert.True(await check.ExitAsync() == 0, $"{check.Log}");
            string address = $"127.0.0.1:{Ports.Free()}";
            string[] line = ["--config.file=prometheus.yml", "--storage.tsdb.path=data", $"--web.listen-address={address}"];
            var prometheus = new Prometheus(new ChildProcess("prometheus", "prometheus", line, folder), $"http://{address}");
            try
            {
                await Wait.UntilAsync("Prometheus sees all nodes", async () =>
                    (await prometheus.client.SendAsync(HttpMethod.Get, $"{prometheus.url}/-/ready")).Status == 200 && (await prometheus.QueryAsync("up == 1")).GetArrayLength() == shard.Nodes.Count);
                return prometheus;
            }
            catch
            {
                await prometheus.DisposeAsync();
                throw;
            }
        }

        /// <summary>Returns the present series of a query.</summary>
        public async Task<JsonElement> QueryAsync(string query)
        {
            Answer answer = await client.SendAsync(HttpMethod.Get, $"{url}/api/v1/query?query={Uri.EscapeDataString(query)}");
            Assert.True(answer.Status == 200, $"{query}: {answer}");
            return answer.Json.GetProperty("data").GetProperty("result");
        }

        public async Task<IEnumerable<JsonElement>> RulesAsync() =>
            (await client.SendAsync(HttpMethod.Get, $"{url}/api/v1/rules")).Json.GetProperty("data").GetProperty("groups").EnumerateArray().SelectMany(group => group.GetProperty("rules").EnumerateArray());

        public Task FiresAsync(string alert, Node node) => Wait.UntilAsync($"{alert} fires for {node.Name}", async () =>
            (await QueryAsync($$"""ALERTS{alertname="{{alert}}",alertstate="firing",instance="{{node.Api}}"}""")).GetArrayLength() == 1);

        public async ValueTask DisposeAsync()
        {
            await process.DisposeAsync();
            client.Dispose();
        }

        private static string Replace(string text, string old, string with)
        {
            Assert.Contains(old, text, StringComparison.Ordinal);
            return text.Replace(old, with, StringComparison.Ordinal);
        }

        [GeneratedRegex(@"for: \S+")]
        private static partial Regex Duration();
    }
}
