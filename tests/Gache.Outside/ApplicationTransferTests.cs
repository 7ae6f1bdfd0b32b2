using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>A real Redis moves into an application, and the application's export loads in a real Redis.</summary>
public sealed class ApplicationTransferTests
{
    private const string Password = "secret";

    private static readonly int[] AllDatabases = [.. Enumerable.Range(0, 16)];

    private static readonly string[] Reads =
    [
        .. AllDatabases.SelectMany(static database => (string[])
        [
            $"SELECT {database}", "DBSIZE", "GET s", "PEXPIRETIME s", "HGETALL h", "LRANGE l 0 -1", "SMEMBERS t",
            "ZRANGE z 0 -1 WITHSCORES", "XRANGE x - +",
        ]),
    ];

    [Fact]
    public async Task All_sixteen_databases_come_from_a_Redis_and_go_back_in_an_RDB_file_without_other_keys()
    {
        await using Shard shard = await Shard.StartWithPasswordAsync(Password);
        await using var source = new RealRedis(shard.Folder.Path);
        using RespClient old = await source.ConnectAsync();
        foreach (int n in AllDatabases)
        {
            await old.AskLinesAsync(
                $"SELECT {n}", $"SET s {n} EX 9000", $"HSET h f {n}", $"RPUSH l a {n}", $"SADD t {n}", $"ZADD z {n} m",
                $"XADD x 1-1 f {n}");
        }

        string[] expected = await old.AskLinesAsync(Reads);
        Assert.Equal(AllDatabases.Length, expected.Count(static reply => reply == ":6"));
        using RespClient shop = await LogInAsync(await shard.AddApplicationAsync("shop"));
        using RespClient blog = await LogInAsync(await shard.AddApplicationAsync("blog"));
        using RespClient root = await LogInAsync(Password);
        foreach (RespClient other in (RespClient[])[blog, root]) Assert.Equal("OK", await other.AskLineAsync("MSET s other more other"));

        string imported = await RunAsync("import", "--from", $"redis://127.0.0.1:{source.Port}", "--app", "shop");
        Assert.Contains("96 keys copied.", imported, StringComparison.Ordinal);
        Assert.Equal(expected, await shop.AskLinesAsync(Reads));
        foreach (RespClient other in (RespClient[])[blog, root])
            Assert.Equal(["\"other\"", ":2", "OK", ":0"], await other.AskLinesAsync("GET s", "DBSIZE", "SELECT 15", "DBSIZE"));

        await RunAsync("export", "shop.rdb", "--app", "shop");
        await using var target = new RealRedis(shard.Folder.Path, "--dbfilename", "shop.rdb", "--sanitize-dump-payload", "yes");
        using RespClient loaded = await target.ConnectAsync();
        await Wait.UntilAsync("Redis has loaded the file", async () => await loaded.AskLineAsync("PING") == "PONG");
        Assert.Equal(expected, await loaded.AskLinesAsync(Reads));

        async Task<RespClient> LogInAsync(string password)
        {
            RespClient client = await RespClient.OpenAsync(shard.First.Port);
            Assert.Equal("OK", await client.AskAsync("AUTH", password));
            return client;
        }

        async Task<string> RunAsync(params string[] args)
        {
            Dictionary<string, string> environment = new() { ["GACHE_PASSWORD"] = Password, ["GACHE_AT"] = shard.First.Api };
            await using var tool = new ChildProcess(args[0], ServerBinary.Cli, args, shard.Folder.Path, environment);
            Assert.True(await tool.ExitAsync(TimeSpan.FromMinutes(2)) == 0, tool.Log.ToString());
            return tool.Log.ToString();
        }
    }
}
