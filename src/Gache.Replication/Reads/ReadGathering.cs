namespace Gache.Replication.Reads;

/// <summary>Lets the next read round wait briefly, until most callers that the last round answered have asked again.</summary>
/// <remarks>A round costs the leader and each member system calls and wake-ups, however many reads share it. Reads that come by themselves are not
/// delayed: enough of them arrive while a round is under way. Owned by the step, except for what any thread may read.</remarks>
/// <param name="time">Measures how long the round has waited.</param>
internal sealed class ReadGathering(TimeProvider time)
{
    private const int Fewest = 4; // after smaller rounds a wait saves nothing
    private const int StrayReads = 2;
    private const int MaxWaits = 3; // in a row, while callers are still coming back
    private static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(1); // it may last as long again until somebody checks

    private volatile int last; // the number of reads in the last round
    private volatile int enough;
    private int registered;
    private int registeredBefore; // when the present wait began
    private int waits; // of the next round
    private long since; // when the present wait began; 0 while none waits

    /// <summary>The number of reads that lets the waiting round begin, or 0 if no round waits. Any thread may read it.</summary>
    public int Enough => enough;

    /// <summary>True if a round may wait, so that it must be checked more often than every tick. Any thread may read it.</summary>
    public bool IsTimed => last >= Fewest;

    /// <summary>True if the next round has waited long enough. Any thread may read it.</summary>
    public bool IsOver => enough != 0 && Volatile.Read(ref since) is not 0 and var began && time.GetElapsedTime(began) >= LongestWait;

    /// <summary>Records that one more request waits for the next round.</summary>
    public void Register() => registered++;

    /// <summary>Returns true if the next round should wait for more reads. Call this only while no round is under way.</summary>
    public bool Holds()
    {
        enough = IsTimed && last * 7 / 8 is var wanted && registered < wanted && !IsTimeUp() ? wanted : 0;
        return enough != 0;
    }

    /// <summary>Records that a round began with all registered reads.</summary>
    /// <param name="mayNextWait">False if the next round need not wait: it costs nothing, or it may overlap this one.</param>
    public void Begin(bool mayNextWait)
    {
        last = mayNextWait ? registered : 0;
        (registered, enough, since, waits) = (0, 0, 0, 0);
    }

    private bool IsTimeUp()
    {
        if (since != 0 && time.GetElapsedTime(since) < LongestWait) return false;

        // TLS and long replies keep callers busy for longer than one wait. A few stray reads do not prolong it.
        if (since == 0 || (waits < MaxWaits && registered - registeredBefore > StrayReads))
        {
            (waits, registeredBefore) = (waits + 1, registered);
            Volatile.Write(ref since, Math.Max(1, time.GetTimestamp()));
            return false;
        }

        last = 0; // the callers did not come back, so the next reads do not wait for them
        return true;
    }
}
