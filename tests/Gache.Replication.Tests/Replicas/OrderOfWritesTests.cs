using System.Text;
using Gache.Raft;
using Gache.Raft.Messages;
using Gache.Replication.Proposals;
using Gache.Replication.Transport;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>Writes of one caller take effect in the order in which they were given to the replica, also while the leader changes.</summary>
public sealed class OrderOfWritesTests
{
    /// <summary>Another node gave up its call, told its client "outcome unknown", and has sent the client's next write.</summary>
    [Fact]
    public void An_abandoned_write_that_arrives_late_does_not_overwrite_the_next_one()
    {
        using Room room = Room.OfVoters(1);
        Seat leader = room.Leader;
        Task<WriteAnswer> next = Write(leader, "new");
        Task<WriteAnswer> late = leader.Replica
            .WriteUnlessAbandonedAsync(Command.EncodeSet("k"u8, "old"u8), default, new CancellationToken(canceled: true)).AsTask();
        Assert.Equal((null, RefusalCode.DeadlineInQueue), (room.Answered(next).Refusal, room.Answered(late).Refusal?.Code));
        Assert.True(leader.Store.TryGet("k"u8, out Store.ValueRef value));
        Assert.Equal("new", Encoding.UTF8.GetString(value.Bytes));
    }

    /// <summary>The node was paused with the call unread. Its caller has repeated the write at another leader, and has gone on.</summary>
    [Fact]
    public void A_write_for_an_earlier_term_is_refused_when_its_node_leads_again()
    {
        using Room room = Room.OfVoters(3);
        (Seat first, ulong term) = (room.Leader, room.Leader.Core.Term);
        Assert.Null(room.Answered(WriteInTerm("in time")).Refusal);
        while (!first.Leads || first.Core.Term == term)
        {
            Seat leader = room.Leader;
            _ = leader.Replica.TransferLeadershipAsync(leader == first ? default : first.Replica.Status.Node);
            room.Until("another node leads", () => room.Seats.Any(seat => seat != leader && seat.Leads && seat.Core.HasCommittedInTerm));
        }

        Assert.Equal(RefusalCode.Superseded, room.Answered(WriteInTerm("late")).Refusal?.Code);
        Assert.True(first.Store.TryGet("k"u8, out Store.ValueRef value));
        Assert.Equal("in time", Encoding.UTF8.GetString(value.Bytes));

        Task<WriteAnswer> WriteInTerm(string text) =>
            first.Replica.WriteUnlessAbandonedAsync(Command.EncodeSet("k"u8, Encoding.UTF8.GetBytes(text)), new(default, term), default)
                .AsTask();
    }

    [Fact]
    public void A_write_that_waited_for_a_leader_is_not_overtaken_when_this_node_is_elected()
    {
        using Room room = Room.OfVoters(3);
        Seat next = room.Seats[1];
        Task<WriteAnswer>? first = null, second = null;
        room.Loses = (from, to, message) =>
        {
            if (to != next || second is not null || message is not CoreMessage { Message.Kind: MessageKind.VoteAnswer }) return false;
            if (next.Core.Role != Role.Candidate) return false;
            first = Write(next, "1"); // a step takes it while no leader is known
            Assert.False(first.IsCompleted);
            using (next.Replica.Gather()) // the next step takes the vote and the second write
            {
                next.Replica.MessageArrived(message, from.Node, from.Identity.Nonce);
                second = Write(next, "2");
            }

            return true;
        };
        room.Leader.Kill();
        room.Until("both are answered", () => first?.IsCompleted is true && second?.IsCompleted is true);
        Assert.Equal((null, null), (room.Answered(first!).Refusal, room.Answered(second!).Refusal));
        Assert.True(next.Store.TryGet("k"u8, out Store.ValueRef value));
        Assert.Equal("2", Encoding.UTF8.GetString(value.Bytes));
    }

