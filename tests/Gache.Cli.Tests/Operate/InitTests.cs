using Xunit;

namespace Gache.Cli.Tests.Operate;

/// <summary>Checks how <c>gache cluster init</c> waits, and what it tells.</summary>
public sealed class InitTests : IDisposable
{
    private const string Init = "POST /cluster/init";
    private const string Waiting = """{"waiting":"n3:8000: nobody answers"}""";
    private const string Exists = """{"cluster":"3f2a"}""";

    private readonly CannedNode node = new();

    [Fact]
    public async Task It_repeats_the_request_until_the_node_has_a_cluster_and_then_changes_nothing()
    {
        node.Answers(Init, (503, ""), (202, Waiting), (200, Exists));

        (Said first, Said second) = (await TypeAsync(), await TypeAsync());

        Assert.Equal((0, $"done: {node.At} now belongs to cluster 3f2a"), (first.ExitCode, first.Output.Trim()));
        Assert.Equal((0, $"nothing to do: {node.At} already belongs to cluster 3f2a"), (second.ExitCode, second.Output.Trim()));
    }

    [Theory]
    [InlineData(202, Waiting, "the cluster is not ready: n3:8000: nobody answers", 3)]
    [InlineData(401, """{"code":"login-required"}""", "needs a login", 1)]
    [InlineData(409, """{"title":"Conflict","detail":"a restore is not finished"}""", "a restore is not finished", 1)]
    [InlineData(200, "<html>", "does not answer like a gache node", 1)]
    public async Task It_fails_with_the_reason_and_repeats_only_what_may_pass(int status, string body, string reason, int requests)
    {
        node.Answers(Init, status, body);

        Said said = await TypeAsync("--timeout", "1s");

        Assert.Equal((1, requests), (said.ExitCode, node.Changes.Count));
        Assert.Contains(reason, said.Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--from", "")]
    [InlineData("--as-of", "14:02")]
    [InlineData("--count-downtime")]
    public async Task An_option_of_a_restore_without_a_source_creates_no_empty_cluster(params string[] options)
    {
        node.Answers(Init, 200, Exists);

        Said said = await TypeAsync(options);

        Assert.Equal((64, 0), (said.ExitCode, node.Changes.Count));
    }

    public void Dispose() => node.Dispose();

    private Task<Said> TypeAsync(params string[] more) => Words.TypeAsync(["cluster", "init", "--at", node.At, .. more]);
}
