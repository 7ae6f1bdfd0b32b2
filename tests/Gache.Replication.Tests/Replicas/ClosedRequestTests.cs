using Gache.Replication.Proposals;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>P11: the log tells the outcome of a forwarded request within its term, once the leader has closed it.</summary>
public sealed class ClosedRequestTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_request_that_arrives_after_it_was_closed_has_no_effect(bool isPlain)
    {
        using var room = Room.OfVoters(3);
        (Seat leader, Seat member) = (room.Leader, room.Seats[1]);
        using ReceiptWait wait = member.Replica.ExpectReceipt(leader.Core.Term), other = member.Replica.ExpectReceipt(leader.Core.Term);

        wait.EndAt(room.Answered(leader.Replica.CloseRequestAsync(TicketOf(wait))));

        Assert.Equal(ReceiptKind.NotExecuted, room.Answered(wait.Outcome).Kind);
        Assert.Equal(RefusalCode.Superseded, room.Answered(SendAsync(leader, wait, isPlain))?.Code);
        Assert.False(leader.Store.TryGet("k"u8, out _));
        Assert.Null(room.Answered(SendAsync(leader, other, isPlain)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_request_that_was_proposed_before_it_was_closed_is_found_in_the_log(bool isPlain)
    {
        using var room = Room.OfVoters(3);
        (Seat leader, Seat member) = (room.Leader, room.Seats[1]);
        using ReceiptWait wait = member.Replica.ExpectReceipt(leader.Core.Term);
        room.Loses = (_, to, _) => to == member;
        Assert.Null(room.Answered(SendAsync(leader, wait, isPlain)));

        wait.EndAt(room.Answered(leader.Replica.CloseRequestAsync(TicketOf(wait))));
        room.Tick(3);

        Assert.True(wait.IsPending);
        room.Loses = static (_, _, _) => false;
        Assert.Equal(ReceiptKind.Executed, room.Answered(wait.Outcome).Kind);
    }

    [Fact]
    public void Only_the_leader_of_the_term_closes_a_request()
    {
        using var room = Room.OfVoters(3);
        var ticket = new TermTicket(new ReceiptId(1, 1), room.Leader.Core.Term);

        Assert.Equal(0UL, room.Answered(room.Seats[1].Replica.CloseRequestAsync(ticket)));
        Assert.Equal(0UL, room.Answered(room.Leader.Replica.CloseRequestAsync(ticket with { Term = ticket.Term - 1 })));
    }

    [Fact]
    public void An_id_stays_closed_after_many_others_and_later_requests_of_its_sender_pass()
    {
        const ulong Term = 3, Waits = ForeignRequest.KeptFlag | ForeignRequest.WaitsFlag;
        var closed = new ClosedRequests();
        Assert.True(closed.TryClose(new ReceiptId(1, Waits | 7), Term));
        for (ulong number = 1; number <= 2 * ClosedRequests.MaxKept; number++) Assert.True(closed.TryClose(new ReceiptId(2, number), Term));

        Assert.True(closed.Contains(new ReceiptId(1, Waits | 7), Term));
        Assert.False(closed.Contains(new ReceiptId(1, ForeignRequest.KeptFlag | 8), Term));
    }

    [Fact]
    public void A_leader_closes_no_more_requests_if_too_many_senders_have_asked_in_its_term()
    {
        var closed = new ClosedRequests();
        ulong senders = 0;
        while (senders < 1_000_000 && closed.TryClose(new ReceiptId(senders + 1, 1), term: 3)) senders++;

        Assert.Equal(2UL * ClosedRequests.MaxKept, senders);
        Assert.True(closed.Contains(new ReceiptId(1, 1), term: 3));
        Assert.True(closed.TryClose(new ReceiptId(1, 2), term: 4));
    }

    private static TermTicket TicketOf(ReceiptWait wait) => new(wait.Id, wait.Term);

    private static async Task<Refusal?> SendAsync(Seat leader, ReceiptWait wait, bool isPlain) => isPlain
        ? (await leader.Replica.WriteUnlessAbandonedAsync(Command.EncodeSet("k"u8, "v"u8), TicketOf(wait), default)).Refusal
        : await new ForwardedCommand(wait, static keys =>
        {
            keys.Put("k"u8.ToArray(), "v"u8, Expiry.Never);
            return [];
        }).RunAtAsync(leader);
}
