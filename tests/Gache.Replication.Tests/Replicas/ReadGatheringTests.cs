using System.Text;
using Gache.Raft.Messages;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Replication.Transport;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>
/// Checks that reads which return together share a round. No read waits long for missing ones, and the answers keep their promises (P6).
/// </summary>
public sealed class ReadGatheringTests
{
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(1);

    [Fact]
    public void After_a_round_of_many_reads_the_next_begins_when_most_callers_have_asked_again()
    {
        using Room room = AfterRoundOf(16);
        List<Task<ReadAnswer>> reads = [.. Enumerable.Range(0, 13).Select(_ => Read(room))];
        room.Settle();
        Assert.DoesNotContain(reads, read => read.IsCompleted);

        reads.Add(Read(room)); // seven eighths of 16
        room.Settle();
        Assert.All(reads, read => Assert.True(read.IsCompleted && read.Result.IsFound));
    }

    [Fact]
    public void A_lone_read_after_a_round_of_many_waits_only_briefly_and_the_next_one_not_at_all()
    {
        using Room room = AfterRoundOf(16);
        Task<ReadAnswer> alone = Read(room);
        room.Time.Advance(Moment / 2);
        room.Leader.Replica.Look();
        room.Settle();
        Assert.False(alone.IsCompleted);

        room.Time.Advance(Moment / 2);
        Assert.True(room.Leader.Replica.IsHurried);
        room.Leader.Replica.Look();
        room.Settle();
        Assert.True(alone.IsCompleted);
        Assert.False(room.Leader.Replica.IsHurried);
        AssertAnsweredAtOnce(room);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(3, 3)]
    public void The_wait_goes_on_while_callers_come_back_but_at_most_three_times(int readsOfMoment, int expectedMoments)
    {
        using Room room = AfterRoundOf(32);
        Task<ReadAnswer> first = Read(room);
        int moments = 0;
        for (; !first.IsCompleted; moments++)
        {
            for (int i = 0; i < readsOfMoment; i++) _ = Read(room);
            room.Time.Advance(Moment);
            room.Leader.Replica.Look();
            room.Settle();
        }

        Assert.Equal(expectedMoments, moments);
    }

    [Fact]
    public void Without_a_millisecond_check_the_next_tick_ends_the_wait()
    {
        using Room room = AfterRoundOf(16);
        Task<ReadAnswer> alone = Read(room);
        room.Settle();
        Assert.False(alone.IsCompleted);
        room.Tick();
        Assert.True(alone.IsCompleted);
    }

    [Theory]
    [InlineData(1, 16)] // alone it confirms by itself: a wait would save nothing
    [InlineData(3, 3)]
    public void A_read_does_not_wait_for_others_if_that_saves_little(int voters, int readsBefore)
    {
        using Room room = AfterRoundOf(readsBefore, voters);
        AssertAnsweredAtOnce(room);
    }

    /// <summary>A round that waits for more reads has not begun, so these reads see all writes acknowledged meanwhile.</summary>
    [Fact]
    public void A_read_that_waited_for_others_sees_what_was_acknowledged_before_it_came()
    {
        using Room room = AfterRoundOf(16);
        _ = Read(room); // the wait begins
        Task<WriteAnswer> written = room.Leader.Replica.WriteAsync(Command.EncodeSet("k"u8, "new"u8)).AsTask();
        room.Settle();
        Assert.Null(room.Answered(written, withinTicks: 0).Refusal);
        Task<ReadAnswer> read = Read(room);
        Assert.False(read.IsCompleted);

        Assert.Equal("new", Encoding.UTF8.GetString(room.Answered(read, withinTicks: 1).Value.Span));
    }

    [Fact]
    public void Reads_that_wait_for_others_go_to_the_next_leader_when_theirs_is_deposed()
    {
        using Room room = AfterRoundOf(16);
        Seat deposed = room.Leader;
        Seat next = room.Seats.First(seat => seat != deposed);
        Task<ReadAnswer> read = Read(room);
        var heartbeat = new Message { Kind = MessageKind.Heartbeat, From = next.Node, To = deposed.Node, Term = deposed.Core.Term + 1 };
        deposed.Replica.MessageArrived(new CoreMessage { To = deposed.Node, Message = heartbeat }, next.Node, next.Identity.Nonce);

        Assert.Equal(RefusalCode.NotLeader, room.Answered(read, withinTicks: 0).Refusal?.Code);
        Assert.False(deposed.Replica.IsHurried);
    }

    [Fact]
    public void A_replica_that_has_ended_needs_no_checks()
    {
        using Room room = AfterRoundOf(16);
        Seat leader = room.Leader;
        Assert.True(leader.Replica.IsHurried);
        leader.Replica.LogFailed(new IOException("the disk is gone"));
        Assert.NotNull(leader.End);
        Assert.False(leader.Replica.IsHurried);
    }

    /// <summary>The thread that passes the ticks must be back before the next one.</summary>
    [Fact]
    public async Task The_thread_that_checks_every_millisecond_gives_no_answers()
    {
        using Room room = Room.OfVoters(1);
        Seat leader = room.Leader;
        leader.HoldsLog = true; // the write is never durable, so the tick refuses it
        Task<WriteAnswer> write = leader.Replica.WriteAsync(Command.EncodeSet("k"u8, "v"u8)).AsTask();
        int own = Environment.CurrentManagedThreadId;
        bool isTicking = true; // after the tick this thread may answer, because the room has no other
        Task<bool> isGivenMeanwhile = write.ContinueWith(
            _ => Volatile.Read(ref isTicking) && Environment.CurrentManagedThreadId == own, TestContext.Current.CancellationToken, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        leader.Replica.TickBriefly((int)(leader.Options.RequestTimeout / ReplicaOptions.Tick) + 1);
        Volatile.Write(ref isTicking, false);
        room.Settle();
        Assert.False(await isGivenMeanwhile);
        Assert.Equal(RefusalCode.Timeout, (await write).Refusal?.Code);
    }

    private static void AssertAnsweredAtOnce(Room room)
    {
        Task<ReadAnswer> read = Read(room);
        room.Settle();
        Assert.True(read.IsCompleted);
    }

    /// <summary>Returns a shard whose last round confirmed this many reads.</summary>
    private static Room AfterRoundOf(int count, int voters = 3)
    {
        Room room = Room.OfVoters(voters);
        room.Write("k");
        Task<ReadAnswer> first = Read(room); // the others arrive during its round
        List<Task<ReadAnswer>> reads = [.. Enumerable.Range(0, count).Select(_ => Read(room))];
        room.Settle();
        Assert.All([first, .. reads], read => Assert.True(read.IsCompleted));
        return room;
    }

    private static Task<ReadAnswer> Read(Room room) => room.Leader.Replica.ReadAsync("k"u8.ToArray(), ReadLevel.Linearizable).AsTask();
}
