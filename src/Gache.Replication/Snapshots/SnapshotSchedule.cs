using System.Collections.Immutable;
using Gache.Log;
using Gache.Log.Snapshots;
using Gache.Raft;
using Gache.Raft.Log;
using Gache.Raft.Membership;
using Gache.Replication.Checksums;
using Gache.Replication.Space;
using Gache.Store;
using Gache.Store.Commands;

namespace Gache.Replication.Snapshots;

/// <summary>Decides when this replica takes a snapshot, and which old snapshots and log entries may go. Owned by the step.</summary>
/// <remarks>A snapshot is taken at a fixed index, where checksums are compared, so that a majority can confirm what is sent to others (P5). DESIGN.md, "Checksums
/// and snapshots", has the one exception.</remarks>
internal sealed class SnapshotSchedule
{
    private const long LowForTicks = 100; // by then a member with a nearly full disk has reported it, and waits for a fixed index
    private const long FirstPauseTicks = 10;
    private const long LongestPauseTicks = 6_000;
    private const int LengthParts = 8;
    private const int MostPlaces = 4; // at most half as long again
    private const long WorthwhileLogBytes = 8 << 20;
    private const int DerivedBytesPerLogByte = 8;

    private readonly ulong lastIndexAtStart;
    private readonly StepState state;
    private readonly SnapshotTaker taker;
    private readonly KeptFiles files;
    private readonly SpaceWatch space;
    private readonly StateComparison comparison;
    private readonly RaftCore core;
    private readonly WriteAheadLog log;
    private readonly KeyValueStore store;
    private readonly ReplicaOptions options;
    private readonly KeptEntries kept;
    private readonly Shrinkage shrinkage;
    private readonly OldFiles old;
    private bool isDue;
    private bool isFixedIndexDue; // other members may be waiting for one
    private (long Tick, long StoreBytes, long BytesSince) lastFixed; // the last fixed index
    private long shrunkTick; // of the last fixed index at which the state was much smaller than at the one before
    private long replacedBytes; // the size of the snapshot before the one that began last
    private long derivedBeforeSnapshot;
    private long derivedBeforeEntry;
    private ulong givenUpIndex; // of the last snapshot that was given up
    private (long Free, long Content) begunWith; // free disk space and size of the state when the last snapshot began
    private (long Free, long Content)? givenUpForRoom;
    private (long Tick, long PauseTicks) lastFailure; // of the disk, since the last snapshot was taken
    private (ulong Write, ulong Index) pendingMeta;
    private ulong releaseBefore; // once the latest snapshot's metadata is durable, the log is needed from this index on

    public SnapshotSchedule(StepState state, SnapshotFolder snapshots, SnapshotTaker taker, KeptFiles files, SpaceWatch space, StateComparison comparison)
    {
        (this.state, this.taker, this.files, this.space, this.comparison) = (state, taker, files, space, comparison);
        (core, log, store, options) = (state.Core, state.Log, state.Store, state.Options);
        lastIndexAtStart = core.LastIndex;
        kept = new KeptEntries(options.KeptSampleEvery);
        shrinkage = new Shrinkage(state);
        old = new OldFiles(state, snapshots);
        space.MeasureOldFiles = () => old.Bytes;
        taker.Taken = Taken;
        taker.GivenUp = GivenUp;
        files.Lost = old.Lost;
    }

    /// <summary>Called when a new snapshot is whole and synced.</summary>
    public Action NowTaken { get; set; } = static () => { };

    /// <summary>Returns the first index that a member needs from this log to catch up.</summary>
    public Func<ulong> FirstNeeded { get; set; } = static () => ulong.MaxValue;

    /// <summary>True if time entries should lead to the next fixed index, because a snapshot waits for it, here or at another member.</summary>
    public bool WantsFixedIndex => isDue || isFixedIndexDue;

