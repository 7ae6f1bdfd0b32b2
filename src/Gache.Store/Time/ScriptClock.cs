namespace Gache.Store.Time;

/// <summary>Gives each script a later microsecond than the one before, because scripts make unique names from it.</summary>
/// <remarks>It is no part of the replicated state. Only the store's owner may use it.</remarks>
public sealed class ScriptClock
{
    /// <summary>A date that is further behind comes from a clock that was corrected. Limiters must not stand still for long.</summary>
    private const ulong MaxLeadMicroseconds = 10_000_000;

    /// <summary>The scripts of one entry may run ahead of its date by this much.</summary>
    private const ulong LeadOfEntryMicroseconds = 20_000;

    private ulong last;

    /// <summary>Returns the next time, in microseconds since 1970.</summary>
    public ulong Next(Moment now)
    {
        ulong date = (now.RealDate * 1_000) + (ulong)now.Microsecond;
        return last = date > last || last - date > MaxLeadMicroseconds ? date : last + 1;
    }

    /// <summary>Returns the time for a script at a follower: the leader's date, or just after that of the last applied entry.</summary>
    /// <remarks>Such a script takes longer than a millisecond. So the leader's next one still gets a later time.</remarks>
    public ulong AtFollower(Moment ofLeader)
    {
        ulong date = ofLeader.RealDate * 1_000, afterEntry = Math.Max(last + 1_000, LeadOfEntryMicroseconds) - LeadOfEntryMicroseconds;
        return afterEntry > date && afterEntry - date <= MaxLeadMicroseconds ? afterEntry : date;
    }

    /// <summary>Continues after the scripts of another leader's entry, even if this machine's clock is behind.</summary>
    /// <param name="date">The date of the entry, in milliseconds since 1970.</param>
    public void Follow(ulong date) => last = Math.Max(last, (date * 1_000) + LeadOfEntryMicroseconds);
}
