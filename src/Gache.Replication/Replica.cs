using System.Collections.Concurrent;
using Gache.Log;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Log;
using Gache.Raft.Membership;
using Gache.Raft.Messages;
using Gache.Replication.Apply;
using Gache.Replication.Checksums;
using Gache.Replication.Clocks;
using Gache.Replication.Health;
using Gache.Replication.History;
using Gache.Replication.Membership;
using Gache.Replication.Node;
using Gache.Replication.Overflow;
using Gache.Replication.Past;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Replication.Requests;
using Gache.Replication.Snapshots;
using Gache.Replication.Space;
using Gache.Replication.Transport;
using Gache.Replication.Waiting;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Overflow;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Replication;

/// <summary>One replica of a shard. It drives the core, the log, the store and the transport. One thread at a time owns it.</summary>
/// <remarks>Any thread queues work (requests, messages, ticks, completed log writes) and then signals. The thread that finds the replica idle runs
/// the step for everything that is queued. After the step it gives the answers, or hands them back to their <see cref="CallerThread"/>.
/// So code that awaits an answer must never block.</remarks>
public sealed class Replica : ITransportEvents
{
    /// <summary>The longest time for which a voter that stops waits until a successor has its vote.</summary>
    public static readonly TimeSpan LongestVoteHandOver = TimeSpan.FromSeconds(5);

    private const int MaxArrivals = 8_192;
    private const long StatusEveryTicks = 10;
    private const long DiskEveryTicks = 50;

    private readonly ReplicaParts parts;
    private readonly StepState state;
    private readonly RaftCore core;
    private readonly KeyValueStore store;
    private readonly StepGuard guard;
    private readonly Action giveAnswersElsewhere;

    // Other threads queue these for the step.
    private readonly OperationQueue incoming = new();
    private readonly ConcurrentQueue<(PeerMessage Message, NodeId From, ulong Order)> arrivals = new();
    private readonly ConcurrentQueue<Durable> durables = new();
    private readonly ConcurrentQueue<Action> events = new();
    private readonly ConcurrentQueue<Action<bool>> inspections = new();
    private readonly TaskCompletionSource closed = new();
    private int ticks;
    private volatile bool holdsWrites; // a sync is running, or writes gather: its end takes the queued ones, so a new write need not signal
    private bool isSignalDeferred; // a socket loop starts a step for the queued reads and waits when it has polled its sockets
    private volatile bool holdsReads; // a read round runs, or waits for more reads: its end or a tick takes the queued reads, so a new read need not signal

    // The parts of the step, each with its own state.
    private readonly Outputs outputs = new();
    private readonly OutgoingMessages outgoing;
    private readonly RequestLimits limits;
    private readonly Answers answers;
    private readonly ParkedOperations parked = new();
    private readonly WriteQueue writes;
    private readonly WriteProposer proposer;
    private readonly Rehearser rehearser;
    private readonly StoreLoan loan;
    private readonly OverdueLoan overdueLoan;
    private readonly StoppedRequests stoppedRequests;
    private readonly Receipts receipts;
    private readonly TimeEntries expiry;
    private readonly ProposalTurns turns;
    private readonly ReadQueue reads;
    private readonly LeaderLease lease;
    private readonly FollowerReads followerReads;
    private readonly ConditionWaits waits;
    private readonly Applier applier;
    private readonly IndexUpkeep indexes;
    private readonly StateComparison comparison;
    private readonly SpaceWatch space;
    private readonly ColdWatch cold;
    private readonly MissingFiles missing;
    private readonly KeptFiles files;
    private readonly PastKeeper past;
    private readonly SnapshotTaker taker;
    private readonly SnapshotSender sender;
    private readonly SnapshotSchedule snapshots;
    private readonly FollowerSupply supply;
    private readonly SnapshotInstaller installer;
    private readonly MemberKeeper members;
    private readonly LeadershipTransfer transfer;
    private readonly Stall stall;
    private readonly SlowLeader slow;
    private readonly MemberRequests requests;
    private readonly LevelSwitch levels;
    private readonly SettingsEntries settings;
    private readonly LinkEntries links;
    private readonly CalendarEntries calendar;
    private readonly Downtime downtime = new();
    private readonly ClockNotes clockNotes;
    private readonly QuietTime quiet;
    private readonly StatusSource status;

    // The last step saw these.
    private (Role Role, ulong Term, NodeId Leader) observed;
    private long observedSlots;
    private long observedTick;
    private long quickFromTick; // steps had slices of searches, indexes or reads to do until shortly before this tick
    private ulong observedConfiguration = ulong.MaxValue;

    /// <summary>Creates a replica. It does nothing before its first input.</summary>
    public Replica(ReplicaParts parts)
    {
        this.parts = parts;
        state = new StepState(parts, Post, Fail, End);
        (core, store) = (parts.Core, parts.Store);
        guard = new StepGuard(Step, GiveAnswers, parts.HandOver);
        giveAnswersElsewhere = () =>
        {
            if (answers!.AreAny) parts.HandOver(GiveAnswers);
        };
        History = CreateHistory(parts);
        store.Observe(History);

        Stages = new StageTimes(parts.Time);
        outgoing = new OutgoingMessages(parts.Transport, Counters, state.Clock);
        limits = new RequestLimits(parts.Options);
        answers = new Answers(limits, Counters, Stages);
        writes = new WriteQueue(Stages, limits.OfWrites);
        waits = new ConditionWaits(state, limits, answers, writes, ServeAgain);
        ItemWaits = new ItemWaits(state, answers, parts.Pacer, PostAfterPoll);

        taker = new SnapshotTaker(parts.Snapshots, parts.Background, Post)
        {
            LastSizeBytes = parts.SnapshotBytes, MaxPreimageBytes = parts.Options.MaxPreimageBytes,
        };
        space = new SpaceWatch(state, taker, History, parts.FreeDiskBytes);
        cold = new ColdWatch(state, space, parts.Time);
        members = new MemberKeeper(state, space, () => levels!.OfLog());
        loan = new StoreLoan(parts.HandOver, () => guard.Signal());
        var freshness = new Freshness();
        followerReads = new FollowerReads(state, members, freshness, loan, parts.Time);
        lease = new LeaderLease(state, parts.Time);
        core.HoldsFirstCommit = true;
        reads = new ReadQueue(state, limits, answers, waits, followerReads, freshness, lease, parts.Time);
        expiry = new TimeEntries(state, reads.Overdue);
        levels = new LevelSwitch(state, members);
        settings = new SettingsEntries(state, levels);
        links = new LinkEntries(state);
        calendar = new CalendarEntries(state);
        clockNotes = new ClockNotes(state, parts.RememberClock);
        transfer = new LeadershipTransfer(state, members, writes, answers, waits);
        stall = new Stall(state, reads.Freshness);
        slow = new SlowLeader(state, members.Peers, stall, transfer, parts.Time);
        requests = new MemberRequests(state, members, transfer, levels);

        sender = new SnapshotSender(parts.Snapshots, parts.Background, parts.Transport, Post, parts.Identity.Node);
        files = new KeptFiles(parts.Snapshots, parts.Log, parts.Background, Post, ReplicaOptions.InTicks(parts.Options.CheckFilesEvery));
        foreach (LogDamage damage in parts.Damages) files.Note(damage);
        comparison = new StateComparison(state, members);
        missing = new MissingFiles(state, files, transfer, parts.FindMissingFile, TakeNoWrites);
        snapshots = new SnapshotSchedule(state, parts.Snapshots, taker, files, space, comparison);
        supply = new FollowerSupply(state, parts.Snapshots, sender, taker, files, comparison);
        snapshots.NowTaken = supply.SnapshotTaken;
        snapshots.FirstNeeded = supply.FirstNeeded;
        var intake = new SnapshotIntake(parts.Snapshots, parts.Background, parts.FreeDiskBytes, Post);
        installer = new SnapshotInstaller(state, parts.Snapshots, intake, taker, snapshots, comparison, History, parts.Transport);
        parts.Snapshots.Past = parts.Log.Past;
        past = new PastKeeper(state, parts.Snapshots, space, files, parts.FreeDiskBytes);
        intake.NoRoom += (_, _) => past.DropAll();

        proposer = new WriteProposer(state, writes, answers, waits, space, levels, parts.Pacer);
        overdueLoan = new OverdueLoan(state, loan);
        rehearser = new Rehearser(state, answers, reads, space, levels, loan);
        Evictor.Follow(state, space, rehearser);
        turns = new ProposalTurns(state, rehearser, writes, proposer, expiry, parts.Pacer);
        stoppedRequests = new StoppedRequests(state, incoming, writes, rehearser, reads, answers);
        receipts = new Receipts(
            parts.Identity.Nonce ^ (ulong)parts.Identity.Node.Value, store, state.AppliedIndex, parts.Options.MaxReceiptBytes, Post,
            answers.AfterStep);
        applier = new Applier(
            state, writes, proposer, rehearser, receipts, answers, Stages, snapshots, comparison, space, loan, past, parts.RememberAdopted);
        indexes = new IndexUpkeep(state, space, loan, answers, parts.HandOver);
        quiet = new QuietTime(state, expiry);
        status = new StatusSource(
            state, members, limits, waits, reads, space, comparison, files, stall, slow, loan, overdueLoan, followerReads, past, indexes,
            cold, writes);

        core.Applied(state.AppliedIndex);
        state.Clock.Applied(store.StoreTimeMilliseconds);
        if (parts.Clock is { } note) state.Clock.Restore(note, core.LastTerm);
        comparison.Note();
        if (parts.MuteSinceTerm != 0 || (parts.SilentBecause is not null && !Planted.Is(PlantedFault.DamagedMemberVotes))) members.Own.BecomeMute(parts.MuteSinceTerm, parts.SilentBecause);
        if (core.Conflict is { } conflict) members.Own.StandApart(conflict.Leader, conflict.Index);
        observed = (core.Role, core.Term, core.Leader);
        state.Settings.NoteStored(store.Settings.Cluster);
        space.FollowLimit(); // the snapshot may be larger than the option allows
        cold.Look();
        Status = status.Describe();
    }

