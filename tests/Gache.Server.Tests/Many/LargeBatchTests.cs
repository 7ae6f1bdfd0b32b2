using Gache.Node.Clients;
using Gache.Server.Http.Many;
using Xunit;

namespace Gache.Server.Tests.Many;

/// <summary>Checks that a batch holds a bounded amount of values (P10).</summary>
public sealed class LargeBatchTests
{
    /// <summary>One short line may name a large value again and again.</summary>
    [Fact]
    public async Task The_results_are_sent_in_parts_if_their_values_are_large()
    {
        await using TestNode node = await TestNode.StartAsync();
        string value = new('x', ManyLimits.MaxBatchBytes / 16);
        await node.AskAsync("PUT", "/key/k", body: value);
        RawAnswer answer = await node.AskAsync("POST", "/batch", body: string.Concat(Enumerable.Repeat("""{"op":"get","key":"k"}""" + "\n", 40)));
        string[] lines = answer.Text.TrimEnd('\n').Split('\n');
        Assert.Equal(40, lines.Length);
        Assert.All(lines, line => Assert.Equal($$"""{"status":200,"revision":1,"value":"{{value}}"}""", line));
        Assert.Null(answer[BatchEndpoint.FailedLines]); // it could not be known when the answer began
    }
}
