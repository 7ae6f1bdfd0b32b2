using Gache.Commands;
using Gache.EndToEnd.Harness;
using Xunit;

namespace Gache.Server.Tests.Access;

/// <summary>HTTP is no way around <c>rename-command</c>.</summary>
public sealed class RenamedRouteTests
{
    [Theory]
    [InlineData("KEYS", "GET /keys?values=true")]
    [InlineData("scan", "GET /keys")]
    [InlineData("KEYS", "DELETE /keys?prefix=k")]
    [InlineData("DEL", "DELETE /keys?prefix=k")]
    [InlineData("KEYS", "GET /watch?prefix=k")]
    [InlineData("SUBSCRIBE", "GET /watch?key=k")]
    [InlineData("GET", "GET /key/k")]
    [InlineData("HGETALL", "GET /key/hash")]
    [InlineData("SELECT", "GET /key/k?db=1")]
    [InlineData("SET", "PUT /key/k")]
    [InlineData("DEL", "DELETE /key/k")]
    [InlineData("SYNC", "GET /backup")]
    [InlineData("INFO", "GET /metrics")]
    [InlineData("MONITOR", "GET /top")]
    [InlineData("ACL", "GET /access")]
    [InlineData("ACL", "GET /apps")]
    public async Task A_request_that_does_what_a_disabled_command_does_is_refused(string command, string request)
    {
        await using TestNode node = await StartAsync(command, "");
        Assert.Equal(403, (await node.AskAsync(request.Split(' ')[0], request.Split(' ')[1])).Status);
    }

    [Theory]
    [InlineData("/batch", """{"op":"delete","key":"k"}""")]
    [InlineData("/txn", """{"then":[{"op":"delete","key":"k"}]}""")]
    public async Task An_operation_cannot_stand_in_for_a_command_with_a_secret_name(string path, string body)
    {
        await using TestNode node = await StartAsync("DEL", "secret");
        Assert.Contains("rename-command", (await node.AskAsync("POST", path, body: body)).Text, StringComparison.Ordinal);
        Assert.Equal("v", (await node.AskAsync("GET", "/key/k")).Text);
    }

    [Theory]
    [InlineData("HGETALL", "")]
    [InlineData("GET", "get")]
    public async Task Other_requests_still_work(string command, string newName)
    {
        await using TestNode node = await StartAsync(command, newName);
        Assert.Equal((200, 200), ((await node.AskAsync("GET", "/key/k")).Status, (await node.AskAsync("GET", "/keys")).Status));
    }

    private static async Task<TestNode> StartAsync(string command, string newName)
    {
        var renamed = new RenamedCommands();
        renamed.Rename(command, newName);
        TestNode node = await TestNode.StartRealAsync(settings => settings with { Renamed = renamed });
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskLinesAsync("MSET k v", "HSET hash f v");
        return node;
    }
}
