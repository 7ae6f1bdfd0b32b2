using Gache.EndToEnd.Harness;
using Gache.Replication.Reads;
using Gache.Server.Tests.Many;
using Gache.Store;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Checks that a small collection of level 5 is as cheap to read as the ordinary value that it was before.</summary>
public sealed class SmallCollectionReadTests
{
    [Theory]
    [InlineData("HSET", ValueKind.Hash)]
    [InlineData("RPUSH", ValueKind.List)]
    public async Task One_read_without_reserved_memory_gives_its_value(string command, ValueKind kind)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        string[] items = [.. Enumerable.Range(0, 100).Select(static i => $"{i}")];
        await client.AskAsync([command, "k", .. items]);

        using ReadAnswer answer = await node.Shards[0].ReadAsync(TestNode.Free, "k"u8.ToArray(), ReadLevel.Linearizable);

        Assert.Null(answer.Collection);
        Assert.Equal(Collections.Packed(kind, items), answer.Value.ToArray());
    }

    [Fact]
    public async Task Reads_of_the_wrong_type_use_up_no_work_of_their_pipeline()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        Assert.Equal(":500", await client.AskAsync(["HSET", "h", .. Collections.Items(1_000)]));

        string[] replies = await client.AskLinesAsync([.. Enumerable.Repeat("GET h", 100), "GET missing"]);

        Assert.Equal("nil", replies[^1]);
    }
}
