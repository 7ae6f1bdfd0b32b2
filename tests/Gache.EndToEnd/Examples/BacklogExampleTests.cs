using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Examples;

/// <summary>The Python program whose backlog passes the node's memory.</summary>
public sealed class BacklogExampleTests
{
    [Theory]
    [InlineData("yes", 0, "jobs came once, in order.")]
    [InlineData("none", 1, "OOM")]
    public async Task The_workers_catch_up_only_if_the_queue_may_overflow(string overflow, int exitCode, string ending)
    {
        await using Shard shard = await Shard.StartAsync(1, ["--max-memory", "16MiB", "--overflow", overflow, .. Shard.Steady]);
        await using var program = new ChildProcess(
            "backlog.py", "python3", [Path.Combine(ServerBinary.Root, "examples", "python", "backlog.py")], shard.Folder.Path,
            new Dictionary<string, string> { ["GACHE"] = shard.First.Api });

        Assert.True(await program.ExitAsync(Wait.Deadline) == exitCode, program.Log.ToString());
        await Wait.UntilAsync($"the program prints {ending}", () => program.Log.Contains(ending));
    }
}
