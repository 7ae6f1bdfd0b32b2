using Gache.Archive;
using Gache.Archive.Reading;
using Gache.Cli.Past;
using Gache.Primitives;
using Gache.Replication.Archives;
using Gache.Replication.Past;

namespace Gache.Cli.Archives;

/// <summary>Reads the past of a shard from an archive. Its snapshots take the place of members.</summary>
internal sealed class ArchivePast(
    ClusterArchive archive, ClusterId cluster, ArchivedShard shard, List<ObjectName> snapshots, Action<string> tell)
    : IPastShard
{
    private Exception? firstFailure; // of the best snapshot, which tells the most

    /// <summary>The objects that a replay has found missing or damaged.</summary>
    public HashSet<ObjectName> Lost { get; } = [];

    /// <inheritdoc/>
    public ShardId Id => shard.Id;

    /// <inheritdoc/>
    public ClusterId Cluster => cluster;

    /// <inheritdoc/>
    public bool HasSlots => shard is { IsCurrent: true, Point.HasSlots: true };

    /// <inheritdoc/>
    public IReadOnlyList<string> MembersFor(PastMoment moment) =>
        [.. ArchiveReader.Choose(snapshots, moment).DefaultIfEmpty(shard.Snapshot).Select(static snapshot => snapshot.Path)];

    /// <inheritdoc/>
    public async Task<bool> ReadAsync(string member, PastMoment moment, Func<ReadOnlyMemory<byte>, bool> take, CancellationToken stop)
    {
        IReadOnlyList<string> all = MembersFor(moment);
        if (member == all[0]) firstFailure = null;
        try
        {
            // A replay from the oldest snapshot takes long, and would only meet the same gap.
            if (all is [_, _, _, var oldest] && member == oldest && firstFailure is not PastRefusedException { EarliestDate: > 0 })
                throw firstFailure!;
            ObjectName snapshot = snapshots.Find(one => one.Path == member) ?? shard.Snapshot;
            await new ArchiveReader(archive, shard, moment).ReadAsync(snapshot, take, stop).ConfigureAwait(false);
            if (firstFailure is ArchiveException)
                tell($"warning: {firstFailure.Message}, so another snapshot in the archive was read instead");
            return true;
        }
        catch (Exception failure) when (failure is PastRefusedException or ArchiveException { IsLoss: true })
        {
            firstFailure ??= failure;
            if (failure is ArchiveException { Lost: { } lost }) Lost.Add(lost);
            if (firstFailure is PastRefusedException) throw firstFailure;
            throw member == all[^1] && HasSlots
                ? new ArchiveException(
                    ArchiveFault.Damaged, $"{firstFailure.Message}. gache backup --verify lists the remaining restore points")
                : new PastRefusedException(PastFault.Unavailable, firstFailure.Message);
        }
    }
}
