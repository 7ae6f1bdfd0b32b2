using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>P11: a firewall that resets or drops one connection between healthy nodes costs no write, and repeats none.</summary>
public sealed class BrokenConnectionTests
{
    [Theory]
    [InlineData("clear")]
    [InlineData("key")]
    public async Task A_write_gets_its_reply_and_counts_once(string security)
    {
        using var folder = new TestFolder();
        string[] line =
        [
            .. Environment.IsPrivilegedProcess ? Array.Empty<string>() : ["--map-root-user"],
            "--net", "--pid", "--mount-proc", "--kill-child",
            "python3", Path.Combine(ServerBinary.Root, "tests/Gache.Outside/broken-connections.py"),
            ServerBinary.Path, ServerBinary.Cli, security,
        ];
        await using var script = new ChildProcess("script", "/usr/bin/unshare", line, folder.Path);

        Assert.True(await script.ExitAsync(TimeSpan.FromMinutes(3)) == 0, $"{script.Log}");
    }
}
