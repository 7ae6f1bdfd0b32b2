using Gache.Replication.Proposals;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>Batches wait for returning clients only while that pays. <c>SyncOnLoopTests</c> has the wait itself.</summary>
public sealed class WriteGatheringTests
{
    private const int Batches = 10_000;
    private const int Clients = 10;

    private static readonly TimeSpan Sync = TimeSpan.FromMicroseconds(400);

    private readonly VirtualTime time = new(TimeSpan.FromDays(1));
    private readonly WriteGathering gathering;

    public WriteGatheringTests() => gathering = new WriteGathering(time);

    [Theory]
    [InlineData("-", 10, Batches / 100)]
    [InlineData("+-", 10, Batches / 50)]
    [InlineData("+++-", Batches, Batches)]
    [InlineData("++++++++++++++++-----", Batches, Batches)]
    public void Few_batches_wait_unless_most_waits_pay(string outcomes, int leastWaits, int mostWaits) =>
        Assert.InRange(CountWaits(outcomes, Batches), leastWaits, mostWaits);

    [Fact]
    public void A_busy_moment_ends_the_waits_only_briefly_even_after_a_long_time_of_misses()
    {
        CountWaits("-", Batches);
        CountWaits("+", Batches);
        Assert.Equal(9, CountWaits("-", batches: 12));
        Assert.InRange(CountWaits("+", batches: 100), 80, 99);
    }

    [Theory]
    [InlineData(3, 400, true, 0)]
    [InlineData(10, 400, true, 2_400)]
    [InlineData(10, 400, false, 400)]
    [InlineData(100, 400, true, 400)]
    [InlineData(100, 2_000, true, 2_000)]
    [InlineData(100, 500_000, true, 4_000)]
    [InlineData(256, 2_000, true, 0)]
    public void A_wait_is_longer_than_a_sync_only_if_it_saves_followers_a_small_batch(
        int clients, int syncMicroseconds, bool hasFollowers, int expected) =>
        Assert.Equal(expected, gathering.Begin(clients, TimeSpan.FromMicroseconds(syncMicroseconds), hasFollowers).TotalMicroseconds);

    [Fact]
    public void A_wait_ends_at_its_limit_although_no_client_returns()
    {
        time.Advance(gathering.Begin(Clients, Sync, hasFollowers: true) - TimeSpan.FromTicks(1));
        Assert.False(gathering.TryEnd(haveReturned: false));
        time.Advance(TimeSpan.FromTicks(1));
        Assert.True(gathering.TryEnd(haveReturned: false));
    }

    [Fact]
    public void On_a_very_quick_disk_one_wait_of_a_millisecond_ends_the_waits()
    {
        CountWaits("+", batches: 100);
        gathering.Begin(Clients, TimeSpan.FromMicroseconds(50), hasFollowers: false);
        time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.True(gathering.TryEnd(haveReturned: false));
        Assert.Equal(0, CountWaits("+", batches: 10));
    }

    [Theory]
    [InlineData(2_000)]
    [InlineData(5_000)]
    [InlineData(20_000)]
    [InlineData(30_000)]
    [InlineData(100_000)]
    public void Writes_that_arrive_independently_rarely_wait(int perSecond)
    {
        var random = new Random(1);
        TimeSpan next = time.Now;
        (int batch, int waits) = (1, 0);
        for (int i = 0; i < Batches; i++)
        {
            int waiting = Pass(Sync);
            if (gathering.Begin(batch + waiting, Sync, hasFollowers: true) > TimeSpan.Zero) waits++;
            waiting += Pass(Sync / 2); // until a follower has answered
            int returnedAt = waiting + WriteGathering.ReturningOf(batch);
            while (!gathering.TryEnd(waiting >= returnedAt) || waiting == 0) waiting += Pass(next - time.Now);
            batch = waiting;
        }

        Assert.InRange(waits, 0, Batches / 20);

        int Pass(TimeSpan span)
        {
            time.Advance(span);
            int arrived = 0;
            for (; next <= time.Now; arrived++) next += TimeSpan.FromSeconds(-Math.Log(1 - random.NextDouble()) / perSecond);
            return arrived;
        }
    }

    /// <summary>Plays batches whose clients return at once (+) or too late (-), and returns how many have waited.</summary>
    private int CountWaits(string outcomes, int batches)
    {
        int waits = 0;
        for (int i = 0; i < batches; i++)
        {
            TimeSpan limit = gathering.Begin(Clients, Sync, hasFollowers: true);
            if (limit > TimeSpan.Zero && outcomes[waits++ % outcomes.Length] == '-') time.Advance(limit);
            Assert.True(gathering.TryEnd(haveReturned: true));
        }

        return waits;
    }
}
