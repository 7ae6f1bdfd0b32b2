namespace Gache.Primitives;

/// <summary>
/// Faults that can be planted in the code to check that the simulation finds them. Each is a single condition in the place where the real work is done.
/// </summary>
public enum PlantedFault
{
    /// <summary>No fault is planted.</summary>
    None,

    /// <summary>A follower answers an append before it has synced the entries (breaks P2).</summary>
    AnswerBeforeSync,

    /// <summary>A member gives a vote but does not write it to its log (breaks P2).</summary>
    VoteNotPersisted,

    /// <summary>A leader commits an entry of an earlier term by counting replicas (breaks thesis §3.6.2).</summary>
    OldTermCommittedByCounting,

    /// <summary>A replica counts a late report that an entry is durable, although the entry was replaced meanwhile (breaks P1).</summary>
    LateDurableCounted,

    /// <summary>A leader changes the voters before it has committed an entry of its own term (breaks thesis §4.1, as corrected in 2015).</summary>
    VotersChangedBeforeOwnEntry,

    /// <summary>A leader sends unanswered entries again with each heartbeat, and so floods a slow link.</summary>
    UnansweredEntriesRepeated,

    /// <summary>A leader leads on, although another voter would be much faster.</summary>
    SlowLeaderStays,

    /// <summary>A slow leader hands over, although the other voters are as slow.</summary>
    EquallySlowHeirTaken,

    /// <summary>A read is confirmed by a heartbeat round that was sent before the read arrived (breaks P6).</summary>
    ReadConfirmedByEarlierRound,

    /// <summary>Recovery trusts a log tail that it has not synced itself (breaks P4).</summary>
    RecoveredTailTrusted,

    /// <summary>A member that cannot read its log continues and votes as if its log were empty (breaks P7).</summary>
    DamagedMemberVotes,

    /// <summary>A replica answers "not applied" because an entry was truncated from its own log (breaks P11).</summary>
    NotAppliedOnTruncation,

    /// <summary>The source of a move still serves a slot that it has handed over (breaks P9).</summary>
    HandedSlotServed,

    /// <summary>The target of a move owns a slot without comparing checksums, and the source does not send the last records.</summary>
    TakenWithoutChecksum,

    /// <summary>A late release of an earlier epoch deletes a slot that has come back.</summary>
    LateReleaseErases,

    /// <summary>The source keeps a slot at its old epoch, and not above the epoch that the target was offered.</summary>
    KeptWithoutNewEpoch,

    /// <summary>An old stream can end an import, although a later stream has replaced it.</summary>
    OlderStreamTakesOver,

    /// <summary>A condition with a revision holds for any key that exists.</summary>
    AnyRevisionMatches,

    /// <summary>An addition ignores its bounds.</summary>
    BoundIgnored,

    /// <summary>A repeated write with an Idempotency-Key is carried out again.</summary>
    RepeatForgotten,

    /// <summary>A key expires some seconds too early.</summary>
    ExpiredEarly,

    /// <summary>A waiting request is answered after half of its time, even if there is nothing to report.</summary>
    WaitCutShort,

    /// <summary>A stale read does not wait until its replica has the revision that the client asked for.</summary>
    RevisionNotAwaited,

    /// <summary>Only the first operation of a transaction is carried out.</summary>
    TransactionHalfDone,

    /// <summary>A scan returns keys of a slot that its shard does not serve.</summary>
    ScanOfForeignSlots,

    /// <summary>A repeated transaction removes expired keys but does not schedule the next expiry in its slot.</summary>
    RepeatNotScheduled,

    /// <summary>A node without a cluster joins the cluster of the first node that calls it, even if that call was meant for another node.</summary>
    FirstCallerJoined,

    /// <summary>A recovered shard takes back slots that another shard owns by now (breaks P9).</summary>
    RecoveredSlotsTaken,

    /// <summary>A slot that was handed over to a lost shard is not sent to the shard that was recovered from it.</summary>
    HandedToLostStays,

    /// <summary>A revoked token still works at nodes that knew it (breaks P13).</summary>
    RevokedTokenWorks,

    /// <summary>A node that was paused uses its copy of the rights without asking whether they have changed meanwhile (breaks P13).</summary>
    RightsFromBeforePause,

    /// <summary>The reads of a Redis pipeline do not wait for its earlier writes to other shards (breaks P14).</summary>
    ReadsBesideWrites,

    /// <summary>A Redis command on several keys of one slot reads them at different moments (breaks P14).</summary>
    KeysOfSlotReadApart,

    /// <summary>A leader rehearses commands on a key before it has applied a plain write to it.</summary>
    RehearsedBeforeApplied,

    /// <summary>An entry with effects gets a later time than its rehearsal had.</summary>
    EffectsStampedLater,

    /// <summary>A rehearsed request that changed nothing is answered at once, although it saw changes that may never commit.</summary>
    UnchangedAnsweredEarly,