    /// <summary>
    /// The number of requests that one thread may begin in a row. After them, continue on the thread pool, so that a client that does not wait for its answers cannot
    /// hold the thread. The number is small on a thread that is giving answers, because it must soon return to a sync or to a peer. Each move wakes a thread, so the
    /// number is large elsewhere.
    /// </summary>
    public static int MostRequestsInARow => Answers.IsThisThreadGiving ? 64 : 1_024;

    /// <summary>The latest changes that were applied here, for watches.</summary>
    public ChangeHistory History { get; }

    /// <summary>The blocking commands that wait here.</summary>
    public ItemWaits ItemWaits { get; }

    /// <summary>The counters of this replica.</summary>
    public ReplicaCounters Counters => state.Counters;

    /// <summary>Measures how long the stages of writes take.</summary>
    public StageTimes Stages { get; }

    /// <summary>The latest status. It is replaced within 100 ms of a change (200 ms while the leader rests), and at once when leadership changes.</summary>
    public ReplicaStatus Status { get; private set; }

    /// <summary>A counter that rises whenever a slot's state changes here. Any thread may read it.</summary>
    public long SlotsVersion => store.SlotsVersion;

    /// <summary>The store time to save for the next start; null if there is no news. Read it only after <see cref="Close"/>.</summary>
    public ClockNote? LastClockNote => state.Clock.Note;

    /// <summary>The last applied index, for observers of every step.</summary>
    internal ulong AppliedIndex => state.AppliedIndex;

    /// <summary>True while the store is being replaced by a snapshot.</summary>
    internal bool IsLoading => state.IsLoading;

    /// <summary>The number of ticks for which nothing is due by time alone. The ticker may sleep that long. Any thread may read it.
    /// <see cref="Hurry"/> is called when it must be read again.</summary>
    internal int QuietTicks => quiet.Ticks;

    /// <summary>The number of ticks until a resting leader's next heartbeat; 1 elsewhere. Any thread may read it.</summary>
    internal int TicksToHeartbeat => quiet.TicksToHeartbeat;

    /// <summary>True if a read round or a commit waits, so that times shorter than a tick matter. Any thread may read it.</summary>
    internal bool IsHurried => (reads.Gathering.IsTimed || lease.DelaysCommit) && !state.HasEnded;

    /// <summary>True if this replica would answer a read from its lease now, for observers of every step.</summary>
    internal bool HoldsLease => lease.IsHeld;

    /// <summary>True if this replica holds a follower's lease now, for observers of every step.</summary>
    internal bool HoldsFollowerLease => followerReads.Lease.Age < LeaderLease.Duration;

    /// <summary>Takes the ticks that have passed and were not reported yet. Null if every tick is reported when it passes.</summary>
    internal Func<int>? TakePassedTicks { get; set; }

    /// <summary>Called again and again while a read round waits for more reads, which would otherwise wait until the next tick. Also called when
    /// <see cref="QuietTicks"/> may have become smaller.</summary>
    internal Action Hurry { get; set; } = static () => { };

    /// <inheritdoc cref="ConditionWaits.TryDeclined"/>
    internal Action<Entry>? TryDeclined
    {
        get => waits.TryDeclined;
        set => waits.TryDeclined = value;
    }

    private MemberCondition OwnCondition =>
        state.IsLeaving || state.IsStopping ? MemberCondition.Stopping
        : slow.WasSlow || state.NoWrites is not null || overdueLoan.Alarm is not null ? MemberCondition.DeclinesLead
        : MemberCondition.Serves;

    private bool HasRequests =>
        writes.Count > 0 || writes.Proposed.Count > 0 || reads.Count > 0 || !rehearser.IsIdle || proposer.HasInherited;

    /// <inheritdoc cref="IShard.IsFullFor"/>
    public bool IsFullFor(long writeBytes) => limits.AreFullFor(writeBytes);

    /// <summary>Handles the requests that the caller makes until it disposes of the result in one step, if no step is running. Await none of them before.</summary>
    /// <param name="onlyWrites">True if all of them are writes. While a sync runs they only wait for its end, so they need no step.</param>
    public Together Gather(bool onlyWrites = false) => new(!(onlyWrites && holdsWrites) && guard.Hold() ? guard : null);

    /// <summary>Proposes a command and waits until it is committed and applied here.</summary>
    /// <param name="command">Encoded by <see cref="Command"/>. Do not change it after this call: the replica stamps the time into it and keeps it as a log entry.</param>
    /// <returns>The result or a refusal. It completes on a thread that has other work: do not block after awaiting it.</returns>
    public ValueTask<WriteAnswer> WriteAsync(byte[] command) => WriteUnlessAbandonedAsync(command, ticket: default, CancellationToken.None);

    /// <summary>Writes as <see cref="WriteAsync(byte[])"/> does, unless the caller gives up before the command is proposed.</summary>
    /// <param name="command">The command. Do not change it after this call.</param>
    /// <param name="ticket">The ticket of a forwarded write; the default for any other.</param>
    /// <param name="abandoned">Cancelled when the caller gives up. The command then cannot overwrite what its client writes next.</param>
    public ValueTask<WriteAnswer> WriteUnlessAbandonedAsync(byte[] command, TermTicket ticket, CancellationToken abandoned) =>
        Write(command, pipeline: null, ticket, abandoned);

    /// <summary>
    /// Writes as <see cref="WriteAsync(byte[])"/> does. If leadership is lost meanwhile, waits for the outcome in the log.
    /// </summary>
    /// <param name="command">The command. Do not change it after this call.</param>
    /// <param name="pipeline">Writes with the same object keep their order. Others may pass a document that waits for an index.</param>
    public ValueTask<WriteAnswer> WriteThroughFailoverAsync(byte[] command, object pipeline) => Write(command, pipeline, default, default);

