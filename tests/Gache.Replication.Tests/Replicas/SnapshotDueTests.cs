using System.Text;
using Gache.Replication.Proposals;
using Gache.Store.Commands;
using Gache.Tests;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>
/// Checks when snapshots are taken. They come at fixed indexes. If there are few writes, the leader adds entries up to the next such index
/// when a member may need a snapshot.
/// </summary>
public sealed class SnapshotDueTests
{
    private const int ValueBytes = 7_000;
    private const int SnapshotAfterBytes = 256 << 10;

    private static readonly ReplicaOptions Sizes = Room.ReplicaSizes with { SnapshotAfterBytes = SnapshotAfterBytes, ChecksumEvery = 128 };

    private static readonly ReplicaOptions TakesNone = Room.ReplicaSizes with { SnapshotAfterBytes = long.MaxValue / 4 };

    /// <summary>As under full load, a write is always under way when a tick is handled.</summary>
    [Fact]
    public void A_fixed_index_is_reached_even_if_the_disk_is_never_idle()
    {
        using Room room = Room.OfVoters(1);
        Seat leader = Restart(room, room.Leader);
        ulong before = leader.Core.SnapshotIndex;
        leader.HoldsLog = true;
        var answers = new List<Task<WriteAnswer>>();
        for (int n = 0; n < 60; n++)
        {
            answers.Add(leader.Replica.WriteAsync(Command.EncodeSet(Encoding.UTF8.GetBytes($"k{n % 4}"), new byte[ValueBytes])).AsTask());
            if (n == 0) continue; // so that another write is always waiting

            // The next write is proposed in the step that handles the sync of the one before. It is under way while time passes.
            (leader.HoldsLog, leader.WritesUntilHeld) = (false, 1);
            room.Settle();
            Assert.True(leader.Core.IsWriting);
            room.Tick(10);
        }

        Assert.True(leader.Core.SnapshotIndex > before, $"the log behind the snapshot has {leader.Log.BytesSinceSnapshot} bytes");
        leader.HoldsLog = false;
        room.Until("all are answered", () => answers.TrueForAll(answer => answer.IsCompleted));
        Assert.All(answers, answer => Assert.Null(answer.Result.Refusal));
    }

    [Fact]
    public void A_start_takes_its_snapshot_only_after_it_has_replayed_its_log()
    {
        using Room room = Room.With(1, TakesNone);
        Seat leader = room.Leader;
        for (int n = 0; n < 300; n++) room.Write($"k{n % 4}", ValueBytes);
        (ulong before, ulong last) = (leader.Core.SnapshotIndex, leader.Core.LastIndex);
        leader.Kill();
        leader.Options = Sizes;
        leader.Start();
        leader.HoldsLog = true; // it cannot commit, so it finds the long log before it applies any of it
        room.Tick(30);
        leader.HoldsLog = false;

        room.Until("it takes a snapshot", () => leader.Core.SnapshotIndex > before);
        Assert.InRange(leader.Core.SnapshotIndex, last, ulong.MaxValue);
    }

    [Fact]
    public void A_snapshot_waits_for_a_longer_log_only_while_the_disk_has_ample_space()
    {
        const int Keys = 400;
        using Room room = Room.OfVoters(1);
        Seat leader = Restart(room, room.Leader);
        int written = 0;
        while (written < Keys) WritesUntilSnapshot();

        Assert.InRange(WritesUntilSnapshot(), Keys / 2, Keys);
        leader.FreeDiskBytes = static () => Sizes.ReservedDiskBytes + (5L * Keys * ValueBytes / 2);
        Assert.InRange(WritesUntilSnapshot(), Keys / 5, Keys / 3);

        int WritesUntilSnapshot()
        {
            (ulong before, int first) = (leader.Core.SnapshotIndex, written);
            for (; leader.Core.SnapshotIndex == before && written - first <= Keys; room.Tick(10))
                room.Write($"k{written++ % Keys}", ValueBytes);

            return written - first;
        }
    }

