using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>Checks what the members say about one that is silent.</summary>
public sealed class MissingMemberTests
{
    [Fact]
    public void A_follower_knows_within_seconds_that_another_is_dead_and_that_it_is_back()
    {
        using Room room = Room.OfVoters(3);
        Seat[] followers = [.. room.Seats.Where(seat => !seat.Leads)];
        followers[0].Kill();
        room.Tick(300);
        Assert.Equal(followers[0].Node, Assert.Single(followers[1].Replica.Status.Members, one => one.IsReachable is false).Node);

        followers[0].Start();
        room.Tick(100);
        Assert.DoesNotContain(followers[1].Replica.Status.Members, one => one.IsReachable is false);
    }

    /// <summary>A member that starts from a snapshot takes the snapshot's index for that of its configuration.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_follower_knows_of_a_dead_member_after_a_start_from_a_snapshot(bool isLeaderRestarted)
    {
        using Room room = Room.OfVoters(3);
        foreach (Seat seat in room.Seats) room.WriteUntilSnapshotAt(seat, room.Leader.Core.ConfigurationIndex + 1);
        Seat restarted = room.Seats.First(seat => !seat.Leads);
        restarted.Kill();
        restarted.Start();
        room.Tick(100);
        while (isLeaderRestarted && !restarted.Leads)
        {
            Seat leader = room.Leader;
            room.Loses = (from, to, _) => from == leader || to == leader;
            room.Tick(300);
            room.Loses = static (_, _, _) => false;
            room.Tick(300);
        }

        Seat[] followers = [.. room.Seats.Where(seat => !seat.Leads).OrderBy(seat => seat == restarted)];
        followers[0].Kill();
        room.Tick(300);
        Assert.Equal(followers[0].Node, Assert.Single(followers[1].Replica.Status.Members, one => one.IsReachable is false).Node);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_alarm_asks_for_a_successor_until_one_is_there_and_ends_when_that_one_votes(bool isSpare)
    {
        using Room room = Room.With(3, Room.ReplicaSizes with { ReplaceAfter = TimeSpan.FromMinutes(2) });
        room.Seats.First(seat => !seat.Leads).Kill();
        room.Tick(6_200);
        Assert.Contains("start a replacement node", Text(), StringComparison.Ordinal);

        Seat successor = room.AddSeat();
        successor.IsSpare = isSpare;
        room.Join(successor);
        room.Tick(300);

        if (isSpare) Assert.Contains("wait for the node at", Text(), StringComparison.Ordinal);
        else Assert.Empty(room.Leader.Replica.Status.Alarms);

        string Text() => Assert.Single(room.Leader.Replica.Status.Alarms, alarm => alarm.Code == AlarmCode.MemberMissing).Text;
    }

    [Fact]
    public void A_successor_that_has_never_met_its_predecessor_does_not_miss_it()
    {
        using Room room = Room.With(3, Room.ReplicaSizes with { ReplaceAfter = TimeSpan.FromMinutes(2) });
        room.Seats.First(seat => !seat.Leads).Kill();
        Seat successor = room.AddSeat();
        room.Join(successor);
        room.Tick(7_000);

        Assert.False(successor.Replica.Status.Has(AlarmCode.MemberMissing));
    }

    [Fact]
    public void A_silent_node_with_the_spare_option_is_missed()
    {
        using Room room = Room.With(3, Room.ReplicaSizes with { ReplaceAfter = TimeSpan.FromMinutes(2) });
        Seat spare = room.AddSeat();
        spare.IsSpare = true;
        room.Join(spare);
        room.Tick(300);

        spare.Kill();
        room.Tick(6_200);

        Assert.True(room.Leader.Replica.Status.Has(AlarmCode.MemberMissing));
    }
}
