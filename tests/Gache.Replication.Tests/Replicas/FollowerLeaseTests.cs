using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Replication.Transport;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Settings;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>P6 with follower leases, and what they cost a write.</summary>
public sealed class FollowerLeaseTests
{
    private static readonly TimeSpan Millisecond = TimeSpan.FromMilliseconds(1);
    private static readonly byte[] Key = [(byte)'k'], Other = [(byte)'o'];

    [Theory]
    [InlineData(3, 9, true)]
    [InlineData(5, 9, true)]
    [InlineData(3, 10, false)]
    public void Only_a_marked_read_within_ten_milliseconds_needs_no_question(int voters, int age, bool isAnswered)
    {
        using Room room = Shard(voters);
        Seat holder = Hold(room);
        room.Time.Advance(age * Millisecond); // without a tick, as in a pause
        Assert.False(Finds(holder, Key, ReadLevel.LinearizableAtAnyMember).IsCompleted);
        Assert.Equal(isAnswered, Finds(holder, Key).IsCompleted);
    }

    [Theory]
    [InlineData(RedisReads.FollowerLease, 1, true)]
    [InlineData(RedisReads.FollowerLease, 2, false)]
    [InlineData(RedisReads.Lease, 1, false)]
    public void A_lease_needs_the_option_and_a_near_leader(RedisReads reads, int oneWay, bool asks)
    {
        using Room room = Shard(reads: reads);
        bool hasAsked = false;
        room.Delay = (_, _) => oneWay * Millisecond;
        room.Sent = (_, message) => hasAsked |= message is CoreMessage { Message.IsForLease: true };
        for (int i = 0; i < 20; i++) ReadAndWait(room, room.Seats[1]);
        Assert.Equal(asks, hasAsked);
    }

    [Fact]
    public void Steady_reads_renew_the_lease_in_the_background_and_an_idle_follower_asks_nothing()
    {
        using Room room = Shard();
        Seat holder = Hold(room);
        long questions = holder.Replica.Counters.ReadRounds;
        for (int i = 0; i <= 100; i++) Assert.True(ReadAndWait(room, holder), $"read {i} waits");
        room.Tick(50);
        Assert.Equal(20, holder.Replica.Counters.ReadRounds - questions);
    }

    [Fact]
    public void A_write_does_not_wait_for_the_disk_of_a_holder_and_only_reads_of_its_key_do()
    {
        using Room room = Shard();
        Seat holder = Hold(room);
        holder.HoldsLog = true;
        Assert.True(Write(room).IsCompleted);

        Task<bool> written = Finds(holder, Key), counted = Run(holder, isReadOnly: true, static keys => keys.CountKeys(0) == 1);
        room.Settle();
        Assert.Equal((false, false, true), (written.IsCompleted, counted.IsCompleted, Finds(holder, Other).IsCompleted));
        holder.HoldsLog = false;
        Assert.Equal([true, true], room.Answered([written, counted]));
    }

    [Fact]
    public void A_read_does_not_wait_for_the_write_of_another_key_in_its_slot()
    {
        using Room room = Shard();
        Seat holder = Hold(room);
        holder.HoldsLog = true;
        Assert.True(Write(room).IsCompleted);

        byte[] neighbor = [(byte)'{', .. Key, (byte)'}', (byte)'2'];
        Assert.Equal((true, false), (Finds(holder, neighbor).IsCompleted, Finds(holder, Key).IsCompleted));
    }

    [Fact]
    public void A_holder_that_gets_no_entries_stalls_one_write_for_fifteen_milliseconds()
    {
        using Room room = Shard();
        Seat holder = Hold(room);
        room.Loses = (_, to, message) => to == holder && message.IsBulk;
        Task write = Write(room);
        Assert.Equal(room.Leader.Core.LastIndex, room.Leader.Core.ReplicatedIndex);
        for (int i = 0; i < 15; i++)
        {
            Assert.Equal((false, true), (write.IsCompleted, room.Leader.Replica.IsHurried));
            ReadAndWait(room, holder);
        }

        Assert.True(write.IsCompleted);
        for (int i = 0; i < 30; i++) Assert.Equal((false, true), (ReadAndWait(room, holder), Write(room).IsCompleted));
        Assert.Equal(1, room.Leader.Replica.Counters.LeaseStalls);
    }

