using Gache.Log;
using Gache.Node.Tests.Life.Bootstrap;
using Gache.Replication.Tests.Node;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Node.Tests.Life;

/// <summary>Checks a folder whose small files were deleted by a clean-up job, while the log was left (P1).</summary>
public sealed class DeletedIdentityTests
{
    [Fact]
    public async Task A_folder_that_has_a_log_with_data_and_no_identity_founds_no_empty_shard()
    {
        await using var world = new ListedWorld(1, seed: 1);
        world.Start(1);
        await world.UntilAsync("n1 leads", () => world.Node(1).Status.IsLeaderHeard);
        Assert.Null((await world.Node(1).WriteAsync(TestPermit.Instance, Command.EncodeSet("key"u8, "v"u8))).Refusal);
        await world.CrashAsync(1);
        foreach (string name in world.Disk(1).List("/data").Where(name => world.Disk(1).Exists($"/data/{name}")).ToArray())
            world.Disk(1).Delete($"/data/{name}");

        try
        {
            world.Start(1);
            await world.UntilAsync("n1 has decided", () => world.Node(1).Ended.IsCompleted || world.Node(1).Status.IsLeaderHeard);
        }
        catch (LogDamagedException)
        {
            return; // it names the missing file
        }

        Assert.True(
            world.Node(1).Ended.IsCompleted || world.Node(1).Status.KeyCount == 1,
            "it serves an empty shard beside the log that has all data");
    }
}
