using Gache.Raft.Messages;
using Gache.Replication.Reads;
using Gache.Replication.Transport;
using Gache.Store.Changes;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>P6: a follower answers linearizable reads from its own store, or names the leader.</summary>
public sealed class FollowerReadsTests
{
    private static readonly byte[] Key = [(byte)'k'];

    [Theory]
    [InlineData(2, 0)]
    [InlineData(3, 0)]
    [InlineData(5, 1)]
    public void A_follower_reads_the_last_write_without_waiting_for_a_tick(int voters, int rounds)
    {
        using Room room = Settled(voters);
        long roundsBefore = room.Leader.Replica.Counters.ReadRounds;
        room.Write("k", valueBytes: 7);
        Task<ReadAnswer> read = ReadAt(room.Seats[1]);
        room.Settle();
        Assert.Equal(7, room.Answered(read, withinTicks: 0).Value.Length);
        Assert.Equal((0, rounds), (room.Leader.Replica.Counters.Reads, room.Leader.Replica.Counters.ReadRounds - roundsBefore));
    }

    [Fact]
    public void A_read_index_that_overtakes_its_entry_commits_it_on_arrival()
    {
        using Room room = Settled(3);
        Seat follower = room.Seats[1];
        room.Loses = (_, to, message) => to == follower && Is(message, MessageKind.Heartbeat);
        room.Delay = (_, message) => message.To == follower.Node && message.IsBulk ? TimeSpan.FromMilliseconds(30) : default;
        room.Write("k", valueBytes: 7);
        Assert.Equal(7, room.Answered(ReadAt(follower), withinTicks: 3).Value.Length);
    }

    [Fact]
    public void A_read_does_not_join_a_question_that_has_left()
    {
        using Room room = Settled(3);
        Seat follower = room.Seats[1];
        room.Loses = (_, to, message) => to == follower && message.IsBulk;
        room.Delay = static (_, message) => Is(message, MessageKind.ReadIndexAnswer) ? TimeSpan.FromMilliseconds(30) : default;
        Task<ReadAnswer> early = ReadAt(follower);
        room.Settle();
        room.Write("k", valueBytes: 7);
        Task<ReadAnswer> late = ReadAt(follower);
        Assert.Equal(1, room.Answered(early).Value.Length);
        AssertNamesLeader(room, late);
    }

    [Fact]
    public void An_answer_for_an_earlier_process_confirms_nothing()
    {
        using Room room = Settled(3);
        Seat follower = room.Seats[1];
        PeerMessage? answer = null;
        room.Sent = (_, message) => answer ??= Is(message, MessageKind.ReadIndexAnswer) ? message : null;
        room.Answered(ReadAt(follower));
        follower.Kill();
        follower.Start();
        room.Until("it answers reads", () => follower.Replica.Status.AnswersReadsAsFollower);
        room.Loses = static (_, _, message) => Is(message, MessageKind.ReadIndex);
        Task<ReadAnswer> read = ReadAt(follower);
        follower.Replica.MessageArrived(answer!, room.Leader.Node, room.Leader.Identity.Nonce);
        AssertNamesLeader(room, read);
    }

    [Fact]
    public void A_second_answer_to_a_question_is_ignored()
    {
        using Room room = Settled(3);
        room.Delay = static (_, message) => Is(message, MessageKind.ReadIndexAnswer) ? TimeSpan.FromMilliseconds(70) : default;
        Assert.True(room.Answered(ReadAt(room.Seats[1])).IsFound);
        room.Tick(20);
        Assert.Equal(1, room.Seats[1].Replica.Counters.ReadRounds);
    }

    [Fact]
    public void A_follower_names_the_leader_while_its_questions_are_lost()
    {
        using Room room = Settled(3);
        Seat follower = room.Seats[1];
        room.Loses = static (_, _, message) => Is(message, MessageKind.ReadIndex);
        AssertNamesLeader(room, ReadAt(follower));
        AssertNamesLeader(room, ReadAt(follower), withinTicks: 0);
        room.Loses = static (_, _, _) => false;
        room.Until("it answers reads", () => follower.Replica.Status.AnswersReadsAsFollower);
        Assert.True(room.Answered(ReadAt(follower)).IsFound);
    }

    [Fact]
    public void A_follower_names_the_leader_while_its_disk_hangs()
    {
        using Room room = Settled(3);
        Seat follower = room.Seats[1];
        follower.HoldsLog = true;
        room.Write("k", valueBytes: 7);
        AssertNamesLeader(room, ReadAt(follower));
        AssertNamesLeader(room, ReadAt(follower), withinTicks: 0);
        follower.HoldsLog = false;
        room.Settle();
        Assert.Equal(7, room.Answered(ReadAt(follower)).Value.Length);
    }

    [Fact]
    public void Reads_outlast_the_leader_at_both_survivors()
    {
        using Room room = Settled(3);
        Task<ReadAnswer>[] reads = [ReadAt(room.Seats[1]), ReadAt(room.Seats[2])];
        room.Leader.Kill();
        Assert.All(room.Answered(reads), read => Assert.True(read.IsFound || read.Refusal?.LeaderApi == room.Leader.ApiAddress));
        room.Tick(20);
        Assert.All(room.Seats[1..], seat => Assert.True(room.Answered(ReadAt(seat)).IsFound));
    }

    [Fact]
    public void A_leader_in_a_minority_confirms_no_read_of_its_follower()
    {
        using Room room = Settled(5);
        List<Seat> minority = room.Seats[..2];
        room.Loses = (from, to, _) => minority.Contains(from) != minority.Contains(to);
        Assert.NotNull(room.Answered(ReadAt(minority[1])).Refusal);
    }

    [Fact]
    public void A_follower_answers_a_read_before_it_has_applied_a_long_backlog()
    {
        using Room room = Room.With(3, new ReplicaOptions { ReservedDiskBytes = 0 });
        Seat follower = room.Seats[1];
        for (int i = 0; i < 100; i++)
            room.Answered([.. Enumerable.Range(0, 200).Select(_ => room.Leader.Replica.WriteAsync(Command.EncodeSet(Key, Key)).AsTask())]);

        // The read arrives during the first step that applies the log again.
        ulong revisionAtAnswer = 0;
        follower.Kill();
        follower.Start();
        follower.Store.Observe(new AtChange(1_000, () => _ = ReadAsync()));
        room.Until("it has caught up", () => follower.Store.Revision == room.Leader.Store.Revision);
        Assert.InRange(revisionAtAnswer, 1_000UL, 15_000UL);

        async Task ReadAsync()
        {
            await follower.Replica.ReadAsync(Key, ReadLevel.Stale).ConfigureAwait(false);
            revisionAtAnswer = follower.Store.Revision;
        }
    }

    private static Room Settled(int voters)
    {
        var room = Room.OfVoters(voters);
        room.Write("k", valueBytes: 1);
        room.Tick(20);
        return room;
    }

    private static bool Is(PeerMessage message, MessageKind kind) => message is CoreMessage core && core.Message.Kind == kind;

    private static Task<ReadAnswer> ReadAt(Seat seat) => seat.Replica.ReadAsync(Key, ReadLevel.LinearizableAtAnyMember).AsTask();

    private static void AssertNamesLeader(Room room, Task<ReadAnswer> read, int withinTicks = 30) =>
        Assert.Equal(room.Leader.ApiAddress, room.Answered(read, withinTicks).Refusal?.LeaderApi);

    private sealed class AtChange(int number, Action then) : IChangeObserver
    {
        private int changes;

        public void KeyChanged(in KeyChange change)
        {
            if (++changes == number) then();
        }
    }
}
