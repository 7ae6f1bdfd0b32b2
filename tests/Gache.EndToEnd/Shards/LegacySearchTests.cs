using System.IO.Compression;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Shards;

/// <summary>Checks that data of 0.6.0 keeps its replies to searches, and data of 0.7.0 its own (<c>search-legacy</c>).</summary>
public sealed class LegacySearchTests : IDisposable
{
    private const string Query = "FT.SEARCH late-carts @note:run WITHSCORES NOCONTENT SCORER";

    private readonly TestFolder folder = new();

    [Theory]
    [InlineData(ReleasedProgram.Eighth, true)]
    [InlineData(ReleasedProgram.Latest, false)]
    public async Task The_replies_stay_through_an_upgrade_a_restart_and_a_restore(string version, bool isLegacy)
    {
        ReleasedFiles.Unpack(version, "one", folder);
        await using Node node = NodeIn("tmp/node1");
        await node.StartReadyAsync();
        await HasRepliesAsync(node, isLegacy);
        await RunAsync("backup", "before.gache", "--at", node.Api);

        await RunAsync("cluster", "upgrade", "--yes", "--at", node.Api);
        await HasRepliesAsync(node, isLegacy);
        await node.Process.KillAsync();
        await node.StartReadyAsync();
        await HasRepliesAsync(node, isLegacy);
        Answer download = await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/backup");
        await File.WriteAllBytesAsync(folder["download.gache"], download.Body, TestContext.Current.CancellationToken);

        using (RespClient client = await RespClient.OpenAsync(node.Port))
            Assert.Equal("OK", await client.RepeatAsync("CONFIG", "SET", "search-legacy", isLegacy ? "no" : "yes"));
        await HasRepliesAsync(node, !isLegacy);
        await RunAsync("backup", "changed.gache", "--at", node.Api);

        await RestoresAsync("before.gache", isLegacy);
        await RestoresAsync("download.gache", isLegacy);
        await RestoresAsync("changed.gache", !isLegacy);
    }

    [Theory]
    [InlineData(ReleasedProgram.Eighth, true)]
    [InlineData(ReleasedProgram.Latest, false)]
    public async Task A_released_backup_and_archive_bring_their_replies_along(string version, bool isLegacy)
    {
        FileStream compressed = File.OpenRead(ReleasedFiles.PathOf(version, "backup.gache.gz"));
        await using (var packed = new GZipStream(compressed, CompressionMode.Decompress))
        await using (FileStream file = File.Create(folder["backup.gache"]))
        {
            await packed.CopyToAsync(file, TestContext.Current.CancellationToken);
        }

        ReleasedFiles.Unpack(version, "archive", folder);
        await RestoresAsync("backup.gache", isLegacy);
        await RestoresAsync("archive", isLegacy);
    }

    public void Dispose() => folder.Dispose();

    private static async Task HasRepliesAsync(Node node, bool isLegacy)
    {
        using RespClient client = await RespClient.OpenAsync(node.Port);
        Assert.Equal(isLegacy ? "-Unknown index name" : "-Unknown index name. x: no such index", await client.RepeatAsync("FT.INFO", "x"));
        string standard = await client.RepeatAsync($"{Query} BM25STD".Split(' '));
        Assert.StartsWith("[:19 ", standard, StringComparison.Ordinal);
        Assert.Equal(isLegacy, standard == await client.RepeatAsync($"{Query} BM25".Split(' ')));
    }

    private async Task RestoresAsync(string source, bool isLegacy)
    {
        await RunAsync("restore", source, "--raft-dir", $"{source}-restored");
        await using Node node = NodeIn($"{source}-restored");
        await node.StartReadyAsync();
        await HasRepliesAsync(node, isLegacy);
    }

    private Node NodeIn(string name) => new("node", folder[name], null) { HasRaft = false, From = folder.Path };

    private async Task RunAsync(params string[] arguments)
    {
        await using var process = new ChildProcess("gache", ServerBinary.Cli, arguments, folder.Path);
        Assert.True(await process.ExitAsync() == 0, process.Log.ToString());
    }
}