    /// <summary>Records that an entry or a group was applied.</summary>
    public void Applied(ulong index, long bytes)
    {
        // A copy has few bytes in the log. But its replay does the whole work, so a follower that is far behind needs a snapshot.
        bytes += Math.Max(0, store.DerivedBytes - derivedBeforeEntry) / DerivedBytesPerLogByte;
        derivedBeforeEntry = store.DerivedBytes;
        kept.Add(index, bytes);
        taker.Applied(bytes);
        lastFixed.BytesSince += bytes;
    }

    /// <summary>Records that everything up to a fixed index is applied, and begins a snapshot there if one is due.</summary>
    public void AtFixedIndex(ulong index)
    {
        if (HasShrunkSinceFixedIndex) shrunkTick = state.NowTick;
        lastFixed = (state.NowTick, StateBytes, 0);
        isFixedIndexDue = false;
        BeginAt(index);
    }

    /// <summary>Decides whether a snapshot is due. Called every tenth tick.</summary>
    /// <param name="isNeededNow">True if followers need one at any index, and nothing leads to a fixed one.</param>
    public void Look(bool isNeededNow)
    {
        if (space.NeedsOldFiles) old.DeleteAll();

        // The way to a fixed index fills the log. A read-only replica gains nothing by it, and its log may have no next segment.
        bool isWritable = state.ReadOnlyBecause is null;
        isFixedIndexDue = isWritable && OthersMayWaitForFixedIndex();
        if (taker.IsBusy || state.IsLoading)
        {
            isDue = false;
            return;
        }

        // On a nearly full disk a snapshot makes room, if the log is long enough or the state became smaller.
        bool makesRoom = space.IsOwnLow && (log.BytesSinceSnapshot > WorthwhileLogBytes || space.ExpectedSnapshotBytes < taker.LastSizeBytes / 8 * 7);
        makesRoom |= space.IsOwnBacklogDiskShort && HasMuchDeadData;
        makesRoom |= shrinkage.WantsSnapshot(store.DataBytes);
        isDue = MayTry && (IsWanted || makesRoom || (BytesToReplay > AfterBytes() && !IsReplaying));
        if (isNeededNow)
        {
            isDue = true;
            BeginAt(state.AppliedIndex);
        }

        // Perhaps nothing leads to another fixed index, for example while puts are refused. So a snapshot begins here, unless one was given up at this index.
        bool isAtFixedIndex = comparison.IsPoint(state.AppliedIndex) && state.AppliedIndex > core.SnapshotIndex;
        if (isAtFixedIndex && state.AppliedIndex != givenUpIndex) BeginAt(state.AppliedIndex);
    }

    /// <summary>Appends time entries up to the next fixed index. This is needed where few entries come: with large values, or in a quiet shard.</summary>
    /// <remarks>Called just before a batch is proposed, after the completed log writes were taken. At full load that is the only moment without a log
    /// write under way.</remarks>
    public void LeadToFixedIndex()
    {
        ulong beyond = core.LastIndex % options.ChecksumEvery;
        bool needsLaterIndex = (shrinkage.NeedsSecond || IsWanted) && core.LastIndex == core.SnapshotIndex;
        if (!core.TakesProposals || (beyond == 0 && !needsLaterIndex)) return;
        if (store.IsBehind) return; // each entry would delete a slice before the next write. Such entries come anyway, one by one
        if (core.LastIndex / options.ChecksumEvery != state.AppliedIndex / options.ChecksumEvery) return; // one is on its way already
        ulong count = Math.Min(options.ChecksumEvery - beyond, (ulong)options.MaxBatchEntries);
        for (ulong i = 0; i < count && core.TakesProposals; i++) core.Propose(Command.EncodeTime(state.Clock.Now()));
    }

    /// <summary>Records that the metadata of a snapshot is in a write to the log.</summary>
    public void MetaWritten(ulong write, ulong snapshotIndex) => pendingMeta = (write, snapshotIndex);

