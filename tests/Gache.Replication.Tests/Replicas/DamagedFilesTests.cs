using Gache.Log;
using Gache.Log.Files;
using Gache.Replication.Reads;
using Gache.Replication.Transport;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>Checks that one wrong byte does not cost any intact data: in an older snapshot, in memory, or at another member (P4).</summary>
public sealed class DamagedFilesTests
{
    private const byte Mask = 0x10;

    [Fact]
    public void A_lone_node_whose_newest_snapshot_cannot_be_read_starts_with_all_data_and_takes_a_new_one()
    {
        using Room room = Room.OfVoters(1);
        Seat seat = room.Leader;
        WriteUntilSnapshots(room, seat, 3);
        ulong newest = seat.Snapshots[0].Index, revision = seat.Store.Revision;
        room.Write("last");
        seat.Kill();
        seat.Disk.Corrupt(seat.SnapshotsOnDisk()[^1], offset: 2_000, Mask);

        seat.Start();
        Assert.InRange(seat.Replica.AppliedIndex, 1ul, newest - 1);
        room.Until("it leads", () => seat.Leads && seat.Core.HasCommittedInTerm);

        Assert.Equal(revision + 1, seat.Store.Revision);
        Assert.Contains(seat.Replica.Status.Alarms, alarm => alarm.Text.Contains(".snapshot", StringComparison.Ordinal));
        room.Until("a new snapshot is there", () => seat.Snapshots[0].Index > newest);
        room.Until("it is said", () => seat.Replica.Status.Has(AlarmCode.FileRepaired));
        Assert.Null(seat.End);
    }

    /// <summary>Offset 8 is in the version. A wrong byte there must not look like a newer format.</summary>
    [Theory]
    [InlineData(8)]
    [InlineData(2_000)]
    public void A_lone_node_starts_with_all_data_if_its_first_snapshot_cannot_be_read(int offset)
    {
        using Room room = Room.OfVoters(1);
        Seat seat = room.Leader;
        WriteUntilSnapshots(room, seat, 1);
        room.Write("last");
        ulong revision = seat.Store.Revision;
        seat.Kill();
        seat.Disk.Corrupt(Assert.Single(seat.SnapshotsOnDisk()), offset, Mask);

        seat.Start();
        room.Until("it leads", () => seat.Leads && seat.Core.HasCommittedInTerm);
        Assert.Equal(revision, seat.Store.Revision);
        room.Until("a new snapshot is there", () => seat.Snapshots.Count > 0);
        Assert.Null(seat.End);
    }

    [Fact]
    public void A_follower_gets_a_snapshot_where_the_leaders_log_cannot_be_read()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader, follower = room.Seats.First(seat => !seat.Leads);
        WriteUntilSnapshots(room, leader, 1);
        for (int n = 0; n < 100; n++) room.Write("k", 400); // the next snapshot deletes old data far behind it
        ulong needed = leader.Core.LastIndex + 20;
        follower.Kill();
        while (leader.Core.SnapshotIndex <= needed + 60) room.Write("k", 400);
        Assert.True(leader.Core.FirstIndex <= needed, "the leader still has the entry");
        CorruptEntry(leader, needed);

