using Gache.Archive;
using Gache.Lifecycle;
using Gache.Log;
using Gache.Log.Files;
using Gache.Log.Snapshots;
using Gache.Primitives;
using Gache.Replication.Past;
using Gache.Server.Hosting;
using Gache.Store.Commands;

namespace Gache.Cli.Past;

/// <summary>Reads the past of a shard from the data folders of stopped nodes. It changes none of their data.</summary>
internal sealed record FolderPast(ShardId Id, ClusterId Cluster, IReadOnlyList<string> Members) : IPastShard
{
    /// <inheritdoc/>
    public bool HasSlots => true;

    /// <summary>Returns the shards that some folders belong to.</summary>
    /// <exception cref="BackupFailedException">A folder is no data folder, or they belong to different clusters.</exception>
    public static IReadOnlyList<IPastShard> FindAll(IEnumerable<string> paths)
    {
        List<IPastShard> all =
        [
            .. paths.GroupBy(static path => Identify(path) with { Node = default })
                .Select(static same => new FolderPast(same.Key.Shard, same.Key.Cluster, [.. same])),
        ];
        return all.TrueForAll(shard => shard.Cluster == all[0].Cluster)
            ? all
            : throw new BackupFailedException(ServerExitCode.FolderNotUsable, "the directories of --raft-dir belong to different clusters");
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> MembersFor(PastMoment moment) => Members;

    /// <inheritdoc/>
    public Task<bool> ReadAsync(string member, PastMoment moment, Func<ReadOnlyMemory<byte>, bool> take, CancellationToken stop)
    {
        string path = Path.GetFullPath(member);
        if (FolderLock.Take(path, out FolderLock? taken) is { } inUse)
            throw new BackupFailedException(ServerExitCode.FolderNotUsable, $"{inUse}. For a running node, use --at instead");
        using FolderLock? held = taken;
        var files = new OverlayFileSystem(RealFileSystem.Instance);
        var folder = new DataFolder(files, path);
        NodeId node = Identify(path).Node;
        using WriteAheadLog log = OpenLog(files, folder, node, out Recovered recovered);
        (ulong committed, bool isAlone) = ReplicaStart.FindCommitted(folder, node, recovered);
        var snapshots = new SnapshotFolder(files, folder.SnapshotsOf(node), Id);
        foreach (ReadOnlyMemory<byte> piece in new PastReader(log, snapshots, moment, committed).Read())
        {
            stop.ThrowIfCancellationRequested();
            if (!take(piece)) break;
        }

        return Task.FromResult(isAlone);
    }

    private static FolderIdentity Identify(string path)
    {
        try
        {
            bool exists = Directory.Exists(path);
            return (exists ? new DataFolder(new OverlayFileSystem(RealFileSystem.Instance), Path.GetFullPath(path)).ReadIdentity() : null)
                ?? throw new BackupFailedException(ServerExitCode.FolderNotUsable, $"{path} is not the data directory of a node");
        }
        catch (LogDamagedException damage)
        {
            throw new BackupFailedException(ServerExitCode.DamagedData, $"{damage.File} is damaged");
        }
    }

    private WriteAheadLog OpenLog(IFileSystem files, DataFolder folder, NodeId node, out Recovered recovered)
    {
        try
        {
            var options = new LogOptions { LevelOf = FeatureLevels.SwitchedTo, KnownLevel = FeatureLevels.Latest };
            return WriteAheadLog.Open(files, folder.LogOf(node), Id, node, options, out recovered);
        }
        catch (Exception failure) when (failure is LogDamagedException or LogFormatException or LogForeignException)
        {
            throw new PastRefusedException(PastFault.Unavailable, failure.Message);
        }
    }
}
