using Gache.Archive.Following;
using Gache.Archive.Objects;
using Gache.Archive.Replays;
using Gache.Primitives;
using Gache.Replication.Archives;
using Gache.Replication.Paging;
using Gache.Replication.Past;

namespace Gache.Archive.Reading;

/// <summary>The result of an <see cref="ArchiveCheck"/>.</summary>
/// <param name="Spans">The times whose moments can be had, each from one whole checkpoint to another. The oldest comes first.</param>
/// <param name="Faults">A sentence for each object that is lost, and for each state that is not what its leader had.</param>
/// <param name="Objects">The number of objects that were read.</param>
public sealed record CheckedArchive(IReadOnlyList<(Checkpoint First, Checkpoint Last)> Spans, IReadOnlyList<string> Faults, int Objects);

/// <summary>Reads each object of an archive, replays each shard, and compares the states with the checkpoints.</summary>
/// <param name="archive">The archive. An archiver may write to it meanwhile.</param>
/// <param name="showProgress">Gets the progress, very often.</param>
public sealed class ArchiveCheck(ClusterArchive archive, Action<string> showProgress)
{
    private readonly HashSet<string> met = []; // the paths of the objects that were opened
    private readonly Dictionary<ShardId, Replayed> shards = [];
    private readonly List<(Checkpoint First, Checkpoint Last)> spans = [];
    private readonly Dictionary<ShardId, ulong> arrivals = []; // for each shard: the last date at which a slot was handed to it

    // An archiver deletes old objects. So a fault comes with the last stamp for which it matters.
    private readonly Dictionary<string, ulong> faults = [];
    private ulong keptFrom;

    /// <summary>The place for large values; null to hold them in memory.</summary>
    public ScratchSpace? Scratch { get; init; }

    /// <summary>Runs the check.</summary>
    /// <exception cref="ArchiveException">The store failed, or the archive is of a newer version.</exception>
    public async Task<CheckedArchive> RunAsync(CancellationToken stop)
    {
        (Checkpoint? atFirst, _) = await archive.FindNewestAsync(static _ => { }, stop).ConfigureAwait(false);

        // A checkpoint is written after its objects. So later lists have all that these checkpoints name.
        List<ObjectName> checkpoints =
            await archive.ListCheckpoints(atFirst?.DeletedBefore ?? 0, stop).ToListAsync(stop).ConfigureAwait(false);
        met.UnionWith(checkpoints.Select(static checkpoint => checkpoint.Path));
        await foreach (ShardId shard in archive.ListShards(stop).ConfigureAwait(false)) await CheckAsync(shard, stop).ConfigureAwait(false);
        await ReadEachAsync(checkpoints.ToAsyncEnumerable(), (name, frames) => Check(Checkpoint.Decode(name, frames)), stop)
            .ConfigureAwait(false);

        (Checkpoint? newest, _) = await archive.FindNewestAsync(static _ => { }, stop).ConfigureAwait(false);
        keptFrom = Math.Max(keptFrom, newest?.KeptFrom ?? 0);
        return new CheckedArchive(spans, [.. faults.Where(fault => fault.Value >= keptFrom).Select(static fault => fault.Key)], met.Count);
    }

    private async Task CheckAsync(ShardId shard, CancellationToken stop)
    {
        List<ObjectName> snapshots = await archive.ListSnapshotsAsync(shard, stop).ConfigureAwait(false);
        shards[shard] = new Replayed(snapshots);
        ulong LastFor(int number) => snapshots.ElementAtOrDefault(number + 1)?.Last ?? ulong.MaxValue;
        foreach ((int number, ObjectName snapshot) in snapshots.Index())
        {
            // A restore takes the snapshot before a damaged one.
            if (!await TryReplayAsync(shard, snapshot, LastFor(number), stop).ConfigureAwait(false) && number > 0)
                await TryReplayAsync(shard, snapshots[number - 1], LastFor(number), stop).ConfigureAwait(false);
        }

        IAsyncEnumerable<ObjectName> others =
            archive.List(ObjectName.LogOf(shard), shards[shard].FirstUsable, stop).Where(name => met.Add(name.Path));
        await ReadEachAsync(others, static (_, _) => { }, stop).ConfigureAwait(false);
    }

