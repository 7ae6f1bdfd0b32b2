using System.Diagnostics;
using System.Text.Json;
using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;
using Gache.Outside.Libraries;
using Gache.Outside.Moving;
using Gache.Outside.Queues;
using Gache.Tests;

namespace Gache.Outside.Growth;

/// <summary>Four teams bring their Redis servers into applications, which then move to a second shard. DESIGN.md has the checks.</summary>
[StartsFirst]
public sealed class FourTeamsTests
{
    [Fact]
    public Task Four_servers_move_in_live_and_then_to_a_second_shard_without_an_error_or_a_lost_job() =>
        StallMeter.RoundWithDiskAsync(Shard.LeaderTimeout, async () =>
    {
        await using var teams = new FourTeams();
        await teams.MoveInAsync();
        await teams.MoveToSecondShardAsync();
    });
}

/// <summary>The cluster and the clients of one round.</summary>
internal sealed partial class FourTeams : IAsyncDisposable
{
    private const int KeysAtStart = 2_000;

    private readonly GrowingCluster cluster = new();
    private readonly TestFolder folder = new();
    private readonly Team queue = new("queue"), cache = new("cache"), search = new("search"), web = new("web");
    private readonly List<RespClient> connections = [];

    public async Task MoveInAsync()
    {
        await cluster.AddShardAsync(static _ => Shard.Steady);
        foreach (Team team in (Team[])[queue, cache, search, web])
            team.Password = PasswordOfUrl().Match(await TypeAsync("app", "add", team.Name, "--memory", "64MiB")).Groups[1].Value;

        await Task.WhenAll(
            MoveQueueInAsync(), MoveKeysInAsync(cache, SetPage), MoveKeysInAsync(search, SetProduct),
            MoveKeysInAsync(web, static number => $"SET visits {number}"));
    }

    public Task MoveToSecondShardAsync() => WorkThroughAsync(
        () => cluster.AddShardAsync(static _ => Shard.Steady), () => MoveAsync(queue, search), () => MoveAsync(cache, web));

    public async ValueTask DisposeAsync()
    {
        foreach (RespClient connection in connections) connection.Dispose();
        await cluster.DisposeAsync();
        folder.Dispose();
    }

    private static string SetPage(int number) => $"SET page:{number} text-{number} EX 3600";

    private static string SetProduct(int number) => $"HSET product:{number} color red price {number}";

    [GeneratedRegex("redis://[^:]+:([^@]+)@")]
    private static partial Regex PasswordOfUrl();

    private async Task MoveQueueInAsync()
    {
        string bullmq = Path.Combine(ServerBinary.Root, "tests/Gache.Outside/Queues/bullmq");
        Dictionary<string, string> packages = new() { ["NODE_PATH"] = await NpmPackages.FindOrInstallAsync(bullmq) };
        using var journal = new JobJournal(folder["journal"]);
        await using RealRedis redis = LiveMove.StartSource(folder);
        (await redis.ConnectAsync()).Dispose();
        await using ChildProcess before = Start($"{redis.Port}", "old");
        await Wait.UntilAsync("the old server has done jobs", () =>
        {
            journal.Refresh();
            return journal.Done > 0;
        });

        await FollowAsync(queue, redis, async () =>
        {
            await File.WriteAllTextAsync(folder["finish"], "", TestContext.Current.CancellationToken);
            Assert.Equal(0, await before.ExitAsync());
        });

        journal.Refresh();
        Assert.NotEmpty(journal.Missing);
        await using ChildProcess after = Start($"{cluster.OldNodes[0].Port}", "new", queue.Password);
        Assert.Equal(0, await after.ExitAsync());
        journal.Refresh();
        Assert.Equal((0, 0), (journal.Missing.Count(), journal.DoneTwice));

        ChildProcess Start(params string[] args) =>
            new("BullMQ", "node", [Path.Combine(bullmq, "move.js"), .. args], folder.Path, packages);
    }

    private async Task MoveKeysInAsync(Team team, Func<int, string> write)
    {
        await using RealRedis redis = LiveMove.StartSource(folder);
        using RespClient writer = await redis.ConnectAsync();
        await writer.AskLinesAsync([.. Enumerable.Range(1, team.Writes = KeysAtStart).Select(write)]);
        await using var load = new BackgroundClients([async () => await writer.AskLineAsync(write(++team.Writes)) is not ['-', ..]]);

        await FollowAsync(team, redis, load.StopAsync);
    }

    /// <summary>Replicates a server into an application, stops its writers, and checks that both sides are equal.</summary>
    private async Task FollowAsync(Team team, RealRedis redis, Func<Task> stopWriters)
    {
        await using var move = new LiveMove(redis.Port, cluster.OldNodes, folder);
        move.Variables["GACHE_PASSWORD"] = GrowingCluster.Password;
        using RespClient source = await redis.ConnectAsync();
        ChildProcess following = move.Follow("--app", team.Name);
        await LiveMove.CatchUpAsync(following, source, await ConnectAsync(team, node: 0));
        await stopWriters();
        await move.FinishAsync(following, "--app", team.Name);
        await move.VerifyAsync("--app", team.Name);
    }

