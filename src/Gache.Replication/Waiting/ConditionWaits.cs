using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Log;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Replication.Requests;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Paging;

namespace Gache.Replication.Waiting;

/// <summary>Holds requests until a key meets their condition (<c>?wait=</c>), or until this replica has reached a revision (<c>?min-revision=</c>).</summary>
/// <remarks>Nothing of this is replicated. A waiting write is proposed like any other once the applied state meets its condition, and apply decides.
/// The waiting requests exist only in memory here. So a request that loses its place was surely not applied (P11). Owned by the step.</remarks>
internal sealed class ConditionWaits
{
    private readonly StepState state;
    private readonly RequestLimits limits;
    private readonly Answers answers;
    private readonly WriteQueue writes;
    private readonly Action<ReadOperation> serveAgain;
    private readonly RaftCore core;
    private readonly KeyValueStore store;
    private readonly WaitingRequests waiting;
    private readonly WaitingObserver observer;
    private bool isObserving;
    private bool refusesAll; // this node is about to stop
    private ulong leadingTerm; // 0 while this node does not lead
    private ulong settledIndex; // up to here the log may have writes whose answers no request here waits for: of earlier terms, or timed out
    private bool isSettled;

    /// <summary>Creates an empty collection.</summary>
    /// <param name="state">The state that the parts of the replica share.</param>
    /// <param name="limits">Counts the requests that do not wait here.</param>
    /// <param name="answers">Gets the answers.</param>
    /// <param name="writes">Gets the writes that are to be proposed.</param>
    /// <param name="serveAgain">Serves a read that has waited. It may come back here.</param>
    public ConditionWaits(StepState state, RequestLimits limits, Answers answers, WriteQueue writes, Action<ReadOperation> serveAgain)
    {
        (this.state, this.limits, this.answers, this.writes, this.serveAgain) = (state, limits, answers, writes, serveAgain);
        (core, store) = (state.Core, state.Store);
        waiting = new WaitingRequests(state.Options.MaxWaitingRequests, state.Options.MaxWaitingBytes);
        observer = new WaitingObserver(waiting);
        answers.Decided = Decided;
    }

    /// <summary>The number of waiting requests.</summary>
    public int Count => waiting.Count;

    /// <summary>Called for each try that apply declined and that another try follows. Null where nothing checks this.</summary>
    public Action<Entry>? TryDeclined { get; set; }

    /// <summary>Starts a write that waits for its condition. Called at the leader.</summary>
    public void Start(WaitingWrite request)
    {
        if (request.IsLost || refusesAll || state.NoWrites is not null)
        {
            answers.Refuse(request.Operation, request.IsLost ? Refusals.ClientGone : state.NoWrites ?? Refusals.ShuttingDown);
            return;
        }

        request.Begin(state.NowTick);
        if (request.UntilTick <= state.NowTick)
        {
            ProposeLast(request);
            return;
        }

        if (!TryWait(request, out WaitingKey? key))
        {
            answers.Refuse(request.Operation, Refusals.TooManyWait);
            return;
        }

        if (!isSettled || state.IsLoading) return; // until then it is unknown whether this very command was applied already
        if (store.Remembers(request.Command)) ProposeLast(request);
        else if (!TrySee(key!)) waiting.See(key!);
    }

    /// <summary>Checks whether a read can be answered. If not, the read waits.</summary>
    /// <returns>False if it waits, or was refused.</returns>
    public bool MayBeServed(WaitingRead request)
    {
        if (refusesAll || request.IsLost)
        {
            answers.Refuse(request.Operation, request.IsLost ? Refusals.ClientGone : Refusals.ShuttingDown);
            return false;
        }

        if (store.Revision < request.Terms.MinRevision && !Planted.Is(PlantedFault.RevisionNotAwaited))
        {
            if (request.RevisionUntilTick == 0) request.RevisionUntilTick = request.Operation.DeadlineTick;
            if (request.RevisionUntilTick <= state.NowTick) answers.Refuse(request.Operation, Refusals.RevisionNotReached(request.Terms.MinRevision, store.Revision));
            else if (waiting.TryAdd(request, request.Terms.MinRevision, request.RevisionUntilTick)) NowWaits(request);
            else answers.Refuse(request.Operation, Refusals.TooManyWait);
            return false;
        }

        request.Begin(state.NowTick);
        if (!request.WaitsForChange || request.UntilTick <= state.NowTick) return true;
        bool exists = store.TryGet(request.Slot, request.Key.Span, out ValueRef value);
        if (request.Terms.IsAnsweredBy(exists, exists ? value.Revision : 0)) return true;
        // confirmed before this node lost leadership: good now, not later
        if (request.Operation.Level != ReadLevel.Stale && !state.IsLeader) answers.Refuse(request.Operation, Refusals.NotLeading(state));
        else if (!TryWait(request, out _)) answers.Refuse(request.Operation, Refusals.TooManyWait);
        return false;
    }