    /// <summary>Returns false if the snapshot itself is lost.</summary>
    private async Task<bool> TryReplayAsync(ShardId shard, ObjectName snapshot, ulong last, CancellationToken stop)
    {
        using ScratchFile? handed = Scratch is null ? null : new ScratchFile(Scratch);
        using var replay = new PastReplay(shard, Scratch, handed);
        var chain = new ChainReader(archive, shard, snapshot);
        var buffer = new ByteWriter();
        long slotsVersion = -1;
        try
        {
            await foreach ((PastPieceKind kind, ReadOnlyMemory<byte> body) in chain.ReadAsync(last, stop).ConfigureAwait(false))
            {
                replay.Take(PastPiece.Encode(buffer, kind, 0, body.Span).Span);
                showProgress($"replaying {PastMoment.NamePlace(shard, chain.End.Index)}");
                NoteArrivals(replay, ref slotsVersion);
                if (kind != PastPieceKind.Entries || !body.IsEmpty) continue;
                met.Add(chain.Current.Path);
                shards[shard].Add(snapshot.Last, chain.End.Index);
                shards[shard].Checksums[replay.Store.AppliedIndex] = replay.Store.Checksum;
            }

            return true;
        }
        catch (ArchiveException loss) when (loss.IsLoss)
        {
            met.Add(chain.Current.Path);
            Note(chain.Current, loss);
            return chain.Current != snapshot;
        }
    }

    private void NoteArrivals(PastReplay replay, ref long slotsVersion)
    {
        if (slotsVersion == replay.Store.SlotsVersion) return;
        slotsVersion = replay.Store.SlotsVersion;
        foreach (HandedCopy copy in replay.Handed.All)
        {
            ShardId target = copy.State.Transfer.Peer;
            arrivals[target] = Math.Max(arrivals.GetValueOrDefault(target), replay.Store.Calendar.DateOf(copy.StoreTime));
        }
    }

    /// <summary>Returns true if a shard has got slots between two checkpoints, and was gone again before it was copied.</summary>
    private bool HasUnseenOwner(Checkpoint earlier, Checkpoint later) =>
        arrivals.Any(one => one.Value > earlier.Date && one.Value <= later.Date
            && later.Find(one.Key) is not { IsCurrent: true } && (later.Find(one.Key)?.Point.Date ?? 0) < one.Value);

    private async Task ReadEachAsync(IAsyncEnumerable<ObjectName> names, Action<ObjectName, List<Frame>> take, CancellationToken stop)
    {
        await foreach ((ObjectName name, Task<List<Frame>> frames) in archive.ReadMany(names, stop).ConfigureAwait(false))
        {
            try
            {
                showProgress($"reading {name.Path}");
                take(name, await frames.ConfigureAwait(false));
            }
            catch (ArchiveException loss) when (loss.IsLoss)
            {
                Note(name, loss);
            }
        }
    }

    private void Check(Checkpoint checkpoint)
    {
        keptFrom = Math.Max(keptFrom, checkpoint.KeptFrom);
        foreach (ObjectName name in checkpoint.Added.Concat(checkpoint.Current.Select(static shard => shard.Chain.Snapshot)))
        {
            if (met.Contains(name.Path) || IsBeforeFirstSnapshot(name)) continue;
            Note(archive.Missing(name).Message, Math.Min(checkpoint.Name.Stamp, NeededUntil(name)));
        }

        ArchivedShard[] lacking = [.. checkpoint.Current.Where(shard => FindLack(shard) is not null)];
        foreach (ArchivedShard shard in lacking)
        {
            ulong until = Math.Min(Math.Min(checkpoint.Name.Stamp, checkpoint.Date), ReplacedAfter(shard.Id, shard.Point.Index + 1));
            Note(FindLack(shard)!, until);
        }

        if (lacking.Length > 0 || !checkpoint.Name.IsWhole) return;
        if (spans is [.., var (first, last)] && checkpoint.Continues(last) && last.Current.All(LeadsOn)
            && !HasUnseenOwner(last, checkpoint))
            spans[^1] = (first, checkpoint);
        else
            spans.Add((checkpoint, checkpoint));

        bool LeadsOn(ArchivedShard before) => checkpoint.Find(before.Id) is not { } now || !(before.Point.HasSlots || now.Point.HasSlots)
            || shards[before.Id].ReachedFrom(before.Point.Index) >= now.Point.Index;
    }

