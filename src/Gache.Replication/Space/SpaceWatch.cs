using Gache.Primitives;
using Gache.Raft;
using Gache.Replication.History;
using Gache.Replication.Requests;
using Gache.Replication.Snapshots;
using Gache.Replication.Transport;
using Gache.Store;
using Gache.Store.Settings;
using Gache.Store.Snapshots;
using Gache.Store.WriteLimits;

namespace Gache.Replication.Space;

/// <summary>Knows how much memory and disk space is left for writes, here and at the other voters. Owned by the step.</summary>
internal sealed class SpaceWatch(StepState state, SnapshotTaker taker, ChangeHistory history, Func<long> freeDiskBytes)
{
    /// <summary>A member that was silent for longer than this many ticks does not count.</summary>
    public const int RecentTicks = 40;

    private const long LookBytes = 8 << 20; // a small part of the reserve, however fast the disk is
    private const int DiskBytesOfByte = 6; // three snapshots, the log, the log of a drain, and the scratch files
    private const int QuietTicks = 500;
    private const long QuietBytes = 1 << 20; // a quiet replica writes less in those ticks
    private const string NoRoomBesideTheLog = "the disk is too full to hold both the snapshot and the log";

    private readonly RaftCore core = state.Core;
    private readonly KeyValueStore store = state.Store;
    private readonly ReplicaOptions options = state.Options;
    private readonly Dictionary<NodeId, MemberReport> reports = [];
    private long bytesSinceLook; // bytes written to the log or a snapshot since then, approximately
    private long bytesSinceTrim;
    private long trimTick;
    private ClusterSettings followed = ClusterSettings.None; // the store's settings at the last FollowLimit
    private ulong limitIndex; // a member that has applied this index knows the cluster's limit
    private bool hasNewLimit;
    private long diskBoundBytes;
    private long scratchBytes; // the need of the scratch files. It stays while a snapshot is loaded
    private long? bytesWhenDiskGotShort; // the least size of a snapshot since then

    /// <summary>The memory of this node's store, in bytes: the cluster's setting, or else its option.</summary>
    public long OwnMemoryBytes { get; private set; } = state.Options.MaxStoreBytes;

    /// <summary>The same, but at most the limit of the data.</summary>
    public long OwnLimitBytes { get; private set; } = state.Options.MaxStoreBytes;

    /// <summary>The limit that this member reports to its leader; 0 while a snapshot may bring another one.</summary>
    public long ReportedLimitBytes => state.IsLoading || followed != store.Settings.Cluster ? 0 : OwnLimitBytes;

    /// <summary>The lowest limit on the store's memory among the voters, in bytes.</summary>
    public long MemoryBoundBytes { get; private set; } = state.Options.MaxStoreBytes;

    /// <summary>What the limits count.</summary>
    public DataLimit Data { get; } = new(state);

    /// <summary>The limit of the data, in bytes.</summary>
    public long DataBoundBytes => Data.BytesAt(MemoryBoundBytes);

    /// <summary>The same for monitors and tools. If only the disks bound the data, it is an estimate of what this one holds.</summary>
    public long ShownLimitBytes => Data.SeparateBytes == DataLimit.OnlyDisk ? diskBoundBytes : DataBoundBytes;

    /// <summary>The disk space that the scratch files will take beside their present size, in bytes. It counts as used.</summary>
    public long ScratchAheadBytes { get; private set; }

    /// <summary>The space of the answers that are kept for repeated writes.</summary>
    public AnswerSpace Answers { get; } = new(state);

    /// <summary>The space of the keys that may pile up.</summary>
    public BacklogSpace Backlog => field ??= new BacklogSpace(state, this);

    /// <summary>True if this node's disk would not hold a larger backlog: its snapshot, and the log of its drain.</summary>
    public bool IsOwnBacklogDiskShort { get; private set; }

    /// <summary>True if that holds for the disk of some voter.</summary>
    public bool IsBacklogDiskShort { get; private set; }

    /// <summary>The space of the search indexes.</summary>
    public IndexSpace Indexes => field ??= new IndexSpace(state, this);

    /// <summary>The free space of this node's disk, in bytes.</summary>
    public long FreeBytes { get; private set; }

    /// <summary>The part of <see cref="FreeBytes"/> that the log's reserve, the next snapshot and the scratch files leave.</summary>
    public long SpareBytes { get; private set; }

