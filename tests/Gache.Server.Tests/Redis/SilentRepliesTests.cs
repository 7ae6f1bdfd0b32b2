using System.Text;
using Gache.EndToEnd.Harness;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>CLIENT REPLY.</summary>
public sealed class SilentRepliesTests
{
    [Theory]
    [InlineData("CLIENT REPLY OFF|INCR a|NONSENSE|CLIENT REPLY SKIP|INCR a|MULTI|INCR a|EXEC|CLIENT REPLY ON|INCR a", "OK|:4")]
    [InlineData("INCR a|CLIENT REPLY SKIP|INCR a|INCR a", ":1|:3")]
    [InlineData("client reply skip|CLIENT REPLY SKIP|SET a 1|SET a 2|GET a", "OK|\"2\"")]
    [InlineData("CLIENT REPLY SKIP|EVALSHA 0000000000000000000000000000000000000000 0|INCR a", ":1")]
    [InlineData("CLIENT REPLY OFF|SUBSCRIBE|INCR a|RESET", "RESET")]
    [InlineData("CLIENT REPLY OFF|UNSUBSCRIBE a|INCR a|RESET", "[\"unsubscribe\" \"a\" :0]|RESET")]
    [InlineData("CLIENT REPLY NEVER", "-ERR syntax error")]
    [InlineData("MULTI|CLIENT REPLY OFF|EXEC", "OK|QUEUED|[-ERR CLIENT REPLY is not supported inside MULTI]")]
    public async Task A_pipeline_gets_only_the_replies_that_it_wants(string commands, string replies)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.SendAsync(Encoding.ASCII.GetBytes($"{commands}|PING|".Replace('|', '\n')));
        foreach (string reply in $"{replies}|PONG".Split('|')) Assert.Equal(reply, await client.ReadAsync());
    }
}
