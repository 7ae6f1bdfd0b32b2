using Gache.Store;
using Gache.Store.Time;

namespace Gache.Replication.Clocks;

/// <summary>The time in the store, as leaders tell it. Within a term it advances with the leader's monotonic clock. It never goes back
/// behind what was applied.</summary>
/// <remarks>
/// A new leader continues from the latest time that it applied, or that the last leader told, which may have been this node.
/// <see cref="CountDowntime"/> deals with the time between. The time of a leader replaces that of all earlier leaders. One of them
/// may have been ahead of this one. If nodes passed its time on, keys written since would expire too early.
/// </remarks>
internal sealed class StoreClock(TimeProvider time, KeyValueStore store)
{
    /// <summary>So much of a stop counts. Holders of locks cannot renew them during the rest.</summary>
    private const ulong CountedStopMilliseconds = 500;

    /// <summary>The date while an import holds all keys. Only its source decides then which keys have expired.</summary>
    private const ulong HeldDate = 1;

    private readonly ExpectedTime expected = new(time);
    private ulong? standsAt;
    private ulong applied;
    private ulong told;
    private ulong toldInTerm;
    private bool hasHeard; // this process has heard a leader, or has been one
    private ulong leadsInTerm;
    private ulong startMilliseconds;
    private long startTimestamp;
    private ulong countedDowntime; // by this node in its last term as leader; the log may lack it

    /// <summary>The store time that this replica knows: the latest that was applied, or that the last leader reported.</summary>
    public ulong HeardMilliseconds => Math.Max(applied, told);

    /// <summary>The term of the last leader that has told its time; 0 if none has.</summary>
    public ulong HeardTerm => toldInTerm;

    /// <summary>The note for the next start. Null if this process has heard no leader, so that the old note is still the best.</summary>
    public ClockNote? Note => hasHeard ? new(toldInTerm, told, MachineDate - Math.Min(MachineDate, AgeOfTold)) : null;

    /// <summary>The running time that this member expects now: the store time with all downtime.</summary>
    public ClockReport Report => new(expected.Source, toldInTerm, expected.Milliseconds);

    /// <summary>True if a message of the last leader was on time, so that <see cref="Report"/> rests on that leader's time.</summary>
    public bool IsConfirmed { get; private set; }

    /// <summary>True at a leader whose store time may have stood still since <see cref="CountDowntime"/>.</summary>
    public bool HasUncountedDowntime { get; private set; }

    /// <summary>The time by which the store time has fallen behind since then, in milliseconds. Read it only while leading.</summary>
    public ulong UncountedMilliseconds => HasUncountedDowntime && Now() + LedDowntime is var counted
        ? expected.Milliseconds - Math.Min(expected.Milliseconds, counted)
        : 0;

    /// <summary>The date up to which keys have expired, in milliseconds since 1970.</summary>
    public ulong Date => At(0).Date;

    /// <summary>The date of this machine, in milliseconds since 1970. An import does not hold it.</summary>
    public ulong MachineDate => (ulong)Math.Max(1, time.GetUtcNow().ToUnixTimeMilliseconds());

    private ulong LedDowntime => Math.Max(store.Downtime.Milliseconds, countedDowntime);

    private ulong AgeOfTold => Math.Max(expected.Milliseconds, told) - told;

    /// <summary>Returns a store time together with the date of this machine.</summary>
    public Moment At(ulong storeTime)
    {
        DateTimeOffset date = time.GetUtcNow();
        var now = new Moment(storeTime, (ulong)Math.Max(1, date.ToUnixTimeMilliseconds())) { Microsecond = date.Microsecond };
        return store.Imports.HoldAllKeys ? now with { Date = HeldDate, RealDate = now.Date } : now;
    }

    /// <summary>Returns the time that a leader has reported, with the date of this machine if the leader's is held.</summary>
    public Moment WithRealDate(Moment ofLeader) => ofLeader.Date == HeldDate ? ofLeader with { RealDate = At(0).RealDate } : ofLeader;

    /// <summary>Records the time of an entry that was applied, or of a state that was loaded.</summary>
    public void Applied(ulong milliseconds) => applied = Math.Max(applied, milliseconds);

