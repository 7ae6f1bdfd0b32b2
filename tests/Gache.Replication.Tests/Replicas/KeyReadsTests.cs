using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Gache.Primitives;
using Gache.Replication.Reads;
using Gache.Replication.Requests;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>Several keys that are read in one request: each gets the answer that it would get alone.</summary>
public sealed class KeyReadsTests
{
    [Theory]
    [InlineData(ReadLevel.Linearizable)]
    [InlineData(ReadLevel.Stale)]
    public void Each_key_has_its_answer_also_when_the_object_is_used_again(ReadLevel level)
    {
        using Room room = Room.OfVoters(1);
        Replica replica = room.Leader.Replica;
        string[] keys = [.. Enumerable.Range(0, 40).Select(n => $"k{n}")];
        string[] values = [.. keys.Select((key, n) => n % 5 == 0 ? "" : new string((char)('a' + (n % 26)), n % 7 == 0 ? 6_000 : n))]; // the long ones are pinned
        for (int n = 0; n < keys.Length; n++)
            if (n % 5 != 0) room.Answered(replica.WriteAsync(Command.EncodeSet(Bytes(keys[n]), Bytes(values[n]))).AsTask());

        var reads = new KeyReads();
        foreach (int count in new[] { 40, 3, 40 })
        {
            foreach (string key in keys.Take(count)) Add(reads, key);
            Read(room, replica, reads, level);
            for (int n = 0; n < count; n++)
            {
                Assert.Equal((n % 5 != 0, values[n]), (reads[n].IsFound, Encoding.UTF8.GetString(reads[n].Value.Span)));
                using ReadAnswer alone = room.Answered(replica.ReadAsync(Bytes(keys[n]), level).AsTask());
                Assert.Equal(alone.Revision, reads[n].Revision);
                reads[n].Dispose();
            }

            reads.Clear();
        }
    }

    /// <summary>The caller may still send the values of earlier keys.</summary>
    [Fact]
    public void Values_stay_valid_while_further_keys_are_read()
    {
        using Room room = Room.OfVoters(1);
        Replica replica = room.Leader.Replica;
        foreach (string key in new[] { "first", "second" }) room.Answered(replica.WriteAsync(Command.EncodeSet(Bytes(key), Bytes($"value of {key}"))).AsTask());
        var reads = new KeyReads();
        Add(reads, "first");
        Read(room, replica, reads, ReadLevel.Linearizable);
        ReadOnlyMemory<byte> first = reads[0].Value;
        reads.Begin();
        Add(reads, "second");
        Read(room, replica, reads, ReadLevel.Linearizable);
        Assert.Equal("value of first", Encoding.UTF8.GetString(first.Span));
        Assert.Equal("value of second", Encoding.UTF8.GetString(reads[0].Value.Span));
    }

