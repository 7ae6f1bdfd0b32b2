using Gache.Store;
using Gache.Store.Time;

namespace Gache.Replication;

/// <summary>The time in the store, as leaders tell it. Within a term it advances with the leader's monotonic clock. It never goes back behind what
/// was applied.</summary>
/// <remarks>
/// A new leader continues from the latest time that it applied, or that the last leader told, which may have been this node. Time without a leader is
/// not counted. The time of a leader replaces that of all earlier leaders. One of them may have been ahead of this one. If nodes passed its time on,
/// keys written since would expire too early.
/// </remarks>
internal sealed class StoreClock(TimeProvider time, KeyValueStore store)
{
    /// <summary>So much of a stop counts. Holders of locks cannot renew them during the rest.</summary>
    private const ulong CountedStopMilliseconds = 500;

    /// <summary>The date while an import is unfinished. Only its source decides then which keys have expired.</summary>
    private const ulong HeldDate = 1;

    private ulong? standsAt;
    private ulong applied;
    private ulong told;
    private ulong toldInTerm;
    private ulong leadsInTerm;
    private ulong startMilliseconds;
    private long startTimestamp;

    /// <summary>The store time that this replica knows: the latest that was applied, or that the last leader reported.</summary>
    public ulong HeardMilliseconds => Math.Max(applied, told);

    /// <summary>The date up to which keys have expired, in milliseconds since 1970.</summary>
    public ulong Date => At(0).Date;

    /// <summary>The date of this machine, in milliseconds since 1970. An import does not hold it.</summary>
    public ulong MachineDate => (ulong)Math.Max(1, time.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>Returns a store time together with the date of this machine.</summary>
    public Moment At(ulong storeTime)
    {
        DateTimeOffset date = time.GetUtcNow();
        var now = new Moment(storeTime, (ulong)Math.Max(1, date.ToUnixTimeMilliseconds())) { Microsecond = date.Microsecond };
        return store.HasImportMark ? now with { Date = HeldDate, RealDate = now.Date } : now;
    }

    /// <summary>Returns the time that a leader has reported, with the date of this machine if the leader's is held.</summary>
    public Moment WithRealDate(Moment ofLeader) => ofLeader.Date == HeldDate ? ofLeader with { RealDate = At(0).RealDate } : ofLeader;

    /// <summary>Records the time of an entry that was applied, or of a state that was loaded.</summary>
    public void Applied(ulong milliseconds) => applied = Math.Max(applied, milliseconds);

    /// <summary>Records the time that the leader of a term tells. Leaders of earlier terms are ignored.</summary>
    public void Hear(ulong term, ulong milliseconds)
    {
        if (term < toldInTerm) return;
        told = term == toldInTerm ? Math.Max(told, milliseconds) : milliseconds;
        toldInTerm = term;
    }

    /// <summary>Starts the clock for a term in which this node leads. Call this before anything is stamped in that term.</summary>
    public void Lead(ulong term)
    {
        if (term == leadsInTerm) return;
        (leadsInTerm, standsAt) = (term, null);
        StartFromHeard();
    }

    /// <summary>Returns the current store time. Call this only while leading. The time is never before what was applied, because a new leader may
    /// still be applying earlier entries.</summary>
    public ulong Now()
    {
        ulong now = startMilliseconds + (ulong)Math.Max(0, (long)time.GetElapsedTime(startTimestamp).TotalMilliseconds);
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
    }

    private void StartFromHeard() => (startMilliseconds, startTimestamp) = (HeardMilliseconds, time.GetTimestamp());
}
