using System.Diagnostics;
using System.Globalization;
using Gache.EndToEnd.Harness;
using Gache.Outside.Libraries;
using Gache.Outside.Queues;
using static Gache.Outside.Moving.LiveMove;

namespace Gache.Outside.Moving;

/// <summary>A busy server moves into three nodes. long-forms.md has the command for the full size.</summary>
public sealed class FollowTrialTests(ITestOutputHelper output)
{
    [Fact]
    public async Task A_busy_server_moves_through_kills_and_BullMQ_does_each_job_once()
    {
        int keys = Variable("GACHE_FOLLOW_KEYS") ?? 3_000, rate = Variable("GACHE_FOLLOW_WRITES") ?? 500;
        string bullmq = Path.Combine(ServerBinary.Root, "tests/Gache.Outside/Queues/bullmq");
        Dictionary<string, string> packages = new() { ["NODE_PATH"] = await NpmPackages.FindOrInstallAsync(bullmq) };
        await using Shard shard = await Shard.StartAsync(3, [.. Shard.Steady, "--redis-mode", "standalone"]);
        await using RealRedis redis = StartSource(shard.Folder);
        using RespClient source = await redis.ConnectAsync(), writer = await redis.ConnectAsync();
        await using var move = new LiveMove(redis.Port, shard.Nodes, shard.Folder);
        var load = new SourceLoad(writer, keys);
        await load.FillAsync();
        using var journal = new JobJournal(shard.Folder["journal"]);
        await using ChildProcess before = StartApplication(redis.Port, "old");
        using var stop = new CancellationTokenSource();
        var time = Stopwatch.StartNew();
        Task writing = load.WriteAsync(rate, stop.Token);

        ChildProcess first = move.Follow();
        await CheckAsync(first, "the copy");
        await first.KillAsync();
        ChildProcess second = move.Follow();
        await CheckAsync(second, "the kill of the tool");
        await (await shard.LeaderAsync()).Process.KillAsync();
        await CheckAsync(second, "the kill of the leader");
        Assert.NotEqual(":0", await source.AskLineAsync("CLIENT KILL TYPE replica"));
        await CheckAsync(second, "the lost connection");
        ChildProcess third = move.Follow();
        await EndsAsync(second, 1, "has taken over this import");
        await CheckAsync(third, "the second tool");
        Assert.Contains("sync_full:1\r", await source.AskLineAsync("INFO stats"), StringComparison.Ordinal);

        File.WriteAllText(shard.Folder["finish"], "");
        Assert.Equal(0, await before.ExitAsync(Wait.Deadline));
        await stop.CancelAsync();
        await writing;
        output.WriteLine($"{keys} keys, {load.Writes / time.Elapsed.TotalSeconds:0} writes a second");
        time.Restart();
        await move.FinishAsync(third);
        output.WriteLine($"--finish took {time.ElapsedMilliseconds} ms");
        Assert.InRange(time.ElapsedMilliseconds, 0, Variable("GACHE_FOLLOW_FINISH_MS") ?? int.MaxValue); // only on a quiet machine
        await move.VerifyAsync();

        journal.Refresh();
        Assert.NotEmpty(journal.Missing);
        await using ChildProcess after = StartApplication((await shard.LeaderAsync()).Port, "new");
        Assert.Equal(0, await after.ExitAsync(Wait.Deadline));
        journal.Refresh();
        Assert.Equal((0, 0), (journal.Missing.Count(), journal.DoneTwice));
        output.WriteLine($"both sides were equal, and {journal.Done} jobs were done once");

        ChildProcess StartApplication(int port, string side) =>
            new("BullMQ", "node", [Path.Combine(bullmq, "move.js"), $"{port}", side], shard.Folder.Path, packages);

        async Task CheckAsync(ChildProcess tool, string what)
        {
            using RespClient gache = await RespClient.OpenAsync((await shard.LeaderAsync()).Port);
            await CatchUpAsync(tool, source, gache);
            output.WriteLine($"{time.Elapsed.TotalSeconds:0.0} s: caught up after {what}");
        }
    }

    private static int? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;
}
