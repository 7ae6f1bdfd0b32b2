using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Membership;
using Gache.Replication.Apply;
using Gache.Replication.Checksums;
using Gache.Replication.Health;
using Gache.Replication.Membership;
using Gache.Replication.Paging;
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
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Replication;

/// <summary>Describes a replica for others. Owned by the step.</summary>
internal sealed class StatusSource(
    StepState state, MemberKeeper members, RequestLimits limits, ConditionWaits waits, ReadQueue reads, SpaceWatch space,
    StateComparison comparison, KeptFiles files, Stall stall, SlowLeader slow, StoreLoan loan, OverdueLoan overdueLoan,
    FollowerReads followerReads, PastKeeper past, IndexUpkeep indexes, WriteQueue writes, LongReads longReads)
{
    private const int MissingTicks = 6_000; // a minute: longer than a restart takes
    private const int LeaderlessTicks = 100; // a second
    private const int UnreachableTicks = 100; // a new leader needs a moment to hear everybody

    private static readonly Alarm ChecksumsDiffer = new(
        AlarmCode.ChecksumsDiffer,
        "the replicas have different states, and no majority agrees on one. "
        + "Compare /metrics of all nodes, and restore the data from the node with the right state");

    private static readonly Alarm ImportUnfinished = new(
        AlarmCode.ImportUnfinished,
        "an import is unfinished: its keys may be missing, and do not expire. Run gache import --finish, or gache import --abort");

    private static readonly Alarm DiskFull = new(AlarmCode.DiskFull, Refusals.DiskFull.Detail);

    private readonly RaftCore core = state.Core;
    private readonly KeyValueStore store = state.Store;
    private readonly HitRatio hits = new(state);
    private readonly HashSet<NodeId> connectedPeers = [];
    private (long ExpiredKeys, long PeakBytes) totals;
    private (ulong Revision, long Keys, long Bytes, uint Level) figures;
    private IReadOnlyList<DatabaseSize> databases = [];
    private IReadOnlyDictionary<int, ApplicationSize> applications = ApplicationSize.None;
    private Alarm? quotaAlarm;
    private (long Version, ulong Highest) slotEpochs = (-1, 1);
    private bool isMemoryFull;
    private (Alarm[] Alarms, bool IsAtLimit, string Prefixes, string Applications) backlog = ([], false, "", "");
    private (long DataBytes, PagingStatus Status) paging;
    private string? pinnedText; // null while the parts that cannot be paged are far from their limit
    private (Alarm? Alarm, long LimitBytes) indexSpace;
    private long? leaderLostTick; // when this replica noticed the loss, so a pause of its process does not count
    private (ulong Term, ShardSpace Space) heard;

    /// <summary>The space of the shard as this node sees it by itself.</summary>
    public ShardSpace OwnSpace => new(space.DataBoundBytes, isMemoryFull, space.IsLow);

    private ShardSpace SpaceOfShard => !state.IsLeader && heard.Term == core.Term && heard.Space.LimitBytes > 0 ? heard.Space : OwnSpace;

    private long MaxMemoryBytes => space.OwnLimitBytes < space.OwnMemoryBytes ? space.OwnMemoryBytes : space.MemoryBoundBytes;

    /// <summary>True if the shard runs below the oldest level, and its leader has a program that does not raise it.</summary>
    private bool FollowsOldLeader =>
        figures.Level < FeatureLevels.Oldest && !state.IsLeader && core.IsLeaderHeard && state.IsTermApplied && reads.HasCaughtUp()
        && members.Peers.LevelOf(core.Leader) < FeatureGates.RaisesOldData;

    /// <summary>Records what the leader of a term says of the shard's space. Only the leader knows the limits of all voters.</summary>
    public void Hear(ulong term, ShardSpace ofLeader)
    {
        if (term >= heard.Term) heard = (term, ofLeader);
    }

    /// <summary>Records that a peer has connected.</summary>
    public void Connected(NodeId peer) => connectedPeers.Add(peer);

    /// <summary>Records that the last connection to a peer has closed.</summary>
    public void Disconnected(NodeId peer) => connectedPeers.Remove(peer);

    /// <summary>Returns the present status.</summary>
    public ReplicaStatus Describe()
    {
        if (!state.IsLoading && !loan.IsOut) // otherwise another thread owns the store
        {
            totals = (store.ExpiredKeys, Math.Max(totals.PeakBytes, space.Data.UsedBytes));
            figures = (store.Revision, store.UserKeyCount, space.Data.UsedBytes, store.FeatureLevel);
            pinnedText = !space.IsDataTightest && space.TakenBytes >= space.MemoryBoundBytes / 100 * 85 ? space.DescribePinned() : null;
            isMemoryFull = space.IsFull && state.Evictor?.Holds(commandBytes: 0) is not true; // writes that wait for it are not refused
            (string prefixes, string largest) = space.Backlog.Look(isLow: IsMemoryLow(figures.Bytes, SpaceOfShard));
            backlog = (space.Backlog.DescribeAlarms(), space.Backlog.IsAtLimit, prefixes, largest);
            indexSpace = (space.Indexes.Alarm, Math.Min(space.Indexes.LimitBytes, space.MemoryBoundBytes));
            paging = (figures.Bytes + store.ListedBytes, DescribePaging());
            (databases, applications) = (store.DatabaseSizes(), store.ApplicationSizes());
            quotaAlarm = QuotaAlarm.Of(state, applications);
            if (slotEpochs.Version != store.SlotsVersion) slotEpochs = (store.SlotsVersion, HighestEpoch());
        }
        else
        {
            slotEpochs.Version = -1; // another store may have the same version: count again after loading
        }

        leaderLostTick = core.IsLeaderHeard ? null : leaderLostTick ?? state.NowTick;
        Configuration configuration = core.Configuration;
        MemberStatus[] described = [.. configuration.Members.Select(Describe)];
        return new ReplicaStatus
        {
            Node = state.Identity.Node,
            Shard = state.Identity.Shard,
            Cluster = state.Identity.Cluster,
            Role = DescribeRole(configuration),
            Term = core.Term,
            Leader = core.Leader,
            LeaderApi = state.LeaderApi,
            IsLeaderHeard = core.IsLeaderHeard,
            IsLeaderless = state.NowTick - leaderLostTick >= LeaderlessTicks,
            LeaderCondition = stall.Leader,
            IsStalled = stall.IsStalled,
            Members = described,
            Readers = state.IsLeader ? ChooseReaders(described) : [],
            IsLent = longReads.IsLent,
            Size = configuration.Size,
            HasRemovals = !configuration.Removed.IsEmpty,
            IsLeaving = state.IsLeaving,
            Unplaced = members.Vote.Unplaced,
            FailuresTolerated = core.IsLeaderHeard ? Placement.FailuresTolerated(configuration, IsAlive) : 0,
            MaintenanceLeft = members.Maintenance.Left,
            Dropped = configuration.Dropped,
            FirstIndex = core.FirstIndex,
            LastIndex = core.LastIndex,
            LastTerm = core.LastTerm,
            DurableIndex = core.DurableIndex,
            CommitIndex = core.CommitIndex,
            CommitTerm = core.TermAt(core.CommitIndex) ?? 0,
            AppliedIndex = state.AppliedIndex,
            ShardCommitIndex = Math.Max(core.CommitIndex, reads.Freshness.ShardCommit),
            ShardCommitIndexSecondAgo = reads.Freshness.ShardCommitSecondAgo,
            HasCaughtUp = reads.HasCaughtUp() && figures.Level >= FeatureLevels.Oldest,
            AnswersReadsAsFollower = followerReads.CanServe && !longReads.IsLent,
            IsStopped = state.IsBusyWithLargeCommand && core.IsLeaderHeard && !longReads.HasLent,
            CommitTime = writes.CommitTime,
            ReadRoundTime = reads.QuickestRound,
            IsLoading = state.IsLoading,
            IndexBytes = store.Indexes?.Bytes ?? 0,
            IndexedPrefixes = store.Indexes?.Prefixes ?? Store.Changes.DerivedIndexes.NoPrefixes,
            MaxIndexBytes = indexSpace.LimitBytes,
            IsRebuildingIndexes = indexes.IsRebuilding,
            SnapshotIndex = core.SnapshotIndex,
            Revision = figures.Revision,
            KeyCount = figures.Keys,
            Databases = databases,
            Applications = applications,
            FeatureLevel = figures.Level,
            IsSilent = members.Own.IsMute || core.Conflict is not null,
            Conflict = members.Own.Conflict,
            DamagedFiles = files.Found,
            SlotEpoch = slotEpochs.Highest,
            ExpiredKeys = totals.ExpiredKeys,
            ExpiredKeysByApplication = store.ExpiredKeysByApplication,
            PeakStoreBytes = totals.PeakBytes,
            StoreBytes = figures.Bytes,
            DataBytes = paging.DataBytes,
            Paging = paging.Status,
            MaxStoreBytes = space.ShownLimitBytes,
            MaxMemoryBytes = MaxMemoryBytes,
            KeptAnswers = space.Answers.Count,
            MaxKeptAnswers = space.Answers.Limit,
            FreeDiskBytes = space.FreeBytes,
            EarliestDate = past.EarliestDate,
            KeepsPast = past.IsWanted,
            IsPastCut = past.IsCut,
            PastBytes = space.PastBytes,
            QueuedRequests = limits.Count,
            WaitingRequests = waits.Count,
            Alarms = [.. DescribeAlarms()],
            HasRoomForSlots = space.HasRoomForSlots,
            IsAtLimit = backlog.IsAtLimit,
            MayServe = members.Own.NotServing is null && !state.IsStopping && !state.HasEnded && overdueLoan.Alarm is null
                && !FollowsOldLeader && !members.SecondVoter.IsAwaited,
        };
    }

    /// <summary>Returns a status with the present limits.</summary>
    public ReplicaStatus WithLimits(ReplicaStatus status) =>
        status with { MaxStoreBytes = space.ShownLimitBytes, MaxMemoryBytes = MaxMemoryBytes };

    /// <summary>Does the work of <see cref="Replica.CountCopiesAsync"/>.</summary>
    public EntryCopies? CountCopies(ulong index)
    {
        if (!core.HasCommittedInTerm) return null;
        if (index == 0) index = core.CommitIndex;
        int synced = core.Followers.Count(one => one.Match >= index && one.SilentTicks < SpaceWatch.RecentTicks && !one.HasDenied);
        return new EntryCopies(index, synced, core.Followers.Count(one => !members.Watch.IsGone(one.Node)));
    }

    /// <summary>The order is stable, so the same member takes all long reads. It is the one that is least likely to lead.</summary>
    /// <remarks>A leader that hears no other voter has stalled, or will resign. It still names them, or it would stop its shard.</remarks>
    private string[] ChooseReaders(MemberStatus[] all)
    {
        MemberStatus[] others = Array.FindAll(all, one => one.Node != state.Identity.Node && !one.IsGone);
        bool hearsVoter = Array.Exists(others, static one => one is { IsVoter: true, IsReachable: true });
        return
        [
            .. others.Where(one => one.IsReachable is true || (one.IsVoter && !hearsVoter))
                .OrderBy(static one => one.IsVoter).ThenBy(static one => one.Priority).ThenByDescending(static one => one.Node)
                .Select(static one => one.ApiAddress),
        ];
    }

    private PagingStatus DescribePaging()
    {
        long coldBytes = store.Pager.IsInUse ? store.ColdBytes : 0;
        long overflowBytes = !space.Data.IsPaged ? store.ListedBytes
            : space.Data.MayExceed(space.MemoryBoundBytes) ? Math.Max(coldBytes, store.Bytes - store.PinnedBytes)
            : coldBytes;
        return new PagingStatus(
            store.ResidentBytes, store.PinnedBytes, overflowBytes, coldBytes, store.Pager.FileBytes, store.Pager.ReadCount,
            state.Counters.DiskWaits + store.Pager.BlockingReads, hits.Measure());
    }

    private ulong HighestEpoch()
    {
        ulong highest = 0;
        for (int slot = 0; slot < Slot.Count; slot++)
        {
            SlotState now = store.SlotAt(slot);
            if (now.IsServed) highest = Math.Max(highest, now.Epoch);
        }

        return highest;
    }

    private ReplicaRole DescribeRole(Configuration configuration) => core.Role switch
    {
        Role.Leader => ReplicaRole.Leader,
        Role.Candidate or Role.PreCandidate => ReplicaRole.Candidate,
        _ when configuration.IsLearner(state.Identity.Node) => ReplicaRole.Learner,
        _ when configuration.Find(state.Identity.Node) is null => ReplicaRole.Outside,
        _ => ReplicaRole.Follower,
    };

    private MemberStatus Describe(Member member)
    {
        string role = member.Id == core.Leader ? "leader" : core.Configuration.IsLearner(member.Id) ? "learner" : "voter";
        ulong? lag = null;
        bool? isReachable = member.Id == core.Leader ? core.IsLeaderHeard : null;
        bool isMissing = false;
        if (core.FindFollower(member.Id) is { } follower)
        {
            lag = core.LastIndex - Math.Min(core.LastIndex, follower.Match);
            isReachable = follower.SilentTicks < SpaceWatch.RecentTicks;
            isMissing = IsMissing(member);
        }
        else if (core.IsLeaderHeard && member.Id != core.Leader && members.Silences.TicksOf(member.Id) >= UnreachableTicks)
        {
            isReachable = IsAlive(member.Id);
        }
        else if (!core.IsLeaderHeard && !connectedPeers.Contains(member.Id))
        {
            isReachable = false; // without a leader, a member without a connection counts as missing; a connection proves nothing, because the process may be paused
        }

        string? fault = isReachable is false && !core.IsLeaderHeard ? state.Transport.FaultOf(member.Id) : null;
        if (member.Id == state.Identity.Node) (lag, isReachable) = (core.LastIndex - core.DurableIndex, true);
        return new MemberStatus(member.Id, member.RaftAddress, member.ApiAddress, role, lag, isReachable)
        {
            IsMissing = isMissing, Fault = fault, FeatureLevel = members.Peers.LevelOf(member.Id),
            Zone = Placement.ZoneOf(members.Peers.WithPresentZone(member)),
            IsSpare = member.IsSpare && core.Configuration.IsLearner(member.Id),
            IsGone = members.Watch.IsGone(member.Id),
            Priority = members.Peers.PriorityOf(member.Id),
            Options = members.Peers.ProcessOf(member.Id)?.Options ?? SharedOptions.None,
        };
    }

    private bool IsMissing(Member member) => members.Silences.TicksOf(member.Id) >= MissingTicks;

    /// <summary>Returns true if a silent member has no vote, is not needed, and will be dropped without an operator.</summary>
    /// <remarks>A node with <c>--spare</c> is needed: the operator wants that copy beside the voters.</remarks>
    private bool IsReplaced(Member member) =>
        state.Options.ReplaceAfter > TimeSpan.Zero
        && core.Configuration.IsLearner(member.Id)
        && members.Peers.ProcessOf(member.Id) is not { IsSpare: true } // a successor may never have met it
        && core.Configuration.Voters.Count(IsAlive) >= core.Configuration.Size;

    /// <summary>A connection must do until the leader has said whom it hears.</summary>
    private bool IsAlive(NodeId member) => members.Silences.Attendance.ConfigurationIndex != 0
        ? members.Silences.TicksOf(member) == 0
        : member == state.Identity.Node || connectedPeers.Contains(member);

    private IEnumerable<Alarm> DescribeAlarms()
    {
        foreach (Alarm alarm in members.Own.Alarms.Concat(members.Lost.Alarms)) yield return alarm;
        if (members.SecondVoter.IsAwaited) yield return SecondVoter.Alarm;
        if (FollowsOldLeader) yield return Alarm.OfOldLevel(state.LeaderApi ?? "the leader", figures.Level);
        if (overdueLoan.Alarm is { } blocked) yield return blocked;
        if (state.IsStopping) yield return new Alarm(AlarmCode.Stopping, "the node is stopping");
        if (state.ReadOnlyBecause is { } readOnly) yield return readOnly;
        if (slow.Alarm is { } handedOver) yield return new Alarm(AlarmCode.SlowLeader, handedOver);
        if (members.Maintenance.Alarm is { } held) yield return held;
        foreach (Member member in core.Configuration.Members)
        {
            if (!core.IsLeaderHeard || !IsMissing(member) || Planted.Is(PlantedFault.MissingVoterRaisesNoAlarm)) continue;
            if (!IsReplaced(member)) yield return Missing(member);
        }

        foreach (Alarm damage in files.Alarms) yield return damage;
        ShardSpace shard = SpaceOfShard;
        if (shard.IsDiskLow || space.IsLow) yield return DiskFull;
        if (comparison.IsUndecided) yield return ChecksumsDiffer;
        if (store.Indexes?.Failure is { } index) yield return new Alarm(AlarmCode.IndexFailed, index);
        if (!reads.HasCaughtUp()) yield break; // a node that replays its log passes limits and imports that have ended long ago
        if (indexSpace.Alarm is { } ofIndexes && !shard.IsMemoryFull) yield return ofIndexes;
        if (store.Imports.All.Count > 0) yield return DescribeImports();
        if (DescribeMemory(figures.Bytes, shard) is { } memory)
        {
            string text = backlog.Applications.Length > 0 ? $"{memory.Text}. {backlog.Applications}" : memory.Text;
            yield return memory with { Text = text, KeyDetail = backlog.Prefixes };
        }

        foreach (Alarm ofBacklog in backlog.Alarms) yield return ofBacklog;
        if (quotaAlarm is not null) yield return quotaAlarm;
        if (space.Answers.Alarm is { } answers) yield return answers;
    }

    private Alarm DescribeImports()
    {
        IEnumerable<string> names =
            store.Imports.All.Select(one => store.Applications.Find(one.Scope.Application)?.Name).OfType<string>().Distinct();
        return ImportUnfinished with { Text = ImportUnfinished.Text + string.Concat(names.Take(3).Select(OptionOf)) };

        static string OptionOf(string name) => $". For the application {name}, add --app {name}";
    }

    private Alarm Missing(Member member) => new(
        AlarmCode.MemberMissing,
        $"member {member.Id} at {member.ApiAddress} has not answered for over a minute"
        + DescribeRepair(member)
        + $"run gache cluster remove {member.ApiAddress} --at {state.LeaderApi}")
    {
        Subject = member.ApiAddress,
    };

    private string DescribeRepair(Member missing)
    {
        Configuration present = core.Configuration;
        bool heals = state.Options.ReplaceAfter > TimeSpan.Zero;
        string when = present.HeldUntil != 0 ? "after the maintenance" : "after --replace-after";
        string drop = heals ? $"The shard drops this member {when}. To remove it now, " : "If it is gone for good, ";
        if (!present.IsVoter(missing.Id)) return $". It is not a voter, so the majority does not depend on it. {drop}";

        const string Counts = ", but is still a voter, so it counts toward the quorum. ";
        if (heals && present.Voters.Count(IsAlive) >= Math.Max(present.Size, 3)) return $"{Counts}Enough other voters answer. {drop}";
        Member? next = present.Members.FirstOrDefault(one => present.IsLearner(one.Id) && IsAlive(one.Id)
            && !(WaitsLong(one) && members.Peers.PriorityOf(one.Id) == 0)); // such a spare never votes
        string successor = !heals ? ""
            : next is null ? $"start a replacement node with --raft-join {state.LeaderApi}, or "
            : $"wait for the node at {next.ApiAddress} to replace it {(WaitsLong(next) ? when : "at once")} "
                + "(that node must have caught up, and needs enough disk and memory), or ";
        return $"{Counts}Start it again. If it is gone for good, {successor}";

        bool WaitsLong(Member learner) => members.Peers.ProcessOf(learner.Id) is { IsSpare: true };
    }

    private bool IsMemoryLow(long usedBytes, ShardSpace shard) =>
        shard.IsMemoryFull || pinnedText is not null || usedBytes >= shard.LimitBytes / 100 * 85;

    private Alarm? DescribeMemory(long usedBytes, ShardSpace shard)
    {
        if (!IsMemoryLow(usedBytes, shard)) return null;
        if (pinnedText is not null || shard.LimitBytes == DataLimit.OnlyDisk)
        {
            string cause = $"{pinnedText ?? "the memory of a voter is too small for the data"}. Delete keys, or raise --max-memory";
            return shard.IsMemoryFull
                ? new Alarm(AlarmCode.MemoryFull, $"writes are refused now if they grow the largest keys: {cause}")
                : new Alarm(AlarmCode.MemoryLow, $"writes will soon be refused: {cause}");
        }

        (string kind, string option) = space.Data.SeparateBytes is null ? ("memory", "--max-memory") : ("data", "--max-data");
        string cure = space.Data is { SeparateBytes: null, IsPaged: true }
            ? $"Delete keys, keep cold data on disk with CONFIG SET overflow yes, or raise {option} with CONFIG SET maxmemory"
            : $"Delete keys, or raise {option} with CONFIG SET maxmemory";
        string limit = $"{kind} limit of {ByteSize.Describe(shard.LimitBytes)}";
        string ofCache = state.Evictor?.Keys is { } cache ? $"No key that matches --evict {cache} can be evicted. " : "";
        string ofIndexes = store.Indexes?.Bytes is > 0 and long bytes ? $"Search indexes use {ByteSize.Describe(bytes)}. " : "";
        if (ofIndexes.Length > 0 && !shard.IsMemoryFull) ofIndexes += "Writes that grow indexed keys may fail from 90 % on. ";
        return shard.IsMemoryFull
            ? new Alarm(
                AlarmCode.MemoryFull,
                $"writes are refused now if they grow the largest keys: the store has reached its {limit}. "
                + $"{ofCache}{ofIndexes}Reads and deletes still work. {cure}")
            : new Alarm(
                AlarmCode.MemoryLow,
                $"the store uses {ByteSize.Describe(usedBytes)}, over 85 % of its {limit}. "
                + $"{ofIndexes}Writes will fail at the limit. {cure}");
    }
}
