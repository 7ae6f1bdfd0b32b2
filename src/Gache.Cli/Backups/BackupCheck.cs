using System.Globalization;
using Gache.Archive;
using Gache.Node.Access;
using Gache.Replication.Paging;
using Gache.Server.Hosting;
using Gache.Store;
using Gache.Store.Backups;
using Gache.Store.Slots;

namespace Gache.Cli.Backups;

/// <summary><c>gache backup --verify FILE</c>: loads a backup slot by slot, as a restore does, and keeps nothing.</summary>
internal static class BackupCheck
{
    /// <summary>Checks a backup.</summary>
    /// <returns>The exit code.</returns>
    /// <exception cref="BackupFailedException">The backup cannot be restored. The message says why.</exception>
    public static async Task<int> RunAsync(string file, TextWriter errors, CancellationToken stop)
    {
        var progress = BackupProgress.Of(errors);
        using Stream stream = await BackupCommand.OpenAsync(file, progress.Say, stop).ConfigureAwait(false);
        using var store = new KeyValueStore();
        ScratchSpace.Temporary.Attach(store); // a queue may be one slot, and larger than the memory
        try
        {
            BackupReader backup = await BackupReader.OpenAsync(stream, stop).ConfigureAwait(false);
            var loader = new BackupLoader(store, SlotSet.All, restored: null);
            BackupFrameKind kind;
            while ((kind = await backup.ReadAsync(stop).ConfigureAwait(false)) != BackupFrameKind.End)
            {
                loader.Take(kind, backup);
                progress.Tell(() => $"checking: {BackupProgress.Size(backup.Length)}");
            }

            backup.CheckThatAllIsThere();
            progress.Clear();
            errors.WriteLine(string.Create(CultureInfo.InvariantCulture,
                $"{(file == BackupCommand.Pipe ? "the backup" : file)} is intact: {BackupProgress.Number(backup.UserKeys)} keys "
                + $"of cluster {backup.Cluster}, begun {backup.Begun:yyyy-MM-dd HH:mm:ss} UTC, {BackupProgress.Size(backup.Length)}"));
            if (loader.Access is { } users && AccessDocument.ReadUnsigned(users) is null)
                errors.WriteLine($"{RestoredUsers.NameKey(users)} Keep that key for a restore.");
            return ServerExitCode.Stopped;
        }
        catch (BackupDamagedException damage)
        {
            progress.Clear();
            throw BackupCommand.NotUsable(file, damage);
        }
    }
}
