using Gache.EndToEnd.Harness;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>JSON commands give the same replies on the shortcut and on the general route, in their order (P14).</summary>
public sealed class JsonCommandTests
{
    private const string WrongType = "-WRONGTYPE Operation against a key holding the wrong kind of value";

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    public async Task Pipelines_set_and_get_documents_of_any_size_among_other_types(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        (string medium, string large) = (ArrayOf(2_000), ArrayOf(30_000));
        await client.AskLinesAsync("SET text 1", "SADD set 1", $"JSON.SET large $ {large}");
        Assert.Equal(
            ["OK", "OK", WrongType, WrongType],
            await client.AskLinesAsync("JSON.SET small $ 1.50", $"JSON.SET medium . {medium}", "JSON.SET text $ 1", "JSON.SET set $ 1"));

        (string Line, string Reply)[] reads =
        [
            ("JSON.GET small", "\"1.5\""), ("JSON.GET small $", "\"[1.5]\""), ("JSON.GET medium $", $"\"[{medium}]\""),
            ("JSON.GET large .", $"\"{large}\""), ("JSON.GET none $", "nil"), ("JSON.GET text", WrongType), ("JSON.GET set", WrongType),
            ("GET small", WrongType), ("JSON.GET large [7]", "\"7\""),
        ];
        foreach ((string line, string reply) in reads)
        {
            foreach ((string other, string ofOther) in reads) Assert.Equal([reply, ofOther], await client.AskLinesAsync(line, other));
        }

        static string ArrayOf(int count) => $"[{string.Join(',', Enumerable.Range(0, count))}]";
    }

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    public async Task Version_3_of_the_protocol_has_its_own_replies(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        await client.AskLinesAsync("HELLO 3", "JSON.SET k $ [1,\"tea\"]");
        Assert.Equal(
            ["[:2 nil]", "[\"array\"]", "[[[:2 \"tea\"]]]", "[\"tea\"]"],
            await client.AskLinesAsync(
                "JSON.NUMINCRBY k .* 1", "JSON.TYPE k", "JSON.GET k FORMAT EXPAND", "JSON.ARRPOP k FORMAT EXPAND $"));
    }
}
