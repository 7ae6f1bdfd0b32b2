using Gache.Replication.Health;
using Gache.Replication.Proposals;
using Gache.Replication.Transport;
using Gache.Replication.Transport.Wire;
using Gache.Store.Commands;
using Gache.Tests;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>Checks that a leader hands over if it is much worse than the others would be, and only then.</summary>
public sealed class SickLeaderTests : IDisposable
{
    private const int Second = 100; // ticks
    private const int PacketBytes = 1_400;

    private readonly Room room = Room.OfVoters(3);
    private readonly List<Task<WriteAnswer>> writes = [];

    public void Dispose() => room.Dispose();

    [Fact]
    public void A_leader_whose_large_messages_are_lost_is_replaced_within_three_seconds()
    {
        Seat sick = room.Leader;
        room.Loses = (from, _, message) => from == sick && IsLarge(message);
        Task<WriteAnswer> lost = Write(2 * PacketBytes);

        room.Until("another leads", () => !sick.Leads && room.Seats.Exists(seat => seat.Leads), withinTicks: 3 * Second);
        Assert.Equal(RefusalCode.LeadershipLost, room.Answered(lost).Refusal?.Code);
        room.Write("large", 2 * PacketBytes);
        room.Tick(Second);
        Assert.Equal(AlarmCode.SlowLeader, Assert.Single(sick.Replica.Status.Alarms).Code);
        Assert.Contains("MTU", sick.Replica.Status.Alarms[0].Text, StringComparison.Ordinal);
        Assert.Equal(1, sick.Replica.Counters.SlowLeaderHandovers);
    }

    [Fact]
    public void If_all_lose_large_messages_the_leader_stays_and_every_member_says_what_is_wrong()
    {
        ulong term = room.Leader.Core.Term;
        room.Loses = (_, _, message) => IsLarge(message);
        Write(2 * PacketBytes);
        room.Tick(30 * Second);
        Assert.Equal(term, room.Leader.Core.Term);
        Assert.All(room.Seats, seat => Assert.Equal(LeaderCondition.WaitsForMajority, seat.Replica.Status.LeaderCondition));

        room.Loses = (_, _, _) => false;
        room.Tick(Second);
        Assert.All(room.Seats, seat => Assert.Equal(LeaderCondition.Serves, seat.Replica.Status.LeaderCondition));
    }

    [Fact]
    public void A_follower_that_gets_no_large_messages_says_that_it_is_stalled()
    {
        Seat cut = room.Seats[2];
        room.Loses = (_, to, message) => to == cut && IsLarge(message);
        room.Write("large", 2 * PacketBytes);
        room.Tick(3 * Second);
        Assert.Equal([cut], room.Seats.Where(seat => seat.Replica.Status.IsStalled));
    }

    [Fact]
    public void Followers_know_that_their_leader_refuses_writes()
    {
        room.Leader.Replica.StopWrites("a test wants it");
        room.Tick(Second);
        Assert.All(room.Seats, seat => Assert.Equal(LeaderCondition.RefusesWrites, seat.Replica.Status.LeaderCondition));
    }

