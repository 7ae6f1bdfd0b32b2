using System.Text;
using Gache.Raft.Messages;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Replication.Transport;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>
/// Checks expiring keys on replicas. The leader's time alone counts. Keys expire at the same index on all replicas, never early, and at
/// most 100 ms late while there is a leader.
/// </summary>
public sealed class ExpiryTests
{
    [Fact]
    public void A_snapshot_that_falls_due_does_not_put_the_rest_of_a_mass_expiry_before_other_writes()
    {
        const int Keys = 40_000;
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader;
        foreach (int[] numbers in Enumerable.Range(0, Keys).Chunk(2_000))
            room.Answered(leader.WritePipelineAsync([.. numbers.Select(static n => Set($"key{n}", TimeSpan.FromSeconds(20)))]));

        room.Delay = static (_, _) => ReplicaOptions.Tick;
        room.Until("the expiry begins", () => leader.Store.IsBehind, withinTicks: 3_000);
        while (leader.Store.ExpiredKeys < Keys)
        {
            long before = leader.Store.ExpiredKeys;
            room.Answered(leader.Replica.WriteAsync(Command.EncodeSet("large"u8, new byte[8_000])).AsTask());
            Assert.InRange(leader.Store.ExpiredKeys - before, 0, Keys / 8);
        }
    }

    [Fact]
    public void Without_writes_a_key_expires_at_most_100_ms_late_and_never_early()
    {
        using Room room = Room.OfVoters(3);
        for (int round = 0; round < 20; round++)
        {
            int ticks = 30 + 7 * round; // one tick is 10 ms
            var ttl = TimeSpan.FromMilliseconds(10 * ticks);
            TimeSpan asked = room.Time.Now;
            Write(room, $"k{round}", ttl);
            TimeSpan answered = room.Time.Now;
            Assert.InRange(Left(room, $"k{round}") ?? 0, (ulong)(ttl - (answered - asked)).TotalMilliseconds, (ulong)ttl.TotalMilliseconds);
            while (Left(room, $"k{round}") is not null) room.Tick();
            Assert.True(room.Time.Now - asked >= ttl, "too early");
            Assert.InRange(room.Time.Now - answered - ttl, TimeSpan.FromMilliseconds(-20), TimeSpan.FromMilliseconds(100));
        }

        room.Until("all hold the same", () => room.Seats.Select(seat => (seat.Store.AppliedIndex, seat.Store.Checksum)).Distinct().Count() == 1);
        Assert.All(room.Seats, seat => Assert.Equal(0, seat.Store.KeyCount));
    }

    [Fact]
    public void In_a_resting_shard_a_key_expires_as_punctually()
    {
        using Room room = Room.OfVoters(3);
        for (int round = 0; round < 20; round++)
        {
            var ttl = TimeSpan.FromMilliseconds(1_500 + (17 * round));
            Write(room, "k", ttl);
            TimeSpan written = room.Time.Now;
            room.Until("it rests", () => room.Seats.All(seat => seat.Core.IsResting), withinTicks: 145);
            while (room.Leader.Store.KeyCount > 0) room.Tick();
            Assert.InRange(room.Time.Now - written - ttl, TimeSpan.FromMilliseconds(-20), TimeSpan.FromMilliseconds(20));
        }
    }