    /// <summary>So a majority is always free, even if the entries between two fixed indexes exceed the log's limit.</summary>
    [Fact]
    public void Members_take_their_snapshots_one_after_the_other_even_with_large_values()
    {
        using Room room = Room.OfVoters(3);
        foreach (Seat seat in room.Seats.ToArray()) Restart(room, seat);
        room.Until("one leads", () => room.Seats.Exists(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        ulong[] before = [.. room.Seats.Select(seat => seat.Core.SnapshotIndex)];
        ulong[] first = [.. before];
        long longest = 0;
        for (int n = 0; n < 150; n++)
        {
            room.Write($"k{n % 4}", ValueBytes);
            room.Tick(20);
            for (int i = 0; i < first.Length; i++)
            {
                if (first[i] == before[i]) first[i] = room.Seats[i].Core.SnapshotIndex;
                longest = Math.Max(longest, room.Seats[i].Log.BytesSinceSnapshot);
            }
        }

        Assert.All(room.Seats, seat => Assert.True(seat.Replica.Counters.SnapshotsTaken > 1));
        Assert.Equal(3, first.Distinct().Count());
        Assert.InRange(longest, SnapshotAfterBytes, SnapshotAfterBytes * 3 / 2); // the third member waits for another quarter, and then for a fixed index
    }

    /// <summary>A leader with enough space refuses puts for this follower's sake. So no writes lead to the next fixed index.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_follower_with_a_nearly_full_disk_frees_space_even_without_writes(bool isAtFixedIndex)
    {
        using Room room = Room.OfVoters(3);
        Seat follower = room.Seats.First(seat => !seat.Leads);
        Restart(room, follower, TakesNone);
        for (int n = 0; n < 1_400; n++) room.Write($"k{n % 4}", ValueBytes);
        room.Tick(100);
        Assert.Equal(0ul, follower.Core.SnapshotIndex);
        while (IsAtFixedIndex(follower) != isAtFixedIndex) room.Write("small");

        follower.FreeDiskBytes = () => follower.Core.SnapshotIndex == 0 ? 0 : long.MaxValue / 2; // its log fills the disk
        room.Tick(100);
        room.Until("it has made room", () => follower.Core.SnapshotIndex != 0, withinTicks: 1_000);
        room.Until("puts are taken again", () => Put(room).Refusal is null, withinTicks: 200);
    }

    /// <summary>The refusal says that deletes continue, but there are too few of them to reach a fixed index.</summary>
    [ThoroughFact]
    public void A_follower_with_a_nearly_full_disk_frees_space_after_many_deletions()
    {
        const int Keys = 1_000;
        using Room room = Room.OfVoters(3);
        foreach (Seat seat in room.Seats.ToArray()) Restart(room, seat, Room.ReplicaSizes with { SnapshotAfterBytes = 4 << 20, ChecksumEvery = 1_024 });
        room.Until("one leads", () => room.Seats.Exists(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        Seat follower = room.Seats.First(seat => !seat.Leads);
        for (int n = 0; n < 2 * Keys; n++) room.Write($"k{n % Keys}", ValueBytes);
        follower.FreeDiskBytes = static () => 0;
        room.Tick(400);
        Assert.Equal(RefusalCode.DiskFull, Put(room).Refusal?.Code);
        ulong before = follower.Core.SnapshotIndex;
        Assert.NotEqual(0ul, before);

        Task<WriteAnswer>[] deleted = [.. Enumerable.Range(0, Keys - 20).Select(n => Delete(room, $"k{n}"))];
        room.Until("they are deleted", () => Array.TrueForAll(deleted, answer => answer.IsCompleted));
        Assert.All(deleted, answer => Assert.Null(answer.Result.Refusal));

        room.Until("it has made room", () => follower.Core.SnapshotIndex > before, withinTicks: 200);
    }

    /// <summary>The fixed index for the first follower has already passed.</summary>
    [Fact]
    public void A_follower_with_a_nearly_full_disk_frees_space_even_after_another_one()
    {
        using Room room = Room.OfVoters(3);
        foreach (Seat seat in room.Seats.ToArray()) Restart(room, seat, TakesNone);
        room.Until("one leads", () => room.Seats.Exists(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        Seat[] followers = [.. room.Seats.Where(seat => !seat.Leads)];
        (Seat first, Seat second) = (followers[0], followers[1]);
        for (int n = 0; n < 1_400 || IsAtFixedIndex(room.Leader); n++) room.Write($"k{n % 4}", ValueBytes);
        first.FreeDiskBytes = static () => 0; // its disk stays full, whatever it deletes
        room.Until("the first one can do no more", () => first.Core.SnapshotIndex != 0);
        room.Tick(300);
        Assert.Null(room.Answered(Delete(room, "k0")).Refusal);
        Assert.Equal(0ul, second.Core.SnapshotIndex);

        second.FreeDiskBytes = static () => 0;
        room.Until("the second has, too", () => second.Core.SnapshotIndex != 0);
    }

    /// <summary>Otherwise the node would accept puts until the next snapshot needs more space than the disk has.</summary>
    [Fact]
    public void After_a_restart_the_same_space_is_kept_for_the_next_snapshot()
    {
        using Room room = Room.OfVoters(1);
        Seat leader = room.Leader;
        room.WriteUntilSnapshotAt(leader, 0);
        leader.FreeDiskBytes = static () => 1; // more than the space that must stay free beside it
        room.Tick(100);
        Assert.Equal(RefusalCode.DiskFull, Put(room).Refusal?.Code);

        Restart(room, leader, TakesNone); // the next snapshot would tell it again
        room.Tick(100);

        Assert.Equal(RefusalCode.DiskFull, Put(room).Refusal?.Code);
    }

    /// <summary>If the state grew since the last snapshot, the next one needs more space than the last one took.</summary>
    [Fact]
    public void Space_is_kept_for_a_snapshot_of_the_present_state()
    {
        using Room room = Room.OfVoters(1);
        Seat leader = room.Leader;
        room.WriteUntilSnapshotAt(leader, 0);
        long free = 2 * leader.Store.DataBytes;
        leader.FreeDiskBytes = () => free;
        room.Tick(100);
        Assert.Null(Put(room).Refusal);

        Restart(room, leader, TakesNone);
        for (int n = 0; n < 100 && leader.Store.DataBytes <= free; n++) room.Write($"more{n}", ValueBytes);
        room.Tick(100);

        Assert.Equal(RefusalCode.DiskFull, Put(room).Refusal?.Code);
    }

    /// <summary>A fast disk could be full long before the next check by time.</summary>
    [Fact]
    public void The_free_space_is_checked_more_often_if_more_is_written()
    {
        using Room room = Room.OfVoters(1);
        Seat leader = Restart(room, room.Leader, Room.ReplicaSizes with { SnapshotAfterBytes = 1 << 30 });
        room.Tick(100);
        int looks = 0;
        leader.FreeDiskBytes = () =>
        {
            looks++;
            return long.MaxValue / 2;
        };

        for (int n = 0; n < 3_000; n++) // 20 MiB, and no tick passes
        {
            Task<WriteAnswer> answer = leader.Replica.WriteAsync(Command.EncodeSet("k"u8.ToArray(), new byte[ValueBytes])).AsTask();
            room.Settle();
            Assert.True(answer.IsCompleted);
        }

        Assert.InRange(looks, 2, 4);
    }

    /// <summary>Without its next segment the log fails, and the node ends. Without a snapshot the node continues.</summary>
    [Fact]
    public void A_snapshot_does_not_use_space_that_the_log_needs()
    {
        const long Reserved = 1 << 20;
        using Room room = Room.OfVoters(1);
        Seat leader = Restart(room, room.Leader, Room.ReplicaSizes with { SnapshotAfterBytes = 1 << 30, ReservedDiskBytes = Reserved });
        for (int n = 0; n < 1_400 || leader.Log.HasNextSegment; n++) room.Write($"k{n}", ValueBytes);
        Assert.Equal(0ul, leader.Core.SnapshotIndex);
        long left = Reserved / 2;
        leader.FreeDiskBytes = () => left--; // each check finds a little less free space

        room.Tick(400);

        Assert.Equal((0ul, 0), (leader.Core.SnapshotIndex, leader.Snapshots.Count));
        Assert.Equal(RefusalCode.DiskFull, Put(room).Refusal?.Code);
        Assert.Null(room.Answered(Delete(room, "k0")).Refusal);
        leader.FreeDiskBytes = static () => Reserved;
        for (int n = 1; n < 200; n++) Assert.Null(room.Answered(Delete(room, $"k{n}")).Refusal);
        room.Until("it has made room", () => leader.Core.SnapshotIndex != 0, withinTicks: 2_000);
    }

    /// <summary>Something else fills the disk. Giving up the new snapshot would not free enough for the log.</summary>
    [Fact]
    public void A_snapshot_is_not_given_up_if_that_would_not_free_enough_for_the_log()
    {
        using Room room = Room.OfVoters(1);
        Seat leader = Restart(room, room.Leader, Room.ReplicaSizes with { SnapshotAfterBytes = 1 << 30, ReservedDiskBytes = 64 << 20 });
        for (int n = 0; n < 1_400; n++) room.Write($"k{n}", ValueBytes);
        Assert.Equal(0ul, leader.Core.SnapshotIndex);
        long began = leader.Disk.FreeBytes(Seat.Folder);
        leader.FreeDiskBytes = () => leader.Core.SnapshotIndex == 0 ? (24 << 20) - (began - leader.Disk.FreeBytes(Seat.Folder)) : long.MaxValue / 2;
        for (int n = 0; n < 1_000 && leader.Core.SnapshotIndex == 0; n++)
        {
            Assert.Null(room.Answered(Delete(room, $"none{n}")).Refusal);
            room.Tick(20);
        }

        room.Tick(200);
        Assert.Null(Put(room).Refusal);
    }

    /// <summary>Otherwise the disk would be busy with files that are deleted again each time.</summary>
    [Fact]
    public void A_snapshot_without_enough_space_is_tried_again_when_there_is_more()
    {
        using Room room = Room.OfVoters(1);
        Seat leader = Restart(room, room.Leader, Room.ReplicaSizes with { SnapshotAfterBytes = 1 << 30, ReservedDiskBytes = 1 << 30 }); // the free space stays below this
        for (int n = 0; n < 1_400; n++) room.Write($"k{n}", ValueBytes);
        leader.FreeDiskBytes = () => leader.Disk.FreeBytes(Seat.Folder);
        leader.Disk.VolumeBytes = long.MaxValue - leader.Disk.FreeBytes(Seat.Folder) + (2 << 20); // the state is five times as large
        for (int n = 0; n < 300; n++)
        {
            Assert.Null(room.Answered(Delete(room, $"none{n}")).Refusal);
            room.Tick(20);
        }

        Assert.Equal(0ul, leader.Core.SnapshotIndex);
        long operations = leader.Disk.Operations;
        for (int n = 0; n < 200; n++) Assert.Null(room.Answered(Delete(room, $"none{n}")).Refusal);
        Assert.InRange(leader.Disk.Operations - operations, 0, 2_000); // two or three for each deletion

        leader.Disk.VolumeBytes += 64 << 20;
        room.Tick(100);
        for (int n = 0; n < 200; n++) Assert.Null(room.Answered(Delete(room, $"none{n}")).Refusal);
        room.Until("it is taken", () => leader.Core.SnapshotIndex != 0, withinTicks: 2_000);
    }

    /// <summary>The space for past changes must not prevent new writes.</summary>
    [Fact]
    public void The_history_of_changes_never_causes_a_refused_put()
    {
        const long Reserved = 1 << 20;
        using Room room = Room.OfVoters(1);
        Seat leader = Restart(room, room.Leader, Sizes with { ReservedDiskBytes = Reserved, HistoryBytes = 1 << 20 });
        leader.FreeDiskBytes = () => Reserved + (512 << 10) - (leader.Replica.History.TotalBytes - leader.Replica.History.Bytes); // the rest of the disk does not change
        for (int n = 0; n < 1_000; n++)
        {
            Assert.Null(room.Answered(leader.Replica.WriteAsync(Command.EncodeSet(Encoding.UTF8.GetBytes($"k{n % 4}"), new byte[ValueBytes])).AsTask()).Refusal);
            room.Tick(5);
        }
    }

    /// <summary>The length of the last snapshot counts until a new one is shorter.</summary>
    [Fact]
    public void A_state_that_became_smaller_takes_puts_again()
    {
        const long Reserved = 1 << 20;
        using Room room = Room.OfVoters(1);
        Seat leader = Restart(room, room.Leader, Sizes with { ReservedDiskBytes = Reserved });
        for (int n = 0; n < 1_400; n++) room.Write($"k{n}", ValueBytes);
        room.Tick(500);
        Assert.NotEqual(0ul, leader.Core.SnapshotIndex);
        long free = Reserved + (leader.Store.DataBytes / 10 * 8);
        leader.FreeDiskBytes = () => free;
        room.Tick(200);
        for (int n = 0; n < 560; n++) Assert.Null(room.Answered(Delete(room, $"k{n}")).Refusal);
        room.Tick(2_000);
        Assert.Null(Put(room).Refusal);
    }

    private static WriteAnswer Put(Room room) => room.Answered(room.Leader.Replica.WriteAsync(Command.EncodeSet("k"u8.ToArray(), new byte[10])).AsTask());

    private static Task<WriteAnswer> Delete(Room room, string key) => room.Leader.Replica.WriteAsync(Command.EncodeDelete(Encoding.UTF8.GetBytes(key))).AsTask();

    private static bool IsAtFixedIndex(Seat seat) => seat.Replica.AppliedIndex % Room.ReplicaSizes.ChecksumEvery == 0;

    private static Seat Restart(Room room, Seat seat, ReplicaOptions? sizes = null)
    {
        seat.Kill();
        seat.Options = sizes ?? Sizes;
        seat.Start();
        if (room.Seats.Count == 1) room.Until("it leads", () => seat.Leads && seat.Core.HasCommittedInTerm);
        return seat;
    }
}