    /// <summary>The size of the files that only the past needs. They go when space is short, so they never refuse a write.</summary>
    public long PastBytes { get; set; }

    /// <summary>Returns the size of the <see cref="OldFiles"/>. They count as free space, too.</summary>
    public Func<long> MeasureOldFiles { private get; set; } = static () => 0;

    /// <summary>True if the next snapshot or the log's reserve needs the space of the <see cref="OldFiles"/>.</summary>
    public bool NeedsOldFiles { get; private set; }

    /// <summary>The disk space that the past must leave free, in bytes. It is ample, because deleting takes a moment.</summary>
    public long BytesBesidePast => (4 * options.ReservedDiskBytes) + NextSnapshotBytes + taker.LastSizeBytes + ScratchAheadBytes;

    /// <summary>True if the disk of some voter is nearly full.</summary>
    public bool IsLow { get; private set; }

    /// <summary>True if this node's disk is nearly full.</summary>
    public bool IsOwnLow { get; private set; }

    /// <summary>True if the disk of some voter is nearly full, or too short for a larger backlog.</summary>
    public bool IsAnyDiskShort => IsLow || IsBacklogDiskShort;

    /// <summary>The last tick at which some disk became nearly full, or too short for a larger backlog.</summary>
    public long ShortSinceTick { get; private set; }

    /// <summary>True if so much was written that the free disk space must be checked again, or a member has a new limit.</summary>
    public bool IsLookDue => bytesSinceLook > LookBytes || hasNewLimit;

    /// <summary>The approximate size of a snapshot of the present state, in bytes.</summary>
    public long ExpectedSnapshotBytes => store.SnapshotBytes / 8 * 9; // it was 0.96 to 1.07 of that

    /// <summary>True if the shard can take slots of other shards.</summary>
    public bool HasRoomForSlots => !IsLow && !IsBacklogDiskShort && store.IdempotencyCount * 10 < Answers.Limit * 9
        && Data.UsedBytes < DataBoundBytes / 10 * 9 && Data.HeldAt(MemoryBoundBytes) < MemoryBoundBytes / 10 * 9
        && (store.Indexes is not { } indexes || Indexes.UsedBytes < indexes.MaxBytes / 10 * 9);

    /// <summary>The bytes that are left below the limits of data and memory.</summary>
    public long FreeMemoryBytes => MemoryBoundBytes - TakenBytes - LeastHistoryBytes;

    /// <summary>The part of <see cref="MemoryBoundBytes"/> that is taken, in bytes. Data on disk counts near its limit.</summary>
    public long TakenBytes => Data.SeparateBytes is null
        ? Data.UsedBytes
        : Math.Max(Data.HeldAt(MemoryBoundBytes), Data.UsedBytes - (DataBoundBytes - MemoryBoundBytes));

    /// <summary>False if the memory that cannot be paged is closer to its limit than the data.</summary>
    public bool IsDataTightest =>
        Data.SeparateBytes is null || TakenBytes > Data.HeldAt(MemoryBoundBytes) || !Data.MayExceed(MemoryBoundBytes);

    /// <summary>The memory that the history needs in any case, in bytes. It can shrink by the rest.</summary>
    public long LeastHistoryBytes => Math.Min(history.Bytes, history.LeastBytes);

    /// <summary>The bytes by which the store may be above its limit, while <see cref="Evictor"/> works an old excess off.</summary>
    public long ToleratedBytes { get; set; }

    /// <summary>The memory that writes may take before they are refused, in bytes.</summary>
    public long WritableBytes => FreeMemoryBytes + ToleratedBytes;

    /// <summary>The node's limit that is furthest into its reserve, or nearest to it. Each batch reads it.</summary>
    public Limit Tightest
    {
        get
        {
            Limit data = TightestOfStore;
            if (bytesWhenDiskGotShort is not { } before) return data;

            // A member tells only that its disk is short. The space for a drain also holds a quarter more data.
            long maxBytes = Math.Max(before, options.ReservedDiskBytes / 2), grownBytes = Math.Max(0, store.SnapshotBytes - before);
            return Limit.TighterOf(data, new Limit(LimitKind.Disk, maxBytes + grownBytes, maxBytes, maxBytes / 4));
        }
    }

    /// <summary>The largest group of entries that this node can take, in bytes; 0 before the first look.</summary>
    public long OwnMaxGroupBytes { get; private set; }

