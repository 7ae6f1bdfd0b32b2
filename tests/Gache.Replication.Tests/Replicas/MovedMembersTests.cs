using Gache.Replication.Membership;
using Gache.Replication.Transport;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>Checks members at new addresses, and processes that run from a copy of a member's folder.</summary>
public sealed class MovedMembersTests
{
    [Fact]
    public void A_member_moves_when_nobody_answers_at_its_old_address()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader, moved = room.Seats.First(seat => !seat.Leads);
        string old = moved.RaftAddress;
        moved.Kill();
        room.Loses = (from, _, _) => from == moved; // the others refuse its connections from the new address
        room.Tick(1_000);
        moved.RaftAddress = "elsewhere:7000";
        moved.Start();
        Assert.Contains("may still start at", room.Answered(leader.Replica.JoinAsync(Request(moved))).Detail, StringComparison.Ordinal);
        room.Tick(3_000);

        JoinAnswer answer = room.Answered(room.Leader.Replica.JoinAsync(Request(moved)));

        Assert.Equal((null, JoinRefusal.None), (answer.Refusal, answer.Verdict));
        Assert.Equal("elsewhere:7000", leader.Core.Configuration.Find(moved.Node)!.RaftAddress);
        Assert.DoesNotContain(leader.Core.Configuration.Members, member => member.RaftAddress == old);
    }

    [Fact]
    public void A_copy_of_a_member_that_runs_does_not_take_its_address()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader, original = room.Seats.First(seat => !seat.Leads);
        PeerIdentity copy = original.Identity with { RaftAddress = "copy:7000", ApiAddress = "copy:8000", Nonce = room.NextNonce() };
        room.Strangers.Add(copy);

        JoinAnswer answer = room.Answered(leader.Replica.JoinAsync(new JoinRequest(copy.RaftAddress, copy.Node, copy.ApiAddress, copy.Cluster, copy.Shard)));

        Assert.Equal(JoinRefusal.AddressInUse, answer.Verdict);
        Assert.Contains($"runs at {original.RaftAddress}, so the node at copy:7000 runs from a copy of its data directory", answer.Detail, StringComparison.Ordinal);
        Assert.Equal(original.RaftAddress, leader.Core.Configuration.Find(original.Node)!.RaftAddress);
        Assert.Equal(3, leader.Core.Configuration.Members.Length);
    }

    /// <summary>
    /// Copies of all machines run at other addresses before the members start. The copies could form a majority with each other (P1).
    /// </summary>
    [Fact]
    public void Copies_that_run_before_the_members_start_do_not_replace_them()
    {
        using Room room = Room.OfVoters(3);
        foreach (Seat seat in room.Seats) seat.Kill();
        Seat first = room.Seats[0], second = room.Seats[1];
        PeerIdentity copy = second.Identity with { RaftAddress = "copy:7000", ApiAddress = "copy:8000", Nonce = room.NextNonce() };
        room.Strangers.Add(copy);

        first.Start();
        Assert.Contains("may still start at", first.Replica.Judge(copy, first.Node), StringComparison.Ordinal);
        _ = first.Replica.JoinAsync(new JoinRequest(copy.RaftAddress, copy.Node, copy.ApiAddress, copy.Cluster, copy.Shard));
        room.Tick(100);
        Assert.DoesNotContain(first.Dials, peer => peer.RaftAddress == copy.RaftAddress);
        second.Start();
        room.Until("the two have a leader", () => room.Seats.Exists(seat => seat.IsUp && seat.Leads && seat.Core.HasCommittedInTerm));
    }

    /// <summary>
    /// All machines moved to another subnet. The others first tell each member where they are. Only then can a leader be elected and store
    /// the new addresses.
    /// </summary>
    [Fact]
    public void Members_that_all_moved_connect_at_the_addresses_that_they_announce()
    {
        using Room room = Room.OfVoters(3);
        foreach (Seat seat in room.Seats) seat.Kill();
        foreach (Seat seat in room.Seats) seat.RaftAddress = $"new-{seat.RaftAddress}";
        room.ReachesOnlyWhereItDials = true;
        foreach (Seat seat in room.Seats) seat.Start();
        room.Tick(300);
        Assert.DoesNotContain(room.Seats, seat => seat.Leads);

        foreach (Seat seat in room.Seats)
        {
            foreach (Seat other in room.Seats.Where(other => other != seat)) _ = other.Replica.JoinAsync(Request(seat));
        }

        room.Until("one leads", () => room.Seats.Exists(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        foreach (Seat seat in room.Seats.Where(seat => !seat.Leads)) Assert.Null(room.Answered(room.Leader.Replica.JoinAsync(Request(seat))).Refusal);
        room.Until("all stand where they are", () => room.Seats.TrueForAll(seat => room.Leader.Core.Configuration.Find(seat.Node)!.RaftAddress == seat.RaftAddress));
        room.Write("goes on");
    }

    private static JoinRequest Request(Seat seat) => new(seat.RaftAddress, seat.Node, seat.ApiAddress, seat.Identity.Cluster, seat.Identity.Shard);
}
