using System.Globalization;
using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>P21: three real nodes hold usual jobs of ten times their memory.</summary>
public sealed class BeyondMemoryTests
{
    private const int MemoryBytes = 16 << 20;
    private const int JobBytes = 300;
    private const int Batch = 1_000;
    private const int Jobs = ((10 * MemoryBytes / JobBytes / Batch) + 1) * Batch;
    private const int Sessions = 20; // for each batch
    private const string Queue = "queue:mail";

    private static readonly string[] Small = ["--max-memory", $"{MemoryBytes}", .. Shard.Steady];

    [Fact]
    public Task A_backlog_survives_a_failover_a_restart_and_the_restore_of_an_earlier_moment() =>
        StallMeter.RoundWithDiskAsync(Shard.SteadyElectionTimeout, PlayAsync);

    private static async Task PlayAsync()
    {
        await using Shard shard = await Shard.StartAsync(3, [.. Small, "--overflow"]);
        (Node leader, string term) = (await shard.LeaderAsync(), await shard.TermAsync());
        await FillAsync(leader);
        DateTimeOffset full = DateTimeOffset.UtcNow.AddSeconds(1);
        await CheckTermAsync();
        foreach (Node node in shard.Nodes) await HasMostOnDiskAsync(node);
        await Wait.UntilAsync("the moment has passed", () => DateTimeOffset.UtcNow > full.AddSeconds(1));

        await leader.Process.KillAsync();
        Node next = await shard.LeaderAsync();
        await DrainAsync(next, 0, 10 * Batch);
        await leader.StartReadyAsync();
        await HasMostOnDiskAsync(leader);
        await shard.TransferToAsync(leader);
        term = await shard.TermAsync();
        await RunAsync("backup", "saved", "--as-of", $"{full:O}", "--at", leader.Api);
        await DrainAsync(leader, 10 * Batch, Jobs);
        await CheckTermAsync();

        // The backup has the option, so a node that lacks it holds the jobs, too.
        await RunAsync("restore", "saved", "--raft-dir", "new");
        await using var restored = new Node("restored", shard.Folder["new"], join: null, Small);
        await restored.StartReadyAsync();
        await HasMostOnDiskAsync(restored);
        await DrainAsync(restored, 0, 10 * Batch);
        using var admin = new RedisCaller(restored);
        Assert.Equal(["[\"overflow\" \"yes\"]"], await admin.RepeatAsync("CONFIG GET overflow"));

        async Task CheckTermAsync() =>
            TimeLimitException.ThrowIf(term != await shard.TermAsync(), "the leader was silent for an election timeout");

        async Task RunAsync(params string[] arguments)
        {
            await using var tool = new ChildProcess(arguments[0], ServerBinary.Path, arguments, shard.Folder.Path);
            Assert.True(await tool.ExitAsync(3 * Wait.Deadline) == 0, tool.Log.ToString());
        }
    }

    private static string JobOf(int number) => $"{number}.".PadRight(JobBytes, (char)('a' + (number % 26)));

    private static async Task FillAsync(Node node)
    {
        using var producer = new RedisCaller(node);
        Assert.True(await producer.TryConnectAsync());
        for (int first = 0; first < Jobs; first += Batch)
        {
            string push = $"RPUSH {Queue} {string.Join(' ', Enumerable.Range(first, Batch).Select(JobOf))}";
            IEnumerable<string> logins = Enumerable.Range(first, Sessions).Select(static n => $"SET session:{n} {JobOf(n)} EX 9000");
            string[] replies = await producer.AskAsync([push, .. logins]);
            Assert.Equal([$":{first + Batch}", .. Enumerable.Repeat("OK", Sessions)], replies);
        }
    }

    /// <summary>Takes the jobs from one number to another, and reads the sessions that were written with them.</summary>
    private static async Task DrainAsync(Node node, int from, int to)
    {
        using var worker = new RedisCaller(node);
        Assert.Equal([$":{Jobs - from}"], await worker.RepeatAsync($"LLEN {Queue}"));
        for (int first = from; first < to; first += Batch)
        {
            string[] jobs = [.. Enumerable.Range(first, Batch).Select(static n => $"\"{JobOf(n)}\"")];
            string[] replies = await worker.AskAsync(
                [$"LPOP {Queue} {Batch}", .. Enumerable.Range(first, Sessions).Select(static n => $"GET session:{n}")]);
            Assert.Equal([$"[{string.Join(' ', jobs)}]", .. jobs[..Sessions]], replies);
        }

        Assert.Equal([$":{Jobs - to}"], await worker.AskAsync($"LLEN {Queue}"));
    }

    private static async Task HasMostOnDiskAsync(Node node)
    {
        using var caller = new RedisCaller(node);
        await Wait.UntilAsync($"{node.Name} has the jobs, and no more than its limit in memory", async () =>
        {
            string info = (await caller.RepeatAsync("INFO memory"))[0];
            return FigureOf(info, "overflow_disk_bytes:") > 8L * MemoryBytes && FigureOf(info, "used_memory_resident:") <= MemoryBytes;
        });

        static long FigureOf(string info, string name) =>
            long.Parse(string.Concat(info.Split(name)[1].TakeWhile(char.IsAsciiDigit)), CultureInfo.InvariantCulture);
    }
}
