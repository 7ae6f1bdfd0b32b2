using System.Globalization;
using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Shards;

/// <summary>P16: an operator gets the data of an earlier moment back.</summary>
public sealed class AsOfTests
{
    [Fact, ShortForm]
    public async Task A_flush_is_undone_by_the_place_in_the_log_and_changed_keys_are_counted()
    {
        await using Shard shard = await Shard.StartAsync(3, [.. Shard.Steady, "--redis-mode", "standalone", "--redis-flush"]);
        using RespClient redis = await RespClient.OpenAsync(shard.First.Port);
        string many = string.Join(' ', Enumerable.Range(0, 3_000));
        await redis.AskLinesAsync("MSET order:1 a order:2 b cache x", "HSET order:3 f v", $"RPUSH order:all {many}", "FLUSHDB");
        await redis.AskLinesAsync("MSET order:1 a order:2 new", "RPUSH order:all new");
        string line = await Wait.ForAsync("a member logs the place", () => Task.FromResult(
            shard.Nodes[1].Process.Log.Lines.FirstOrDefault(static one => one.Contains("--as-of", StringComparison.Ordinal))));
        string place = line.Split("--as-of ")[1].Split(' ', '"')[0];
        Assert.Contains($"gache import --as-of {place} --db 0 --at 127.0.0.1:", line, StringComparison.Ordinal);
        string[] import = ["import", "--as-of", place, "--db", "0", "--prefix", "order:", "--at", shard.First.Api];

        string told = await RunAsync(shard.Folder, 0, import);
        Assert.Contains("1 key copied, 3 keys skipped as existing, of which 2 keys differ (--overwrite", told, StringComparison.Ordinal);
        await RunAsync(shard.Folder, 0, [.. import, "--overwrite"]);
        Assert.Equal(
            ["\"b\"", "\"v\"", ":3000", ":4"], await redis.AskLinesAsync("GET order:2", "HGET order:3 f", "LLEN order:all", "DBSIZE"));
        Assert.Contains("4 keys skipped as existing and equal", await RunAsync(shard.Folder, 0, import), StringComparison.Ordinal);

        string refusal = await RunAsync(shard.Folder, 1, "import", "--as-of", "2h", "--at", shard.First.Api);
        string earliest = refusal.Split("oldest restore point is ")[1].Trim();
        await Wait.UntilAsync("cluster show names the same moment", async () =>
            (await RunAsync(shard.Folder, 0, "cluster", "show", "--at", shard.First.Api)).Contains(earliest, StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_log_has_one_command_that_brings_back_all_databases_of_a_removed_application()
    {
        const string Password = "open-sesame", Removal = "the removal of an application began";
        using var folder = new TestFolder();
        await using var node = new Node("node1", folder["node1"], join: null, "--requirepass", Password);
        await node.StartReadyAsync();
        await TypeAsync("app add shop");
        await AskAsync("SET a 1", "SELECT 2", "SET b 2");
        await TypeAsync("app remove shop --yes");
        await TypeAsync("app add shop");
        string line = await Wait.ForAsync("the node logs the place", () => Task.FromResult(
            node.Process.Log.Lines.FirstOrDefault(static one => one.Contains(Removal, StringComparison.Ordinal))));
        await TypeAsync(line.Split("back: gache ")[1].Split(" --at ")[0]);
        Assert.Equal(["OK", "\"1\"", "OK", "\"2\""], await AskAsync("GET a", "SELECT 2", "GET b"));
        Assert.Single(node.Process.Log.Lines, static one => one.Contains("import --as-of", StringComparison.Ordinal));

        async Task<string[]> AskAsync(params string[] commands)
        {
            using var redis = new RedisCaller(node, Password);
            return await redis.RepeatAsync(["CLIENT APPLICATION shop", .. commands]);
        }

        async Task TypeAsync(string command)
        {
            Dictionary<string, string> login = new() { ["GACHE_PASSWORD"] = Password };
            string[] arguments = [.. command.Split(' '), "--at", node.Api];
            await using var tool = new ChildProcess(arguments[0], ServerBinary.Path, arguments, folder.Path, login);
            Assert.True(await tool.ExitAsync(Wait.Deadline) == 0, tool.Log.ToString());
        }
    }

    [Fact]
    public async Task A_large_flush_has_removed_all_keys_at_its_own_place_in_the_log()
    {
        await using Shard shard = await Shard.StartAsync(1, [.. Shard.Steady, "--redis-mode", "standalone"]);
        using RespClient redis = await RespClient.OpenAsync(shard.First.Port);
        string pairs = string.Join(' ', Enumerable.Range(0, 5_000).Select(static i => $"{i} v"));
        Assert.Equal(["OK", "OK", "OK"], await redis.AskLinesAsync("SELECT 1", $"MSET {pairs}", "FLUSHDB"));
        string line = await Wait.ForAsync("the node logs the place", () => Task.FromResult(
            shard.First.Process.Log.Lines.FirstOrDefault(static one => one.Contains("--as-of", StringComparison.Ordinal))));
        string[] place = line.Split("--as-of ")[1].Split(' ', '"')[0].Split(':');
        long before = long.Parse(place[1], System.Globalization.CultureInfo.InvariantCulture);
        foreach ((long index, string size) in ((long, string)[])[(before + 1, ":0"), (before, ":5000")])
        {
            await RunAsync(shard.Folder, 0, "import", "--as-of", $"{place[0]}:{index}", "--db", "1", "--at", shard.First.Api);
            Assert.Equal(size, await redis.AskLineAsync("DBSIZE"));
        }
    }

    [Fact]
    public async Task A_warning_names_each_shard_without_a_place()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        string[] shards = [.. (await cluster.ShardIdsAsync()).Select(static id => id[..8])];
        string behindTheLog = $"{shards[0]}:1000000"; // the warning comes before any replay
        string told = await RunAsync(cluster.Folder, 1, "import", "--as-of", behindTheLog, "--at", cluster.Nodes[0].Api);
        Assert.Equal(shards[1..], shards.Where(id => told.Contains($"no log position for shard {id}", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Backups_hold_the_settings_and_a_killed_node_gives_its_past_from_its_folder()
    {
        using var folder = new TestFolder();
        await using var node = new Node("old", folder["old"], null, Shard.Steady) { HasRaft = false, From = folder.Path };
        await node.StartReadyAsync();
        using RespClient redis = await RespClient.OpenAsync(node.Port);
        Assert.Equal(["OK", "OK", ":0"], await redis.AskLinesAsync("CONFIG SET slowlog-max-len 7", "SET k old", "LASTSAVE"));
        DateTimeOffset moment = DateTimeOffset.UtcNow.AddSeconds(1);
        await RunAsync(folder, 0, "backup", "present", "--at", node.Api);
        long saved = long.Parse((await redis.AskAsync("LASTSAVE"))[1..], CultureInfo.InvariantCulture);
        Assert.InRange(saved, moment.ToUnixTimeSeconds() - 1, DateTimeOffset.UtcNow.ToUnixTimeSeconds());
        await Wait.UntilAsync("the moment has passed", () => DateTimeOffset.UtcNow > moment);
        Assert.Equal("OK", await redis.AskLineAsync("SET k new"));

        string[] fromFolder = ["backup", "past", "--as-of", $"{moment:O}", "--raft-dir", node.Folder, "--at", node.Api];
        await RunAsync(folder, 73, fromFolder);
        await node.Process.KillAsync();
        await RunAsync(folder, 0, fromFolder);
        foreach (string file in (string[])["present", "past"])
        {
            await RunAsync(folder, 0, "restore", file, "--raft-dir", folder[$"of-{file}"]);
            await using var restored = new Node(file, folder[$"of-{file}"], null, Shard.Steady) { HasRaft = false, From = folder.Path };
            await restored.StartReadyAsync();
            using RespClient there = await RespClient.OpenAsync(restored.Port);
            Assert.Equal("\"old\"", await there.AskLineAsync("GET k"));
            Assert.Equal(["[\"slowlog-max-len\" \"7\"]", ":0"], await there.AskLinesAsync("CONFIG GET slowlog-max-len", "LASTSAVE"));
        }
    }

    [Fact]
    public async Task Without_a_past_the_space_of_deleted_keys_returns_by_itself()
    {
        const int Keys = 150;
        await using Shard shard = await Shard.StartAsync(1, [.. Shard.Steady, "--keep-log", "0"]);
        using RespClient redis = await RespClient.OpenAsync(shard.First.Port);
        string value = new('v', 500_000);
        for (int n = 0; n < Keys; n++) Assert.Equal("OK", await redis.AskAsync("SET", $"k{n}", value));
        await Wait.UntilAsync("there is a snapshot", () => Files("*.snapshot") is [_, ..]);
        string[] large = [.. Files("*.snapshot"), .. Files("*01.log")];

        Assert.Equal($":{Keys}", await redis.AskAsync(["DEL", .. Enumerable.Range(0, Keys).Select(static n => $"k{n}")]));
        await Wait.UntilAsync("the large files are gone", () => !large.Any(File.Exists));
        Assert.Equal((2, 0), (Files("*.snapshot").Length, Files("*.segment").Length));

        string[] Files(string pattern) => Directory.GetFiles(shard.First.Folder, pattern, SearchOption.AllDirectories);
    }

    /// <summary>Runs the program, checks its exit code, and returns its output.</summary>
    internal static async Task<string> RunAsync(TestFolder folder, int exitCode, params string[] arguments)
    {
        await using var process = new ChildProcess(arguments[0], ServerBinary.Path, arguments, folder.Path);
        int code = await process.ExitAsync(Wait.Deadline);
        Assert.True(code == exitCode, $"{code}: {process.Log}");
        return process.Log.ToString();
    }
}
