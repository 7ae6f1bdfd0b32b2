using System.Text.Json;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>A POST without a body stores an empty value. So a misspelt <c>?add=</c> must never be taken for such a POST, and the refusal names the cause.</summary>
public sealed class MisspeltParameterTests
{
    [Theory]
    [InlineData("POST", "?ad=1", "parameter-unknown", "did you mean 'add'?")]
    [InlineData("POST", "?dad=1", "parameter-unknown", "did you mean 'add'?")]
    [InlineData("POST", "?ADD=1", "parameter-unknown", "did you mean 'add'?")]
    [InlineData("POST", "?%20add=1", "parameter-unknown", "did you mean 'add'?")]
    [InlineData("POST", "?add%3D1", "parameter-unknown", "did you mean 'add'?")]
    [InlineData("POST", "?&%3Fadd=1", "parameter-unknown", "did you mean 'add'?")]
    [InlineData("POST", "?toch=30s", "parameter-unknown", "did you mean 'touch'?")]
    [InlineData("POST", "?nothing=like&it", "parameter-unknown", "Valid parameters: ttl, add, min, max, touch, value, wait")]
    [InlineData("POST", "?=1", "parameter-unknown", "Valid parameters: ttl")]
    [InlineData("PUT", "?add=1", "parameter-unknown", "only of POST")]
    [InlineData("GET", "?minrevision=1&level=stale", "parameter-unknown", "did you mean 'min-revision'?")]
    [InlineData("POST", "?add", "parameter-malformed", "add has no value in this request")]
    [InlineData("POST", "?add=", "parameter-malformed", "as in add=1; add has no value in this request")]
    [InlineData("POST", "?add&max=5", "parameter-malformed", "add has no value in this request")]
    [InlineData("POST", "?touch=", "ttl-malformed", "touch has no value in this request")]
    [InlineData("POST", "?add=1;max=5", "parameter-malformed", "separated by &, not by ;")]
    [InlineData("POST", "?ttl=5s;add=1", "ttl-malformed", "separated by &, not by ;")]
    [InlineData("POST", "?add=1%26max=5", "parameter-malformed", "not with %26")]
    [InlineData("POST", "?add=+1", "parameter-ambiguous", "A positive number needs no sign")]
    [InlineData("POST", "?add=%201", "parameter-malformed", "a 64-bit integer")]
    [InlineData("POST", "?add=1.0", "parameter-malformed", "a 64-bit integer")]
    [InlineData("POST", "?add=1&add=1", "parameter-unknown", "'add' is given twice")]
    [InlineData("POST", "?add=1&%61dd=1", "parameter-unknown", "'add' is given twice")]
    public async Task An_invalid_addition_changes_nothing_and_the_refusal_names_the_cause(string method, string query, string code, string words)
    {
        await using TestNode node = await TestNode.StartAsync();
        await node.AskAsync("POST", "/key/visits", body: "41");
        RawAnswer answer = await node.AskAsync(method, "/key/visits" + query);
        AssertProblem.Is(answer, 400, code);
        Assert.Contains(words, DetailOf(answer), StringComparison.Ordinal);
        Assert.Equal("41", (await node.AskAsync("GET", "/key/visits")).Text);
        Assert.Equal(1, node.Shard.Writes);
    }

    [Theory]
    [InlineData("GET", "/keys?prefixes=a", "did you mean 'prefix'?")]
    [InlineData("GET", "/keys?limt=5", "did you mean 'limit'?")]
    [InlineData("GET", "/keys?dry-run=true", "only of DELETE")]
    [InlineData("DELETE", "/keys?prefix=a&dry_run=true", "did you mean 'dry-run'?")]
    [InlineData("GET", "/watch?Prefix=a", "did you mean 'prefix'?")]
    [InlineData("GET", "/cluster/moves?shards=1", "did you mean 'shard'?")]
    public async Task Other_requests_suggest_the_parameter_that_was_meant(string method, string target, string words)
    {
        await using TestNode node = await TestNode.StartAsync();
        node.Host.Parts.Watch(() => throw new InvalidOperationException("nobody watches here"), static () => { });
        RawAnswer answer = await node.AskAsync(method, target);
        AssertProblem.Is(answer, 400, "parameter-unknown");
        Assert.Contains(words, DetailOf(answer), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_misspelt_field_is_refused_with_the_field_that_was_meant()
    {
        await using TestNode node = await TestNode.StartAsync();
        RawAnswer answer = await node.AskAsync("DELETE", "/cluster/move", body: """{"slots":[[0,9]],"form":"x"}""");
        AssertProblem.Is(answer, 400, "body-malformed");
        Assert.Contains("did you mean 'from'?", DetailOf(answer), StringComparison.Ordinal);
    }

    /// <summary>Keys are arbitrary bytes, so a program may use such a key.</summary>
    [Fact]
    public async Task An_escaped_question_mark_belongs_to_the_key()
    {
        await using TestNode node = await TestNode.StartAsync();
        await node.AskAsync("POST", "/key/visits", body: "41");
        Assert.Equal(200, (await node.AskAsync("POST", "/key/visits%3Fadd=1")).Status);
        Assert.Equal("41", (await node.AskAsync("GET", "/key/visits")).Text);
        Assert.NotNull(node.Shard.Stored("visits?add=1"u8));
    }

    private static string DetailOf(RawAnswer answer)
    {
        using JsonDocument json = JsonDocument.Parse(answer.Body);
        return json.RootElement.GetProperty("detail").GetString()!;
    }
}
