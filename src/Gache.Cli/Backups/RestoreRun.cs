using Gache.Archive;
using Gache.Cli.Backups.Restores;
using Gache.Lifecycle;
using Gache.Lifecycle.Recovery;
using Gache.Log.Files;
using Gache.Node.Access;
using Gache.Primitives;
using Gache.Replication.Paging;
using Gache.Server.Hosting;
using Gache.Store.Backups;
using Gache.Store.Settings;

namespace Gache.Cli.Backups;

/// <summary><c>gache restore FILE --raft-dir DIR</c>: makes the data folders of a new cluster, and says how to start it.</summary>
internal static class RestoreRun
{
    private const int FirstPort = 8_001;
    private const int FirstClusterPort = 9_001;

    /// <summary>The last lines of each restore.</summary>
    public static IReadOnlyList<string> LastSteps { get; } =
    [
        "If this cluster replaces another one, keep the old machines off, or move their data directories away. "
        + "Otherwise they come back as a second database (split brain).",
        "If you use continuous backup, start gache backup --follow again. Until then, the new cluster has no archive.",
    ];

    /// <summary>Restores a backup.</summary>
    /// <param name="file">The backup, or <see cref="BackupCommand.Pipe"/>.</param>
    /// <param name="open">Opens it, and returns the settings that the operator must apply.</param>
    /// <param name="folder">The new data folder, or the folder of several.</param>
    /// <param name="shards">The number of shards.</param>
    /// <param name="countsDowntime">See <see cref="BackupAge.CountsDowntime"/>.</param>
    /// <param name="users">Carries the users over.</param>
    /// <param name="question">Asks the operator.</param>
    /// <param name="output">Gets what to type next.</param>
    /// <param name="errors">Gets the progress.</param>
    /// <param name="stop">Stops it. Nothing is left then.</param>
    /// <returns>The exit code.</returns>
    /// <exception cref="BackupFailedException">The backup or the folder cannot be used.</exception>
    public static async Task<int> RunAsync(
        string file, Func<Task<(Stream, ClusterSettings)>> open, string folder, int shards, bool? countsDowntime, RestoredUsers users,
        RestoreQuestions question, TextWriter output, TextWriter errors, CancellationToken stop)
    {
        string root = Path.GetFullPath(folder);
        string[] folders = shards == 1 ? [root] : [.. Enumerable.Range(1, shards).Select(number => Path.Combine(root, FormattableString.Invariant($"shard{number}")))];
        if (FolderLock.DataIn(root).Except(folders).Concat(folders.SelectMany(FolderLock.DataIn)).Any())
            throw new BackupFailedException(ServerExitCode.FolderNotUsable, $"{root} is not empty: name a new directory with --raft-dir");
        string[] missing = [.. folders.Append(root).Distinct().Where(one => !Directory.Exists(one))];

        // A file is read once for each shard, so that only one shard is in memory. A pipe can be read only once. The file stays open, because its name
        // may soon belong to a later backup.
        (Stream opened, ClusterSettings former) = await open().ConfigureAwait(false);
        using Stream stream = opened;
        int atOnce = stream.CanSeek ? 1 : shards;
        var restore = new ClusterRestore(shards, TimeProvider.System.GetUtcNow(), Random.Shared)
        {
            CarryAccess = users.Carry,
            AccessCloses = AccessDocument.Closes,
            CountsDowntime = countsDowntime,
            Scratch = new ScratchSpace(RealFileSystem.Instance, root) { ResultBytes = stream.CanSeek ? stream.Length / shards : 0 },
        };
        var progress = BackupProgress.Of(errors);
        var taken = new List<FolderLock>();
        (long keys, int formerShards) = (0, 0);
        bool isDone = false;
        try
        {
            bool isNew = !FolderLock.DataIn(root).Any();
            Take(folders, taken);
            if (isNew && PrivateFiles.IsOpenToOthers(root)) PrivateFiles.Restrict(root); // the folder of several shards
            for (int first = 0; first < shards; first += atOnce)
            {
                if (first > 0) stream.Position = 0;
                (RestoredShard, DataFolder)[] targets = [.. Enumerable.Range(first, atOnce).Select(i => (restore.Shards[i], new DataFolder(RealFileSystem.Instance, folders[i])))];
                string which = atOnce < shards ? $" for shard {first + 1} of {shards}" : "";
                BackupReader backup = await BackupReader.OpenAsync(stream, stop).ConfigureAwait(false);
                IReadOnlyList<long> written = await restore.WriteAsync(
                    backup, targets, RealFileSystem.Instance, read => progress.Tell(() => $"restoring: {BackupProgress.Size(read)} read{which}"), stop).ConfigureAwait(false);
                (keys, formerShards) = (keys + written.Sum(), backup.SlotsByOwner.Count);

                // Only a whole backup tells its number of shards. After a refusal, the directories are removed.
                string howToKeep = $"restore with --shards {formerShards}";
                if (first > 0) continue;
                await question.AskAboutShardsAsync(formerShards, shards, howToKeep, progress, stop).ConfigureAwait(false);
                await question.AskAboutAgeAsync(restore.Overdue!, progress, stop).ConfigureAwait(false);
            }

            isDone = true;
        }
        catch (BackupDamagedException damage)
        {
            throw BackupCommand.NotUsable(file, damage);
        }
        finally
        {
            progress.Clear();
            if (!isDone) Undo(folders.Take(taken.Count), missing); // half a cluster must not be started
            foreach (FolderLock one in taken) one.Dispose();
        }

        output.WriteLine($"done: {root} has the {BackupProgress.Number(keys)} keys of the backup, as a new, separate cluster.");
        if (shards == 1 && formerShards > 1)
        {
            output.WriteLine($"warning: the backup has {formerShards} shards, but all keys were restored into one shard. "
                + $"To spread the keys, restore again with --shards {formerShards}, or use gache cluster init --from.");
        }

        string options = $"{users.KeyOption}{(restore.HadOverflow ? " --overflow" : "")}";
        foreach (string line in Next(folder, shards, options).Concat(FormerOptions.Describe(former)).Concat(users.Notes))
            output.WriteLine(line);
        output.WriteLine("If the old nodes were started with a password or with certificates, add those options again.");
        foreach (string line in LastSteps) output.WriteLine(line);
        return ServerExitCode.Stopped;
    }

