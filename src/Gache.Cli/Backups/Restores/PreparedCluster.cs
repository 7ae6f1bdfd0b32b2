using Gache.Lifecycle.Recovery;
using Gache.Log.Files;
using Gache.Server.Hosting;
using Gache.Store.Backups;

namespace Gache.Cli.Backups.Restores;

/// <summary>A restored shard on the tool's machine.</summary>
/// <param name="Target">The waiting shard that gets it.</param>
/// <param name="Shard">Its ids and slots.</param>
/// <param name="Snapshot">The index and the size of its data.</param>
/// <param name="File">The snapshot.</param>
internal sealed record PreparedShard(WaitingShard Target, RestoredShard Shard, RestoredSnapshot Snapshot, IFile File);

/// <summary>The snapshots of all restored shards. Their files in <c>TMPDIR</c> have no names, so they go with the process.</summary>
/// <param name="restore">Makes the snapshots.</param>
internal sealed class PreparedCluster(ClusterRestore restore) : IDisposable
{
    private readonly List<IFile> files = [];
    private readonly List<PreparedShard> shards = [];

    /// <summary>The restore that made the snapshots.</summary>
    public ClusterRestore Restore => restore;

    /// <summary>The shards. The first one creates the cluster.</summary>
    public IReadOnlyList<PreparedShard> Shards => shards;

    /// <summary>Reads the backup once for each shard, so that only one shard is in memory.</summary>
    /// <param name="backup">The backup. It must be able to seek.</param>
    /// <param name="targets">The waiting shards, in the order of the restored ones.</param>
    /// <param name="progress">Gets the progress.</param>
    /// <param name="stop">Stops it.</param>
    /// <returns>Why the data of a shard does not fit; null if all shards are prepared.</returns>
    /// <exception cref="BackupDamagedException">The backup cannot be used.</exception>
    /// <exception cref="FileFailedException">The disk failed or is full.</exception>
    public async Task<string?> FillAsync(
        Stream backup, IReadOnlyList<WaitingShard> targets, BackupProgress progress, CancellationToken stop)
    {
        foreach ((WaitingShard target, RestoredShard shard) in targets.Zip(restore.Shards))
        {
            backup.Position = 0;
            BackupReader reader = await BackupReader.OpenAsync(backup, stop).ConfigureAwait(false);
            IFile file = CreateFile();
            string which = $"for shard {shards.Count + 1} of {targets.Count}";
            RestoredSnapshot snapshot = await restore.WriteSnapshotAsync(reader, shard, file, Show, stop).ConfigureAwait(false);
            if (target.WhyTooSmall(snapshot.StoreBytes, file.Length, snapshot.PinnedBytes) is { } why) return why;
            shards.Add(new PreparedShard(target, shard, snapshot, file));

            void Show(long bytes) => progress.Tell(() => $"restoring: {BackupProgress.Size(bytes)} read {which}");
        }

        return null;
    }

    /// <inheritdoc/>
    public void Dispose() => files.ForEach(static file => file.Dispose());

    private IFile CreateFile()
    {
        var disk = new TemporaryFiles();
        string path = Path.Combine(Path.GetTempPath(), $"gache-{Path.GetRandomFileName()}");
        files.Add(disk.Create(path, 0));
        disk.Delete(path);
        return files[^1];
    }
}