    /// <summary>The largest group of entries that all live members can take, in bytes.</summary>
    public long MaxGroupBytes => core.Followers
        .Where(static follower => follower.SilentTicks < RecentTicks)
        .Where(follower => core.Configuration.IsVoter(follower.Node) || !IsLowAt(follower.Node))
        .Select(follower => reports.GetValueOrDefault(follower.Node).MaxGroupBytes)
        .Where(static bytes => bytes > 0)
        .Append(OwnMaxGroupBytes)
        .Min();

    /// <summary>True if this node's limit left space beside the data at the last check.</summary>
    public bool HasOwnMemoryForData { get; private set; } = true;

    /// <summary>True if the store is above this node's own limits.</summary>
    public bool IsOverOwnLimit => Data.UsedBytes > Data.BytesAt(OwnLimitBytes) || Data.HeldAt(OwnLimitBytes) > OwnLimitBytes;

    /// <summary>True if commands that need memory are refused.</summary>
    public bool IsFull => WritableBytes <= 0;

    /// <summary>True if no further answer is kept, even that of a delete. The last quarter of the reserve is for workers.</summary>
    public bool IsFullForAnswers => TightestOfStore.UsedReserve >= 0.75;

    /// <summary>The tighter one of the limits of data and memory.</summary>
    private Limit TightestOfStore
    {
        get
        {
            (long memory, long beside) = (MemoryBoundBytes, LeastHistoryBytes - ToleratedBytes);
            return Limit.TighterOf(
                new Limit(LimitKind.Data, Data.UsedBytes + beside, DataBoundBytes, Data.ReserveAt(memory)),
                new Limit(LimitKind.Memory, Data.HeldAt(memory) + beside, memory, memory / 16));
        }
    }

    /// <summary>True if keys will soon be evicted or writes refused. A slow backup must cause neither.</summary>
    private bool IsMemoryNeeded => FreeMemoryBytes < MemoryBoundBytes / (state.Evictor is null ? 8 : 5);

    /// <summary>Returns the limits of the next batch. Nothing changes them while it is proposed.</summary>
    public BatchLimits LimitsWith(IndexedWrites? indexed) => Backlog.LimitsWith(indexed);

    /// <summary>Returns the refusal for a write that meets the node's own limits; null while there is enough space.</summary>
    public Refusal? DescribeShortage() => !IsFull ? IsLow ? Refusals.DiskFull : null : new Refusal(
        RefusalCode.MemoryFull,
        !IsDataTightest
            ? $"writes are refused, because {DescribePinned()}. Reads and deletes still work. Delete keys, or raise --max-memory"
        : Data.SeparateBytes is { } bytes
            ? $"writes are refused, because the data limit of {bytes} bytes is reached. "
                + $"The store uses {Data.UsedBytes} bytes, and its change history needs at least {LeastHistoryBytes} bytes. "
                + "Reads and deletes still work. Delete keys, or raise --max-data"
            : $"writes are refused, because the memory limit of {MemoryBoundBytes} bytes is reached. "
                + $"The store uses {Data.UsedBytes} bytes, and its change history needs at least {LeastHistoryBytes} bytes. "
                + "Reads and deletes still work. Delete keys, or raise --max-memory")
    {
        Cause = Data.SeparateBytes is null ? LimitCause.Other : LimitCause.Data,
    };

    /// <summary>Returns the refusal for a write that is too large for the limits, although they may not be reached.</summary>
    public Refusal DescribeExcess() =>
        DescribeShortage() ?? (Data.SeparateBytes is not null && IsDataTightest ? Refusal.WouldPassDataLimit : Refusal.WouldPassLimit);

    /// <summary>Says how much of the memory cannot be paged.</summary>
    public string DescribePinned() =>
        $"search indexes, long keys and other parts that cannot go to disk use {ByteSize.Describe(store.PinnedBytes)}, "
        + $"and may use three quarters of the memory limit of {ByteSize.Describe(MemoryBoundBytes)}";

    /// <summary>Returns true if the answer to a keyed write can be kept, beside those of the keyed writes that are proposed.</summary>
    public bool AdmitsAnswer(byte[] command, int proposed) => IsFullForAnswers
        ? store.Remembers(command)
        : Answers.Admits(command, proposed, TakenBytes, LeastHistoryBytes, MemoryBoundBytes + ToleratedBytes);

