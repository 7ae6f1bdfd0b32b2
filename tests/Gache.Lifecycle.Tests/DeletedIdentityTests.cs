using Gache.Lifecycle.Tests.Bootstrap;
using Gache.Log;
using Gache.Primitives;
using Gache.Replication.Node.Founding;
using Gache.Simulation.Files;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Lifecycle.Tests;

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
                world.Until("n1 leads or ends", () => world.Node(1).Ended.IsCompleted || world.Node(1).Status.IsLeaderHeard);
                if (!world.Node(1).Ended.IsCompleted)
                {
                    Assert.True(operation > 20, $"a founding has ended before operation {operation}");
                    return;
                }

                await world.CrashAsync(1);
            }
            catch (SimulatedCrashException)
            {
                if (world.IsRunning(1)) await world.CrashAsync(1);
                else world.Disk(1).Crash();
            }

            world.Disk(1).Faults.Clear();
            world.Start(1);
            world.Until($"n1 leads after a crash at operation {operation}", () => world.Node(1).Status.IsLeaderHeard);
        }
    }

    [Fact]
    public async Task A_folder_that_has_a_log_with_data_and_no_identity_founds_no_empty_shard()
    {
        await using var world = new ListedWorld(1, seed: 1);
        await LeaveOnlyDataAsync(world, 1);
        try
        {
            world.Start(1);
            world.Until("n1 has decided", () => world.Node(1).Ended.IsCompleted || world.Node(1).Status.IsLeaderHeard);
        }
        catch (LogDamagedException)
        {
            return; // it names the missing file
        }

        Assert.True(
            world.Node(1).Ended.IsCompleted || world.Node(1).Status.KeyCount == 1,
            "it serves an empty shard beside the log that has all data");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Nodes_with_one_list_found_no_empty_shard_if_one_of_them_has_such_a_folder(int withData)
    {
        await using var world = new ListedWorld(2, seed: 1);
        await LeaveOnlyDataAsync(world, withData);
        foreach (int node in world.All) world.Start(node, world.List);
        world.UntilSays(1, "without an identity file");
        world.Pass(TimeSpan.FromSeconds(5));
        Assert.Empty(world.Shards);
    }

    [Fact]
    public void The_snapshot_of_an_interrupted_restore_counts_as_data()
    {
        var disk = new SimulatedFileSystem(new Random(1));
        (var folder, var node) = (new DataFolder(disk, "/data"), new NodeId(7));
        folder.CreateNodeFolders(node);
        Assert.Null(folder.FindOrphan(new LogOptions()));
        disk.Create($"{folder.SnapshotsOf(node)}/begun", 0).Dispose();
        Assert.Equal(node, folder.FindOrphan(new LogOptions()));
    }

    /// <summary>Lets a node acknowledge a write, stops it, and deletes its small files.</summary>
    private static async Task LeaveOnlyDataAsync(ListedWorld world, int node)
    {
        world.Start(node);
        world.Until($"n{node} leads", () => world.Node(node).Status.IsLeaderHeard);
        Assert.Null(world.Write(node));
        await world.CrashAsync(node);
        foreach (string name in world.Disk(node).List("/data").Where(name => world.Disk(node).Exists($"/data/{name}")).ToArray())
            world.Disk(node).Delete($"/data/{name}");
    }
}