    [Fact]
    public void A_write_that_waited_to_be_proposed_is_not_overtaken_when_leadership_is_lost_and_won_again()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader;
        room.Loses = (from, _, message) => from != leader && message is CoreMessage { Message.Kind: MessageKind.PreVote or MessageKind.Vote };
        leader.HoldsLog = true;
        Task<WriteAnswer> earlier = Write(leader, "0"); // its sync runs on
        Task<WriteAnswer> first = Write(leader, "1");
        leader.Replica.Tick(); // a step takes it; it waits for that sync
        Task<WriteAnswer> second;
        using (leader.Replica.Gather()) // the next step hears of a later term, and takes the second write
        {
            Seat other = room.Seats[1];
            var later = new Message { Kind = MessageKind.HeartbeatAnswer, From = other.Node, To = leader.Node, Term = leader.Core.Term + 1, IsRejected = true };
            leader.Replica.MessageArrived(new CoreMessage { To = leader.Node, Message = later }, other.Node, other.Identity.Nonce);
            second = Write(leader, "2");
        }

        Assert.False(leader.Leads);
        leader.HoldsLog = false;
        Assert.Equal(RefusalCode.LeadershipLost, room.Answered(earlier).Refusal?.Code);
        Assert.Equal((null, null), (room.Answered(first).Refusal, room.Answered(second).Refusal));
        Assert.True(leader.Store.TryGet("k"u8, out Store.ValueRef value));
        Assert.Equal("2", Encoding.UTF8.GetString(value.Bytes));
    }

    /// <summary>P14: a write that entered behind a refused one would overtake its retry.</summary>
    [Fact]
    public void A_pipeline_enters_the_queue_whole_or_not_at_all_and_frees_its_places()
    {
        using Room room = Room.With(voters: 1, Room.ReplicaSizes with { MaxQueuedRequests = 64, LeastQueuedRequests = 64 });
        Seat leader = room.Leader;
        for (int round = 0; round < 3; round++)
        {
            ulong revision = leader.Store.Revision;
            leader.HoldsLog = true;
            Task<WriteAnswer[]> first = Send(40), refused = Send(9), last = Send(8);
            Assert.All(room.Answered(refused), static answer => Assert.Same(Refusal.QueueIsFull, answer.Refusal));
            Assert.False(first.IsCompleted || last.IsCompleted);
            leader.HoldsLog = false;
            WriteAnswer[] answers = [.. room.Answered(first), .. room.Answered(last)];
            Assert.Equal(Enumerable.Range(1, 48).Select(i => revision + (ulong)i), answers.Select(static answer => answer.Revision));
        }

        Task<WriteAnswer[]> Send(int writes) =>
            leader.WritePipelineAsync([.. Enumerable.Range(0, writes).Select(static _ => Command.EncodeSet("k"u8, "v"u8))]);
    }

    [Fact]
    public void A_pipeline_is_answered_after_its_last_batch_and_each_write_has_its_own_answer()
    {
        using Room room = Room.With(voters: 1, Room.ReplicaSizes with { MaxBatchEntries = 2 });
        var writes = new KeyWrites();
        foreach (int count in new[] { 7, 2, 7 })
        {
            ulong revision = room.Leader.Store.Revision;
            for (int i = 0; i < count; i++) writes.Add(i % 2 == 0 ? Command.EncodeDelete("none"u8) : Command.EncodeSet("k"u8, "v"u8));
            Task answered = room.Leader.Replica.WriteThroughFailoverAsync(writes).AsTask();
            room.Until("the pipeline is answered", () => answered.IsCompleted);
            for (int i = 0; i < count; i++) Assert.Equal((null, revision + (ulong)((i + 1) / 2)), (writes[i].Refusal, writes[i].Revision));
            writes.Clear();
        }
    }

    private static Task<WriteAnswer> Write(Seat at, string value) => at.Replica.WriteAsync(Command.EncodeSet("k"u8, Encoding.UTF8.GetBytes(value))).AsTask();
}