    /// <summary>A rehearsal does not take back the removal of a key.</summary>
    RemovalNotUndone,

    /// <summary>A renamed collection loses its items, as if it had been removed.</summary>
    RenamedHeadDropped,

    /// <summary>A moving collection loses its items when its head arrives a second time.</summary>
    ImportDropsItems,

    /// <summary>A blocking command is not woken for an item that came between its try and its wait.</summary>
    WaitMissesEarlierPush,

    /// <summary>A leader runs a forwarded request in a later term than the one that the request names (breaks P11).</summary>
    RequestRunInLaterTerm,

    /// <summary>A transaction misses that a watched key was created and deleted again.</summary>
    RemovedKeyForgotten,

    /// <summary>
    /// A rehearsed change keeps the key's revision, so a transaction of the same rehearsal misses the change of a watched key.
    /// </summary>
    RehearsedRevisionKept,

    /// <summary>A read at a follower is confirmed by a question that left before the read arrived (breaks P6).</summary>
    ReadJoinsSentQuestion,

    /// <summary>A leader takes itself and a learner for a quorum, and tells a read index without a round (breaks P6).</summary>
    LearnerConfirmsRead,

    /// <summary>A follower commits up to a read index, although the leader has not matched its entries.</summary>
    ReadIndexCommitsUnmatched,

    /// <summary>A read says that a key whose time is over is gone, although no entry has ended the key (breaks P6).</summary>
    OverdueKeyHidden,

    /// <summary>A follower forwards the writes of a pipeline before it has answered an earlier read itself (breaks P14).</summary>
    WriteOvertakesLocalRead,

    /// <summary>A replica applies the committed parts of a group of entries, although its rest may never come (breaks P14).</summary>
    IncompleteGroupApplied,

    /// <summary>A replica drops a group of entries because of an entry that is not committed (breaks P5).</summary>
    UncommittedEntryVoidsGroup,

    /// <summary>A replica stops at a fixed index inside a whole group of entries, and may begin a snapshot there (breaks P5).</summary>
    SnapshotInsideGroup,

    /// <summary>A key is tracked after its read, although its change has already passed. The client's cache stays old.</summary>
    ChangeDuringReadMissed,

    /// <summary>Plain writes are skipped in a round if the batch has a rehearsal.</summary>
    RehearsalTakesWholeBatch,

    /// <summary>A follower of a lone shard does not ask its leader for changes, so nobody can subscribe there.</summary>
    FollowerWatchesAlone,

    /// <summary>The watches of a lone shard never learn of the shards that are added to it.</summary>
    WidenedWithoutMap,

    /// <summary>A silent voter is removed as soon as its successor is a member, before that one has caught up.</summary>
    RemovedBeforeSuccessorCaughtUp,

    /// <summary>A silent voter is removed although nobody takes its place.</summary>
    RemovedWithoutSuccessor,

    /// <summary>A silent voter keeps its vote until it counts as dead, so each successor raises the quorum.</summary>
    SilentVoterKeepsItsVote,

    /// <summary>A member says that a request was not executed, although its ring has lost receipts. The write runs twice.</summary>
    MissingReceiptTrusted,

    /// <summary>No leader corrects the calendar. After an election or a jump of its clock, entries have wrong dates.</summary>
    CalendarNeverCorrected,

    /// <summary>A replay from an archive takes a gap in the log for a time without writes.</summary>
    ArchiveGapCountsAsQuiet,

    /// <summary>A voter that was away stays a spare for good, although the shard would be better off with its vote.</summary>
    RestartCostsVote,

    /// <summary>A silent voter counts as replaced, although no node has taken its vote. No alarm tells the operator.</summary>
    MissingVoterRaisesNoAlarm,

    /// <summary>A new leader commits at once, while its predecessor may still hold a lease (breaks P6).</summary>
    LeaseNotAwaited,

    /// <summary>A lease begins when the answers to a round arrive, and not when the round was sent (breaks P6).</summary>
    LeaseCountedFromReply,

    /// <summary>A lease is measured in ticks, which a paused process drops (breaks P6).</summary>
    LeaseCountedInTicks,

    /// <summary>A renewal extends a follower's grant, without a new floor. A holder that receives nothing keeps writes waiting.</summary>
    RenewalExtendsGrant,

    /// <summary>The floor of a grant is the commit index. Each renewal then holds back the same entries again.</summary>
    CommitIndexIsFloor,

    /// <summary>A follower uses its lease as soon as its log has reached the read index (breaks P6).</summary>
    ReadIndexIsFloor,

    /// <summary>The removal of a member ends its grants, although it may still be reading (breaks P6).</summary>
    RemovalEndsGrant,

    /// <summary>A read under a follower's lease compares only slots, and ignores the time that has passed (breaks P6).</summary>
    LeasedReadIgnoresTime,

