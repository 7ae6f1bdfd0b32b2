using Gache.EndToEnd.Harness;

namespace Gache.Outside.Moving;

/// <summary>The append-only folder of a real server.</summary>
public sealed class AppendOnlySourceTests
{
    [Theory]
    [InlineData("yes")]
    [InlineData("no")]
    public async Task A_folder_gives_the_keys_that_its_server_has(string hasRdbBase)
    {
        await using Shard shard = await Shard.StartAsync(1);

        // With "everysec", Redis keeps acknowledged writes out of its file for up to 2 s while an fsync runs.
        await using RealRedis redis = LiveMove.StartSource(
            shard.Folder, "--appendonly", "yes", "--appendfsync", "no", "--aof-use-rdb-preamble", hasRdbBase,
            "--aof-timestamp-enabled", "yes");
        using RespClient source = await redis.ConnectAsync();
        var load = new SourceLoad(source, keys: 60);
        await load.FillAsync();
        await WriteAsync(200);
        await source.AskLineAsync("BGREWRITEAOF");
        await Wait.UntilAsync("the base is written", async () =>
            (await source.AskLineAsync("INFO persistence")).Contains("aof_rewrite_in_progress:0", StringComparison.Ordinal));
        await WriteAsync(400);

        await using var move = new LiveMove(redis.Port, shard.Nodes, shard.Folder);
        await move.ImportAsync(0, "keys copied", "appendonlydir");
        await move.VerifyAsync();

        async Task WriteAsync(int untilWrites)
        {
            using var stop = new CancellationTokenSource();
            Task writing = load.WriteAsync(perSecond: 5_000, stop.Token);
            await Wait.UntilAsync("the source has changed", () => load.Writes >= untilWrites || writing.IsCompleted);
            await stop.CancelAsync();
            await writing;
        }
    }
}
