using Gache.Primitives;
using Gache.Raft.Messages;
using Gache.Replication.Membership;
using Gache.Replication.Proposals;
using Gache.Replication.Transport;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>Checks the removal of members and the transfer of leadership by an operator.</summary>
public sealed class MemberTests
{
    private const int ElectionTicks = 60;

    /// <summary>A node forwards a request only to a leader that it finds in its status.</summary>
    [Fact]
    public void The_status_of_a_new_member_has_the_members_as_soon_as_its_log_has()
    {
        using Room room = Room.OfVoters(2);
        Seat fresh = room.AddSeat();
        fresh.StartAs(room.Answered(fresh.AskToJoin(room.Leader)));

        room.Until("it votes", () =>
        {
            Assert.Equal(fresh.Core.Configuration.Members.Length, fresh.Replica.Status.Members.Count);
            return fresh.Core.Configuration.IsVoter(fresh.Node);
        });
    }

    [Fact]
    public void A_removed_follower_no_longer_counts_learns_that_and_ends()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader, gone = Followers(room)[0];

        MemberAnswer answer = room.Answered(leader.Replica.RemoveMemberAsync(gone.Node));

        Assert.True(answer.IsDone, answer.Detail);
        Assert.Equal(2, leader.Core.Configuration.Voters.Length);
        Assert.False(leader.Core.IsConfigurationChanging);
        room.Until("it has ended", () => gone.End is not null, withinTicks: 100);
        Assert.Equal(NodeEndReason.Removed, gone.End!.Reason);
        Assert.Equal(0UL, gone.Data.ReadMute(gone.Node)); // it lost no data
        room.Write("goes on");
        Assert.True(room.Answered(leader.Replica.RemoveMemberAsync(gone.Node)).IsDone); // the same request again
    }

    /// <summary>
    /// The leader that hears the member next knows from the configuration that an operator removed it. So the member must not rejoin by
    /// itself.
    /// </summary>
    [Fact]
    public void A_member_that_was_removed_while_it_was_down_learns_that_from_the_present_leader()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader, gone = Followers(room)[0];
        gone.Kill();
        Assert.True(room.Answered(leader.Replica.RemoveMemberAsync(gone.Node)).IsDone);
        Assert.True(room.Answered(leader.Replica.TransferLeadershipAsync()).IsDone);
        room.Until("another leads", () => !leader.Leads && room.Seats.Exists(seat => seat.Leads && seat.Core.HasCommittedInTerm));

        gone.Start();
        room.Until("it has ended", () => gone.End is not null);

        Assert.Equal(NodeEndReason.Removed, gone.End!.Reason);
        room.Write("goes on");
    }

    /// <summary>A new cluster at that member's address waits while the dials go on.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Nobody_dials_a_removed_member_after_its_notices_have_ended(bool leaderChanges)
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader, gone = Followers(room)[0];
        gone.Kill();
        Assert.True(room.Answered(leader.Replica.RemoveMemberAsync(gone.Node)).IsDone);
        Assert.True(DialsIt(leader));

        if (leaderChanges) Assert.True(room.Answered(leader.Replica.TransferLeadershipAsync()).IsDone);

        room.Until("nobody dials it", () => !room.Seats.Exists(DialsIt), withinTicks: leaderChanges ? ElectionTicks : 6_500);

        bool DialsIt(Seat seat) => seat.Dials.Any(peer => peer.RaftAddress == gone.RaftAddress);
    }

    /// <summary>An old copy runs beside the shard. It has the shard's id and a term of its own.</summary>
    [Fact]
    public void No_node_ends_or_sets_data_aside_because_a_non_member_says_so()
    {
        using Room room = Room.OfVoters(3);
        var stranger = new NodeId(99);
        foreach (Seat seat in room.Seats)
        {
            foreach (bool isByOperator in new[] { false, true })
            {
                seat.Replica.MessageArrived(
                    new LostDataNotice { To = seat.Node, From = stranger, Term = 1_000, IsRemoved = true, IsByOperator = isByOperator, ApiAddresses = ["copy:8000"] }, stranger, 1);
            }
        }

        room.Tick(200);
        Assert.All(room.Seats, seat => Assert.Null(seat.End));
        room.Write("goes on");
        foreach (Seat seat in room.Seats.Skip(1)) seat.Kill();
        room.Until("the last one hears no leader, and says what it was told", () =>
            room.Seats[0].Replica.Status.Alarms is [{ Code: AlarmCode.UnconfirmedReplacement } alarm]
            && alarm.Text.Contains($"{stranger}", StringComparison.Ordinal));
    }

    /// <summary>A machine was only tried and then removed for good. One more failure would stop the shard, and nobody would know.</summary>
    [Fact]
    public void A_member_that_is_silent_for_a_minute_is_reported_with_a_command_until_it_is_back()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader, away = Followers(room)[0];
        away.Kill();
        room.Tick(5_900);
        Assert.Empty(leader.Replica.Status.Alarms);

        room.Tick(200);
        Assert.Equal(AlarmCode.MemberMissing, Assert.Single(leader.Replica.Status.Alarms).Code);
        Assert.Contains($"gache cluster remove {away.ApiAddress}", leader.Replica.Status.Alarms[0].Text, StringComparison.Ordinal);
        Assert.Equal(away.Node, Assert.Single(leader.Replica.Status.Members, member => member.IsMissing).Node);

        away.Start();
        room.Until("nothing is wrong", () => leader.Replica.Status.Alarms.Count == 0);
        Assert.Equal(3, leader.Core.Configuration.Voters.Length);
    }

    /// <summary>Thesis §4.2.2: the leader manages the change that removes it, and steps down when that is committed.</summary>
    [Fact]
    public void A_leader_that_is_removed_leads_until_that_is_committed_and_ends()
    {
        using Room room = Room.OfVoters(3);
        Seat gone = room.Leader;
        room.Write("before");

        MemberAnswer answer = room.Answered(gone.Replica.RemoveMemberAsync(gone.Node));

        Assert.True(answer.IsDone, answer.Detail);
        Assert.Equal(NodeEndReason.Removed, gone.End?.Reason);
        gone.Kill();
        room.Until("another leads", () => room.Seats.Exists(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        Assert.Equal(2, room.Leader.Core.Configuration.Voters.Length);
        room.Write("after");
    }

    [Fact]
    public void Removing_the_last_voter_a_non_member_or_two_members_at_once_is_refused()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader;
        Seat[] others = Followers(room);

        Assert.Equal(MemberRefusal.UnknownNode, room.Answered(leader.Replica.RemoveMemberAsync(new NodeId(5))).Verdict);
        Task<MemberAnswer> first = leader.Replica.RemoveMemberAsync(others[0].Node);
        Task<MemberAnswer> second = leader.Replica.RemoveMemberAsync(others[1].Node);
        Assert.Equal((true, MemberRefusal.ChangeUnderWay), (room.Answered(first).IsDone, room.Answered(second).Verdict));
        Assert.True(room.Answered(leader.Replica.RemoveMemberAsync(others[1].Node)).IsDone);
        Assert.Equal(MemberRefusal.LastVoter, room.Answered(leader.Replica.RemoveMemberAsync(leader.Node)).Verdict);
        Assert.Equal(MemberRefusal.LastVoter, room.Answered(leader.Replica.TransferLeadershipAsync()).Verdict);
        room.Write("goes on");
    }

    [Fact]
    public void A_removal_that_would_leave_no_live_majority_is_refused()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader;
        Seat[] others = Followers(room);
        others[0].Kill();
        room.Tick(ElectionTicks);

        MemberAnswer answer = room.Answered(leader.Replica.RemoveMemberAsync(others[1].Node));

        Assert.Equal(RefusalCode.NoQuorum, answer.Refusal?.Code);
        Assert.Equal(3, leader.Core.Configuration.Voters.Length);
        room.Write("goes on");
        Assert.True(room.Answered(leader.Replica.RemoveMemberAsync(others[0].Node)).IsDone); // a dead member can be removed
        room.Write("goes on with two");
    }

    [Fact]
    public void Only_the_leader_removes_members_and_transfers_leadership()
    {
        using Room room = Room.OfVoters(3);
        Seat follower = Followers(room)[0];
        Assert.Equal(RefusalCode.NotLeader, room.Answered(follower.Replica.RemoveMemberAsync(room.Leader.Node)).Refusal?.Code);
        Assert.Equal(RefusalCode.NotLeader, room.Answered(follower.Replica.TransferLeadershipAsync()).Refusal?.Code);
    }

    [Fact]
    public void Leadership_goes_to_the_named_voter_and_no_write_has_an_unknown_outcome()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader, heir = Followers(room)[1];
        Task<WriteAnswer> before = Write(leader);
        Task<MemberAnswer> transfer = leader.Replica.TransferLeadershipAsync(heir.Node);
        Task<WriteAnswer> during = Write(leader);

        Assert.True(room.Answered(transfer, withinTicks: 100).IsDone);
        Assert.Same(heir, room.Leader);
        Assert.Null(room.Answered(before).Refusal);
        Assert.Equal(RefusalCode.NotLeader, room.Answered(during).Refusal?.Code); // never proposed, so the client is sent to the next leader
        Assert.Equal(RefusalCode.NotLeader, room.Answered(leader.Replica.TransferLeadershipAsync(heir.Node)).Refusal?.Code);

        room.Until("the heir has committed", () => heir.Core.HasCommittedInTerm);
        Assert.True(room.Answered(heir.Replica.TransferLeadershipAsync(heir.Node)).IsDone); // it leads already
        Assert.True(room.Answered(heir.Replica.TransferLeadershipAsync(leader.Node)).IsDone);
        Assert.Same(leader, room.Leader); // and it takes writes again
        room.Write("goes on");
    }

    [Fact]
    public void Leadership_stays_if_the_named_successor_is_silent_or_not_a_member()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader, dead = Followers(room)[0];
        dead.Kill();
        room.Tick(ElectionTicks);

        Assert.Equal(RefusalCode.NoQuorum, room.Answered(leader.Replica.TransferLeadershipAsync(dead.Node)).Refusal?.Code);
        Assert.Equal(MemberRefusal.UnknownNode, room.Answered(leader.Replica.TransferLeadershipAsync(new NodeId(5))).Verdict);
        Assert.True(leader.Leads);
        room.Write("goes on");
    }

    /// <summary>
    /// The chosen node does not get the message. After a second the leader resumes, and the waiting writes are carried out.
    /// </summary>
    [Fact]
    public void A_transfer_that_does_not_succeed_is_given_up_and_the_waiting_writes_are_proposed()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader, heir = Followers(room)[0];
        room.Loses = (_, to, message) => to == heir && message is CoreMessage { Message.Kind: MessageKind.TransferNow };
        Task<MemberAnswer> transfer = leader.Replica.TransferLeadershipAsync(heir.Node);
        Task<WriteAnswer> during = Write(leader);

        Assert.Equal(RefusalCode.NoQuorum, room.Answered(transfer, withinTicks: 200).Refusal?.Code);
        Assert.Null(room.Answered(during).Refusal);
        Assert.True(leader.Leads);
    }

    /// <summary>
    /// These members have an old configuration, from before the shard was recovered on one member. They look for a member that no longer
    /// exists.
    /// </summary>
    [Fact]
    public void A_node_that_looks_for_a_former_member_here_is_refused_and_learns_that_it_is_not_a_member()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader;
        var told = new List<LostDataNotice>();
        room.Sent = (_, message) =>
        {
            if (message is LostDataNotice notice) told.Add(notice);
        };
        var stranger = new PeerIdentity(new NodeId(77), leader.Identity.Shard, leader.Identity.Cluster, 9, "s:7000", "s:8000");

        string? refused = leader.Replica.Judge(stranger, expectedReceiver: new NodeId(78));
        string? member = leader.Replica.Judge(Followers(room)[0].Identity, expectedReceiver: new NodeId(78));
        room.Tick(5);

        Assert.Contains("is not at", refused, StringComparison.Ordinal);
        Assert.NotNull(member);
        LostDataNotice notice = Assert.Single(told);
        Assert.Equal((stranger.Node, true, false), (notice.To, notice.IsRemoved, notice.IsByOperator));
    }

    private static Seat[] Followers(Room room) => [.. room.Seats.Where(seat => !seat.Leads)];

    private static Task<WriteAnswer> Write(Seat seat) => seat.Replica.WriteAsync(Command.EncodeSet("k"u8, "v"u8)).AsTask();
}