    /// <summary>Continues the requests whose condition is met. Called after entries were applied.</summary>
    /// <returns>True if any requests were looked at, and may have been continued.</returns>
    public bool SeeChanges()
    {
        if (waiting.Count == 0)
        {
            if (!isObserving) return false;
            store.StopObserving(observer);
            return isObserving = false;
        }

        if (state.IsLoading) return false;
        if (!isSettled && LeadsSince(settledIndex)) SeeAllSettled();
        if (observer.IsAllToSee)
        {
            observer.IsAllToSee = false;
            waiting.SeeAll();
            foreach (WaitingRequest request in waiting.ForRevisions.Where(request => !store.IsServed(request.Slot)).ToList()) Continue((WaitingRead)request);
        }

        while (waiting.FirstUpTo(store.Revision) is { } reached) Continue((WaitingRead)reached);
        (bool hasSeen, List<WaitingKey>? cold) = (false, null);
        while (waiting.TakeToSee() is { } key)
        {
            if (TrySee(key)) hasSeen = true;
            else (cold ??= []).Add(key);
        }

        cold?.ForEach(waiting.See);
        return hasSeen;
    }

    /// <summary>Ends the requests whose wait has expired.</summary>
    public void Expire()
    {
        while (waiting.Count > 0 && waiting.FirstEnded(state.NowTick) is { } request)
        {
            if (request.IsTrying) waiting.Postpone(request, long.MaxValue); // its result is on the way
            else if (request is WaitingWrite write) ProposeLast(write);
            else
            {
                request.IsLast = request.AwaitedRevision == 0;
                Continue((WaitingRead)request);
            }
        }
    }

    /// <summary>Records that a request is decided, and frees its place if it waited.</summary>
    public void Decided(WaitingRequest request)
    {
        StopTrying(request);
        waiting.Remove(request);
        request.IsAnswered = true;
    }

    /// <summary>Handles a try whose condition did not hold when it was applied: another write came in between.</summary>
    public void TryFailed(WaitingWrite request, in Entry entry)
    {
        TryDeclined?.Invoke(entry);
        StopTrying(request);
        if (request.IsLost)
        {
            answers.Refuse(request.Operation, Refusals.ClientGone);
            return;
        }

        limits.Leave(request.Operation);
        if (request.UntilTick <= state.NowTick) ProposeLast(request);
        else if (waiting.Of(request.Key.Span) is { } key) waiting.See(key);
    }

    /// <summary>Proposes the waiting repeats of a write whose answer is now kept. They need not wait for anything else.</summary>
    public void LetRepeatsIn(WriteOperation answered)
    {
        if (waiting.Of(Command.KeyOf(answered.Command).Span) is not { } key) return;
        foreach (WaitingRequest request in key.Requests.ToList())
        {
            if (request is WaitingWrite { IsTrying: false } repeat && WaitingCommand.IsRepeat(repeat.Command, answered.Command)) ProposeLast(repeat);
        }
    }

    /// <summary>Refuses a request whose client has gone, if it waits and is not proposed.</summary>
    public void GiveUp(WaitingRequest request)
    {
        if (!request.IsAnswered && !request.IsTrying && (request.Place is not null || request.AwaitedRevision != 0)) Refuse(request, Refusals.ClientGone);
    }

    /// <summary>Refuses all waiting requests, and those that come later.</summary>
    public void RefuseAll(Refusal why)
    {
        refusesAll = true;
        RefuseWaiting(why);
    }

    /// <summary>Refuses the requests that wait at present.</summary>
    public void RefuseWaiting(Refusal why)
    {
        foreach (WaitingRequest request in waiting.InOrder.Where(request => !request.IsTrying)) Refuse(request, why);
    }

    /// <summary>Refuses all waiting writes.</summary>
    public void RefuseWrites(Refusal why)
    {
        foreach (WaitingRequest request in waiting.InOrder.Where(request => request is WaitingWrite { IsTrying: false })) Refuse(request, why);
    }

    /// <summary>Records that this node leads. All entries of earlier leaders must be applied before a write is tried.</summary>
    public void StartLeading()
    {
        leadingTerm = core.Term;
        UnsettledUpTo(core.LastIndex);
    }

    /// <summary>Handles the loss of leadership. The requests lose their place, were surely not applied, and wait for the next leader.</summary>
    /// <param name="park">Gets each of them.</param>
    public void StopLeading(Action<Operation> park)
    {
        (leadingTerm, isSettled) = (0, false);
        foreach (WaitingRequest request in waiting.InOrder)
        {
            if (request.Operation is ReadOperation { Level: ReadLevel.Stale }) continue;
            bool isTrying = request.IsTrying;
            StopTrying(request);
            waiting.Remove(request);
            if (isTrying) continue; // it is among the writes to be proposed, and is moved with them
            Recount(request.Operation);
            park(request.Operation);
        }
    }

