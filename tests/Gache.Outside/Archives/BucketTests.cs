using System.Security.Cryptography;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.Archives;

/// <summary>Backups and archives go to a real S3 server and back.</summary>
public sealed class BucketTests
{
    private const string Backup = "s3://bucket/night/all.gache", Archive = "s3://bucket/shop";

    [Fact]
    public async Task A_backup_in_parts_counts_only_when_it_is_stored_and_outlasts_broken_downloads()
    {
        await using Bucket bucket = await Bucket.StartAsync();
        await using Shard shard = await Shard.StartAsync(1, Shard.Steady), other = await Shard.StartAsync(1, Shard.Steady);
        using RespClient redis = await RespClient.OpenAsync(shard.First.Port), there = await RespClient.OpenAsync(other.First.Port);
        string value = RandomNumberGenerator.GetHexString(500_000);
        for (int n = 0; n < 40; n++) Assert.Equal("OK", await redis.AskAsync("SET", $"k{n}", value));

        bucket.Fault = BucketFault.Answers500;
        Assert.Contains("HTTP 500", await bucket.RunAsync(69, "backup", Backup, "--at", shard.First.Api), StringComparison.Ordinal);
        Assert.Equal(":0", await redis.AskAsync("LASTSAVE"));
        bucket.Fault = BucketFault.CutsDownloads;
        await bucket.RunAsync(0, "backup", Backup, "--at", shard.First.Api);
        Assert.NotEqual(":0", await redis.AskAsync("LASTSAVE"));

        Assert.Contains("another cluster", await bucket.RunAsync(73, "backup", Backup, "--at", other.First.Api), StringComparison.Ordinal);
        Assert.Contains(
            "40 keys", await bucket.RunAsync(0, "restore", Backup, "--raft-dir", "new", "--shards", "2"), StringComparison.Ordinal);
        await bucket.RunAsync(0, "import", Backup, "--prefix", "k39", "--at", other.First.Api);
        Assert.Equal($"\"{value}\"", await there.AskLineAsync("GET k39"));
    }

    [Fact]
    public async Task An_archive_catches_up_after_its_bucket_was_away_and_a_denial_is_not_taken_for_no_backup()
    {
        await using Bucket bucket = await Bucket.StartAsync();
        await using Shard shard = await Shard.StartAsync(1, Shard.Steady);
        await using ChildProcess archiver = bucket.Start("backup", "--follow", Archive, "--at", shard.First.Api);
        await Wait.UntilAsync("it follows", () => archiver.Log.Contains("following:"));
        bucket.Fault = BucketFault.Away;
        await shard.WriteAsync(shard.First, "k", "v");
        await Wait.UntilAsync("it names the fault", () => archiver.Log.Contains("cannot be reached"));
        bucket.Fault = BucketFault.None;
        await Wait.UntilAsync("it follows again", () => archiver.Log.Lines[^1].Contains("following:", StringComparison.Ordinal));
        await archiver.KillAsync();

        Assert.Contains("is intact", await bucket.RunAsync(0, "backup", "--verify", Archive), StringComparison.Ordinal);
        Assert.Contains(
            "the 1 key", await bucket.RunAsync(0, "restore", " S3://bucket/shop/", "--raft-dir", "a"), StringComparison.Ordinal);
        Assert.Contains("no backup", await bucket.RunAsync(73, "restore", "s3://bucket/sho", "--raft-dir", "b"), StringComparison.Ordinal);
        bucket.Secret = "wrong";
        Assert.Contains("is denied (HTTP 403", await bucket.RunAsync(69, "restore", Archive, "--raft-dir", "b"), StringComparison.Ordinal);
        await bucket.RunAsync(69, "backup", "--follow", Archive, "--at", shard.First.Api);
    }
}
