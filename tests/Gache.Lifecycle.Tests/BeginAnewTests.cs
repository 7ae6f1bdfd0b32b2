using Gache.Primitives;
using Gache.Simulation.Files;
using Xunit;

namespace Gache.Lifecycle.Tests;

/// <summary>P7, P8: a member that must start again as a new one never uses its old identity again, whatever happens meanwhile.</summary>
public sealed class BeginAnewTests
{
    private static readonly FolderIdentity Old = new(new NodeId(1), new ShardId(2), new ClusterId(3));
    private static readonly FolderJoining Joining = new(new NodeId(4), ["n2:8000"]);

    /// <summary>Simulates a power failure at each operation in turn.</summary>
    [Fact]
    public void A_crash_during_a_new_beginning_leaves_either_the_old_member_or_the_join()
    {
        int joined = 0, stayed = 0;
        for (int operation = 1; ; operation++)
        {
            var disk = new SimulatedFileSystem(new Random(operation));
            var folder = new DataFolder(disk, "/data");
            folder.WriteIdentity(Old);
            disk.Faults.CrashAtOperation = disk.Operations + operation;
            bool isThrough = TryBeginAnew(folder);
            disk.Crash();

            var after = new DataFolder(disk, "/data");
            FolderIdentity? who = after.ReadIdentity();
            if (who is null) Assert.Equal(Joining.Node, after.ReadJoining()?.Node);
            else Assert.Equal((Old, null), (who, after.ReadJoining()));
            if (who is null) joined++;
            else stayed++;
            if (isThrough) break;
        }

        Assert.True(joined > 1 && stayed > 1, $"{joined} crashes came after the join was durable, and {stayed} before");
    }

    /// <summary>P1: the folder must not be taken for an empty one, in which a start founds a shard.</summary>
    [Fact]
    public void A_folder_with_a_deleted_identity_file_still_belongs_to_the_same_member()
    {
        var disk = new SimulatedFileSystem(new Random(1));
        var folder = new DataFolder(disk, "/data");
        folder.WriteIdentity(Old);
        disk.Delete(folder.IdentityPath);
        Assert.Equal((Old, false), (folder.ReadIdentity(), folder.IsEmpty));

        folder.BeginAnew(Joining);
        Assert.Null(folder.ReadIdentity());
        Assert.False(folder.IsEmpty);
    }

    /// <summary>The end of a join writes the same two files in the other order. Then the node is the member that it has become.</summary>
    [Fact]
    public void A_crash_at_the_end_of_a_join_leaves_the_new_member()
    {
        var disk = new SimulatedFileSystem(new Random(1));
        var folder = new DataFolder(disk, "/data");
        var joined = new FolderIdentity(Joining.Node, Old.Shard, Old.Cluster);
        folder.WriteJoining(Joining);
        folder.WriteIdentity(joined);
        folder.WriteJoining(Joining); // as if the deletion of the file had been lost

        Assert.Equal(joined, folder.ReadIdentity());
    }

    private static bool TryBeginAnew(DataFolder folder)
    {
        try
        {
            folder.BeginAnew(Joining);
            return true;
        }
        catch (SimulatedCrashException)
        {
            return false;
        }
    }
}
