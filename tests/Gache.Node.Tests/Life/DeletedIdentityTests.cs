using Gache.Log;
using Gache.Node.Tests.Life.Bootstrap;
using Gache.Replication.Node.Founding;
using Gache.Replication.Tests.Node;
using Gache.Simulation.Files;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Node.Tests.Life;

/// <summary>A log without an identity is data that a clean-up job has left (P1), or the rest of an unfinished founding.</summary>
public sealed class DeletedIdentityTests
{
    [Fact]
    public async Task A_node_starts_wherever_its_first_start_was_interrupted()
    {
        var withOneCommand = new FoundingPermit(LoneNode.Cluster, Command.EncodeTime(0)); // a server's first command gives it its slots
        for (long operation = 1; ; operation++)
        {
            await using var world = new ListedWorld(1, seed: 1) { Permit = withOneCommand };
            world.Disk(1).Faults.CrashAtOperation = operation;
            try
            {
                world.Start(1);
                await world.UntilAsync("n1 leads or ends", () => world.Node(1).Ended.IsCompleted || world.Node(1).Status.IsLeaderHeard);
                if (!world.Node(1).Ended.IsCompleted) return;
                await world.CrashAsync(1);
            }
            catch (SimulatedCrashException)
            {
                if (world.IsRunning(1)) await world.CrashAsync(1);
                else world.Disk(1).Crash();
            }

            world.Disk(1).Faults.Clear();
            world.Start(1);
            await world.UntilAsync($"n1 leads after a crash at operation {operation}", () => world.Node(1).Status.IsLeaderHeard);
        }
    }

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
