using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Files and payloads go to a real server and back.</summary>
public sealed class RdbFileTests
{
    private const string Fill = """
        for i = 1, 1200 do
          local text = string.rep('x', i * i % 5000) .. i
          redis.call('RPUSH', 'l', text, i * i * i)
          redis.call('HSET', 'h', i, text)
          redis.call('SADD', 't', i)
          redis.call('ZADD', 'z', i / 4, i)
          redis.call('XADD', 'x', i * i * i .. '-' .. i % 7, 'f' .. i % 2, text)
        end
        redis.call('SET', 's', string.rep('ab', 9000))
        redis.call('XGROUP', 'CREATE', 'x', 'g', 0)
        """;

    private static readonly string[] Reads =
    [
        "GET s", "LRANGE l 0 -1", "HMGET h 1 70 1200", "HLEN h", "SORT t", "ZRANGE z 0 -1 WITHSCORES", "XREVRANGE x + -", "XPENDING x g",
    ];

    [Fact]
    public async Task Files_and_payloads_keep_all_types_in_both_directions()
    {
        await using Shard shard = await Shard.StartAsync(1);
        await using var redis = new RealRedis(shard.Folder.Path, "--sanitize-dump-payload", "yes", "--enable-debug-command", "yes");
        using RespClient real = await redis.ConnectAsync(), gache = await RespClient.OpenAsync(shard.First.Port);
        Assert.Equal("nil", await real.AskAsync("EVAL", Fill, "0"));
        await real.AskLinesAsync("XREADGROUP GROUP g c COUNT 3 STREAMS x >", "XDEL x 64-4", "SAVE");
        string[] expected = await real.AskLinesAsync(Reads);

        await RunAsync("import");
        Assert.Equal(expected, await gache.AskLinesAsync(Reads));
        await RunAsync("export");
        Assert.Equal("OK", await real.AskLineAsync("DEBUG RELOAD NOSAVE"));
        Assert.Equal(expected, await real.AskLinesAsync(Reads));

        File.Delete(shard.Folder["dump.rdb"]);
        await using var cli = new ChildProcess("cli", "redis-cli", ["-p", $"{shard.First.Port}", "--rdb", "dump.rdb"], shard.Folder.Path);
        Assert.True(await cli.ExitAsync(TimeSpan.FromMinutes(2)) == 0, cli.Log.ToString());
        Assert.Equal("OK", await real.AskLineAsync("DEBUG RELOAD NOSAVE"));
        Assert.Equal(expected, await real.AskLinesAsync(Reads));

        foreach ((RespClient from, RespClient to) in new[] { (real, gache), (gache, real) })
        {
            foreach (string key in "s l h t z x".Split(' '))
            {
                await to.AskAsync("DEL", key);
                Assert.Equal("OK", await to.AskAsync("RESTORE", key, "0", (await from.AskAsync("DUMP", key))[1..^1]));
            }

            Assert.Equal(expected, await to.AskLinesAsync(Reads));
        }

        async Task RunAsync(string verb)
        {
            await using var tool = new ChildProcess(verb, ServerBinary.Cli, [verb, "dump.rdb", "--at", shard.First.Api], shard.Folder.Path);
            Assert.True(await tool.ExitAsync(TimeSpan.FromMinutes(2)) == 0, tool.Log.ToString());
        }
    }
}
