using System.Text;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>Jobs are removed while a slow snapshot still needs them. No write waits, and each member keeps its limit (P10).</summary>
public sealed class DrainTests
{
    private const int Jobs = 600;
    private const int JobBytes = 4_000;

    private static readonly ReplicaOptions Sizes =
        Room.ReplicaSizes with { SnapshotAfterBytes = Jobs * JobBytes, MaxPreimageBytes = 100_000, MaxStoreBytes = 6 << 20 };

    [Fact]
    public void A_leader_takes_writes_while_its_snapshot_holds_the_removed_jobs()
    {
        using Room room = Room.With(1, Sizes);
        Seat leader = room.Leader;
        int jobs = FillUntilSnapshotHangs(room, leader);

        Drain(room, jobs);
        room.Write("session");
        Assert.InRange(leader.Store.PreimageBytes, 10 * Sizes.MaxPreimageBytes, long.MaxValue);

        leader.HoldsBackground = static () => false;
        room.Until("the snapshot is taken", () => leader.Core.SnapshotIndex > 0);
    }

    [Fact]
    public void A_follower_gives_up_its_snapshot_only_when_a_refill_passes_its_limit()
    {
        using Room room = Room.With(3, Sizes);
        Seat follower = room.Seats.Find(static seat => !seat.Leads)!;
        int jobs = FillUntilSnapshotHangs(room, follower);

        Drain(room, jobs);
        Assert.InRange(follower.Store.PreimageBytes, 10 * Sizes.MaxPreimageBytes, long.MaxValue);
        room.Until("the leader holds no old jobs", () => room.Leader.Store.PreimageBytes == 0);

        for (int job = 0; follower.Store.PreimageBytes > 0; job++)
        {
            room.Write($"{{queue}}later{job}", JobBytes);
            Assert.InRange(follower.Store.Bytes, 0, Sizes.MaxStoreBytes);
        }

        Assert.Equal(0ul, follower.Core.SnapshotIndex);
    }

    /// <summary>Writes jobs until a member has begun a snapshot, whose disk then stands still. Returns their number.</summary>
    private static int FillUntilSnapshotHangs(Room room, Seat member)
    {
        bool hasBegun = false;
        member.Disk.Created = path => hasBegun |= path.Contains("snapshot", StringComparison.Ordinal);
        member.HoldsBackground = () => hasBegun;
        int jobs = 0;
        while (!hasBegun) room.Write($"{{queue}}{jobs++}", JobBytes);
        return jobs;
    }

    private static void Drain(Room room, int jobs)
    {
        for (int job = 0; job < jobs; job++)
        {
            byte[] command = Command.EncodeDelete(Encoding.UTF8.GetBytes($"{{queue}}{job}"));
            Assert.Null(room.Answered(room.Leader.Replica.WriteAsync(command).AsTask()).Refusal);
        }
    }
}
