namespace Gache.Replication.Proposals;

/// <summary>Decides whether the next batch waits for the clients of the last one.</summary>
/// <remarks>
/// Clients that write in a loop fall into two groups: one group's writes arrive during the other group's sync. Each write then takes two
/// syncs. A wait joins the groups, but it only pays if it is shorter than the sync that it saves. It is longer with distant followers,
/// with very many clients, or if writes arrive independently of each other. A replica cannot tell these cases apart, so it tries and
/// counts the outcomes. Owned by the log's thread.
/// </remarks>
internal sealed class WriteGathering
{
    /// <summary>After waits that did not pay, this many batches begin without one.</summary>
    private const int RestingBatches = 512;

    private const int MostCredit = 16;
    private const int CostOfMiss = 2; // so two waits of three must succeed

    /// <summary>The log writes nothing during a wait, and one stall of the disk must not cause long ones.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(4);

    private int credit = CostOfMiss;
    private int resting;

    /// <summary>True if the next batch should wait.</summary>
    public bool IsOn => resting == 0;

    /// <summary>Returns the longest wait that pays, given the time of a sync.</summary>
    public static TimeSpan LimitFor(TimeSpan sync) => sync < LongestWait ? sync : LongestWait;

    /// <summary>Records a wait.</summary>
    /// <param name="hasPaid">True if the clients returned within the limit.</param>
    public void CountWait(bool hasPaid)
    {
        credit = hasPaid ? Math.Min(credit + 1, MostCredit) : credit - CostOfMiss;
        if (credit < 0) (credit, resting) = (CostOfMiss, RestingBatches);
    }

    /// <summary>Records a batch that begins without a wait.</summary>
    public void CountRest() => resting = Math.Max(0, resting - 1);
}
