using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Log;
using Gache.Replication.Requests;
using Gache.Replication.Space;
using Gache.Replication.Waiting;
using Gache.Store;
using Gache.Store.Commands;

namespace Gache.Replication.Proposals;

/// <summary>Proposes the waiting writes, and answers each of them when its entry is applied. Owned by the step.</summary>
internal sealed class WriteProposer(StepState state, WriteQueue writes, Answers answers, ConditionWaits waits, SpaceWatch space, LevelSwitch levels, Pacer pacer)
{
    private readonly RaftCore core = state.Core;
    private readonly KeyValueStore store = state.Store;
    private readonly ReplicaOptions options = state.Options;

    /// <summary>Proposes all waiting writes as one batch: one log write, one sync, one message to each follower. The next batch waits for that sync.</summary>
    public void ProposeBatch()
    {
        if (writes.Count == 0 || pacer.IsPacing) return;
        long arrivedAt = writes.OldestSince;
        ulong time = state.Clock.Now();
        bool isShort = space.IsShort;
        long bytes = 0;
        int count = 0;
        List<WriteOperation>? inDoubt = null;
        for (int i = 0; i < options.MaxBatchEntries && bytes < options.MaxBatchBytes && core.TakesProposals; i++)
        {
            if (!writes.TryTake(out WriteOperation? write)) break;
            if (write.Waiting is WaitingWrite { Permit.IsInDoubt: true })
            {
                (inDoubt ??= []).Add(write);
                continue;
            }

            if (RefusalOf(write, time, isShort) is { } refusal)
            {
                answers.Refuse(write, refusal);
                continue;
            }

            Invariant.Holds(write.Index == 0, $"the bytes of entry {write.Index} would be proposed once more, and change where they stand");
            Command.StampTime(write.Command, time);
            write.Index = core.Propose(write.Command);
            write.Term = core.Term;
            bytes += write.QueuedBytes;
            writes.Proposed.Add(write);
            count++;
        }

        foreach (WriteOperation later in inDoubt ?? []) writes.Add(later);
        if (count > 0) writes.NoteBatch(core.LastIndex, arrivedAt, count, bytes);
        writes.NoteLength(oldest: 0);
        pacer.Taken(writes.Count, count);
        state.Counters.Proposals += count;
    }

    /// <summary>Answers the write whose entry was applied, if a client waits for it here.</summary>
    public void Applied(in Entry entry, ApplyResult result)
    {
        if (writes.Proposed.Take(entry.Index) is not { } write) return;
        if (write.Waiting is WaitingWrite { IsLast: false } tried && write.Term == entry.Term && result.Status == ApplyStatus.ConditionFailed
            && !(write.IsKeyed && store.Remembers(write.Command))) // an answer that is kept is final
        {
            waits.TryFailed(tried, entry);
            return;
        }

        // "Not applied" needs proof (P11): a committed entry of another term stands there, or apply itself refused the command.
        if (write.Term != entry.Term) write.Refuse(Refusals.Superseded(entry));
        else if (result.Status is ApplyStatus.NotServed or ApplyStatus.Outdated) write.Refuse(result.Status == ApplyStatus.NotServed ? Refusals.NotServed : Refusals.Outdated);
        else write.Answer(result);
        if (write.Waiting is { } request) waits.Decided(request);
        if (waits.Count > 0 && write.IsKeyed && write.Term == entry.Term && store.Remembers(write.Command)) waits.LetRepeatsIn(write);
        answers.Add(write);
    }

    /// <summary>Answers the writes whose deadline has passed.</summary>
    public void Expire()
    {
        while (writes.Proposed.TakeExpired(state.NowTick) is { } write)
        {
            if (write.IsKeyed) waits.UnsettledUpTo(write.Index);
            answers.Refuse(write, Refusals.TimedOut);
        }

        while (writes.TakeExpired(state.NowTick) is { } write) answers.Refuse(write, Refusals.DeadlineInQueue);
    }

    /// <summary>Answers all proposed writes after leadership was lost. None may be called "not applied" now: another voter may hold its entry, and win (P11).</summary>
    public void LoseLeadership()
    {
        while (writes.Proposed.TakeAny() is { } write)
        {
            bool isTruncated = core.TermAt(write.Index) != write.Term;
            answers.Refuse(write, isTruncated && Planted.Is(PlantedFault.NotAppliedOnTruncation) ? Refusals.Truncated : Refusals.LeadershipLost);
        }

        writes.ForgetBatches();
        pacer.Rest(); // a follower's log writer does not wait for clients to come back
    }

    private Refusal? RefusalOf(WriteOperation write, ulong time, bool isShort)
    {
        if (write.Abandoned.IsCancellationRequested) return Refusals.DeadlineInQueue;
        if (write.Waiting is { IsLost: true } or WaitingWrite { Permit.Ended.IsCancellationRequested: true }) return Refusals.ClientGone;
        if (isShort && write.NeedsSpace && space.RefusalOf(write.Command) is { } full) return full;
        return IsIdempotencyFull(write) ? Refusals.IdempotencyFull : levels.RefusalOf(write.Command, time);
    }

    /// <summary>
    /// Returns true if there is no memory to keep the answer of a write with an idempotency key. This includes deletes, which otherwise
    /// need no memory. A repeat already has its record.
    /// </summary>
    private bool IsIdempotencyFull(WriteOperation write) => write.IsKeyed
        && (store.IdempotencyCount + writes.Proposed.Keyed >= options.MaxIdempotencyRecords || store.Bytes >= space.MemoryBoundBytes)
        && !store.Remembers(write.Command);
}