    [Fact]
    public void Time_without_a_leader_is_not_counted_so_a_holder_can_renew()
    {
        using Room room = Room.OfVoters(3);
        Write(room, "lock", TimeSpan.FromSeconds(10));
        room.Tick(200);
        foreach (Seat seat in room.Seats) seat.Kill();
        room.Time.Advance(TimeSpan.FromHours(1));
        foreach (Seat seat in room.Seats) seat.Start();
        room.Until("one leads", () => room.Seats.Any(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        Assert.InRange(Left(room, "lock") ?? 0, 6_000ul, 10_000ul);
        room.Until("it is over", () => Left(room, "lock") is null, withinTicks: 1_100);
    }

    [Fact]
    public void A_new_leader_continues_with_the_time_of_the_last_one()
    {
        using Room room = Room.OfVoters(3);
        Write(room, "lock", TimeSpan.FromSeconds(10));
        room.Tick(400); // known from heartbeats, although nothing is written
        room.Leader.Kill();
        room.Until("another leads", () => room.Seats.Any(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        Assert.InRange(Left(room, "lock") ?? 0, 4_000ul, 6_100ul);
    }

    [Fact]
    public void A_leader_that_hands_over_first_sends_its_time()
    {
        using Room room = Room.OfVoters(3);
        Write(room, "lock", TimeSpan.FromSeconds(10));
        room.Until("it rests", () => room.Seats.All(seat => seat.Core.IsResting));
        for (int moment = 0; moment < 20; moment++)
        {
            room.Tick(moment);
            Seat old = room.Leader;
            ulong left = Left(room, "lock") ?? 0;
            old.Replica.TransferLeadershipAsync(default);
            room.Settle();
            Assert.False(old.Leads);
            Assert.InRange(Left(room, "lock") ?? 0, left - 1, left);
            room.Until("it rests again", () => room.Seats.All(seat => seat.Core.IsResting));
            if (Left(room, "lock") < 3_000) Write(room, "lock", TimeSpan.FromSeconds(10));
        }
    }

    /// <summary>The old leader's time continued while it was paused and no node led.</summary>
    [Fact]
    public void The_time_of_a_leader_of_an_earlier_term_is_ignored()
    {
        using Room room = Room.OfVoters(3);
        Seat paused = room.Leader;
        ulong term = paused.Core.Term;
        paused.Kill();
        room.Until("another leads", () => room.Seats.Any(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        Write(room, "lock", TimeSpan.FromSeconds(10));
        room.Leader.Replica.MessageArrived(new CoreMessage
        {
            To = room.Leader.Node, StoreTimeMilliseconds = room.Leader.Store.StoreTimeMilliseconds + 60_000,
            Message = new Message { Kind = MessageKind.Heartbeat, From = paused.Node, To = room.Leader.Node, Term = term },
        }, paused.Node, room.NextNonce());
        room.Tick(20);
        Assert.InRange(Left(room, "lock") ?? 0, 9_000ul, 10_000ul);
    }

    /// <summary>Nothing was written meanwhile. Only its heartbeats told the time, and it does not send them to itself.</summary>
    [Fact]
    public void A_leader_that_leads_again_continues_with_its_own_time()
    {
        using Room room = Room.OfVoters(3);
        Seat first = room.Leader;
        room.Tick(3_000);
        room.Loses = static (_, _, _) => true;
        room.Until("it gives up", () => !first.Leads);
        room.Loses = (from, _, message) => from != first && message is CoreMessage { Message.Kind: MessageKind.PreVote or MessageKind.Vote };
        room.Until("it leads again", () => first.Leads && first.Core.HasCommittedInTerm);
        Write(room, "lock", TimeSpan.FromSeconds(20));
        room.Loses = static (_, _, _) => false;
        room.Tick(20);
        first.Kill();
        room.Until("another leads", () => room.Seats.Any(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        room.Tick(20);
        Assert.InRange(Left(room, "lock") ?? 0, 18_000ul, 20_000ul);
    }

    /// <summary>
    /// The new leader was cut off for long. It can still be elected, because nothing was written. Another replica had heard the time all
    /// along.
    /// </summary>
    [Fact]
    public void Followers_use_the_time_of_their_leader_even_if_it_is_behind()
    {
        using Room room = Room.OfVoters(3);
        (Seat first, Seat behind, Seat other) = (room.Leader, room.Seats[1], room.Seats[2]);
        room.Loses = (from, to, _) => from == behind || to == behind;
        room.Tick(3_000);
        first.Kill();
        room.Loses = (from, _, message) => from != behind && message is CoreMessage { Message.Kind: MessageKind.PreVote or MessageKind.Vote };
        room.Until("it leads", () => behind.Leads && behind.Core.HasCommittedInTerm);
        Write(room, "lock", TimeSpan.FromSeconds(20));
        room.Tick(20);
        first.Start();
        room.Tick(20);
        room.Loses = (from, _, message) => from != other && message is CoreMessage { Message.Kind: MessageKind.PreVote or MessageKind.Vote };
        behind.Kill();
        room.Until("the other leads", () => other.Leads && other.Core.HasCommittedInTerm);
        room.Tick(20);
        Assert.InRange(Left(room, "lock") ?? 0, 18_000ul, 20_000ul);
    }

    [Fact]
    public void Many_keys_that_expire_at_once_are_deleted_soon_entry_by_entry()
    {
        using Room room = Room.OfVoters(1);
        Task<WriteAnswer>[] asked = [.. Enumerable.Range(0, 5_000).Select(i => room.Leader.Replica.WriteAsync(Set($"k{i}", TimeSpan.FromSeconds(30))).AsTask())];
        room.Answered(asked, withinTicks: 2_000);
        room.Tick(20); // after this many bytes a snapshot is due, and entries up to its index are written
        ulong before = room.Leader.Core.LastIndex;
        Assert.Equal(5_000, room.Leader.Store.KeyCount);
        room.Time.Advance(TimeSpan.FromSeconds(31));
        room.Until("all are gone", () => room.Leader.Store.KeyCount == 0, withinTicks: 20);
        Assert.InRange(room.Leader.Core.LastIndex - before, 5ul, 10ul);
    }

    private static void Write(Room room, string key, TimeSpan ttl) => Assert.Null(room.Answered(room.Leader.Replica.WriteAsync(Set(key, ttl)).AsTask()).Refusal);

    private static byte[] Set(string key, TimeSpan ttl)
    {
        var draft = new CommandDraft(CommandKind.Set, key.Length, 1, new WriteOptions { TtlMilliseconds = (ulong)ttl.TotalMilliseconds });
        Encoding.ASCII.GetBytes(key).CopyTo(draft.Key);
        draft.Value.Span[0] = (byte)'v';
        return draft.Bytes;
    }

    /// <summary>Returns a key's remaining time as a read reports it. Null means that the key does not exist.</summary>
    private static ulong? Left(Room room, string key)
    {
        Task<ReadAnswer> asked = room.Leader.Replica.ReadAsync(Encoding.ASCII.GetBytes(key), ReadLevel.Stale).AsTask();
        room.Settle();
        using ReadAnswer answer = asked.Result;
        Assert.Null(answer.Refusal);
        return answer.IsFound ? answer.ExpiresInMilliseconds : null;
    }
}