    /// <summary>Runs commands on the store, and waits until their results are committed or confirmed.</summary>
    /// <param name="request">The commands. Leave it alone until the task has completed.</param>
    /// <returns>A task that completes on a thread that must not block.</returns>
    public ValueTask RunAsync(StoreRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        RequestOperation operation = request.Operation;

        // The caller's budget has the commands. The queue's limit is for their effects, and a long request has none before its turn.
        long maxBytes = request.IsLong ? 0 : Math.Min(parts.Options.MaxEffectsBytes, parts.Options.MaxQueuedBytes / 2);
        ValueTask answer = operation.Begin(maxBytes);
        (bool isWrite, int count, ReadLevel level) = (operation.IsWrite, operation.Count, operation.Level);
        if (!Enqueue(operation)) return answer;
        if (isWrite) SignalWrites(count);
        else SignalRead(level);
        return answer;
    }

    /// <inheritdoc cref="Receipts.Expect"/>
    public ReceiptWait ExpectReceipt(ulong term, int parts = 1) => receipts.Expect(term, parts);

    /// <inheritdoc cref="Receipts.Find"/>
    public Receipt FindReceipt(in ForeignRequest request, out Task? later) => receipts.Find(request, out later);

    /// <summary>Refuses a forwarded request for the rest of its term, because its sender has lost the connection (P11).</summary>
    /// <returns>
    /// The last index at which the request may be in the log; 0 unless this replica leads in that term.
    /// The task is one of <see cref="InspectAsync"/>, so a long request has its entries by then, or is queued again.
    /// </returns>
    public Task<ulong> CloseRequestAsync(TermTicket ticket) =>
        InspectAsync(_ => state.IsLeader && core.Term == ticket.Term && state.Closed.TryClose(ticket.Id, ticket.Term) ? core.LastIndex : 0);

    /// <summary>Writes as <see cref="WriteAsync(byte[])"/> does, once the command's condition holds. Writes that wait for the same key go in order of
    /// arrival.</summary>
    /// <param name="permit">The permit for the write. It is checked again right before the write is proposed (P13).</param>
    /// <param name="command">A conditional command. Do not change it after this call.</param>
    /// <param name="wait">The longest wait. At its end the condition is checked once more, and the result is the answer.</param>
    /// <param name="ticket">The ticket of a forwarded write; the default for any other.</param>
    /// <param name="gone">Cancelled when the client has gone. The request then gives up its place. A write that was already proposed
    /// continues.</param>
    public async ValueTask<WriteAnswer> WriteAsync(Permit permit, byte[] command, TimeSpan wait, TermTicket ticket, CancellationToken gone)
    {
        WriteOperation operation = WriteOperation.Rent(command, Command.NeedsSpace(command));
        var request = new WaitingWrite(operation, permit, command, wait);
        (operation.Waiting, operation.Ticket) = (request, ticket);
        ValueTask<WriteAnswer> answer = operation.AsValueTask();
        CancellationTokenRegistration losing = GiveUpWhen(request, gone);
        if (Enqueue(operation) && !holdsWrites) guard.Signal();
        WriteAnswer given = await answer.ConfigureAwait(false);
        losing.Unregister(); // not disposed: that would wait for a running callback, whose thread may run the step
        return given;
    }

    /// <summary>Reads a key.</summary>
    /// <param name="key">1 to <see cref="StoreLimits.MaxLongKeyBytes"/> bytes. Do not change them until the answer is there.</param>
    /// <param name="level">The promise of the read.</param>
    /// <returns>The answer; dispose it when the value has been sent. It completes on a thread that must not block.</returns>
    public ValueTask<ReadAnswer> ReadAsync(ReadOnlyMemory<byte> key, ReadLevel level)
    {
        ReadOperation operation = ReadOperation.Rent(key, level);
        ValueTask<ReadAnswer> answer = operation.AsValueTask();
        if (Enqueue(operation)) SignalRead(level);
        return answer;
    }

    /// <summary>Reads several keys on one state.</summary>
    /// <param name="reads">The keys. Leave them alone until the task has completed; then each has its answer.</param>
    /// <param name="level">The promise of the reads.</param>
    /// <returns>A task that completes on a thread that must not block.</returns>
    public ValueTask ReadAsync(KeyReads reads, ReadLevel level)
    {
        ArgumentNullException.ThrowIfNull(reads);
        ValueTask answer = reads.Operation.Begin(level);
        if (Enqueue(reads.Operation)) SignalRead(level);
        return answer;
    }

    /// <summary>Reads as <see cref="ReadAsync(ReadOnlyMemory{byte}, ReadLevel)"/> does, once the terms are met.</summary>
    /// <param name="key">1 to <see cref="StoreLimits.MaxLongKeyBytes"/> bytes. Do not change them until the answer is there.</param>
    /// <param name="terms">The condition or revision that the read waits for.</param>
    /// <param name="gone">Cancelled when the client has gone.</param>
    public async ValueTask<ReadAnswer> ReadAsync(ReadOnlyMemory<byte> key, ReadTerms terms, CancellationToken gone)
    {
        ArgumentNullException.ThrowIfNull(terms);
        ReadOperation operation = ReadOperation.Rent(key, terms.Level, terms.MaxPackedBytes);
        var request = new WaitingRead(operation, key, terms);
        operation.Waiting = request;
        ValueTask<ReadAnswer> answer = operation.AsValueTask();
        CancellationTokenRegistration losing = GiveUpWhen(request, gone);
        if (Enqueue(operation)) guard.Signal();
        ReadAnswer given = await answer.ConfigureAwait(false);
        losing.Unregister();
        return given;
    }

    /// <summary>
    /// Returns a slot's phase in the state that is applied here. Any thread may call this. The answer may be out of date, so use it only to decide
    /// where to send a request. The request itself is checked against the state at its own index.
    /// </summary>
    /// <param name="slot">0 to 16,383.</param>
    public SlotPhase SlotPhaseOf(int slot) => store.PhaseOf(slot);

    /// <summary>Counts the followers that have an entry at present. <see cref="Status"/> may be 200 ms old.</summary>
    /// <param name="index">A committed entry; 0 for the latest one.</param>
    /// <returns>Null unless this replica leads and knows the commit index. The task is one of <see cref="InspectAsync"/>.</returns>
    public Task<EntryCopies?> CountCopiesAsync(ulong index) => InspectAsync(_ => status.CountCopies(index));

    /// <summary>Runs code in the step that looks at the applied state.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="look">Runs in the step, for half a millisecond at most. It must keep no reference to the store.</param>
    /// <returns>The result of that code. The task completes after the step. It is cancelled while a snapshot is loading and after the replica has ended.</returns>
    public Task<T> InspectAsync<T>(Func<KeyValueStore, T> look)
    {
        var answer = new TaskCompletionSource<T>();
        inspections.Enqueue(mayLook =>
        {
            if (mayLook)
            {
                T seen = look(store);
                answers.AfterStep(() => answer.TrySetResult(seen));
            }
            else
            {
                answers.AfterStep(() => answer.TrySetCanceled());
            }
        });
        guard.Signal();
        return answer.Task;
    }

    /// <summary>
    /// The present store time that this replica knows, in milliseconds. Only code that <see cref="InspectAsync"/> runs may ask for it.
    /// </summary>
    internal ulong StoreTimeMilliseconds => state.StoreTime;

    /// <summary>Runs code on a state that holds every write that was acknowledged before this call, as a linearizable read does (P6). Only a leader
    /// that a quorum confirms answers.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="look">Runs in the step, for a few milliseconds at most. It must keep no reference to the store.</param>
    /// <param name="continuesInline">True if code that awaits the answer may continue on the thread that ran the step. Then it must not block.</param>
    /// <returns>The result of that code, or the refusal that a read would get.</returns>
    public Task<Inspected<T>> InspectLatestAsync<T>(Func<KeyValueStore, T> look, bool continuesInline = false) =>
        Inspect(new InspectOperation<T>((store, _) => look(store), continuesInline));

    /// <summary>Runs code on the latest state in the same way. The code also gets the present, to compute times to live.</summary>
    public Task<Inspected<T>> InspectLatestAsync<T>(
        Func<KeyValueStore, Moment, T> look, bool continuesInline = false, ReadLevel level = ReadLevel.Linearizable) =>
        Inspect(new InspectOperation<T>((store, now) => look(store, now()), continuesInline) { Level = level });