    /// <summary>Such a piece of log is not even listed. If a checkpoint needs it, the lack of its snapshot is the fault.</summary>
    private bool IsBeforeFirstSnapshot(ObjectName name) => name.Stamp == 0
        && ShardId.TryParse(name.Path.Split('/')[0], out ShardId shard)
        && name.Last < shards.GetValueOrDefault(shard)?.FirstUsable;

    /// <summary>Returns why the state at a point cannot be had, in the same words for all points behind one gap.</summary>
    private string? FindLack(ArchivedShard shard)
    {
        (string name, ulong index) = (PastMoment.NameShard(shard.Id), shard.Point.Index);
        if (shards.GetValueOrDefault(shard.Id)?.ReachedFrom(index) is not { } reached)
            return $"the oldest log of shard {name} cannot be replayed: "
                + $"its snapshot is missing from {archive.AddressOf(ObjectName.SnapshotsOf(shard.Id))}";
        if (reached < index) return $"the log has a gap before {archive.AddressOf(ObjectName.LogOf(shard.Id))}*-{reached}-*.log";
        bool isSame = shards[shard.Id].Checksums.GetValueOrDefault(index, shard.Point.Checksum) == shard.Point.Checksum;
        return isSame ? null : $"a replay of {archive.AddressOf(shard.Chain.Snapshot.Path)} does not match the leader's state";
    }

    /// <summary>Returns the last stamp whose moment needs an object.</summary>
    private ulong NeededUntil(ObjectName name)
    {
        if (!ShardId.TryParse(name.Path.Split('/')[0], out ShardId shard)) return name.Stamp;
        return ReplacedAfter(shard, name.Stamp == 0 ? name.Last : name.Last + 1); // a snapshot goes only for a later one
    }

    /// <summary>Returns the last stamp that no snapshot of at least this index serves.</summary>
    private ulong ReplacedAfter(ShardId shard, ulong least)
    {
        ObjectName? successor = shards.GetValueOrDefault(shard)?.Snapshots.Find(snapshot => snapshot.Last >= least);
        return successor is null ? ulong.MaxValue : successor.Stamp + Upkeep.MarginMilliseconds - 1;
    }

    private void Note(ObjectName name, ArchiveException loss) =>
        Note(loss.Message, loss.Fault == ArchiveFault.Missing ? NeededUntil(name) : ulong.MaxValue);

    private void Note(string fault, ulong until) => faults[fault] = Math.Max(until, faults.GetValueOrDefault(fault));

    /// <summary>The states of a shard that the replays have passed.</summary>
    private sealed record Replayed(List<ObjectName> Snapshots)
    {
        private readonly List<(ulong First, ulong Last)> ranges = [];

        /// <summary>The first entry that a replay can use.</summary>
        public ulong FirstUsable => Snapshots is [var oldest, ..] ? oldest.Last + 1 : 0;

        /// <summary>The checksums at the ends of objects.</summary>
        public Dictionary<ulong, UInt128> Checksums { get; } = [];

        public void Add(ulong first, ulong last)
        {
            if (ranges is [.., var open] && first <= open.Last) ranges[^1] = (open.First, Math.Max(open.Last, last));
            else ranges.Add((first, last));
        }

        /// <summary>Returns the end of the last range that begins at or before an index; null if there is none.</summary>
        public ulong? ReachedFrom(ulong index) =>
            ranges.FindLastIndex(range => range.First <= index) is >= 0 and var found ? ranges[found].Last : null;
    }
}
