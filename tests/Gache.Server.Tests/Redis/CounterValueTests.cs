using Gache.EndToEnd.Harness;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Counters whose values HTTP clients have set.</summary>
public sealed class CounterValueTests
{
    [Theory]
    [InlineData("007", ":8", "8")]
    [InlineData("-0", ":1", "1")]
    [InlineData("-09", ":-8", "-8")]
    [InlineData("9223372036854775807", "-ERR increment or decrement would overflow", "9223372036854775807")]
    [InlineData("00000000000000000007", "-ERR value is not an integer or out of range", "00000000000000000007")] // the store reads at most 19 digits
    [InlineData("+7", "-ERR value is not an integer or out of range", "+7")]
    [InlineData("7 ", "-ERR value is not an integer or out of range", "7 ")]
    public async Task A_transaction_reads_a_counter_as_the_command_alone_does(string value, string reply, string after)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal(200, (await node.AskAsync("POST", "/key/n", body: value)).Status);
        Assert.Equal(reply, await client.AskLineAsync("INCR n"));
        Assert.Equal($"\"{after}\"", await client.AskLineAsync("GET n"));

        Assert.Equal(200, (await node.AskAsync("POST", "/key/n", body: value)).Status);
        Assert.Equal("OK", await client.AskAsync("MULTI"));
        Assert.Equal("QUEUED", await client.AskLineAsync("INCR n"));
        Assert.Equal("QUEUED", await client.AskLineAsync("GET n"));
        Assert.Equal($"[{reply} \"{after}\"]", await client.AskAsync("EXEC"));
    }
}