    /// <summary>A member takes the time in a heartbeat for the present, although the heartbeat has waited in its socket.</summary>
    LateHeartbeatTrusted,

    /// <summary>A command removes items at once, although they are due to a blocked client.</summary>
    DueItemsRemoved,

    /// <summary>The sweep of a flush also deletes the keys that were written after the flush.</summary>
    SweepDeletesNewKeys,

    /// <summary>The target of a move removes the tombstone of a flush, and shows the flushed keys again.</summary>
    MovedFlushForgotten,

    /// <summary>A shard does not index the documents of a slot that has moved to it.</summary>
    MovedSlotNotIndexed,

    /// <summary>A shard's part of a search has documents of slots that it was not asked for.</summary>
    SlotSearchedTwice,

    /// <summary>A search in slices does not read a stored document before it changes.</summary>
    SearchSeesLaterWrite,

    /// <summary>A replica keeps its search indexes when a snapshot replaces its store.</summary>
    IndexOutlivesSnapshot,

    /// <summary>An empty node with <c>--bootstrap manual</c> creates a cluster by itself.</summary>
    ClusterCreatedWithoutInit,

    /// <summary>An init that the operator has given up creates a cluster much later.</summary>
    InitNeverExpires,

    /// <summary>An answer of DNS is lost if it takes longer than a dial waits.</summary>
    LateNameAnswerDropped,

    /// <summary>A blocked command does not notice that its client has left, and takes the next job.</summary>
    LeftWorkerTakesJob,

    /// <summary>The wake-up of a command never ends. If its client's machine is dead, the job wakes no other worker.</summary>
    DeadWorkerKeepsWakeup,

    /// <summary>A session writes all replies of a pipeline, although its client has not read the earlier ones (breaks P10).</summary>
    SlowReaderNotAwaited,

    /// <summary>SCAN skips a slot that it cannot read, because the slot moves or has no leader.</summary>
    ScanSkipsUnservedSlot,

    /// <summary>A subscriber's connection does not notice the messages that came while its client was reading.</summary>
    SubscriberMissesWake,

    /// <summary>A listing for a user with a glob pattern has all keys that begin as the pattern does (breaks P13).</summary>
    ListingIgnoresGlob,

    /// <summary>A client that has logged in keeps its permissions after its user has got other rules (breaks P13).</summary>
    LoginKeepsOldRules,

    /// <summary>CONFIG SET replies before the other nodes and the logs have the change.</summary>
    SettingNotAwaited,

    /// <summary>A leader proposes a forwarded plain write in a later term than its sender has named (breaks P11).</summary>
    WriteProposedInLaterTerm,

    /// <summary>A member forgets the applied writes of a request if the term ends before the other ones (breaks P11).</summary>
    PartOfRequestForgotten,

    /// <summary>A leader proposes a request that arrives after its sender has closed it (breaks P11).</summary>
    ClosedRequestProposed,

    /// <summary>A member takes a closed request for not executed before it has applied the leader's last index (breaks P11).</summary>
    ClosedRequestEndsEarly,

    /// <summary>A follower runs a long read before it has applied the read's index (breaks P6).</summary>
    LongReadIgnoresIndex,

    /// <summary>A record that was changed in a partial leaf gets its old value back when the leaf is read from disk (breaks P5).</summary>
    PartialLeafChangeLost,

    /// <summary>Clients get their turns in the order of their arrival, however little they ask (breaks P19).</summary>
    TurnsInOrderOfArrival,

    /// <summary>A Redis command that finds the leader's queue full is refused (breaks P19).</summary>
    FullQueueRefusesCommand,
}

/// <summary>The fault that is planted on this thread. In a Release build there is none, and every check is the constant false.</summary>
public static class Planted
{
#if DEBUG
    [ThreadStatic]
    private static PlantedFault active;

    /// <summary>The fault that is planted on this thread. The simulation runs a whole cluster in one thread.</summary>
    public static PlantedFault Active
    {
        get => active;
        set => active = value;
    }

    /// <summary>Returns true if <paramref name="fault"/> is planted.</summary>
    public static bool Is(PlantedFault fault) => active == fault;

    /// <summary>
    /// The fault that is planted for this asynchronous flow. It is for code that the simulation does not run, on many threads.
    /// </summary>
    public static AsyncLocal<PlantedFault> InFlow { get; } = new();

    /// <summary>Returns true if <paramref name="fault"/> is planted for this asynchronous flow.</summary>
    public static bool IsInFlow(PlantedFault fault) => InFlow.Value == fault;
#else
    /// <summary>No fault: this is a Release build.</summary>
    public static PlantedFault Active => PlantedFault.None;

    /// <summary>Returns false: this is a Release build.</summary>
    public static bool Is(PlantedFault fault) => false;

    /// <summary>Returns false: this is a Release build.</summary>
    public static bool IsInFlow(PlantedFault fault) => false;
#endif
}
