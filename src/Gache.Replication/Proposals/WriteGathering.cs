namespace Gache.Replication.Proposals;

/// <summary>Decides whether the next batch waits for the clients of the last one, and for how long. Any thread may use it.</summary>
/// <remarks>
/// Clients that write in a loop fall into two groups: one group's writes arrive during the other group's sync. Each write then takes two
/// syncs, and each member syncs and answers twice as often. A wait joins the groups, but it only pays if the clients return soon. They do
/// not with distant followers, or if writes arrive independently of each other. A replica cannot tell these cases apart, so it tries and
/// counts the outcomes.
/// </remarks>
/// <param name="time">Measures the waits.</param>
internal sealed class WriteGathering(TimeProvider time)
{
    /// <summary>With this many writes a sync costs each of them little, and a wait would leave the disk idle.</summary>
    public const int Plenty = 256;

    private const int Fewest = 4; // fewer clients would wait at random

    /// <summary>A batch of up to this many writes costs its followers more than the writes themselves.</summary>
    private const int Few = 64;

    /// <summary>A wait that saves such a batch may last for this many syncs. Any other wait must be shorter than one.</summary>
    private const int SyncsOfLongWait = 6;

    /// <summary>After waits that did not pay, this many batches begin without one. A busy moment must not end the waits for long.</summary>
    private const int ShortestRest = 16;

    /// <summary>The rest doubles up to this many batches, until waits pay again.</summary>
    private const int LongestRest = 1_024;

    private const int MostCredit = 16;
    private const int CostOfMiss = 2; // so two waits of three must succeed

    /// <summary>The log writes nothing during a wait, and one stall of the disk must not cause long ones.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(4);

    private readonly Lock gate = new();
    private int credit = CostOfMiss;
    private int resting;
    private int nextRest = ShortestRest;
    private int lastClients;
    private bool haveClientsGrown; // independent writes make each batch larger than the last, so their waits earn no credit
    private long began;
    private TimeSpan limit; // of the present wait; zero if there is none

    /// <summary>Returns how many writes must arrive after a batch is applied, until its clients count as returned.</summary>
    public static int ReturningOf(int batch) => Math.Max(1, batch - (batch / 8));

    /// <summary>Begins a wait at the end of a sync, if it may pay. An earlier wait ends.</summary>
    /// <param name="clients">The writes of the synced batch and those behind it; 0 if no client has waited for this sync.</param>
    /// <param name="sync">The time of recent syncs.</param>
    /// <param name="hasFollowers">True if other members sync each batch, too.</param>
    /// <returns>The longest time to wait; zero for no wait.</returns>
    public TimeSpan Begin(int clients, TimeSpan sync, bool hasFollowers)
    {
        int syncs = clients is < Fewest or >= Plenty ? 0
            : hasFollowers && clients <= Few ? SyncsOfLongWait
            : 1;
        lock (gate)
        {
            limit = resting == 0 ? TimeSpan.FromTicks(Math.Min(syncs * sync.Ticks, LongestWait.Ticks)) : TimeSpan.Zero;
            resting = Math.Max(0, resting - 1);
            (haveClientsGrown, lastClients) = (clients > lastClients + (lastClients / 16), clients);
            if (limit > TimeSpan.Zero) began = time.GetTimestamp();
            return limit;
        }
    }

    /// <summary>Ends the wait if the clients have returned, or if its time is over. Returns false if it goes on.</summary>
    public bool TryEnd(bool haveReturned)
    {
        lock (gate)
        {
            if (limit == TimeSpan.Zero) return true;

            // A thread cannot sleep for less than a millisecond. So a miss on a very quick disk takes many times its limit, and costs more.
            int misses = (int)Math.Min(time.GetElapsedTime(began).Ticks / limit.Ticks, MostCredit);
            if (!haveReturned && misses == 0) return false;
            limit = TimeSpan.Zero;
            if (misses > 0) credit -= misses * CostOfMiss;
            else if (!haveClientsGrown) credit = Math.Min(credit + 1, MostCredit);
            if (credit == MostCredit) nextRest = ShortestRest;
            if (credit < 0) (credit, resting, nextRest) = (CostOfMiss, nextRest, Math.Min(2 * nextRest, LongestRest));
            return true;
        }
    }
}
