using Gache.Raft;
using Gache.Replication.Reads;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Paging;
using Gache.Store.Time;

namespace Gache.Replication.Proposals;

/// <summary>
/// Proposes time entries. Expired keys and answers are deleted when the log says that their time or their date has come, and perhaps no
/// write says it. Owned by the step.
/// </summary>
internal sealed class TimeEntries(StepState state, OverdueReads overdue)
{
    private const long EveryTicks = 5; // twice as often as the promised delay requires, so that the commit has its time as well
    private const long TicksAfterReads = 3; // a mass expiry on disk leaves the processors and the disk to clients half of the time

    private readonly RaftCore core = state.Core;
    private readonly KeyValueStore store = state.Store;
    private LoadRounds rounds;
    private ulong lastIndex;
    private long lastTick;
    private long restTicks; // after the last entry, while more has expired
    private ulong lastDate;
    private ulong datedTerm; // the last term in which this leader has dealt with the dates that passed before it
    private ulong datedIndex; // the entry for that; 0 if none was needed

    /// <summary>True while a new leader's state may show keys whose date has passed.</summary>
    public bool HoldsReads => state.IsLeader && store.HasDates
        && (datedTerm == core.Term ? state.AppliedIndex < datedIndex : store.NextDate <= state.Clock.Date);

    /// <summary>True if a read needs an entry, or if something in the store has expired.</summary>
    public bool IsDue => overdue.NeedEntry || (HasExpiries && MayFollowLast && MillisecondsToNext() == 0 && !AwaitsDisk());

    /// <summary>If more had expired at once than one entry deletes, the next entry follows as soon as the last one is applied.</summary>
    private bool MayFollowLast => state.AppliedIndex >= lastIndex
        && state.Since(lastTick) >= (store.IsBehind && !store.IsExportFarBehind ? restTicks : EveryTicks);

    private bool HasExpiries => store.NextDueMilliseconds != ulong.MaxValue || store.HasDates;

    /// <summary>Ends the keys whose date has passed while there was no leader. This comes before any write of a new leader.</summary>
    /// <returns>False if writes must still wait, because the dates are not known before the log is applied.</returns>
    public bool TryBeginTerm()
    {
        if (datedTerm == core.Term) return true;
        if (!state.IsTermApplied || !core.TakesProposals) return false;
        datedTerm = core.Term;
        datedIndex = store.NextDate <= state.Clock.Date ? Propose() : 0;
        return true;
    }

    /// <summary>Ends the keys whose date has passed, before plain writes are proposed. Those carry only the store time.</summary>
    public void PassDates()
    {
        if (store.HasDates && state.Clock.Date is var date && store.NextDate <= date && date != lastDate && core.TakesProposals) Propose();
    }

    /// <summary>Proposes an entry, and returns its index. Call this only if the core takes proposals.</summary>
    public ulong Propose()
    {
        (Moment now, restTicks, rounds) = (state.Now, rounds.HaveWaited ? TicksAfterReads : 0, default);
        bool sweepsFurther = store.HurriesDroppedItems;
        bool hasDate = store.HasDates && (!sweepsFurther || overdue.NeedEntry || store.NextDate <= now.Date);
        (lastTick, lastDate) = (state.NowTick, hasDate ? now.Date : 0);
        lastIndex = core.Propose(hasDate ? EffectsEntry.EncodeEmpty(now) : Command.EncodeTime(now.StoreTime, sweepsFurther));
        overdue.Proposed(lastIndex);
        return lastIndex;
    }

    /// <summary>Returns the number of ticks until something in the store expires.</summary>
    public long TicksToNext() => HasExpiries
        ? (long)(MillisecondsToNext() / (ulong)ReplicaOptions.Tick.TotalMilliseconds) + 1
        : long.MaxValue;

    /// <summary>Forgets the last entry, because a new leadership begins.</summary>
    public void Restart() => lastIndex = 0;

    /// <summary>Reads the keys of the next entry first. All later entries and reads would wait while apply does that.</summary>
    private bool AwaitsDisk()
    {
        if (!store.Pager.IsInUse) return false;
        PageJob? read = rounds.Awaited;
        if (read is null)
        {
            var loads = new Loads(isGuess: false);
            store.LoadExpired(state.Now, ref loads);
            read = rounds.Await(loads);
        }

        if (read?.Await(state.Wake) is false) state.Wake();
        return read is not null;
    }

    private ulong MillisecondsToNext()
    {
        ulong next = store.NextDueMilliseconds - Math.Min(store.NextDueMilliseconds, state.Clock.Now());
        return store.HasDates ? Math.Min(next, store.NextDate - Math.Min(store.NextDate, state.Clock.Date)) : next;
    }
}