    private Task<Inspected<T>> Inspect<T>(InspectOperation<T> operation)
    {
        if (Enqueue(operation)) guard.Signal();
        return operation.Answer;
    }

    /// <summary>Returns a reader of this replica's past. Any thread that may block can use it.</summary>
    /// <param name="moment">The moment.</param>
    /// <param name="appliedIndex">An index that this replica has applied. Later entries are not read.</param>
    public PastReader OpenPast(PastMoment moment, ulong appliedIndex) => new(parts.Log, parts.Snapshots, moment, appliedIndex);

    /// <summary>Handles a request to join, or a member's changed address.</summary>
    public Task<JoinAnswer> JoinAsync(JoinRequest request) => Signal(requests.Join(request));

    /// <summary>
    /// Removes a member for good, because an operator wants it. The member does not come back by itself, even if there is another leader by then.
    /// </summary>
    /// <param name="node">The member. If it is this node, it leads until the change is committed, and then ends (thesis §4.2.2).</param>
    /// <param name="successor">The learner that gets its vote in the same change; none lets the shard choose.</param>
    /// <returns>The answer. It comes when the change is committed, or after five seconds if that is not known.</returns>
    public Task<MemberAnswer> RemoveMemberAsync(NodeId node, NodeId successor = default) => Signal(requests.Remove(node, successor));

    /// <summary>States the number of voters that the shard keeps, because an operator wants it.</summary>
    /// <param name="voters">A size that <see cref="ShardSize.IsValid"/> accepts.</param>
    /// <returns>The answer. It comes when the change is committed, or after five seconds if that is not known.</returns>
    public Task<MemberAnswer> StateSizeAsync(int voters) => Signal(requests.StateSize(voters));

    /// <summary>Hands leadership over while this node keeps running. Proposed writes commit first, and new ones wait.</summary>
    /// <param name="to">The voter that is to lead, or none for the one that has most of the log.</param>
    /// <returns>The answer. It comes when this node knows another leader, or when leadership stays here after all.</returns>
    public Task<MemberAnswer> TransferLeadershipAsync(NodeId to = default) => Signal(requests.Transfer(to));

    /// <summary>Holds the replacement of silent members, because an operator wants it.</summary>
    /// <param name="time">For how long from now on, at most seven days. Zero ends the maintenance.</param>
    /// <returns>The answer. It comes when the change is committed, or after five seconds if that is not known.</returns>
    public Task<MemberAnswer> HoldRepairsAsync(TimeSpan time) => Signal(requests.HoldRepairs(time));

    /// <summary>Lets the shard use all commands that this version knows, because an operator wants it. Earlier versions cannot run its members afterwards.</summary>
    /// <returns>The answer. It comes when the change is applied, or after five seconds if that is not known.</returns>
    public Task<LevelAnswer> UpgradeAsync() => Signal(requests.Upgrade());

    /// <summary>Hands leadership to another voter, and to the next one if it comes back, until the replica stops. Requests are still answered.</summary>
    /// <param name="withinTicks">How many ticks the returned task waits at most.</param>
    /// <returns>A task that completes when this node knows another leader, so that requests can be sent there, or when no other node can lead.</returns>
    public Task HandOverAsync(int withinTicks)
    {
        var handedOver = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(() => transfer.HandOver(handedOver, withinTicks));
        return handedOver.Task;
    }

    /// <summary>Waits after <see cref="HandOverAsync"/> has begun, until a successor has this node's vote or none can take it.</summary>
    /// <returns>A task that completes within <see cref="LongestVoteHandOver"/>.</returns>
    public Task AwaitReleaseAsync()
    {
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(() => members.Vote.AwaitRelease(released, state.NowTick + ReplicaOptions.InTicks(LongestVoteHandOver)));
        return released.Task;
    }

    /// <summary>Refuses new requests, lets those under way commit, and hands leadership over.</summary>
    /// <param name="withinTicks">The longest time for that, in ticks. Requests that are left after it are answered "unknown" or "not applied",
    /// whichever is true.</param>
    public Task StopAsync(int withinTicks)
    {
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(() =>
        {
            state.IsStopping = true;
            waits.RefuseAll(Refusals.ShuttingDown);
            ItemWaits.EndAll();
            while (!state.IsLeader && writes.TryTake(out WriteOperation? write)) answers.Refuse(write, Refusals.ShuttingDown);
            transfer.HandOverWhenIdle(stopped, state.NowTick + withinTicks, () => !HasRequests);
        });
        return stopped.Task;
    }

    /// <summary>Ends the replica and answers all requests that are left.</summary>
    /// <returns>True if no step can touch the store any more. False if a step was still running at the end of the wait.</returns>
    public bool Close(TimeSpan wait)
    {
        state.NoteEnd();
        guard.Signal();
        return closed.Task.Wait(wait);
    }

    /// <summary>Refuses all key requests for ten seconds if this replica is the only voter, as in a shard that was just founded.</summary>
    /// <param name="why">The text of the refusals.</param>
    public void StandBackIfAlone(string why) => Post(() =>
    {
        if (core.Configuration is not { IsJoint: false, Voters: [var only] } || only != parts.Identity.Node) return;
        members.Own.StandBack(why, state.NowTick);
        Status = status.Describe(); // backups and counts of keys go by it
    });

    /// <summary>Refuses all writes from now on, because another shard continues instead of this one. Reads continue.</summary>
    /// <param name="why">The reason, and what an operator can do. Clients get this text, and <see cref="ReplicaStatus.Alarms"/> has it.</param>
    public void StopWrites(string why) => Post(() => TakeNoWrites(new Alarm(AlarmCode.ShardSuperseded, why)));

    /// <summary>Records that one tick (10 ms) has passed.</summary>
    public void Tick()
    {
        Interlocked.Increment(ref ticks);
        guard.Signal();
    }

    /// <summary>Records that ticks have passed. The calling thread must be back before the next tick, so other threads give the answers.</summary>
    internal void TickBriefly(int passed)
    {
        Interlocked.Add(ref ticks, passed);
        guard.Signal(giveAnswersElsewhere);
    }

    /// <summary>Ends the waits that are shorter than a tick. Called between two ticks. Other threads give the answers.</summary>
    internal void Look()
    {
        if ((reads.Gathering.IsOver || lease.DelaysCommit) && !state.HasEnded) guard.Signal(giveAnswersElsewhere);
    }

    /// <summary>Records that a write to the log is durable. Called by <see cref="Pacer"/>.</summary>
    public void LogCompleted(Durable durable)
    {
        durables.Enqueue(durable);
        guard.Signal();
    }

    /// <summary>Proposes the writes that have gathered. Called by <see cref="Pacer"/>.</summary>
    internal void ProposeNow() => guard.Signal();

    /// <summary>Ends the node because a write or sync failed: nothing more is acknowledged (P3). Any thread may call it.</summary>
    public void LogFailed(Exception failure) => Post(() => Fail(failure));

    /// <inheritdoc/>
    public void MessageArrived(PeerMessage message, NodeId from, ulong order)
    {
        // Bounded (P10). Raft repairs what is dropped here.
        if (arrivals.Count >= MaxArrivals) return;
        arrivals.Enqueue((message, from, order));
        guard.Signal();
    }

    /// <inheritdoc/>
    public void LoneBulkMessageArrived(PeerMessage message, NodeId from, ulong order)
    {
        // The sync begins after this thread has left the step. So other threads answer heartbeats even if the disk hangs.
        // It would also begin after the step's slices, which the log's own thread need not wait for.
        bool maySync = message is CoreMessage { Message.Entries.IsEmpty: false } && state.NowTick >= Volatile.Read(ref quickFromTick);
        LogWriterThread? borrowed = maySync ? parts.Pacer.TryBorrowQuickLog() : null;
        MessageArrived(message, from, order);
        borrowed?.SyncAndReturn();
    }

    /// <inheritdoc/>
    public void PeerConnected(NodeId peer) => Post(() =>
    {
        status.Connected(peer);
        core.PeerConnected(peer);
    });