    /// <summary>Notes that the log up to this index may hold writes that clients repeat, and whose answers nobody here awaits. No waiting write is
    /// tried before that index is applied.</summary>
    public void UnsettledUpTo(ulong index) => (settledIndex, isSettled) = (index, false); // never beyond this leader's log: otherwise the index might never come

    private bool TryWait(WaitingRequest request, out WaitingKey? key)
    {
        key = waiting.TryAdd(request);
        if (key is not null) NowWaits(request);
        return key is not null;
    }

    /// <summary>Counts the request as waiting, and no longer as queued for the next step.</summary>
    private void NowWaits(WaitingRequest request)
    {
        limits.Leave(request.Operation);
        if (isObserving) return;
        store.Observe(observer);
        isObserving = true;
    }

    private bool LeadsSince(ulong index) => leadingTerm != 0 && state.IsLeader && core.Term == leadingTerm && state.AppliedIndex >= index;

    /// <summary>Continues after every open write is applied. The store now recognises a repeat of a write that was carried out.</summary>
    private void SeeAllSettled()
    {
        isSettled = true;
        foreach (WaitingRequest request in waiting.InOrder)
        {
            if (request is WaitingWrite { IsTrying: false } write && store.Remembers(write.Command)) ProposeLast(write);
        }

        waiting.SeeAll();
    }

    /// <summary>Returns false if the key is on disk. Its read begins then, and a step follows when that is done (P21).</summary>
    private bool TrySee(WaitingKey key)
    {
        var loads = new Loads(isGuess: false);
        if (store.Pager.IsInUse && key.Requests.Count > 0) store.LoadKey(key.Key, withValue: false, ref loads);
        if (loads.Awaited is null) See(key);
        else if (!loads.Awaited.Await(state.Wake)) state.Wake();
        return loads.Awaited is null;
    }

    /// <summary>Looks at the requests that wait for a key, in order of arrival. Only one write is tried at a time, because its effect decides about
    /// the next.</summary>
    private void See(WaitingKey key)
    {
        bool isServed = store.IsServed(key.Slot);
        bool exists = store.TryGet(key.Slot, key.Key, out ValueRef value);
        ulong revision = exists ? value.Revision : 0;
        for (LinkedListNode<WaitingRequest>? node = key.Requests.First; node is not null;)
        {
            WaitingRequest request = node.Value;
            node = node.Next;
            if (request.IsTrying || request.IsLost) continue; // if its client has gone, it gives up its place in a moment
            if (!isServed) Refuse(request, Refusals.NotServed);
            else if (request is WaitingRead read)
            {
                if (read.Terms.IsAnsweredBy(exists, revision)) Continue(read);
            }
            else if (key.Trying == 0 && isSettled && LeadsSince(settledIndex) && WaitingCommand.Holds(((WaitingWrite)request).Command, exists, revision))
            {
                Try((WaitingWrite)request, key);
            }
        }
    }

    private void Try(WaitingWrite request, WaitingKey key)
    {
        request.IsTrying = true;
        key.Trying++;
        request.Operation.Take(WaitingCommand.TryOf(request.Command));
        Recount(request.Operation);
        writes.Add(request.Operation);
    }

    private void StopTrying(WaitingRequest request)
    {
        if (!request.IsTrying) return;
        request.IsTrying = false;
        if (waiting.Of(request.Key.Span) is { } key)
        {
            key.Trying--;
            waiting.See(key);
        }
    }

    /// <summary>Proposes a write for the last time, because its wait is over or its answer exists already. From here on it is a write like any other.</summary>
    private void ProposeLast(WaitingWrite request)
    {
        request.IsLast = true;
        bool waited = request.Place is not null;
        waiting.Remove(request);
        request.Operation.Take(request.Command); // never the bytes of an earlier try: the log holds them
        if (waited) Recount(request.Operation);
        writes.Add(request.Operation);
    }

    /// <summary>Serves a read that waited. A linearizable read gets a round of its own, so that its answer is current.</summary>
    private void Continue(WaitingRead request)
    {
        waiting.Remove(request);
        Recount(request.Operation);
        serveAgain(request.Operation);
    }

    private void Refuse(WaitingRequest request, Refusal why)
    {
        waiting.Remove(request);
        Recount(request.Operation);
        answers.Refuse(request.Operation, why);
    }

    /// <summary>Counts a request that waited as queued again, and gives it the full request timeout.</summary>
    private void Recount(Operation operation)
    {
        limits.Enter(operation);
        operation.DeadlineTick = state.NowTick + ReplicaOptions.InTicks(state.Options.RequestTimeout);
    }
}
