using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Server.Tests.Access;
using Xunit;

namespace Gache.Server.Tests.Many;

/// <summary>HTTP reads the databases of Redis clients with <c>db=</c>, under the same rights (P13).</summary>
public sealed class OtherDatabasesTests
{
    [Fact]
    public async Task A_user_reads_its_prefix_in_another_database_and_nothing_else()
    {
        await using TestNode node = await SecuredNode.StartRealAsync(("ann", new AccessUser { Read = ["a:"u8.ToArray()] }));
        SecuredNode.Watch(node);
        using RespClient redis = await RespClient.OpenAsync(node.EndPoint);
        await redis.AskLinesAsync(
            $"AUTH root {SecuredNode.TokenOf("root")}", "SET a:1 0", "SELECT 12", "SET a:12 v", "SELECT 1", "SET a:1 one", "SADD a:set m");
        node.Login = SecuredNode.LoginOf("ann");

        Assert.Equal("one", (await node.AskAsync("GET", "/key/a:1?db=1")).Text);
        Assert.Equal(
            """{"key":"a:set","type":"set","count":1,"items":[{"member":"m"}]}""",
            (await node.AskAsync("GET", "/key/a:set?db=1&format=json")).Text.TrimEnd());
        foreach (string order in (string[])["slot", "key"])
        {
            RawAnswer page = await node.AskAsync("GET", $"/keys?db=1&prefix=a:&order={order}");
            JsonElement keys = JsonElement.Parse(page.Body).GetProperty("keys");
            Assert.Equal(["a:1", "a:set"], keys.EnumerateArray().Select(one => $"{one.GetProperty("key")}").Order(StringComparer.Ordinal));
        }

        foreach (string target in (string[])["/key/b?db=1", "/keys?db=1", "/watch?db=1&prefix=", "/watch?db=1&key=b"])
            Assert.Equal(403, (await node.AskAsync("GET", target)).Status);
        foreach (string target in (string[])["/key/LONG?db=1", "/keys?prefix=LONG&db=1", "/watch?key=LONG&db=1"])
        {
            RawAnswer answer = await node.AskAsync("GET", target.Replace("LONG", "a:".PadRight(2_048, 'x'), StringComparison.Ordinal));
            Assert.Contains("limit of 2039 bytes", answer.Text, StringComparison.Ordinal);
        }

        AssertProblem.Is(await node.AskAsync("DELETE", "/key/a:1?db=1"), 400, "parameter-unknown");
        AssertProblem.Is(await node.AskAsync("DELETE", "/keys?prefix=a:&db=1"), 400, "parameter-unknown");
    }
}