    /// <summary>Records a member's report.</summary>
    public void Take(NodeId from, MemberReport report)
    {
        MemberReport last = reports.GetValueOrDefault(from);
        reports[from] = report;
        hasNewLimit |= limitIndex > 0 && LimitOf(report) != LimitOf(last);
    }

    /// <summary>Forgets the reports of nodes that are no members any more.</summary>
    public void ConfigurationChanged()
    {
        foreach (NodeId node in reports.Keys)
        {
            if (core.Configuration.Find(node) is null) reports.Remove(node);
        }
    }

    /// <summary>Returns true if a follower has told its present limit.</summary>
    public bool HasReportOf(NodeId follower) =>
        reports.GetValueOrDefault(follower) is { MaxMemoryBytes: > 0 } report && report.AppliedIndex >= limitIndex;

    /// <summary>Returns the limit of a member's store in bytes; the greatest value if it has not reported the present one.</summary>
    public long LimitAt(NodeId member) => member == core.Id ? OwnLimitBytes : LimitOf(reports.GetValueOrDefault(member));

    /// <summary>Returns true if the disk of a member is nearly full.</summary>
    public bool IsLowAt(NodeId member) => member == core.Id ? IsOwnLow : reports.GetValueOrDefault(member).IsSpaceLow;

    /// <summary>Returns false if a learner's vote would make the shard refuse writes that these voters can take.</summary>
    public bool IsFit(NodeId learner, NodeId[] livingVoters)
    {
        if (IsLowAt(learner) && !livingVoters.Any(IsLowAt)) return false;
        long limit = LimitOf(reports.GetValueOrDefault(learner));
        long poorest = livingVoters.Select(voter => LimitOf(reports.GetValueOrDefault(voter))).Append(OwnLimitBytes).Min();

        // A cache is always full, and machines of one type differ a little. Eviction makes up for that.
        return HoldsData(limit) || limit >= (state.Evictor is null ? poorest : poorest - (poorest / 16));
    }

    /// <summary>Records that bytes were written to the disk.</summary>
    public void Wrote(long bytes) => bytesSinceLook += bytes;

    /// <summary>Takes the limit of the settings, after apply. Returns true if it has changed. It is cheap otherwise.</summary>
    public bool FollowLimit()
    {
        ClusterSettings stored = store.Settings.Cluster;
        bool isNewInLog = stored != followed && !followed.Includes(stored.Only(IsOfLimits));
        followed = stored;
        bool hasNewDataLimit = Data.Follow();
        OwnMemoryBytes = state.Settings.Values.MaxStoreBytes ?? options.MaxStoreBytes;
        long limit = Math.Min(OwnMemoryBytes, Data.BytesAt(OwnMemoryBytes));
        if (isNewInLog) limitIndex = state.AppliedIndex;
        else if (limit == OwnLimitBytes && !hasNewDataLimit) return false;

        OwnLimitBytes = limit;
        history.Limit(limit);
        taker.MaxPreimageBytes = Math.Max(options.MaxPreimageBytes, Math.Min(limit / 8, SnapshotCapture.DefaultPreimageBytesMax));
        Look();
        return true;
    }