    [Fact]
    public void Only_keys_of_a_slot_that_has_left_are_refused()
    {
        using Room room = Room.OfVoters(1);
        Replica replica = room.Leader.Replica;
        int left = Slot.Of(Bytes("left"));
        room.Answered(replica.WriteAsync(new SlotsCommand(CommandKind.Leave, new ShardId(99), false, SlotSet.Of(left, left)).Encode()).AsTask());
        room.Answered(replica.WriteAsync(new SlotCommand(CommandKind.Hand, left, 1, new ShardId(99)).Encode()).AsTask());
        var reads = new KeyReads();
        Add(reads, "left");
        Add(reads, "here");
        Read(room, replica, reads, ReadLevel.Linearizable);
        Assert.Equal(RefusalCode.NotServed, reads[0].Refusal?.Code);
        Assert.Null(reads[1].Refusal);
        Assert.Equal((1, 1), (replica.Counters.Reads, replica.Counters.Refusals));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Held_reads_share_the_step_of_the_last_client_or_get_one_at_the_end(bool doesLastRead)
    {
        using Room room = Room.OfVoters(1), other = Room.OfVoters(1);
        long rounds = room.Leader.Replica.Counters.ReadRounds;
        HeldReads.Begin();
        Task[] held = [ReadAsync(room), ReadAsync(room)];
        bool isOtherAnswered = ReadAsync(other).IsCompleted; // a thread holds the reads of one replica only
        HeldReads.BeginLast();
        bool isLastAnswered = doesLastRead && ReadAsync(room).IsCompleted;
        int answeredBeforeEnd = held.Count(static read => read.IsCompleted);
        HeldReads.End();

        Assert.Equal((true, doesLastRead, doesLastRead ? 2 : 0), (isOtherAnswered, isLastAnswered, answeredBeforeEnd));
        Assert.All(held, static read => Assert.True(read.IsCompleted));
        Assert.Equal(rounds + 1, room.Leader.Replica.Counters.ReadRounds);

        static Task ReadAsync(Room at)
        {
            var reads = new KeyReads();
            Add(reads, "k");
            return at.Leader.Replica.ReadAsync(reads, ReadLevel.Linearizable).AsTask();
        }
    }

    /// <summary>Otherwise a few clients with long pipelines could let the replica work on millions of keys in one step (P10).</summary>
    [Fact]
    public void Each_key_counts_in_the_limit_on_waiting_requests()
    {
        using Room room = Room.OfVoters(3);
        foreach (Seat seat in room.Seats.ToArray())
        {
            seat.Kill();
            seat.Options = Room.ReplicaSizes with { MaxQueuedRequests = 64, LeastQueuedRequests = 64 };
            seat.Start();
        }

        room.Until("one leads", () => room.Seats.Exists(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        Seat leader = room.Leader;
        room.Loses = (from, _, _) => from != leader; // so no read is confirmed
        Task[] waiting = [.. Enumerable.Range(0, 3).Select(group =>
        {
            var reads = new KeyReads();
            for (int i = 0; i < 32; i++) Add(reads, $"k{i}");
            Task done = leader.Replica.ReadAsync(reads, ReadLevel.Linearizable).AsTask();
            Assert.Equal(group == 2, done.IsCompleted);
            if (group == 2) Assert.Same(Refusal.QueueIsFull, reads[31].Refusal);
            return done;
        })];
        room.Loses = (_, _, _) => false;
        room.Until("the others are answered", () => waiting.All(one => one.IsCompleted));
    }

    /// <summary>P19: Redis clients retry, so they would take every place that becomes free.</summary>
    [Fact]
    public void Requests_that_are_retried_leave_places_for_short_ones_and_for_HTTP()
    {
        using Room room = Room.OfVoters(3);
        foreach (Seat seat in room.Seats.ToArray())
        {
            seat.Kill();
            seat.Options = Room.ReplicaSizes with { MaxQueuedRequests = 64, LeastQueuedRequests = 64 };
            seat.Start();
        }

        room.Until("one leads", () => room.Seats.Exists(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        Seat leader = room.Leader;
        room.Loses = (from, _, _) => from != leader; // so no read is confirmed
        Assert.Equal(6, CountQueued(keys: 8, isRetried: true));
        Assert.Equal(12, CountQueued(keys: 1, isRetried: true));
        Assert.Equal(4, CountQueued(keys: 1, isRetried: false));

        int CountQueued(int keys, bool isRetried) => Enumerable.Range(0, 64).Count(_ =>
        {
            var reads = new KeyReads { IsRetried = isRetried };
            for (int i = 0; i < keys; i++) Add(reads, $"k{i}");
            return !leader.Replica.ReadAsync(reads, ReadLevel.Linearizable).AsTask().IsCompleted;
        });
    }

    /// <summary>A command can have 20,000 keys, which are read in groups. The caller needs the values of one group at a time.</summary>
    [Fact]
    public void Values_that_nobody_needs_any_more_keep_no_memory()
    {
        using Room room = Room.OfVoters(1);
        Replica replica = room.Leader.Replica;
        room.Answered(replica.WriteAsync(Command.EncodeSet(Bytes("k"), new byte[2_000])).AsTask());
        var reads = new KeyReads();
        WeakReference first = ReadGroup();
        WeakReference last = Enumerable.Range(0, 40).Select(_ => ReadGroup()).ToArray()[^1];

        GC.Collect();
        Assert.False(first.IsAlive);
        Assert.InRange(Assert.IsType<byte[]>(last.Target).Length, 2_000, 64 * 1024);
        Assert.Equal(2_000, reads[0].Value.Length);

        [MethodImpl(MethodImplOptions.NoInlining)]
        WeakReference ReadGroup() // returns the array that holds the group's first value
        {
            reads.Begin();
            for (int i = 0; i < 512; i++) Add(reads, "k");
            Read(room, replica, reads, ReadLevel.Linearizable);
            Assert.True(MemoryMarshal.TryGetArray(reads[0].Value, out ArraySegment<byte> value));
            return new WeakReference(value.Array);
        }
    }

    [Fact]
    public void A_follower_refuses_all_of_them_and_names_the_leader()
    {
        using Room room = Room.OfVoters(3);
        var reads = new KeyReads();
        Add(reads, "a");
        Add(reads, "b");
        Read(room, room.Seats.First(seat => !seat.Leads).Replica, reads, ReadLevel.Linearizable);
        for (int i = 0; i < 2; i++) Assert.Equal((RefusalCode.NotLeader, room.Leader.ApiAddress), (reads[i].Refusal?.Code, reads[i].Refusal?.LeaderApi));
    }

    private static void Add(KeyReads reads, string key) => reads.Add(Bytes(key), Slot.Of(Bytes(key)));

    private static void Read(Room room, Replica replica, KeyReads reads, ReadLevel level)
    {
        Task done = replica.ReadAsync(reads, level).AsTask();
        room.Until("the reads are answered", () => done.IsCompleted);
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