        follower.Start();
        room.Until("the follower has caught up", () => follower.Replica.AppliedIndex == leader.Replica.AppliedIndex, withinTicks: 3_000);
        Assert.Null(leader.End);
        Assert.True(leader.Replica.Counters.SnapshotsSent > 0);
        Assert.Contains(leader.Replica.Status.Alarms, alarm => alarm.Text.Contains(".log", StringComparison.Ordinal));
    }

    [Fact]
    public void A_start_needs_no_entry_that_an_intact_snapshot_contains()
    {
        using Room room = Room.OfVoters(1);
        Seat seat = room.Leader;
        WriteUntilSnapshots(room, seat, 2);
        room.Write("last");
        ulong revision = seat.Store.Revision;
        CorruptEntry(seat, seat.Core.SnapshotIndex - 3);
        seat.Kill();

        seat.Start();
        room.Until("it leads", () => seat.Leads && seat.Core.HasCommittedInTerm);

        Assert.Equal(revision, seat.Store.Revision);
    }

    [Fact]
    public void A_snapshot_that_cannot_be_read_is_not_sent_and_the_follower_gets_another()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader, follower = room.Seats.First(seat => !seat.Leads);
        room.LeaveBehind(follower);
        leader.Disk.Corrupt(leader.Snapshots[0].Path, offset: 2_000, Mask);
        int refused = 0;
        room.Sent = (_, message) => refused += message is SnapshotChunkAnswer { IsRefused: true } ? 1 : 0;

        follower.Start();
        room.Until("the follower has caught up", () => follower.Replica.AppliedIndex == leader.Replica.AppliedIndex, withinTicks: 6_000);

        Assert.Equal(0, refused);
        Assert.Contains(leader.Replica.Status.Alarms, alarm => alarm.Text.Contains(".snapshot", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_others_replace_a_member_that_cannot_read_data_beyond_all_snapshots(bool isLogGone)
    {
        using Room room = Room.OfVoters(3);
        Seat damaged = room.Seats.First(seat => !seat.Leads);
        room.Write("a");
        ulong index = damaged.Core.LastIndex - 1;
        room.Write("b");
        CorruptEntry(damaged, index);
        damaged.Kill();
        if (isLogGone) damaged.Disk.Delete($"{damaged.Data.LogOf(damaged.Node)}/{1:D20}.log");

        damaged.Start();
        Assert.Equal(0ul, damaged.Store.Revision);
        Assert.False(damaged.Replica.Status.MayServe);
        room.Until("it must start again as a new member", () => damaged.End is not null);

        Assert.Equal(NodeEndReason.Rejoin, damaged.End!.Reason);
        Assert.Equal(2, room.Leader.Core.Configuration.Voters.Length);
        room.Write("goes on");
    }

    [Fact]
    public void A_lone_node_does_not_start_if_data_beyond_all_snapshots_cannot_be_read()
    {
        using Room room = Room.OfVoters(1);
        Seat seat = room.Leader;
        room.Write("a");
        ulong index = seat.Core.LastIndex;
        room.Write("b");
        CorruptEntry(seat, index);
        seat.Kill();

        Assert.Throws<LogDamagedException>(seat.Start);
    }

    [Fact]
    public void A_lone_node_whose_files_are_deleted_refuses_writes_within_a_second_and_still_reads()
    {
        using Room room = Room.OfVoters(1);
        Seat seat = room.Leader;
        room.Write("a");
        seat.Disk.Delete($"{seat.Data.LogOf(seat.Node)}/{1:D20}.log");
        room.Tick(100);

        Refusal? refusal = room.Answered(seat.Replica.WriteAsync(Command.EncodeSet("b"u8, "1"u8)).AsTask()).Refusal;
        Assert.Equal(RefusalCode.NotServing, refusal?.Code);
        Assert.Contains(".log was deleted while the node was running", refusal!.Detail, StringComparison.Ordinal);
        Assert.True(room.Answered(seat.Replica.ReadAsync("a"u8.ToArray(), ReadLevel.Linearizable).AsTask()).IsFound);

        // A read that names a revision uses other code. It also succeeds.
        var terms = new ReadTerms { Level = ReadLevel.Stale, MinRevision = 1 };
        Assert.True(room.Answered(seat.Replica.ReadAsync("a"u8.ToArray(), terms, CancellationToken.None).AsTask()).IsFound);
    }

    /// <summary>The node has a snapshot, and would take a new one. More keys expire than the rest of its segment has room for.</summary>
    [Fact]
    public void A_lone_node_whose_directory_is_removed_keeps_running_while_keys_expire()
    {
        using Room room = Room.OfVoters(1);
        Seat seat = room.Leader;
        WriteUntilSnapshots(room, seat, 1);
        room.Write("order");
        for (ulong n = 0; n < 1_000; n++) Assert.Null(room.Answered(new PutWithTtl($"session{n}", 2_000 + (60 * n)).RunAtAsync(seat)));

        foreach (string path in seat.SnapshotsOnDisk()) seat.Disk.Delete(path);
        string log = seat.Data.LogOf(seat.Node);
        foreach (string name in seat.Disk.List(log)) seat.Disk.Delete($"{log}/{name}");
        seat.Disk.Faults.FailRandomly(FileOperation.Create, probability: 1, ErrorNumbers.NotFound);
        long keys = seat.Store.KeyCount;
        room.Tick(7_000);

        Assert.Null(seat.End);
        Assert.True(seat.Log.IsNearlyFull);
        Assert.InRange(seat.Store.KeyCount, 1, keys - 100);
        Assert.True(room.Answered(seat.Replica.ReadAsync("order"u8.ToArray(), ReadLevel.Linearizable).AsTask()).IsFound);
    }

    [Fact]
    public void A_snapshot_that_the_disk_refuses_is_tried_again_after_growing_pauses()
    {
        using Room room = Room.OfVoters(1);
        Seat seat = room.Leader;
        WriteUntilSnapshots(room, seat, 1);
        (ulong snapshotIndex, int tries) = (seat.Core.SnapshotIndex, 0);
        seat.Disk.Created = path =>
        {
            if (!path.Contains("snapshot", StringComparison.Ordinal)) return;
            seat.Disk.Delete(path); // its rename then fails
            tries++;
        };
        seat.Disk.Delete(seat.SnapshotsOnDisk()[^1]);
        for (int n = 0; n < 300; n++, room.Tick(10)) room.Write("key");
        Assert.InRange(tries, 2, 12);

        seat.Disk.Created = null;
        room.Until("it has a snapshot", () => seat.Core.SnapshotIndex > snapshotIndex, withinTicks: 6_100);
    }

    [Fact]
    public void A_member_of_several_whose_files_are_deleted_ends_and_the_others_continue()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader;
        leader.Disk.Delete($"{leader.Data.LogOf(leader.Node)}/{1:D20}.log");
        room.Until("it has ended", () => leader.End is not null, withinTicks: 100);
        Assert.Equal(NodeEndReason.DiskFailed, leader.End!.Reason);
        leader.Kill();
        room.Until("another leads", () => room.Seats.Exists(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        room.Write("goes on");
    }

    /// <summary>A clean-up job runs at the same time on all machines. Only the data in the members' memory is left.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)] // in these two, leadership went to and fro between the last two for ever
    [InlineData(5)]
    public void If_the_files_of_all_members_are_deleted_one_stays_with_all_data(int seed)
    {
        using Room room = Room.OfVoters(3, seed);
        room.Write("a");
        var dice = new Random(seed);
        foreach (Seat seat in room.Seats.OrderBy(_ => dice.Next()).ToArray())
        {
            seat.Disk.Delete($"{seat.Data.LogOf(seat.Node)}/{1:D20}.log");
            for (int n = dice.Next(40); n > 0; n--) Tick();
        }

        for (int n = 0; n < 3_000; n++) Tick();
        Seat left = Assert.Single(room.Seats, seat => seat.IsUp);
        Assert.True(room.Answered(left.Replica.ReadAsync("a"u8.ToArray(), ReadLevel.Stale).AsTask()).IsFound);
        Assert.Contains(".log", left.Replica.Status.Alarms.Single(one => one.Code == AlarmCode.FileDeleted).Text, StringComparison.Ordinal);

        void Tick()
        {
            room.Tick();
            foreach (Seat seat in room.Seats.Where(seat => seat.IsUp && seat.End is not null)) seat.Kill(); // its process has ended
        }
    }

    /// <summary>Older files are not read until they are needed. So the node verifies them from time to time.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Damage_is_found_while_the_node_runs_and_repaired_by_a_new_snapshot(bool isInLog)
    {
        using Room room = Room.OfVoters(1);
        Seat seat = room.Leader;
        seat.Kill();
        seat.Options = Room.ReplicaSizes with { CheckFilesEvery = TimeSpan.FromMinutes(1) };
        seat.Start();
        room.Until("it leads", () => seat.Leads && seat.Core.HasCommittedInTerm);
        WriteUntilSnapshots(room, seat, 2);
        room.Tick(100); // a further snapshot may be due, and would delete the older one
        room.Write("last");
        ulong newest = seat.Core.SnapshotIndex;
        if (isInLog) CorruptEntry(seat, seat.Core.LastIndex);
        else seat.Disk.Corrupt(seat.Snapshots[^1].Path, offset: 2_000, Mask);

        room.Until("it is found and put right", () => seat.Replica.Status.Has(AlarmCode.FileRepaired), withinTicks: 20_000);
        Assert.True(seat.Core.SnapshotIndex > newest);
        seat.Kill();
        seat.Start();
        room.Until("it leads again", () => seat.Leads && seat.Core.HasCommittedInTerm);
    }

    [Fact]
    public void The_only_snapshot_does_not_count_as_deleted_when_it_is_damaged()
    {
        using Room room = Room.OfVoters(1);
        Seat seat = room.Leader;
        seat.Kill();
        seat.Options = Room.ReplicaSizes with { CheckFilesEvery = TimeSpan.FromMinutes(1) };
        seat.Start();
        room.Until("it leads", () => seat.Leads && seat.Core.HasCommittedInTerm);
        WriteUntilSnapshots(room, seat, 1);
        room.Tick(100);
        string damaged = seat.Snapshots[0].Path;
        foreach (string older in seat.SnapshotsOnDisk()[..^1]) seat.Disk.Delete(older);
        seat.Disk.Corrupt(damaged, offset: 2_000, Mask);
        seat.HoldsBackground = () => seat.Snapshots.Count == 0; // the new snapshot takes its time
        room.Until("it is found", () => seat.Replica.Status.DamagedFiles > 0, withinTicks: 20_000);
        room.Tick(200);

        Assert.Equal(damaged, Assert.Single(seat.Replica.Status.Alarms).Subject);
    }

    /// <summary>A nearly full disk keeps only one snapshot, and no log before it. This must not be the unreadable one.</summary>
    [Fact]
    public void On_a_nearly_full_disk_the_older_snapshot_and_its_log_stay_if_the_newest_is_damaged()
    {
        using Room room = Room.OfVoters(1);
        Seat seat = room.Leader;
        seat.Kill();
        seat.Options = Room.ReplicaSizes with { CheckFilesEvery = TimeSpan.FromMinutes(1), SnapshotAfterBytes = 200 << 10 };
        seat.Start();
        room.Until("it leads", () => seat.Leads && seat.Core.HasCommittedInTerm);
        WriteUntilSnapshots(room, seat, 2);
        ulong revision = seat.Store.Revision;
        seat.Disk.Corrupt(seat.Snapshots[0].Path, offset: 2_000, Mask);
        room.Until("it is found", () => seat.Replica.Status.DamagedFiles > 0, withinTicks: 20_000);

        (seat.FreeDiskBytes, seat.HoldsBackground) = (static () => 0, static () => true); // the new snapshot makes no progress either
        room.Tick(500);
        seat.FreeDiskBytes = static () => long.MaxValue / 2;
        room.Tick(100);
        room.Write("last");
        seat.Kill();
        (seat.FreeDiskBytes, seat.HoldsBackground) = (static () => long.MaxValue / 2, static () => false);
        seat.Start();
        room.Until("it leads again", () => seat.Leads && seat.Core.HasCommittedInTerm);
        Assert.Equal(revision + 1, seat.Store.Revision);
    }

    /// <summary>Damage is often in several places.</summary>
    [Fact]
    public void A_follower_gets_past_a_second_bad_place_in_the_same_file()
    {
        using Room room = Room.OfVoters(3);
        foreach (Seat seat in room.Seats)
        {
            seat.Kill();
            seat.Options = Room.ReplicaSizes with { SnapshotAfterBytes = 1 << 20 }; // so that there is no other reason for a snapshot
            seat.Start();
        }

        room.Until("one leads", () => room.Seats.Count(seat => seat.Leads && seat.Core.HasCommittedInTerm) == 1);
        Seat leader = room.Leader, follower = room.Seats.First(seat => !seat.Leads);
        for (int place = 1; place <= 2; place++)
        {
            follower.Kill();
            ulong first = leader.Core.LastIndex + 1;
            for (int n = 0; n < 40; n++) room.Write("k", 400); // more than the leader has in memory
            CorruptEntry(leader, first + 2);
            follower.Start();
            room.Until($"the follower is past place {place}", () => follower.Replica.AppliedIndex == leader.Replica.AppliedIndex, withinTicks: 3_000);
        }

        Assert.Equal(1, leader.Replica.Status.DamagedFiles);
    }

    /// <summary>
    /// The leader has all entries in memory. But snapshots are taken only at fixed indexes, and without a majority no entries come.
    /// </summary>
    [Fact]
    public void Two_of_three_members_continue_although_the_leader_cannot_read_entries_for_the_other()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader, follower = room.Seats.First(seat => !seat.Leads);
        follower.Kill();
        ulong first = leader.Core.LastIndex + 1;
        for (int n = 0; n < 60; n++) room.Write("k", 400); // more than the leader has in memory
        CorruptEntry(leader, first + 2);
        room.Seats.First(seat => !seat.Leads && seat.IsUp).Kill();

        follower.Start();
        room.Until("the follower has caught up", () => follower.Replica.AppliedIndex == leader.Replica.AppliedIndex, withinTicks: 6_000);
    }

    private static void WriteUntilSnapshots(Room room, Seat seat, int count)
    {
        for (int taken = 0; taken < count; taken++)
        {
            ulong before = seat.Core.SnapshotIndex;
            for (int n = 0; seat.Core.SnapshotIndex == before; n++)
            {
                Assert.True(n < 5_000, "no snapshot was taken");
                room.Write($"k{n % 50}", 400);
            }
        }
    }

    // Finds the record of the entry by its index, term and kind.
    private static void CorruptEntry(Seat seat, ulong index)
    {
        var wanted = new byte[16];
        BitConverter.TryWriteBytes(wanted, index);
        BitConverter.TryWriteBytes(wanted.AsSpan(8), seat.Core.TermAt(index)!.Value);
        string folder = seat.Data.LogOf(seat.Node);
        foreach (string name in seat.Disk.List(folder))
        {
            using IFile file = seat.Disk.Open($"{folder}/{name}");
            byte[] bytes = new byte[file.Length];
            file.Read(0, bytes);
            int at = bytes.AsSpan().IndexOf(wanted);
            if (at < 0) continue;
            seat.Disk.Corrupt($"{folder}/{name}", at + 20, Mask);
            return;
        }

        Assert.Fail($"entry {index} is not on disk");
    }
}
