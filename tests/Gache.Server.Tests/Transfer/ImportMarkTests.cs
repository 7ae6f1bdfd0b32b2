using Gache.Commands;
using Gache.EndToEnd.Harness;
using Gache.Server.Tests.Redis;
using Xunit;

namespace Gache.Server.Tests.Transfer;

/// <summary>The shard's part of <c>gache import --follow</c>.</summary>
public sealed class ImportMarkTests
{
    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    public async Task A_batch_is_applied_once_and_whole_and_only_for_the_owner(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        await client.AskAsync("IMPORT", "BEGIN", "0", "ann", "");
        await client.AskLinesAsync("IMPORT APPLY 0 ann 1 first 0 2 INCR n", "IMPORT APPLY 0 ann 1 first 0 2 INCR n");

        await ExpectAsync("LPUSH n cannot be applied: WRONGTYPE", "APPLY 0 ann 2 second 0 2 INCR n 0 3 LPUSH n x");
        await ExpectAsync("keeps its own data", "APPLY 0 ann 2 second 0 2 INCR n 0 2 DEL \0gache/access");
        await ExpectAsync("no write that gache has", "APPLY 0 ann 2 second 0 3 EVAL return 0");
        await ExpectAsync("syntax error", "APPLY 0 ann 2 second 0 2 INCR n 0 3 INCR n");
        await ExpectAsync("lacks an earlier batch", "APPLY 0 ann 3 third 0 2 INCR n");
        await ExpectAsync("bob\n0\n0\nfirst", "BEGIN 0 bob ann");
        await ExpectAsync(Imports.TakenOver.Text, "APPLY 0 ann 2 second 0 2 INCR n");
        await ExpectAsync(Imports.TakenOver.Text, "END 0 ann");
        await client.AskLineAsync("IMPORT END 77 bob");
        await ExpectAsync(Imports.Ended.Text, "APPLY 0 bob 1 second 0 2 INCR n");
        await ExpectAsync(Imports.Ended.Text, "BEGIN 0 eve bob");
        Assert.Equal("\"1\"", await client.AskLineAsync("GET n"));

        async Task ExpectAsync(string reply, string line) =>
            Assert.Contains(reply, await client.AskLineAsync($"IMPORT {line}"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task No_key_or_field_expires_at_its_date_before_the_end()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        await client.AskAsync("IMPORT", "BEGIN", "0", "ann", "");
        await client.AskLinesAsync(
            "IMPORT APPLY 0 ann 1 - 0 5 SET a 1 PXAT 1000 0 5 SET b 1 PXAT 1000 0 6 HSET h a 1 b 1 0 7 HPEXPIREAT h 1000 FIELDS 2 a b",
            "SET other 1");
        Assert.Equal([":2", ":2", ":1"], await client.AskLinesAsync("EXISTS a b", "HLEN h", "PTTL a"));
        Assert.Matches("^\"[0-9]{12,}-0", await client.AskLineAsync("XADD x * f v")); // other clients have the real date

        await client.AskLineAsync("IMPORT APPLY 0 ann 2 - 0 2 INCR a 0 4 PEXPIREAT a 2000 GT 0 4 HINCRBY h a 1");
        Assert.Equal(":2000", await client.AskLineAsync("PEXPIRETIME a"));
        await client.AskLineAsync("IMPORT APPLY 0 ann 3 - 0 2 PERSIST a 0 6 HPEXPIREAT h 4000000000000 FIELDS 1 a");
        await client.AskLineAsync("IMPORT END 0");
        Assert.Equal(["\"2\"", ":0", "[\"a\" \"2\"]"], await client.AskLinesAsync("GET a", "EXISTS b", "HGETALL h"));
    }
}
