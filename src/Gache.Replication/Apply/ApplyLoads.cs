using Gache.Raft;
using Gache.Raft.Log;
using Gache.Replication.Proposals;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Paging;

namespace Gache.Replication.Apply;

/// <summary>Has the data of entries read from disk before apply, so that the step does not wait for it. Owned by the step.</summary>
internal sealed class ApplyLoads(StepState state, Backlog backlog, Receipts receipts)
{
    private const ulong EntriesAhead = 1_024;

    /// <summary>A follower may be so many entries behind because of its disk. See <see cref="IsFarBehind"/>.</summary>
    private const ulong MaxEntriesBehind = 512;

    private readonly RaftCore core = state.Core;
    private readonly KeyValueStore store = state.Store;
    private (ulong Index, LoadRounds Rounds) next;
    private ulong lookedIndex;
    private ulong coldIndex; // the data of later entries was in memory at their look
    private (ulong Term, long Evictions) looked; // with another term the entries may differ, and after an eviction their data
    private bool hasWaited; // since apply was last close to the log's end

    /// <summary>True if apply is far behind the committed entries, and has waited for the disk meanwhile.</summary>
    public bool IsFarBehind => hasWaited && !state.IsLoading && core.ApplyLimit > state.AppliedIndex + MaxEntriesBehind;

    /// <summary>Says how the next entry can be applied. After <see cref="ColdApply.Later"/> a step follows when that may change.</summary>
    public ColdApply Before(in Entry entry)
    {
        hasWaited = IsFarBehind;
        if (next.Index != entry.Index) next = (entry.Index, default);
        if ((store.Pager.Obstacle ?? next.Rounds.Awaited)?.Await(state.Wake) is true) return Wait();
        if (entry.Kind != EntryKind.Command) return ColdApply.InStep;
        var loads = new Loads(isGuess: false);
        store.LoadDeletions(entry.Payload.Span, ref loads);
        DoubtOldLooks();
        bool mayBeCold = entry.Index > lookedIndex || entry.Index <= coldIndex || store.IsBehind; // its keys may have expired since
        if (mayBeCold) store.LoadChanges(entry.Payload.Span, ref loads);
        receipts.Load(entry.Payload.Span, ref loads);
        if (next.Rounds.Await(loads) is not { } read)
            return loads.IsIncomplete || loads.IsCut || next.Rounds.AreOver ? ColdApply.InLoan : ColdApply.InStep;

        if (!read.Await(state.Wake)) state.Wake();
        return Wait();
    }

    /// <summary>Begins the reads of the entries that are not applied yet. They overlap with the log's sync, and with each other.</summary>
    public void LookAhead()
    {
        DoubtOldLooks();
        ulong last = Math.Min(core.LastIndex, state.AppliedIndex + EntriesAhead);
        for (ulong index = Math.Max(lookedIndex, state.AppliedIndex) + 1; index <= last; lookedIndex = index++)
        {
            if (!core.TryGetCached(index, out Entry entry) && !backlog.TryPeek(index, out entry)) return;
            if (entry.Kind != EntryKind.Command || IsLoadedByProposal(entry)) continue;
            var loads = new Loads(isGuess: true);
            store.LoadChanges(entry.Payload.Span, ref loads);
            if (loads.HasMetCold || loads.IsIncomplete) coldIndex = Math.Max(coldIndex, index);
            if (loads.IsCut) return;
        }
    }

    private void DoubtOldLooks()
    {
        if (looked != (core.Term, store.Pager.Evictions)) (coldIndex, looked) = (lookedIndex, (core.Term, store.Pager.Evictions));
    }

    private bool IsLoadedByProposal(in Entry entry) =>
        state.IsLeader && entry.Term == core.Term && (CommandKind)entry.Payload.Span[0] is CommandKind.JoinedWrites or CommandKind.Set;

    private ColdApply Wait()
    {
        hasWaited = true;
        return ColdApply.Later;
    }
}

/// <summary>Says how an entry is applied while data is on disk.</summary>
internal enum ColdApply
{
    /// <summary>All that it is known to need is in memory.</summary>
    InStep,

    /// <summary>It waits for the disk, and the step goes on.</summary>
    Later,

    /// <summary>It may read much that cannot be named beforehand, so another thread applies it.</summary>
    InLoan,
}
