using Gache.Store.Commands;
using Gache.Store.Time;

namespace Gache.Replication.Proposals;

/// <summary>
/// Counts the time in which the store time stood still: without a leader, or during a large command. See DESIGN.md, "Time in the store".
/// Owned by the step.
/// </summary>
internal sealed class DowntimeEntries(StepState state)
{
    /// <summary>A shorter stop within a term is not worth an entry.</summary>
    private const ulong LeastLoggedMilliseconds = 50;

    private ShardDowntime counted = ShardDowntime.None; // by this leader; its term is the last one in which it has counted
    private ShardDowntime proposed = ShardDowntime.None;
    private ulong lastIndex; // of the last such entry in that term; 0 if none is needed

    /// <summary>True while a leader's state may show keys that have expired in a downtime.</summary>
    public bool HoldsReads => state.IsLeader && state.Store.NextDueMilliseconds != ulong.MaxValue
        && (counted.Term != state.Core.Term || (IsLogged && proposed != counted) || state.AppliedIndex < lastIndex
            || (Option == CountedTtls.OfRedis && state.Clock.UncountedMilliseconds >= LeastLoggedMilliseconds));

    private bool IsLogged => state.Store.FeatureLevel >= FeatureGates.RunningTtls;

    // Until the cluster has stored its new defaults, the values show an explicit "false" as not given.
    private CountedTtls Option => (state.Settings.Values.CountsDowntime ?? state.Settings.Own.Given.CountsDowntime) switch
    {
        true => CountedTtls.All,
        false => CountedTtls.None,
        null => IsLogged ? CountedTtls.OfRedis : CountedTtls.None,
    };

    /// <summary>Counts the downtime as the option says. Call this before anything is stamped, because it may advance the clock.</summary>
    public void Count()
    {
        bool isNewTerm = counted.Term != state.Core.Term;
        if (isNewTerm ? !state.IsTermApplied : !state.Clock.HasUncountedDowntime && counted.Counted == Option) return;
        if (isNewTerm) lastIndex = 0;
        ulong milliseconds = state.Clock.CountDowntime(Option, isNewTerm ? 0 : LeastLoggedMilliseconds);
        counted = new ShardDowntime(milliseconds, state.Core.Term, Option);
    }

    /// <summary>Proposes the counted downtime if the log lacks it. Returns false if writes must still wait for that.</summary>
    /// <remarks>Each term has an entry, even without downtime. It tells the followers that they know the whole downtime.</remarks>
    public bool TryPropose()
    {
        if (counted.Term != state.Core.Term) return false;
        if (!IsLogged || counted == proposed) return true;
        if (!state.Core.TakesProposals) return false;
        byte[] command = counted.EncodeCommand();
        Command.StampTime(command, state.Clock.Now());
        (lastIndex, proposed) = (state.Core.Propose(command), counted);
        return true;
    }
}