    [Fact]
    public void A_holder_that_is_always_late_stalls_about_one_write_a_second()
    {
        using Room room = Shard();
        Seat holder = Hold(room);
        room.Delay = (_, message) => message.To == holder.Node && message.IsBulk ? 8 * Millisecond : TimeSpan.Zero;
        for (int now = 0; now < 2_500; now++)
        {
            if (now % 25 == 0) Write(room);
            ReadAndWait(room, holder);
        }

        Assert.Equal(5, room.Leader.Replica.Counters.LeaseStalls);
    }

    [Fact]
    public void A_lease_does_not_count_before_the_log_has_reached_its_floor()
    {
        using Room room = Shard();
        room.Loses = (_, to, message) => to == room.Seats[1] && message.IsBulk;
        room.Leader.HoldsLog = true;
        Task write = Write(room);
        Seat holder = Hold(room);
        room.Leader.HoldsLog = false;
        room.Settle();
        Assert.Equal((true, true, false), (room.Leader.Core.GrantsLeases, write.IsCompleted, Finds(holder, Key).IsCompleted));
    }

    [Fact]
    public void A_key_ends_by_the_estimated_time_of_the_leader()
    {
        using Room room = Shard();
        Put(room, Key, new Expiry(ExpiryKind.After, 3));
        Seat holder = Hold(room);
        Assert.True(room.Answered(Finds(holder, Key), withinTicks: 0));
        room.Time.Advance(3 * Millisecond);
        Assert.Equal((false, true), (Finds(holder, Key).IsCompleted, Finds(holder, Other).IsCompleted));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_key_ends_by_the_date_of_an_entry_for_another_slot(bool isClockSetBack)
    {
        using Room room = Shard();
        Put(room, Key, new Expiry(ExpiryKind.AtDate, (ulong)room.Time.GetUtcNow().AddMinutes(1).ToUnixTimeMilliseconds()));
        Seat holder = Hold(room);
        Assert.True(room.Answered(Finds(holder, Key), withinTicks: 0));
        (holder.HoldsLog, room.Time.DateError) = (true, TimeSpan.FromHours(1));
        Put(room, Other, Expiry.Never);
        if (isClockSetBack) room.Time.DateError = TimeSpan.Zero;
        Put(room, Other, Expiry.Never);
        Assert.Equal((false, false), (room.Leader.Store.TryGet(Key, out _), Finds(holder, Key).IsCompleted));
    }

    /// <summary>Returns a shard whose second member has the option.</summary>
    private static Room Shard(int voters = 3, RedisReads reads = RedisReads.FollowerLease)
    {
        var room = Room.OfVoters(voters);
        Seat follower = room.Seats[1];
        follower.Options = Room.ReplicaSizes with { Settings = new(new SettingValues { Reads = reads }) };
        follower.Kill();
        follower.Start();
        room.Tick(30);
        return room;
    }

    /// <summary>Lets that member ask for a lease. Its first question only measures the round trip.</summary>
    private static Seat Hold(Room room)
    {
        for (int i = 0; i < 2; i++)
        {
            _ = Finds(room.Seats[1], Other);
            room.Settle();
        }

        return room.Seats[1];
    }

    /// <summary>Starts a read, and lets a millisecond pass. Returns true if the read was answered at once.</summary>
    private static bool ReadAndWait(Room room, Seat seat)
    {
        bool isAnswered = Finds(seat, Other).IsCompleted;
        room.Settle();
        room.Time.Advance(Millisecond);
        room.Leader.Replica.Look();
        room.Settle();
        return isAnswered;
    }

    private static Task<WriteAnswer> Write(Room room)
    {
        Task<WriteAnswer> write = room.Leader.Replica.WriteAsync(Command.EncodeSet(Key, "v"u8)).AsTask();
        room.Settle();
        return write;
    }

    private static void Put(Room room, byte[] key, Expiry expiry)
    {
        Task put = Run(room.Leader, isReadOnly: false, keys =>
        {
            keys.Put(key, "v"u8, expiry);
            return true;
        });
        room.Settle();
        Assert.True(put.IsCompleted);
    }

    private static async Task<bool> Finds(Seat seat, byte[] key, ReadLevel level = ReadLevel.LeasedAtAnyMember)
    {
        var reads = new KeyReads();
        reads.Add(key, Slot.Of(key));
        await seat.Replica.ReadAsync(reads, level).ConfigureAwait(false);
        return reads[0].IsFound;
    }

    private static Task<bool> Run(Seat seat, bool isReadOnly, Func<AppliedKeys, bool> run) =>
        new OneCommand(isReadOnly, run, ReadLevel.LeasedAtAnyMember).RunAtAsync(seat.Replica);
}
