using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>P6: no linearizable read and no write sees a key whose time is over, although no time entry has ended the key yet.</summary>
public sealed class OverdueKeysTests
{
    private static readonly byte[] Key = [(byte)'k'], Other = [(byte)'o'];

    public static TheoryData<string, bool> Reads => new MatrixTheoryData<string, bool>(["key", "keys", "command", "scan"], [false, true]);

    [Theory]
    [MemberData(nameof(Reads))]
    public void A_read_does_not_find_a_key_whose_time_is_over(string kind, bool isDated)
    {
        using Room room = WithOverdueKey(isDated);
        Assert.False(room.Answered(FindsAsync(room.Leader.Replica, kind)));
        Assert.False(room.Leader.Store.TryGet(Key, out _)); // the log has ended the key, so no later leader shows it again
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_plain_write_does_not_find_a_key_whose_time_is_over(bool isDated)
    {
        using Room room = WithOverdueKey(isDated);
        WriteAnswer answer = room.Answered(room.Leader.Replica.WriteAsync(Command.EncodeSet(Key, "new"u8)).AsTask());
        Assert.Equal((null, false), (answer.Refusal, answer.Existed));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_follower_goes_by_the_leaders_time_and_leaves_an_overdue_key_to_the_leader(bool isDated)
    {
        using Room room = WithOverdueKey(isDated);
        room.Seats.ForEach(static seat => seat.HoldsLog = true);
        Replica follower = room.Seats[1].Replica;
        Task<ReadAnswer> overdue = follower.ReadAsync(Key, ReadLevel.LinearizableAtAnyMember).AsTask();
        Task<ReadAnswer> other = follower.ReadAsync(Other, ReadLevel.LinearizableAtAnyMember).AsTask();
        room.Settle();
        Assert.Equal(RefusalCode.NotLeader, room.Answered(overdue, withinTicks: 0).Refusal?.Code);
        Assert.InRange(room.Answered(other, withinTicks: 0).ExpiresInMilliseconds ?? 0, 28_900ul, 29_000ul);
    }

    [Fact]
    public void Only_the_read_that_met_the_key_waits_for_the_log()
    {
        using Room room = WithOverdueKey(isDated: false);
        room.Seats.ForEach(static seat => seat.HoldsLog = true);
        Task<bool> overdue = FindsAsync(room.Leader.Replica, "key");
        using ReadAnswer other = room.Answered(room.Leader.Replica.ReadAsync(Other, ReadLevel.Linearizable).AsTask());
        Assert.Equal((true, false), (other.IsFound, overdue.IsCompleted));
        room.Seats.ForEach(static seat => seat.HoldsLog = false);
        Assert.False(room.Answered(overdue));
    }

    [Fact]
    public void A_read_whose_time_entry_is_lost_with_the_leadership_is_refused()
    {
        using Room room = WithOverdueKey(isDated: false);
        Seat first = room.Leader;
        room.Seats.ForEach(static seat => seat.HoldsLog = true);
        Task<ReadAnswer> read = first.Replica.ReadAsync(Key, ReadLevel.Linearizable).AsTask();
        room.Settle();
        room.Loses = (from, to, _) => from == first || to == first;
        room.Seats.ForEach(static seat => seat.HoldsLog = false);
        Assert.Equal(RefusalCode.NoLeader, room.Answered(read).Refusal?.Code);
    }

    /// <summary>Returns a shard whose clocks have passed the expiry of a key. No tick has come since, as after a pause.</summary>
    private static Room WithOverdueKey(bool isDated)
    {
        var room = Room.OfVoters(3);
        ulong date = (ulong)room.Time.GetUtcNow().AddSeconds(30).ToUnixTimeMilliseconds();
        Expiry expiry = isDated ? new Expiry(ExpiryKind.AtDate, date) : new Expiry(ExpiryKind.After, 30_000);
        var write = new OneCommand(isReadOnly: false, keys =>
        {
            keys.Put(Key, new byte[5_000], expiry); // a large value is pinned by each read
            keys.Put(Other, "v"u8, new Expiry(ExpiryKind.After, 60_000));
            return true;
        });
        room.Answered(write.RunAtAsync(room.Leader.Replica));
        Assert.True(room.Answered(FindsAsync(room.Leader.Replica, "key")));
        room.Time.Advance(TimeSpan.FromSeconds(31));
        return room;
    }

    private static async Task<bool> FindsAsync(Replica replica, string kind)
    {
        switch (kind)
        {
            case "key":
                using (ReadAnswer answer = await replica.ReadAsync(Key, ReadLevel.Linearizable).ConfigureAwait(false))
                    return answer.Refusal is not null || answer.IsFound;
            case "keys":
                var reads = new KeyReads();
                reads.Add(Other, Slot.Of(Other));
                reads.Add(Key, Slot.Of(Key));
                await replica.ReadAsync(reads, ReadLevel.Linearizable).ConfigureAwait(false);
                return !reads[0].IsFound || reads[1].IsFound;
            case "command":
                var read = new OneCommand(isReadOnly: true, static keys => keys.Find(Key).Exists);
                return await read.RunAtAsync(replica).ConfigureAwait(false);
            default:
                var query = new ScanQuery(Key, default, Slot.Count - 1, 10, 1_000, WithValues: false);
                Task<Inspected<int>> scan = replica.InspectLatestAsync(store => store.Scan(query).Keys.Count, continuesInline: true);
                return await scan.ConfigureAwait(false) is not { Refusal: null, Seen: 0 };
        }
    }
}
