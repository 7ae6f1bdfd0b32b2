using Gache.EndToEnd.Harness;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>A leader runs nothing for a released node that needs a right which that node does not check (P13).</summary>
public sealed class ReleasedCallerTests
{
    [Theory]
    [InlineData("SET k new IFNE guess")]
    [InlineData("SET k new ifdeq 0123456789abcdef")]
    [InlineData("SET k new EX 100 IFDNE 0123456789abcdef")]
    [InlineData("XREADGROUP GROUP g c CLAIM 0 STREAMS s >")]
    public async Task An_option_whose_rights_were_not_checked_is_a_syntax_error(string command)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Follower);
        using RespClient client = await node.ConnectAsync();
        await client.AskLinesAsync("SET k ifne", "XADD s 1-1 f secret", "XGROUP CREATE s g 0");
        node.Leader!.AnswersWithoutKinds = true;
        Assert.Equal("-ERR syntax error", await client.AskLineAsync(command));
        Assert.Equal("[-ERR syntax error OK]", (await client.AskLinesAsync("MULTI", command, "SET k v IFEQ ifne", "EXEC"))[^1]);
        Assert.Contains("secret", await client.AskLineAsync("XREADGROUP GROUP g claim STREAMS s >"), StringComparison.Ordinal);

        node.Leader.AnswersWithoutKinds = false;
        Assert.DoesNotContain("ERR", await client.AskLineAsync(command), StringComparison.Ordinal);
    }
}