    /// <inheritdoc/>
    public void PeerDisconnected(NodeId peer) => Post(() =>
    {
        status.Disconnected(peer);
        core.PeerDisconnected(peer);
        reads.ForgetRoundTimes();
    });

    /// <inheritdoc/>
    public string? Judge(PeerIdentity dialler, NodeId expectedReceiver)
    {
        PeerIdentity identity = parts.Identity;
        if (expectedReceiver != identity.Node)
        {
            if (dialler.Cluster == identity.Cluster && dialler.Shard == identity.Shard) Post(() => members.Peers.MeetMistaken(dialler));
            return $"node {expectedReceiver} is not at {identity.RaftAddress}. Node {identity.Node} of shard {identity.Shard} answers there";
        }

        if (dialler.Cluster != identity.Cluster)
            return $"node {dialler.Node} belongs to cluster {dialler.Cluster}, but this node belongs to cluster {identity.Cluster}";
        if (dialler.Shard != identity.Shard)
            return $"node {dialler.Node} belongs to shard {dialler.Shard}, but this node belongs to shard {identity.Shard}";
        if (dialler.FeatureLevel < store.FeatureLevel) return KnownPeers.TooOld(dialler);
        if (!members.Peers.TakesMoves && Status.Members.FirstOrDefault(member => member.Node == dialler.Node) is { RaftAddress.Length: > 0 } known && known.RaftAddress != dialler.RaftAddress)
            return KnownPeers.NotMovedYet(dialler, known.RaftAddress);
        Post(() => members.Peers.Meet(dialler));
        return null;
    }

    /// <summary>Runs work that waits for the disk on another thread. Its caller continues there.</summary>
    internal Task WaitForDiskAsync(Action work)
    {
        var done = new TaskCompletionSource();
        parts.HandOver(() =>
        {
            try
            {
                work();
                done.SetResult();
            }
            catch (IOException failure)
            {
                done.SetException(failure);
            }
        });
        return done.Task;
    }

    /// <summary>Runs an action in the step.</summary>
    internal void Post(Action action)
    {
        events.Enqueue(action);
        guard.Signal();
    }

    private static ChangeHistory CreateHistory(ReplicaParts parts)
    {
        (ReplicaOptions options, PeerIdentity identity) = (parts.Options, parts.Identity);
        long bytes = Math.Min(options.HistoryBytes, options.MaxStoreBytes / ChangeHistory.ShareOfMemory);
        HistoryFile? file = parts.CreateHistoryFile is { } create ? new HistoryFile(create, parts.Background, bytes, e => parts.Logger.HistoryFileFailed(e.Message)) : null;
        return new ChangeHistory(parts.Store, identity.Node, identity.Nonce, bytes, options.MaxStoreBytes, file)
        {
            BusyBytes = options.BusyHistoryBytes,
        };
    }

    private ValueTask<WriteAnswer> Write(byte[] command, object? pipeline, TermTicket ticket, CancellationToken abandoned)
    {
        WriteOperation operation = WriteOperation.Rent(command, Command.NeedsSpace(command));
        (operation.Abandoned, operation.Pipeline, operation.Ticket) = (abandoned, pipeline, ticket);
        ValueTask<WriteAnswer> answer = operation.AsValueTask();
        if (Enqueue(operation)) SignalWrites(1);
        return answer;
    }

    /// <summary>Starts a step for writes that were queued, unless a later step takes them anyway.</summary>
    private void SignalWrites(int count)
    {
        parts.Pacer.Arrived(count);
        if (!holdsWrites && !parts.Pacer.TryLeaveToCaller()) guard.Signal();
    }

    /// <summary>Starts a step for a read that was queued, unless it must wait for the next round anyway.</summary>
    private void SignalRead(ReadLevel level)
    {
        bool mayNeedNoRound = level is ReadLevel.Stale or ReadLevel.Leased
            || (level == ReadLevel.LeasedAtAnyMember && followerReads.Lease.MayBeHeld);
        if (holdsReads && !mayNeedNoRound && !reads.AreGathered(default)) return;
        if (level == ReadLevel.Stale || !reads.Gathering.IsTimed) guard.Signal();
        else SignalAfterPoll(); // the caller's other reads share the round
    }

    /// <summary>Runs an action in the step. A socket loop starts one step for all such actions of a poll.</summary>
    private void PostAfterPoll(Action action)
    {
        events.Enqueue(action);
        SignalAfterPoll();
    }

    private void SignalAfterPoll()
    {
        if (CallerThread.Current is not { } caller) guard.Signal();
        else if (!Interlocked.Exchange(ref isSignalDeferred, true)) caller.Defer(SignalDeferred);
    }

    private void SignalDeferred()
    {
        Interlocked.Exchange(ref isSignalDeferred, false);
        guard.Signal();
    }

    private Task<T> Signal<T>(Task<T> answer)
    {
        guard.Signal();
        return answer;
    }

    private bool Enqueue(Operation operation)
    {
        operation.DeadlineTick = state.NowTick + (operation is RequestOperation { Request.IsLong: true }
            ? state.LongRequestTicks
            : ReplicaOptions.InTicks(parts.Options.RequestTimeout));
        operation.Caller = CallerThread.Current;
        parts.Pacer.Writer.Count(operation.Count, operation.IsWrite ? operation.Caller : null);
        bool fits = limits.TryEnter(operation);
        if (fits && !state.HasEnded)
        {
            if (operation is WriteOperation) Stages.WillQueue();
            incoming.Push(operation);
            return true;
        }

        if (fits) limits.Leave(operation);
        operation.Refuse(state.HasEnded ? Refusals.ShuttingDown : Refusal.QueueIsFull);
        operation.Complete();
        return false;
    }

    private CancellationTokenRegistration GiveUpWhen(WaitingRequest request, CancellationToken gone) => gone.UnsafeRegister(
        static state =>
        {
            (Replica replica, WaitingRequest lost) = ((Replica, WaitingRequest))state!;
            lost.IsLost = true;
            replica.Post(() => replica.waits.GiveUp(lost));
        },
        (this, request));

    private void GiveAnswers() => answers.GiveAll();

    /// <summary>Passes everything that is queued through the core once, and does what follows from it. Called by one owner at a time.</summary>
    /// <returns>True if there is more to do at once.</returns>
    private bool Step()
    {
        (bool more, bool isLent, bool areReadsLeft) = (false, loan.IsOut, false);
        try
        {
            if (isLent)
            {
                if (!state.HasEnded) KeepCoreAlive();
            }
            else if (state.HasEnded)
            {
                RefuseEverything();
                closed.TrySetResult();
            }
            else
            {
                EndLoan();
                TakeTicks();
                TakeMessages(isLent: false);
                TakeDurableWrites();
                LeadClock();
                clockNotes.SaveIfDue();
                while (events.TryDequeue(out Action? next)) next();
                requests.TakeAll();
                transfer.Continue();
                CheckFollowerReads();
                TakeRequests();
                rehearser.ReleaseTries(ItemWaits);
                NextProposal proposal = Propose();
                DrainCore();
                PerformOutputs();
                ulong applied = state.AppliedIndex;
                more = Apply() || proposal == NextProposal.AtOnce || (proposal == NextProposal.AfterApply && state.AppliedIndex != applied);
                more |= indexes.Work(reads.HasCaughtUp());
                more |= waits.SeeChanges() && (writes.Count > 0 || reads.Count > 0);
                areReadsLeft = !expiry.HoldsReads && reads.ServeConfirmed(inSlices: state.AppliedIndex == applied && writes.Count == 0);
                ItemWaits.SeeChanges(); // after the reads, because the answer to a try ends its turn
                more |= rehearser.ReleaseTries(ItemWaits); // if a turn has ended, they go before requests of the next step
                if (more || areReadsLeft || !inspections.IsEmpty) Volatile.Write(ref quickFromTick, state.NowTick + 2);
                while (inspections.TryDequeue(out Action<bool>? look)) look(!state.IsLoading);
                Observe();
                cold.Look();
                isLent = !state.HasEnded
                    && (applier.TryLend() || (proposal == NextProposal.LongRequest && rehearser.TryLend()) || indexes.TryLend());
                NoteStop(isLent || applier.AwaitsGroup || rehearser.IsLongPending);
            }
        }
        catch (Exception failure) // after any fault the node ends, because it could give wrong answers
        {
            Fail(failure);
        }

        more |= Publish();
        bool answersFirst = areReadsLeft || (more && answers.Count >= Answers.Many);
        if (answersFirst && guard.TrySuspend()) answers.AfterStep(guard.Resume);
        answers.HandOver();
        return more && !answersFirst && !isLent; // the end of the loan starts the next step
    }