    /// <summary>Checks the free disk space. Called every half second, and when <see cref="IsLookDue"/>.</summary>
    public void Look()
    {
        bytesSinceTrim += bytesSinceLook;
        (bytesSinceLook, hasNewLimit) = (0, false);
        bool wasBacklogDiskShort = IsBacklogDiskShort;
        long oldBytes = MeasureOldFiles(); // first, so that a file that is deleted meanwhile is not missing in both numbers
        FreeBytes = freeDiskBytes();
        if (!state.IsLoading) scratchBytes = MeasureScratch();
        ScratchAheadBytes = Math.Max(0, scratchBytes - store.Pager.FileBytes);
        SpareBytes = FreeBytes - options.ReservedDiskBytes - NextSnapshotBytes - ScratchAheadBytes;
        NeedsOldFiles = SpareBytes + PastBytes < 0;
        long availableBytes = SpareBytes + PastBytes + oldBytes;
        IsOwnLow = availableBytes < 0 || store.Pager.IsDiskFull;

        // A drain may log each job once more, as when it moves to another list. Other keys get a second reserve of the log meanwhile.
        long drainBytes = (state.IsLoading ? 0 : store.SnapshotBytes) + options.ReservedDiskBytes;
        IsBacklogDiskShort = IsOwnBacklogDiskShort = Data.MayExceed(MemoryBoundBytes) && availableBytes < drainBytes;

        // A group is in the log, and then in a snapshot. It may take a quarter of the reserve, so that a removal can free a full disk.
        long ofReserve = Math.Min(FreeBytes, options.ReservedDiskBytes) - (options.ReservedDiskBytes / 4 * 3);
        OwnMaxGroupBytes = Math.Clamp(Math.Max(SpareBytes / 2, ofReserve), 1, options.MaxGroupBytes);
        if (!state.IsLoading) history.Fit(SpareBytes); // otherwise the background thread owns the store and its history
        long logBytes = options.ReservedDiskBytes / 2;
        bool takesTheLogs = FreeBytes < logBytes && FreeBytes + taker.FilledBytes >= logBytes && !state.Log.HasNextSegment;
        if (takesTheLogs) taker.Abandon(NoRoomBesideTheLog); // the log's next segment comes first: without it the node ends
        long bound = OwnLimitBytes;
        bool isLow = IsOwnLow;
        foreach (FollowerStatus follower in core.Followers)
        {
            if (!core.Configuration.IsVoter(follower.Node) || !reports.TryGetValue(follower.Node, out MemberReport report)) continue;
            bound = Math.Min(bound, LimitOf(report));
            isLow |= report.IsSpaceLow && follower.SilentTicks < RecentTicks;
            IsBacklogDiskShort |= report.IsBacklogDiskShort && follower.SilentTicks < RecentTicks;
        }

        if ((isLow && !IsLow) || (IsBacklogDiskShort && !wasBacklogDiskShort)) ShortSinceTick = state.NowTick;
        (MemoryBoundBytes, IsLow) = (bound, isLow);
        if (!state.IsLoading) diskBoundBytes = Data.UsedBytes + (IsAnyDiskShort ? 0 : (availableBytes - drainBytes) / DiskBytesOfByte);
        bool isShort = IsBacklogDiskShort && !state.IsLoading;
        bytesWhenDiskGotShort = isShort ? Math.Min(bytesWhenDiskGotShort ?? long.MaxValue, store.SnapshotBytes) : null;
        if (!state.IsLoading && IsMemoryNeeded) store.ReleaseBackupRecords();
        if (!state.IsLoading) HasOwnMemoryForData = HoldsData(OwnLimitBytes);
        if (!state.IsLoading) Answers.Look(TakenBytes + LeastHistoryBytes, bound);
        if (!state.IsLoading && state.NowTick - trimTick >= QuietTicks) TrimMemoryIfQuiet();
    }

    private static bool IsOfLimits(SettingId id) => id is SettingId.MaxStoreBytes or SettingId.MaxDataOption or SettingId.MaxDataBytes;

    private bool HoldsData(long limitBytes) =>
        (Data.MayExceed(limitBytes) ? Data.HeldAt(limitBytes) : Data.UsedBytes) + LeastHistoryBytes < limitBytes - (limitBytes / 16);

    /// <summary>Returns the size that the scratch files need. Places are rounded up, and a file is kept ready.</summary>
    private long MeasureScratch() =>
        store.Bytes - store.Pager.BudgetBytes is > 0 and var bytes ? bytes + (bytes / 4) + options.PagerSizes.LeastFileBytes : 0;

    /// <summary>Gives up the memory that only makes a busy replica faster.</summary>
    private void TrimMemoryIfQuiet()
    {
        bool isQuiet = bytesSinceTrim < QuietBytes;
        (bytesSinceTrim, trimTick) = (0, state.NowTick);
        if (!isQuiet) return;
        store.TrimMemory();
        history.TrimMemory();
    }

    /// <summary>A member that is dead, or reads its log after a start, has an earlier limit. That must not refuse or evict.</summary>
    private long LimitOf(MemberReport report) =>
        report.MaxMemoryBytes > 0 && report.AppliedIndex >= limitIndex ? report.MaxMemoryBytes : long.MaxValue;

    /// <summary>The disk space that the next snapshot will need beside those that exist. The estimate is the size of the state or of the last
    /// snapshot, whichever is larger. Once a snapshot is under way, it is the part that is not written yet.</summary>
    private long NextSnapshotBytes => Math.Max(0, Math.Max(state.IsLoading ? 0 : ExpectedSnapshotBytes, taker.LastSizeBytes) - taker.FilledBytes);
}