    [Fact]
    public void A_leader_behind_a_slow_network_hands_over_and_no_write_has_an_unknown_outcome()
    {
        Seat sick = room.Leader;
        room.Delay = (from, _) => TimeSpan.FromMilliseconds(from == sick ? 100 : 0);
        KeepWriting(5 * Second);
        Assert.NotSame(sick, room.Leader);
        Assert.All(room.Answered(writes), answer => Assert.Equal(RefusalCode.NotLeader, answer.Refusal?.Code ?? RefusalCode.NotLeader));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)] // each majority has a slow disk
    [InlineData(3, false)]
    public void A_leader_whose_syncs_take_300_ms_hands_over_if_a_majority_has_quick_disks(int slowDisks, bool handsOver)
    {
        Seat leader = room.Leader;
        ulong term = leader.Core.Term;
        for (int round = 0; round < 50; round++)
        {
            foreach (Seat seat in room.Seats.Take(slowDisks)) seat.HoldsLog = true;
            KeepWriting(30);
            foreach (Seat seat in room.Seats) (seat.HoldsLog, seat.WritesUntilHeld) = (false, room.Seats.IndexOf(seat) < slowDisks ? 1 : 0);
            room.Settle();
        }

        Assert.Equal((handsOver, handsOver ? term + 1 : term), (room.Leader != leader, room.Leader.Core.Term));
    }

    /// <summary>The load of clients is such a cause.</summary>
    [Fact]
    public void Slowness_that_follows_the_leadership_moves_it_once_to_each_member_at_most()
    {
        ulong term = room.Leader.Core.Term;
        room.Delay = (from, _) => TimeSpan.FromMilliseconds(from.Leads ? 100 : 0);
        KeepWriting(60 * Second);
        Assert.InRange(room.Leader.Core.Term, term + 1, term + 2);
    }

    [ThoroughFact]
    public void Pauses_of_such_a_load_do_not_keep_the_leadership_moving()
    {
        ulong term = room.Leader.Core.Term;
        for (int burst = 0; burst < 15; burst++)
        {
            room.Delay = (from, _) => TimeSpan.FromMilliseconds(from.Leads ? 100 : 0);
            KeepWriting(5 * Second);
            room.Delay = (_, _) => TimeSpan.Zero;
            KeepWriting(3 * Second);
        }

        Assert.InRange(room.Leader.Core.Term, term + 1, term + 5);
    }

    [Fact]
    public void A_leader_stays_if_all_syncs_take_over_a_second_and_its_own_a_little_longer()
    {
        ulong term = room.Leader.Core.Term;
        Seat leader = room.Leader;
        foreach (Seat seat in room.Seats) seat.HoldsLog = true;
        Write(16);
        room.Tick(110);
        foreach (Seat seat in room.Seats) seat.HoldsLog = seat == leader;
        room.Tick(20);
        leader.HoldsLog = false;
        room.Tick(Second);
        Assert.Equal(term, room.Leader.Core.Term);
    }

    [Fact]
    public void A_leader_whose_disk_hangs_in_a_write_without_entries_hands_over()
    {
        Seat sick = room.Leader;
        room.Tick(Second);
        bool holds = true;
        sick.HoldsBackground = () => holds;
        while (sick.Log.BytesSinceSnapshot < 2 * Room.ReplicaSizes.SnapshotAfterBytes) room.Write("k", 400);
        room.Tick(Second);
        (sick.HoldsLog, holds) = (true, false);
        room.Until("it writes the mark of its snapshot", () => sick.Core.IsWriting);
        Assert.Equal(sick.Core.LastIndex, sick.Core.DurableIndex);
        room.Until("another leads", () => !sick.Leads && room.Seats.Exists(seat => seat.Leads), withinTicks: 3 * Second);
    }

    [Fact]
    public void Many_quick_syncs_do_not_hide_a_disk_that_blocks_for_most_of_each_second()
    {
        Seat sick = room.Leader;
        for (int second = 0; second < 6; second++)
        {
            sick.HoldsLog = true;
            KeepWriting(90);
            sick.HoldsLog = false;
            room.Tick(10);
            for (int n = 0; n < 50; n++)
            {
                Write(16);
                room.Settle();
            }
        }

        Assert.NotSame(sick, room.Leader);
    }

    [Fact]
    public void A_leader_does_not_resign_if_the_others_cannot_reach_each_other()
    {
        Seat sick = room.Leader;
        room.Loses = (from, to, message) => from == sick ? IsLarge(message) : to != sick;
        Write(2 * PacketBytes);
        for (int tick = 0; tick < 10 * Second; tick++)
        {
            room.Tick();
            Assert.True(sick.Leads);
        }
    }

    [Fact]
    public void Members_that_fall_sick_one_after_the_other_each_hand_over()
    {
        for (int round = 0; round < 5; round++)
        {
            Seat sick = room.Leader;
            room.Delay = (from, _) => TimeSpan.FromMilliseconds(from == sick ? 100 : 0);
            KeepWriting(7 * Second);
            Assert.NotSame(sick, room.Leader);
        }
    }

    private static bool IsLarge(PeerMessage message) => PeerFrame.SizeOf(message) > PacketBytes;

    private void KeepWriting(int ticks)
    {
        for (int tick = 0; tick < ticks; tick += 10)
        {
            if (room.Seats.Exists(seat => seat.Leads)) writes.Add(Write(16));
            room.Tick(10);
        }
    }

    private Task<WriteAnswer> Write(int bytes)
    {
        Seat leader = room.Seats.Where(seat => seat.Leads).MaxBy(seat => seat.Core.Term)!;
        return leader.Replica.WriteAsync(Command.EncodeSet("k"u8, new byte[bytes])).AsTask();
    }
}