    /// <summary>The step while another thread has the store. Requests, events and committed entries wait.</summary>
    private void KeepCoreAlive()
    {
        long before = state.NowTick;
        PassTicks();
        TakeMessages(isLent: true);
        TakeDurableWrites();
        CheckFollowerReads();
        overdueLoan.Tick(state.Since(before));
        if (state.HasEnded) return;
        NoteStop(isStopped: true);
        sender.Pause(state.Since(before));
        DrainCore();
        PerformOutputs();
        if (state.NowTick / StatusEveryTicks == before / StatusEveryTicks) return;
        stoppedRequests.RefuseLate(isLent: true);
        (ulong Term, NodeId Leader) told = (Status.Term, Status.Leader);
        Status = status.Describe();
        if (told != (Status.Term, Status.Leader)) parts.Changed();
    }

    private void EndLoan()
    {
        loan.ThrowIfFailed();
        if (!state.IsBusyWithLargeCommand) return;
        PassTicks();
        stoppedRequests.EndLoan();
        applier.EndLoan();
        if (rehearser.HasLent) rehearser.EndLoan(mayPropose: !transfer.HoldsProposals);
    }

    /// <summary>Starts the store's clock if this node has just won. That is before it stamps, reads or tells any time.</summary>
    private void LeadClock()
    {
        if (!state.IsLeader || state.Clock.Leads(core.Term)) return;
        bool countsDowntime = state.Settings.Values.CountsDowntime;
        state.Clock.Lead(core.Term, countsDowntime ? downtime.Estimate(core.Term, state.Clock.Report, core.InheritedTerm) : 0);
    }

    /// <summary>Records whether a large command stops this replica. See DESIGN.md, "Long requests".</summary>
    private void NoteStop(bool isStopped)
    {
        state.IsBusyWithLargeCommand = isStopped;
        if (state.IsLeader)
        {
            LeadClock();
            bool standsStill = isStopped || !state.IsTermApplied; // a new leader may first have to send or apply a whole group
            state.Clock.NoteStop(standsStill && !state.Settings.Values.CountsDowntime);
        }
        else if (isStopped || (core.TryGetCached(core.LastIndex, out Entry last) && EntryGroups.LastIndexOf(last) != last.Index))
        {
            core.Applied(core.DurableIndex); // the leader does not wait for apply here, so entries wait on the disk (P10)
        }
    }

    /// <summary>
    /// Publishes the values that other threads read when they queue work, and checks the queue once more. A caller that queues after that look sees
    /// the new values, and signals by itself.
    /// </summary>
    /// <returns>True if requests are queued that nobody signals.</returns>
    private bool Publish()
    {
        bool isBusy = state.HasEnded || state.IsStopping || state.IsLoading || taker.IsBusy || core.IsWriting || state.IsAnythingDue
            || HasRequests || parked.Count > 0 || loan.IsOut;
        bool isSooner = quiet.Publish(isBusy, doRequestsWait: waits.Count > 0 || ItemWaits.HasTurns);
        bool heldReads = holdsReads;
        holdsWrites = !state.HasEnded && state.IsLeader && (core.IsWriting || parts.Pacer.IsPacing);
        holdsReads = !state.HasEnded && reads.AreHeld;
        Interlocked.MemoryBarrier();
        if (isSooner) Hurry();
        return (!holdsWrites || (heldReads && !holdsReads) || reads.AreGathered(answers.Load)) && !incoming.IsEmpty;
    }

    private void PassTicks()
    {
        // The ticker sleeps while nothing is due. Count the ticks that have passed before looking at what has arrived.
        for (int left = Interlocked.Exchange(ref ticks, 0) + (TakePassedTicks?.Invoke() ?? 0); left > 0; left--)
        {
            state.Tick();
            if (!members.Own.IsMute) core.Tick();
            if (left == 1) parts.Pacer.Tick();
        }
    }

    private void TakeTicks()
    {
        PassTicks();
        (long before, long now) = (observedTick, state.NowTick);
        if (now == before) return;
        int passed = (int)(now - before);
        observedTick = now;
        if (state.IsBusyWithLargeCommand) stoppedRequests.RefuseLate(isLent: false);
        proposer.Expire();
        rehearser.Expire();
        reads.Expire();
        while (parked.TakeExpired(now) is { } operation) answers.Refuse(operation, Refusals.NoLeader);
        waits.Expire();
        writes.AdaptBound();
        taker.Tick(passed);
        if (members.Tick(now) is { } better) transfer.Offer(better);
        state.RunDue();
        sender.Tick(now, core.Term, state.IsLeader);
        slow.Tick();
        if (core.HasCommittedInTerm) reads.Freshness.Hear(core.CommitIndex);
        reads.Freshness.Tick(now);
        if (now / StatusEveryTicks == before / StatusEveryTicks) return;
        files.Tick(now);
        past.Check();
        if (!state.IsLoading) state.Evictor?.Report();
        if (!state.IsLoading) links.Report();
        snapshots.Look(isNeededNow: supply.NeedSnapshotNow());
        bool isDiskDue = now / DiskEveryTicks != before / DiskEveryTicks;
        if (isDiskDue) LookAtTheDisk();
        else if (space.OwnMaxGroupBytes == 0) space.Look(); // the first report decides whether this node is fit to vote
        if (isDiskDue && !state.IsLoading) History.StoreUnlessBusy();
        outgoing.Report = new MemberReport(
            state.AppliedIndex, comparison.Latest.Index, comparison.Latest.Checksum, space.ReportedLimitBytes, space.IsOwnLow)
        {
            MaxGroupBytes = space.OwnMaxGroupBytes,
            IsBacklogDiskShort = space.IsOwnBacklogDiskShort && Status.FeatureLevel >= FeatureLevels.Ninth,
        };
        Status = status.Describe();
    }

    private void LookAtTheDisk()
    {
        if (!members.Own.IsMute) missing.Look(); // a silent member may have begun without files, and is replaced anyway
        space.Look();
        if (space.IsOwnLow) installer.GiveUpDead();
    }

    private void TakeMessages(bool isLent)
    {
        while (arrivals.TryDequeue(out (PeerMessage Message, NodeId From, ulong Order) arrival))
        {
            Counters.MessagesReceived++;
            switch (arrival.Message)
            {
                case CoreMessage message: Take(message, arrival.From, arrival.Order); break;
                case SnapshotChunk chunk when !members.Own.IsMute && !isLent: installer.Take(chunk); break; // it is sent again
                case SnapshotChunkAnswer answer: sender.Take(answer, state.NowTick); break;
                case KeysRead read when state.IsLeader && !isLent: state.Evictor?.Take(read); break;
                case SlotsLinked linked when state.IsLeader && !isLent && !state.IsLoading: links.Take(linked); break;
                case LostDataNotice notice: Take(notice); break;
                case SpeedTestMessage test when members.Own.NotServing is null: slow.Take(test, arrival.From); break;
            }
        }
    }

