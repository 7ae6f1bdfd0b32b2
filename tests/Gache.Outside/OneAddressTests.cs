using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>The tools work where only the address that they were given can be reached, as behind an SSH tunnel.</summary>
public sealed class OneAddressTests
{
    [Theory]
    [InlineData("1", "clear")]
    [InlineData("2", "key")]
    public async Task Every_tool_works_through_a_tunnel_to_a_follower(string shards, string security)
    {
        using var folder = new TestFolder();
        string[] line =
        [
            .. Environment.IsPrivilegedProcess ? Array.Empty<string>() : ["--map-root-user"],
            "--net", "--pid", "--mount-proc", "--kill-child",
            "sh", Path.Combine(ServerBinary.Root, "tests/Gache.Outside/one-address.sh"),
            ServerBinary.Path, ServerBinary.Cli, ServerBinary.Bench, shards, security,
        ];
        await using var script = new ChildProcess("script", "/usr/bin/unshare", line, folder.Path);

        Assert.True(await script.ExitAsync(TimeSpan.FromMinutes(4)) == 0, $"{script.Log}");
    }
}