    /// <summary>Releases the part of the log that is not needed, once the metadata of the latest snapshot is durable.</summary>
    public void WritesCompleted()
    {
        if (pendingMeta.Write == 0 || core.DurableWrite < pendingMeta.Write) return;
        old.Logged(pendingMeta.Index);
        pendingMeta = default;
        log.ReleaseBefore(releaseBefore);
    }

    /// <summary>Records that a leader's snapshot has replaced the state.</summary>
    public void Loaded(ulong index, long bytes)
    {
        old.Replaced(taker.LastSizeBytes);
        files.SnapshotTaken(index);
        kept.Restart();
        derivedBeforeSnapshot = store.DerivedBytes;
        taker.LastSizeBytes = bytes;
    }

    /// <summary>Deletes older snapshots. Keeps the one that a start would load, and later ones.</summary>
    public void DeleteAllButTheNewest() => old.DeleteSnapshots(keep: 1);

    /// <summary>Returns true if a snapshot was given up on a nearly full disk, and since then neither more space became free nor the state shrank by
    /// an eighth.</summary>
    private bool HadNoRoomForLess() =>
        space.IsOwnLow && givenUpForRoom is { } tried && space.FreeBytes <= tried.Free && store.DataBytes > tried.Content / 8 * 7;

    /// <summary>Returns true if other members may be waiting for a fixed index. The leader does not know when their snapshots are due. So a fixed
    /// index comes at least as often as the lengths differ at which the members take theirs.</summary>
    private bool OthersMayWaitForFixedIndex()
    {
        if (core.Configuration.Members.Length == 1 || state.IsLoading) return false;
        return (space.IsAnyDiskShort && OthersMayWaitForRoom()) || lastFixed.BytesSince > LeastAfterBytes / LengthParts;
    }

    /// <summary>Returns true if members with a short disk may be waiting for a fixed index. Refused writes do not lead to one.</summary>
    /// <remarks>
    /// The first comes after a second. Another comes when the state shrank by an eighth, because deletes free disk space only with the next
    /// snapshot. A member may be busy at that moment, so further ones follow after pauses that double. They do not come more often, because
    /// the entries that lead there take space, too.
    /// </remarks>
    private bool OthersMayWaitForRoom()
    {
        if (state.Since(space.ShortSinceTick) < LowForTicks) return false;
        long sinceTick = Math.Max(space.ShortSinceTick, shrunkTick);
        long waitedTicks = state.Since(sinceTick);
        return HasShrunkSinceFixedIndex || (waitedTicks >= LowForTicks && lastFixed.Tick - sinceTick < waitedTicks / 2);
    }

    private bool HasShrunkSinceFixedIndex => StateBytes < lastFixed.StoreBytes - (lastFixed.StoreBytes / LengthParts);

    /// <summary>True if the newest snapshot and the log after it are far larger than the next snapshot will be.</summary>
    private bool HasMuchDeadData =>
        taker.LastSizeBytes + log.BytesSinceSnapshot > (space.ExpectedSnapshotBytes / 8 * 9) + (options.SnapshotAfterBytes / LengthParts);

    /// <summary>True while a start applies the log that it has found. A snapshot would keep the old form of each replayed record.</summary>
    private bool IsReplaying => state.AppliedIndex < Math.Min(lastIndexAtStart, core.LastIndex);

    private long StateBytes => store.Bytes;

    /// <summary>True if a snapshot is needed although no entry may have come since the last one.</summary>
    private bool IsWanted => files.WantsSnapshot;

    private bool MayTry => state.ReadOnlyBecause is null && state.Since(lastFailure.Tick) >= lastFailure.PauseTicks && !HadNoRoomForLess();

    // A splice has few bytes in the log, but a start must make its whole value again. Without this share, a busy queue would slow starts.
    private long BytesToReplay => log.BytesSinceSnapshot + ((store.DerivedBytes - derivedBeforeSnapshot) / DerivedBytesPerLogByte);

    private long LeastAfterBytes => Math.Max(options.SnapshotAfterBytes, taker.LastSizeBytes / 4);