    private void Take(CoreMessage arrived, NodeId from, ulong order)
    {
        Message message = arrived.Message;
        if (message.To != parts.Identity.Node || message.From != from) return;
        if (members.Own.IsMute || !members.Lost.MayBeHeard(message, order, state.NowTick)) return;
        if (message.Kind is MessageKind.Append or MessageKind.Heartbeat) state.Clock.Hear(message.Term, arrived.StoreTimeMilliseconds);
        if (message.Kind == MessageKind.Heartbeat)
        {
            stall.Hear(message.Term, arrived.Condition);
            status.Hear(message.Term, arrived.Space);
            members.Silences.Hear(message.Term, arrived.Attendance);
            if (message.Term >= core.Term) members.Vote.Hear(arrived.CanReleaseVoter);
        }

        bool isVote = message is { Kind: MessageKind.VoteAnswer, IsRejected: false };
        if (isVote && message.Term == core.Term) downtime.Hear(message.Term, from, arrived.Clock);

        bool isAnswer = message.Kind is MessageKind.AppendAnswer or MessageKind.HeartbeatAnswer;
        if (isAnswer && state.IsLeader && message.Term == core.Term)
        {
            space.Take(from, arrived.Report);
            comparison.Take(from, arrived.Report);
            if (message.Kind == MessageKind.HeartbeatAnswer) members.Watch.Hear(from, arrived.MemberCondition);
        }

        ulong answered = core.ReadIndex.Round;
        core.Step(message);
        if (core.ReadIndex.Round != answered) reads.ConfirmAtFollower(arrived);
        if (core.Conflict is { } conflict && members.Own.StandApart(conflict.Leader, conflict.Index)) state.WriteInBackground(() => parts.RememberConflict(conflict.Leader, conflict.Index));
        if (arrived.ShardCommitIndex != 0 && core.Leader == from && message.Term == core.Term) reads.Freshness.Hear(arrived.ShardCommitIndex);
    }

    /// <summary>Handles a member's message about lost data, at this node or at that member (P7).</summary>
    private void Take(LostDataNotice notice)
    {
        if (notice.To != parts.Identity.Node || core.Conflict is not null) return;
        if (notice.IsAboutSender)
        {
            if (state.IsLeader) members.Lost.HearMute(notice.From, state.NowTick);
            return;
        }

        // Only members of the configuration that this node knows can say that it was removed or lost data. Any other sender may run from an old copy of its folder.
        bool isKnown = members.Own.IsMute || core.Configuration.Members.IsEmpty || core.Configuration.Find(notice.From) is not null;
        if (!isKnown)
        {
            members.Own.HearStranger(notice.From);
            return;
        }

        // A leader believes only that it was removed in a later term: then a majority has gone on without it.
        if (notice.Term < core.Term || (state.IsLeader && (notice.Term == core.Term || !notice.IsRemoved))) return;
        if (notice is { IsRemoved: true, IsByOperator: true })
        {
            EndRemoved();
            return;
        }

        if (!members.Own.IsMute) parts.RememberMute(notice.Term); // first: after a restart it must be silent as well
        members.Own.BecomeMute(notice.Term);
        outgoing.Clear(); // a vote that waits for the disk must not be sent any more
        if (notice.IsRemoved)
            End(new NodeEnd(NodeEndReason.Rejoin, $"{members.Own.Loss}. This node was replaced") { ApiAddresses = notice.ApiAddresses });
    }

    private void TakeDurableWrites()
    {
        while (durables.TryDequeue(out Durable durable)) core.Durable(durable.Write, durable.LastIndex, durable.LastTerm);
        snapshots.WritesCompleted();
        outgoing.Release(core.DurableWrite, core.Term);
    }

    /// <summary>Sends the reads of a follower to the leader, if they cannot be answered here soon.</summary>
    private void CheckFollowerReads()
    {
        bool canServe = followerReads.CanServe;
        if (canServe != Status.AnswersReadsAsFollower) Status = Status with { AnswersReadsAsFollower = canServe };
        while (!followerReads.CanServe && followerReads.TakeAny() is { } read) // a loan may end meanwhile, and the read come back
            if (state.IsLeader || !TryDispatch(read)) Park(read);
    }

    private void TakeRequests()
    {
        // The role may have changed in this step. Requests of earlier steps still come before those that arrive now: a caller may have sent several writes of one key.
        if (state.IsLeader && parked.Count > 0) DispatchParked();
        while (!state.IsLeader && writes.TryTake(out WriteOperation? write)) Park(write);
        while (!state.IsLeader && rehearser.TakeWaiting() is { } request) Park(request);
        while (!state.IsLeader && reads.Overdue.TakeAny() is { } read) Park(read);

        writes.NoteLength(oldest: 0); // waiting writes may have timed out, and others may have become ready
        Operation? next = incoming.TakeAll();
        long oldest = next is null ? 0 : Stages.TakeQueued();
        while (next is not null)
        {
            Operation operation = next;
            next = operation.Next;
            operation.Next = null;
            if (!TryDispatch(operation)) Park(operation);
        }

        writes.NoteLength(oldest);
    }

    /// <summary>Starts or refuses a request. Returns false if the request must wait for a leader.</summary>
    private bool TryDispatch(Operation operation)
    {
        if (state.IsStopping) answers.Refuse(operation, Refusals.ShuttingDown);
        else if (members.Own.NotServing is { } why) answers.Refuse(operation, why);
        else if (state.NoWrites is { } readOnly && operation.IsWrite) answers.Refuse(operation, readOnly);
        else if (operation is RoundOperation { Level: ReadLevel.Stale } stale) reads.ServeStale(stale);
        else if (state.IsLeader) StartAtLeader(operation);
        else if (operation is RoundOperation { IsForAnyMember: true } read && followerReads.CanServe) reads.StartAtFollower(read);
        else if (core.IsLeaderHeard && state.LeaderApi is not null) answers.Refuse(operation, Refusals.NotLeading(state));
        else return false;
        return true;
    }

    private void StartAtLeader(Operation operation)
    {
        if (operation is RequestOperation { IsWrite: true } commands) rehearser.Add(commands, ItemWaits);
        else if (operation is RoundOperation read) reads.Start(read);
        else if (operation.Waiting is WaitingWrite { IsLast: false } request) waits.Start(request);
        else writes.Add((WriteOperation)operation);
    }

    /// <summary>Serves a read that waited for a key or a revision.</summary>
    private void ServeAgain(ReadOperation read)
    {
        if (read.Level == ReadLevel.Stale) reads.ServeStale(read);
        else if (state.IsLeader) reads.Start(read);
        else answers.Refuse(read, Refusals.NotLeading(state));
    }

    private void Park(Operation operation) => parked.Add(operation, Math.Min(operation.DeadlineTick, state.NowTick + ReplicaOptions.InTicks(parts.Options.LeaderWait)));

    private void DispatchParked()
    {
        foreach ((Operation operation, long untilTick) in parked.TakeAll())
        {
            if (!TryDispatch(operation)) parked.Add(operation, untilTick);
        }
    }

    /// <summary>Proposes what waits.</summary>
    private NextProposal Propose()
    {
        if (!state.IsLeader || core.IsWriting || state.IsLoading || taker.IsFull || transfer.HoldsProposals) return NextProposal.AfterInput;
        if (missing.HoldsProposals) return NextProposal.AfterInput;
        if (rehearser.IsLongPending || indexes.IsFarBehind) return NextProposal.AfterApply;
        calendar.ProposeIfDue();
        if (snapshots.WantsFixedIndex) snapshots.LeadToFixedIndex();
        if (!expiry.TryBeginTerm()) return NextProposal.AfterApply;
        settings.ProposeIfDue();
        settings.Allow(indexes.ToAllow);
        links.ProposeIfDue();
        return turns.Propose();
    }

    private void DrainCore()
    {
        lease.EndDelayIfDue();
        if (reads.Drain(outputs) || lease.DelaysCommit) Hurry();
    }