    /// <summary>Runs the clients of all teams. Each of them makes progress before and after each step.</summary>
    private async Task WorkThroughAsync(params Func<Task>[] steps)
    {
        RespClient pageWriter = await ConnectAsync(cache, node: 1), pageReader = await ConnectAsync(cache, node: 2);
        RespClient productWriter = await ConnectAsync(search, node: 1), searcher = await ConnectAsync(search, node: 2);
        Assert.Equal("OK", await productWriter.AskLineAsync("FT.CREATE products PREFIX 1 product: SCHEMA color TAG price NUMERIC"));
        await Wait.UntilAsync("the index is built", async () => await CountProductsAsync() == $"[:{search.Writes}]");
        int visitsAtStart = web.Writes;
        await using ChildProcess watch = Curl("--no-buffer", $"{cluster.OldNodes[1].Url}/watch?key=visits");
        await Wait.UntilAsync("the watch has begun", () => watch.Output.Contains("event: ready"));

        await using var load = new BackgroundClients([UseCacheAsync, UseSearchAsync, UseCurlAsync]);
        Dictionary<string, string> variables = RunningQueue.VariablesOf([cluster.OldNodes[1].Api], pauseMilliseconds: 50, queue.Password);
        variables["TIMEOUT"] = "60"; // a job waits for half an hour if Hangfire has given up on the reply that brings it
        RunningQueue[] queues = await RunningQueue.StartAsync(["Sidekiq", "Celery", "BullMQ", "Hangfire"], variables);
        var open = new Queue<Func<Task>>(steps);
        QueueResult[] results = await new QueueTrial(Jobs: 100, steps.Length).RunAsync(queues, async () =>
        {
            await open.Dequeue()();
            (Team Team, int Goal)[] goals = [.. ((Team[])[cache, search, web]).Select(static team => (team, team.Writes + 5))];
            await load.UntilAsync("all clients go on", () => goals.All(static one => one.Team.Writes > one.Goal));
        });
        await load.StopAsync();

        Assert.All(results, static one => Assert.True(one is { Lost: [], DoneTwice: 0, Retried: > 0 }, $"{one}"));
        string[] errors = [.. queues.SelectMany(static one => one.Errors)];
        TimeLimitException.ThrowIf(errors.Length > 0 && errors.All(RespClient.NamesTimeout), string.Join('\n', errors));
        Assert.Empty(errors);
        Assert.All(results, static one => Assert.True(one.Refused == 0, $"{one}"));
        await Wait.UntilAsync("the watch has the last visit", () => watch.HasExited || Watched().Contains($"{web.Writes}"));
        Assert.Equal(Enumerable.Range(visitsAtStart + 1, web.Writes - visitsAtStart).Select(static number => $"{number}"), Watched());
        TestContext.Current.SendDiagnosticMessage($"{cache}; {search}; {web}; {string.Join<QueueResult>("; ", results)}");

        async Task<bool> UseCacheAsync()
        {
            int number = ++cache.Writes, older = number - KeysAtStart;
            Assert.Equal("OK", await pageWriter.AskLineAsync(SetPage(number)));
            Assert.Equal($"[\"text-{older}\" \"text-{number}\"]", await pageReader.AskLineAsync($"MGET page:{older} page:{number}"));
            return true;
        }

        async Task<bool> UseSearchAsync()
        {
            Assert.Equal(":2", await productWriter.AskLineAsync(SetProduct(++search.Writes)));
            Assert.Equal($"[:{search.Writes}]", await CountProductsAsync());
            return true;
        }

        async Task<bool> UseCurlAsync()
        {
            await using ChildProcess curl = Curl("--request", "POST", $"{cluster.OldNodes[web.Writes % 3].Key("visits")}?add=1");
            long began = Stopwatch.GetTimestamp();
            int code = await curl.ExitAsync();
            bool hasWaited = Stopwatch.GetElapsedTime(began) > Shard.LeaderTimeout;
            TimeLimitException.ThrowIf(hasWaited && curl.Errors.Contains("503"), $"{curl.Log}");
            Assert.True(code == 0, $"{curl.Log}");
            Assert.Equal([$"{++web.Writes}"], curl.Output.Lines);
            return true;
        }

        Task<string> CountProductsAsync() => searcher.AskLineAsync("FT.SEARCH products @color:{red} LIMIT 0 0");

        string[] Watched() =>
        [
            .. watch.Output.Lines.Where(static line => line.StartsWith("data:", StringComparison.Ordinal))
                .Select(static line => JsonElement.Parse(line["data:".Length..]))
                .Where(static change => change.TryGetProperty("value", out _)).Select(static change => $"{change.GetProperty("value")}"),
        ];
    }

    private ChildProcess Curl(params string[] args) =>
        new("curl", "curl", ["--silent", "--show-error", "--fail-with-body", "--user", $"{web.Name}:{web.Password}", .. args], folder.Path);

    private async Task MoveAsync(params Team[] teams)
    {
        int before = await cluster.CountSlotsAsync(1);
        foreach (Team team in teams) await TypeAsync("app", "move", team.Name, cluster.NewNodes[0].Api, "--yes");
        await Wait.UntilAsync("the new shard has their slots", async () => await cluster.CountSlotsAsync(1) == before + teams.Length);
    }

    private async Task<string> TypeAsync(params string[] words)
    {
        (int code, string output) = await cluster.RunAsync(words);
        Assert.True(code == 0, output);
        return output;
    }

    private async Task<RespClient> ConnectAsync(Team team, int node)
    {
        RespClient client = await RespClient.OpenTimedAsync(cluster.OldNodes[node].Port);
        lock (connections) connections.Add(client);
        Assert.Equal("OK", await client.AskAsync("AUTH", team.Password));
        return client;
    }

    private sealed class Team(string name)
    {
        public string Name => name;

        public string Password { get; set; } = "";

        /// <summary>The number of the last page, product or visit.</summary>
        public int Writes { get; set; }

        public override string ToString() => $"{name}: {Writes} writes";
    }
}