    /// <summary>Records the time that the leader of a term tells. Leaders of earlier terms are ignored.</summary>
    /// <param name="term">The term.</param>
    /// <param name="milliseconds">The store time.</param>
    /// <param name="knowsDowntime">False while this replica may not have applied the downtime before that term.</param>
    public void Hear(ulong term, ulong milliseconds, bool knowsDowntime = true)
    {
        bool isNews = term > toldInTerm || (term == toldInTerm && milliseconds > told);
        if (!isNews) return;
        if (term > toldInTerm) IsConfirmed = false;
        if (term != leadsInTerm) IsConfirmed |= expected.Receive(milliseconds + store.Downtime.Milliseconds, knowsDowntime);
        else expected.Set(Math.Max(milliseconds + LedDowntime, HasUncountedDowntime ? expected.Milliseconds : 0));
        (toldInTerm, told, hasHeard) = (term, milliseconds, true);
    }

    /// <summary>Continues from the note of an earlier process, unless the log has entries of a later leader.</summary>
    public void Restore(ClockNote note, ulong lastLogTerm)
    {
        if (note.Term < lastLogTerm) return;
        (toldInTerm, told) = (note.Term, note.Milliseconds);
        expected.Restore(note);
    }

    /// <summary>Returns true once <see cref="Lead"/> was called for a term.</summary>
    public bool Leads(ulong term) => term == leadsInTerm;

    /// <summary>Starts the clock for a term in which this node leads. Call this before anything is stamped in that term.</summary>
    /// <param name="term">The term.</param>
    /// <param name="runningMilliseconds">The running time by the reports of the electors; 0 if none can be trusted.</param>
    public void Lead(ulong term, ulong runningMilliseconds)
    {
        (leadsInTerm, standsAt, countedDowntime, HasUncountedDowntime) = (term, null, 0, true);
        expected.Set(runningMilliseconds);
        Hear(term, HeardMilliseconds);
        StartFromHeard();
    }

    /// <summary>Counts the time by which the store time has fallen behind. Call this only while leading, with the term applied.</summary>
    /// <param name="counted">With all TTLs the store time jumps forward. With those of Redis the downtime grows.</param>
    /// <param name="leastMilliseconds">A shorter time is dropped.</param>
    /// <returns>The shard's whole downtime, in milliseconds.</returns>
    public ulong CountDowntime(CountedTtls counted, ulong leastMilliseconds)
    {
        (ulong now, ulong lost) = (Now(), UncountedMilliseconds);
        if (lost < leastMilliseconds) lost = 0;
        countedDowntime = LedDowntime + (counted == CountedTtls.OfRedis ? lost : 0);
        (standsAt, HasUncountedDowntime) = (null, false);
        if (counted == CountedTtls.All) Hear(leadsInTerm, now + lost);
        expected.Set(Now() + countedDowntime);
        return countedDowntime;
    }

    /// <summary>Returns the current store time. Call this only while leading. The time is never before what was applied, because a new
    /// leader may still be applying earlier entries.</summary>
    public ulong Now()
    {
        ulong now = startMilliseconds + MillisecondsSince(startTimestamp);
        if (standsAt < now) (now, startMilliseconds, startTimestamp) = (standsAt.Value, standsAt.Value, time.GetTimestamp());
        if (HeardMilliseconds > now)
        {
            StartFromHeard();
            now = startMilliseconds;
        }

        Hear(leadsInTerm, now); // if this node leads again, it continues from here
        return now;
    }

    /// <summary>Records whether a large command stops the shard. Call this only while leading.</summary>
    public void NoteStop(bool isStopped)
    {
        if (isStopped == standsAt.HasValue) return;
        ulong now = Now();
        standsAt = isStopped ? now + CountedStopMilliseconds : null;
        HasUncountedDowntime |= isStopped;
    }

    private ulong MillisecondsSince(long timestamp) => (ulong)Math.Max(0, (long)time.GetElapsedTime(timestamp).TotalMilliseconds);

    private void StartFromHeard() => (startMilliseconds, startTimestamp) = (HeardMilliseconds, time.GetTimestamp());
}
