using Gache.Replication.Membership;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>P11 for joins: a join that is in the log is never reported as "not applied", because the next leader may commit it.</summary>
public sealed class JoinFateTests
{
    [Fact]
    public void At_their_timeout_a_join_in_the_log_is_answered_timeout_and_one_that_waits_is_not_applied()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader;
        room.Loses = (_, _, message) => message.IsBulk; // of all members, or the leader would hand over

        Task<JoinAnswer> inTheLog = room.AddSeat().AskToJoin(leader);
        Task<JoinAnswer> behindIt = room.AddSeat().AskToJoin(leader);

        Assert.Equal(RefusalCode.Timeout, room.Answered(inTheLog).Refusal?.Code);
        Assert.True(leader.Leads && leader.Core.ConfigurationIndex > leader.Core.CommitIndex);
        Assert.Equal(RefusalCode.NoQuorum, room.Answered(behindIt).Refusal?.Code);
    }

    [Fact]
    public void After_lost_leadership_a_join_in_the_log_has_an_unknown_outcome_and_one_that_waits_may_be_repeated()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader;
        room.Loses = (from, to, _) => from == leader || to == leader;

        Task<JoinAnswer> inTheLog = room.AddSeat().AskToJoin(leader);
        Task<JoinAnswer> behindIt = room.AddSeat().AskToJoin(leader);

        Assert.Equal(RefusalCode.LeadershipLost, room.Answered(inTheLog).Refusal?.Code);
        Assert.False(leader.Leads);
        Assert.True(room.Answered(behindIt).Refusal?.Code is RefusalCode.NoLeader or RefusalCode.NotLeader);
    }
}