    private void PerformOutputs()
    {
        if (outputs.WriteNumber != 0)
        {
            Counters.LogWrites++;
            if (outputs.Snapshot is { } mark) snapshots.MarkWritten(outputs.WriteNumber, mark.Index);
            parts.Submit(new LogWrite { Number = outputs.WriteNumber, HardState = outputs.HardState, Snapshot = outputs.Snapshot, Entries = outputs.Entries });
        }

        if (state.IsLeader) (outgoing.StoreTimeMilliseconds, outgoing.ShardCommitIndex) = (state.Clock.Now(), core.HasCommittedInTerm ? core.CommitIndex : 0);
        (outgoing.Condition, outgoing.Space, outgoing.Attendance) = (stall.Leader, status.OwnSpace, members.Silences.Attendance);
        (outgoing.CanReleaseVoter, outgoing.MemberCondition) = (members.CanReleaseVoter, OwnCondition);
        if (members.Own.IsMute) outputs.Messages.Clear();
        foreach (Message message in outputs.Messages) outgoing.Add(message, core.DurableWrite);
        foreach (Fetch fetch in outputs.Fetches) supply.Read(fetch);
        foreach (NodeId follower in outputs.SnapshotsWanted) supply.SendSnapshot(follower);
    }

    /// <summary>Applies what is committed, and continues a snapshot that is being taken.</summary>
    /// <returns>True if more is left to apply.</returns>
    private bool Apply()
    {
        bool isLeft = applier.Apply();
        if (rehearser.IsLogApplied) parts.Pacer.Applied();
        if (state.IsLoading) return false;
        state.Settings.NoteStored(store.Settings.Cluster);
        Evictor.Follow(state, space, rehearser);
        if (space.FollowLimit()) Status = Status with { MaxStoreBytes = space.MemoryBoundBytes };
        History.Signal(parts.HandOver);
        space.Wrote(taker.Pump(state.IsLeader, isUrgent: space.IsOwnLow, isOverLimit: taker.IsBusy && space.IsOverOwnLimit));
        if (space.IsLookDue) LookAtTheDisk();
        members.Joins.Applied(state.AppliedIndex);
        levels.Continue();
        return isLeft;
    }

    /// <summary>Reacts to the changes of this step.</summary>
    private void Observe()
    {
        if (core.ConfigurationIndex != observedConfiguration)
        {
            observedConfiguration = core.ConfigurationIndex;
            members.ConfigurationChanged();
            space.ConfigurationChanged();
            RememberMembers();
            Status = status.Describe(); // refusals name the leader from now on, and the node must find it here to forward them
        }

        // Moves and Redis commands go by the level in the status, also right after an upgrade.
        if (!state.IsLoading && store.FeatureLevel != Status.FeatureLevel) Status = status.Describe();
        if (store.SlotsVersion != observedSlots)
        {
            observedSlots = store.SlotsVersion;
            parts.Changed();
        }

        stall.Observe();
        ObserveLeadership();
        slow.Observe();
        EndIfRemoved();
    }

    private void ObserveLeadership()
    {
        (Role Role, ulong Term, NodeId Leader) now = (core.Role, core.Term, core.Leader);
        if (now == observed)
        {
            if (parked.Count > 0 && (state.IsLeader || core.IsLeaderHeard)) DispatchParked();
            return;
        }

        bool isOtherTerm = now.Term != observed.Term;
        if (observed.Role == Role.Leader && (!state.IsLeader || isOtherTerm)) LoseLeadership();
        if (state.IsLeader && (observed.Role != Role.Leader || isOtherTerm)) TakeLeadership();
        if (now.Leader != observed.Leader)
        {
            Counters.LeaderChanges++;
            reads.ForgetRoundTimes();
            if (!now.Leader.IsNone && !state.IsLeader) parts.Logger.FollowsLeader(now.Leader, now.Term);
        }

        observed = now;
        DispatchParked();
        Status = status.Describe();
        parts.Changed();
    }

    private void TakeLeadership()
    {
        supply.StartLeading();
        slow.StartLeading();
        waits.StartLeading();
        expiry.Restart();
        comparison.StartLeading();
        members.StartLeading();
        Counters.ElectionsWon++;
        parts.Logger.ElectedLeader(core.Term, core.VotesGranted, core.Configuration.Voters.Length, core.LastIndex);
    }

    private void LoseLeadership()
    {
        parts.Logger.LostLeadership(observed.Term, core.Term);
        proposer.LoseLeadership();
        reads.Gathering.Begin(mayNextWait: false);

        // These writes were never proposed, and reads have no effect. Both may wait for the next leader.
        waits.StopLeading(Park);
        ItemWaits.EndAll();
        while (writes.TryTake(out WriteOperation? write)) Park(write);
        while ((reads.Overdue.TakeAny() ?? reads.TakeUnconfirmed()) is { } read) Park(read);
        while (rehearser.TakeWaiting() is { } request) Park(request);
        sender.Stop();
        members.StopLeading(Refusals.NotLeading(state));
        levels.StopLeading(Refusals.NotLeading(state));
    }

    private void RememberMembers()
    {
        if (members.Own.IsMute || core.Configuration.Members.IsEmpty) return;
        var known = new KnownMembers(core.Term, core.Configuration);
        state.WriteInBackground(() => parts.RememberMembers(known));
    }

    private void TakeNoWrites(Alarm why)
    {
        if (state.NoWrites is not null) return;
        Refusal refusal = state.BecomeReadOnly(why);
        waits.RefuseWrites(refusal);
        while (writes.TryTake(out WriteOperation? write)) answers.Refuse(write, refusal);
        Status = status.Describe();
    }

    /// <summary>Ends the node if a committed configuration says that an operator removed it. A leader that removed itself finds this in its own log.</summary>
    private void EndIfRemoved()
    {
        (Configuration present, NodeId own) = (core.Configuration, parts.Identity.Node);
        if (present.Removed.IsEmpty || present.Find(own) is not null || core.ConfigurationIndex > core.CommitIndex) return;
        if (!present.IsJoint && present.Removed.Contains(own)) EndRemoved();
    }

    private void EndRemoved() => End(new NodeEnd(NodeEndReason.Removed, RemovedMember.Words(parts.Identity.Node, parts.Identity.Shard)));

    private void Fail(Exception failure)
    {
        if (state.HasEnded) return;
        parts.Logger.NodeFails(failure);
        End(failure switch
        {
            LogFailedException or FileFailedException => new NodeEnd(NodeEndReason.DiskFailed,
                $"{failure.Message} gache never retries a failed write or sync, so this node acknowledges no more writes. Check the disk, then start the node again."),
            LogDamagedException damage when state.HasOtherVoters => new NodeEnd(NodeEndReason.DiskFailed,
                $"{damage.File} cannot be read at offset {damage.Offset}. "
                + "Start the node again: it then copies the data from the other members"),
            ColdValueException lost => ColdWatch.EndOf(lost),
            LogDamagedException => new NodeEnd(NodeEndReason.Damaged, failure.Message),
            _ => new NodeEnd(NodeEndReason.Broken, $"{failure.GetType().Name}: {failure.Message}"),
        });
    }

    private void End(NodeEnd how)
    {
        if (state.HasEnded) return;
        state.NoteEnd();
        if (!loan.IsOut) RefuseEverything(); // otherwise the step after the loan does it, because apply may be calling the observers
        Status = status.Describe() with { MayServe = false, Alarms = [new Alarm(AlarmCode.Ended, how.Detail)] };
        parts.End(how);
    }

    /// <summary>Answers all requests after the end. The result of proposed writes is unknown. Everything else was not carried out.</summary>
    private void RefuseEverything()
    {
        proposer.LoseLeadership();
        while (writes.TryTake(out WriteOperation? write)) answers.Refuse(write, Refusals.ShuttingDown);
        rehearser.RefuseAll();
        stoppedRequests.EndLoan();
        receipts.End();
        reads.RefuseAll(Refusals.ShuttingDown);
        foreach ((Operation operation, _) in parked.TakeAll()) answers.Refuse(operation, Refusals.ShuttingDown);
        waits.RefuseAll(Refusals.ShuttingDown);
        ItemWaits.EndAll();
        for (Operation? next = incoming.TakeAll(); next is not null;)
        {
            Operation operation = next;
            next = operation.Next;
            answers.Refuse(operation, Refusals.ShuttingDown);
        }

        members.StopLeading(Refusals.ShuttingDown);
        levels.StopLeading(Refusals.ShuttingDown);
        requests.RefuseAll();
        while (inspections.TryDequeue(out Action<bool>? look)) look(false);
        events.Clear();
        arrivals.Clear();
        outgoing.Clear();
    }
}
