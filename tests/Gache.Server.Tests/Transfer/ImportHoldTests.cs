using Gache.Commands;
using Gache.EndToEnd.Harness;
using Gache.Server.Tests.Applications;
using Gache.Server.Tests.Redis;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Transfer;

/// <summary>An import holds the dates and the eviction of its own keys, and of no others.</summary>
public sealed class ImportHoldTests
{
    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    public async Task Only_the_dates_that_a_running_import_has_set_are_held(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        await client.AskAsync("IMPORT", "BEGIN", "0/0:61", "ann", "");
        await client.AskAsync("IMPORT", "BEGIN", "0/0:62", "bob", "");
        Assert.Contains("another import", await client.AskAsync("IMPORT", "BEGIN", "0/:6161", "eve", ""), StringComparison.Ordinal);
        Assert.Contains("another import", await client.AskAsync("IMPORT", "BEGIN", "0", "eve", ""), StringComparison.Ordinal);
        string longKey = new('a', 100);
        await client.AskLinesAsync(
            $"IMPORT APPLY 0/0:61 ann 1 - 0 5 SET a 1 PXAT 1000 0 5 SET {longKey} 1 PXAT 1000 0 5 SET ac 1 PXAT 4000000000000",
            "IMPORT APPLY 0/0:61 ann 2 - 0 6 HSET ah f 1 g 1 0 6 HPEXPIREAT ah 1000 FIELDS 1 f 0 5 SET ad 1 PXAT 1000",
            "IMPORT APPLY 0/0:62 bob 1 - 0 5 SET b 1 PXAT 1000",
            $"SET token v PXAT {TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds() + 100}",
            "RENAME ad taken");
        await Polling.UntilAsync(async () => await client.AskLineAsync("EXISTS token taken") == ":0");

        await client.AskLineAsync("IMPORT APPLY 0/0:61 ann 3 - 0 2 INCR a 0 4 PEXPIREAT a 2000 GT 0 4 HINCRBY ah f 1");
        await PlayAsync(client, $"""
            EXISTS a b {longKey} => :3
            GET a => "2"
            PEXPIRETIME a => :2000
            HPEXPIRETIME ah FIELDS 1 f => [:1000]
            HGET ah f => "2"
            """);
        Assert.Equal(":1", await client.AskLineAsync("PTTL a"));

        await EndAsync(client, "0:61");
        Assert.Contains(Imports.Ended.Text, await client.AskLineAsync("IMPORT APPLY 0/0:61 ann 4 -"), StringComparison.Ordinal);
        await Polling.UntilAsync(async () => await client.AskLineAsync($"EXISTS a {longKey}") == ":0");
        await Polling.UntilAsync(async () => await client.AskLineAsync("HKEYS ah") == "[\"g\"]");
        Assert.Equal([":1", ":4000000000000", "[\"0:62\"]"], await client.AskLinesAsync("EXISTS b", "PEXPIRETIME ac", "IMPORT LIST 0"));
    }

    [Fact]
    public async Task The_end_releases_more_keys_and_fields_than_one_command_may_change()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.TwoShards);
        using RespClient client = await node.ConnectAsync();
        foreach ((int slot, string tag) in ((int, string)[])[(0, "{b}"), (16_383, "{a}")])
        {
            await client.AskAsync("IMPORT", "BEGIN", $"{slot}/:", "ann", "");
            for (int batch = 1; batch <= 10; batch++)
            {
                string commands = string.Concat(Enumerable.Range(batch * 500, 500).Select(i =>
                    $" 0 5 SET {tag}{i} 1 PXAT 1000 0 4 HSET {tag}h {i} 1 0 6 HPEXPIREAT {tag}h 1000 FIELDS 1 {i}"));
                await client.AskLineAsync($"IMPORT APPLY {slot}/: ann {batch} -{commands}");
            }
        }

        Assert.Equal([":10002", ":5000"], await client.AskLinesAsync("DBSIZE", "HLEN {a}h"));
        Assert.Equal(0, (await TransferRig.RunAsync([], ["import", "--abort", "--at", $"127.0.0.1:{node.Node.EndPoint.Port}"])).ExitCode);
        await Polling.UntilAsync(async () => await client.AskLineAsync("DBSIZE") == ":0");
    }

    [Fact]
    public async Task Other_caches_evict_and_the_imported_keys_go_only_after_the_end()
    {
        await using ApplicationCluster cluster = await StartAsync("--max-memory", "16MiB", "--evict", "db0");
        RespClient client = await cluster.LogInAsync(0, "root");
        RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop", """{"memoryBytes":2000000,"evict":"db0"}"""));
        await client.AskAsync("IMPORT", "BEGIN", "0/0:61", "ann", "");
        await client.AskLineAsync("IMPORT APPLY 0/0:61 ann 1 - 0 3 SET a{b} 1");

        await FillAsync(shop, "a", megabytes: 4);
        await FillAsync(client, "x", megabytes: 24);
        Assert.Equal(":1", await client.AskLineAsync("EXISTS a{b}"));

        await EndAsync(client, "0:61");
        await FillAsync(client, "y", megabytes: 24);
        Assert.Equal(":0", await client.AskLineAsync("EXISTS a{b}"));

        static async Task FillAsync(RespClient writer, string prefix, int megabytes)
        {
            string value = new('v', 100_000);
            for (int i = 0; i < 10 * megabytes; i++) Assert.Equal("OK", await writer.AskAsync("SET", $"{prefix}{{b}}{i}", value));
        }
    }

    [Fact]
    public async Task The_release_of_dates_never_stops_at_a_key_of_an_application()
    {
        await using ApplicationCluster cluster = await StartAsync("--max-memory", "256MiB");
        RespClient client = await cluster.LogInAsync(0, "root"), shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop", "{}"));
        for (int part = 0; part < 90; part++) // more than one slice passes
        {
            IEnumerable<string> pairs = Enumerable.Range(0, 3_000).SelectMany(i => (string[])[$"{{s}}secret:{part}:{i}", "1"]);
            Assert.Equal("OK", await shop.AskAsync(["MSET", .. pairs]));
        }

        Assert.Equal("OK", await shop.AskLineAsync("SET {s}session 1 EX 1000"));
        Assert.Equal("[:8192 \"\"]", await client.AskAsync("IMPORT", "RELEASE", "0", "")); // the end of the first shard
    }

    private static async Task EndAsync(RespClient client, string name)
    {
        await client.AskLineAsync($"IMPORT END 0/{name}");
        await client.AskAsync("IMPORT", "RELEASE", "0", "");
        await client.AskLineAsync($"IMPORT FORGET 0/{name}");
    }
}
