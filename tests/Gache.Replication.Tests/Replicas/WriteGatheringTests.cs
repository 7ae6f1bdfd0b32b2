using Gache.Replication.Proposals;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>Batches wait for returning clients only while that pays. <c>SyncOnLoopTests</c> has the wait itself.</summary>
public sealed class WriteGatheringTests
{
    private const int Batches = 10_000;

    [Theory]
    [InlineData("-", 10, Batches / 100)]
    [InlineData("+-", 10, Batches / 50)]
    [InlineData("+++-", Batches, Batches)]
    [InlineData("++++++++++++++++-----", Batches, Batches)]
    public void Few_batches_wait_unless_most_waits_pay(string outcomes, int leastWaits, int mostWaits)
    {
        var gathering = new WriteGathering();
        int waits = 0;
        for (int i = 0; i < Batches; i++)
        {
            if (gathering.IsOn) gathering.CountWait(hasPaid: outcomes[waits++ % outcomes.Length] == '+');
            else gathering.CountRest();
        }

        Assert.InRange(waits, leastWaits, mostWaits);
    }

    [Theory]
    [InlineData(2, 2)]
    [InlineData(500, 4)]
    public void A_wait_lasts_for_one_sync_but_not_for_a_stall_of_the_disk(int syncMilliseconds, int expected) =>
        Assert.Equal(expected, WriteGathering.LimitFor(TimeSpan.FromMilliseconds(syncMilliseconds)).TotalMilliseconds);
}