    // Fewer snapshots spare the disk. But a start applies the log after one, at a fifth of the speed at which it loads the snapshot.
    private long PresentAfterBytes =>
        space.SpareBytes > 2 * taker.LastSizeBytes ? Math.Max(LeastAfterBytes, taker.LastSizeBytes / 3 * 2) : LeastAfterBytes;

    // A member that starts again with a large state must find the entries of that time in others' logs. Else it needs a whole snapshot.
    private long KeptBeforeBytes => Math.Max(options.KeptBeforeSnapshotBytes, taker.LastSizeBytes / 8);

    /// <summary>Returns how many bytes of log are kept at most for a member that catches up. If its link is faster than the writes, less
    /// than a snapshot's size is written while it receives one. The disk must have room for the log to grow on.</summary>
    private long MostKeptBytes() => space.SpareBytes > 4 * LeastAfterBytes
        ? Math.Max(KeptBeforeBytes, 2 * (taker.LastSizeBytes + PresentAfterBytes))
        : KeptBeforeBytes;

    /// <summary>Returns how many bytes of log may follow a snapshot before the next one is due. Each member has a length of its own. So they do not
    /// all take a snapshot at once, and a majority is free to answer.</summary>
    private long AfterBytes()
    {
        long least = PresentAfterBytes;
        ImmutableArray<Member> all = core.Configuration.Members;
        int place = 0;
        while (place < all.Length && all[place].Id != state.Identity.Node) place++;
        return least + (least / LengthParts * Math.Min(place, MostPlaces));
    }

    private void BeginAt(ulong index)
    {
        if (!isDue || taker.IsBusy || index <= core.SnapshotIndex || core.TermAt(index) is not { } term) return;
        isDue = false;
        begunWith = (space.FreeBytes, store.DataBytes);
        replacedBytes = taker.LastSizeBytes;

        // A snapshot hurries because old records take memory. Data on disk takes none, and a backlog of gigabytes would saturate the disk.
        long pacedBytes = store.Pager.IsInUse ? store.ResidentBytes : Math.Max(StateBytes, taker.LastSizeBytes);
        taker.Begin(store, new SnapshotMeta(index, term, core.ConfigurationAt(index)), old.DurableIndex, pacedBytes);
    }

    private void Taken(SnapshotMeta meta, long bytes)
    {
        derivedBeforeSnapshot = store.DerivedBytes;
        if (state.IsLoading || meta.Index <= core.SnapshotIndex) return; // the leader sent a later one, which is loading or loaded
        state.Counters.SnapshotsTaken++;
        (givenUpForRoom, lastFailure) = (null, default);
        state.Logger.SnapshotTaken(meta.Index, store.UserKeyCount, bytes);
        files.SnapshotTaken(meta.Index);
        old.Replaced(replacedBytes);
        bool isShrunk = shrinkage.EndsWith(begunWith.Content);

        // The log reaches back to the previous snapshot, which is kept in case this one cannot be read. Without the log in between it would be useless.
        ulong forFollowers = Math.Max(kept.KeepFrom(isShrunk ? 0 : KeptBeforeBytes, FirstNeeded(), MostKeptBytes()), core.FirstIndex);
        releaseBefore = space.NeedsOldFiles ? meta.Index + 1 : Math.Min(forFollowers, Math.Min(old.DurableIndex, meta.Index) + 1);
        core.SnapshotTaken(meta, releaseBefore);
        NowTaken();
    }

    private void GivenUp(ulong index, string why, bool hasDiskFailed)
    {
        givenUpIndex = index;
        if (space.IsOwnLow) givenUpForRoom = begunWith;
        else if (hasDiskFailed) lastFailure = (state.NowTick, Math.Clamp(2 * lastFailure.PauseTicks, FirstPauseTicks, LongestPauseTicks));
        state.Logger.SnapshotGivenUp(index, why);
    }
}
