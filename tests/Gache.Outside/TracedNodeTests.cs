using System.Globalization;
using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Checks nodes whose system calls are traced, delayed or made to fail.</summary>
public sealed class TracedNodeTests
{
    private const int DiskFailed = 74;
    private const int SyncMilliseconds = 700;
    private const int SlowRequest = 404;

    [Fact]
    public async Task A_sync_that_fails_ends_the_process_and_what_it_acknowledged_is_there()
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        await shard.First.StopAsync();
        shard.First.Start(Strace.Command(shard.Folder["trace"], "fdatasync", "inject=fdatasync:error=EIO:when=30+"));
        await shard.First.ReadyAsync();
        await using var writers = new Writers(shard.Nodes, count: 2);

        Assert.Equal(DiskFailed, await shard.First.Process.ExitAsync(TimeSpan.FromMinutes(2)));
        string last = shard.First.Process.Errors.Lines[^1];
        Assert.Contains("must exit (DiskFailed)", last, StringComparison.Ordinal); // the last line has the reason
        Assert.Contains("sync", last, StringComparison.Ordinal);
        await writers.StopAsync();
        await shard.First.StartReadyAsync();

        await writers.VerifyAsync(shard);
    }

    [Fact]
    public async Task One_of_three_whose_sync_fails_leaves_and_the_others_go_on()
    {
        await using Shard shard = await Shard.StartAsync();
        Node failing = await shard.LeaderAsync();
        await failing.StopAsync();
        failing.Start(Strace.Command(shard.Folder["trace"], "fdatasync", "inject=fdatasync:error=EIO:when=30+"));
        await using var writers = new Writers(shard.Nodes);

        Assert.Equal(DiskFailed, await failing.Process.ExitAsync(TimeSpan.FromMinutes(2)));
        Assert.Contains("must exit (DiskFailed)", failing.Process.Errors.Lines[^1], StringComparison.Ordinal);
        await writers.GoOnAsync();
        await failing.StartReadyAsync();

        await writers.VerifyAsync(shard);
    }

    [Fact]
    public async Task A_slow_disk_is_named_by_the_log_and_shown_by_the_figures()
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        await shard.First.StopAsync();
        shard.First.Start(Strace.Command(shard.Folder["trace"], "fdatasync", string.Create(CultureInfo.InvariantCulture, $"inject=fdatasync:delay_enter={SyncMilliseconds * 1_000}:when=12+")));
        await shard.First.ReadyAsync();
        await Wait.UntilAsync("a slow write is logged, and that its slowest stage was the disk", async () =>
        {
            await shard.WriteAsync(shard.First, "secret-key", "secret-value");
            string[] words = [$"\"event\":{SlowRequest},", "POST", "slowest stage: fsync"];
            return shard.First.Process.Errors.Lines.Any(line => words.All(word => line.Contains(word, StringComparison.Ordinal)));
        });
        Assert.False(shard.First.Process.Log.Contains("secret-key") || shard.First.Process.Log.Contains("secret-value"));

        string figures = (await shard.First.Client.SendAsync(HttpMethod.Get, $"{shard.First.Url}/metrics")).Text;
        double slowest = Buckets(figures, "gache_disk_wal_fsync_duration_seconds").First(bucket => bucket.Count == Buckets(figures, "gache_disk_wal_fsync_duration_seconds").Max(one => one.Count)).Bound;
        Assert.InRange(slowest, SyncMilliseconds / 1_000.0, double.PositiveInfinity);
    }

    private static IEnumerable<(double Bound, double Count)> Buckets(string figures, string name) =>
        from match in Regex.Matches(figures, $@"^{name}_bucket\{{le=""([^""]+)""\}} (\S+)", RegexOptions.Multiline)
        let bound = match.Groups[1].Value
        select (bound == "+Inf" ? double.PositiveInfinity : double.Parse(bound, CultureInfo.InvariantCulture), double.Parse(match.Groups[2].Value, CultureInfo.InvariantCulture));
}