    private static void Take(string[] folders, List<FolderLock> taken)
    {
        foreach (string folder in folders)
        {
            if (FolderLock.Take(folder, out FolderLock? one) is { } words) throw new BackupFailedException(ServerExitCode.FolderNotUsable, words);
            taken.Add(one!);
        }
    }

    /// <summary>Empties the locked folders, and deletes those that were missing before.</summary>
    private static void Undo(IEnumerable<string> locked, string[] missing)
    {
        foreach (string folder in locked)
        {
            foreach (string inner in Directory.EnumerateDirectories(folder).Where(inner => Path.GetFileName(inner) != FolderLock.OfDisk))
                Directory.Delete(inner, recursive: true);
            foreach (string inner in Directory.EnumerateFiles(folder)) File.Delete(inner);
        }

        foreach (string folder in missing.Where(Directory.Exists))
        {
            if (!Directory.EnumerateFileSystemEntries(folder).Any()) Directory.Delete(folder);
        }
    }

    private static IEnumerable<string> Next(string folder, int shards, string key)
    {
        if (shards == 1)
        {
            yield return "Start it:";
            yield return $"  {OwnCommand.Typed} --raft-dir {folder}{key}";
            yield return "For several nodes, add the usual options to that command. The other nodes need empty "
                + "directories and --raft-join.";
            yield break;
        }

        yield return "Start a node for each shard. For example, on one machine:";
        for (int i = 0; i < shards; i++)
        {
            string members = i == 0 ? "" : $" --cluster-members 127.0.0.1:{FirstClusterPort}";
            yield return FormattableString.Invariant($"  {OwnCommand.Typed} --raft-dir {Path.Combine(folder, $"shard{i + 1}")} -p {FirstPort + i} --cluster-port {FirstClusterPort + i}{members}{key}");
        }
    }
}
