using System.Globalization;
using Gache.Archive;
using Gache.Server.Hosting;
using Gache.Store.Backups;

namespace Gache.Cli.Backups;

/// <summary>Keeps a backup from replacing that of another cluster.</summary>
/// <remarks>
/// Machines that have lost their disks come up as a new cluster, and its nightly job would replace the only copy of the data.
/// The number of keys cannot show that, because the application has written some by then.
/// </remarks>
internal static class ReplacedBackup
{
    /// <summary>Reads the first <see cref="BackupHead.Bytes"/> of a file that is about to be replaced.</summary>
    /// <param name="name">The file's name in the message.</param>
    /// <param name="old">The file from its start. It may be replaced if it is no backup.</param>
    /// <param name="newStart">The first bytes of the new backup, with its whole head.</param>
    /// <param name="cancel">Stops it.</param>
    /// <exception cref="BackupFailedException">The file is a backup of another cluster.</exception>
    public static async Task CheckAsync(string name, Stream old, ReadOnlyMemory<byte> newStart, CancellationToken cancel)
    {
        byte[] start = new byte[BackupHead.Bytes];
        int length = await old.ReadAtLeastAsync(start, start.Length, throwOnEndOfStream: false, cancel).ConfigureAwait(false);
        BackupHead? next = BackupHead.Read(newStart.Span);
        if (BackupHead.Read(start.AsSpan(0, length)) is not { } head || head.Cluster == next?.Cluster) return;
        throw new BackupFailedException(ServerExitCode.FolderNotUsable, string.Create(
            CultureInfo.InvariantCulture,
            $"{name} was not replaced: it is a backup of another cluster ({head.Cluster}, begun {head.Begun:yyyy-MM-dd HH:mm:ss} UTC). "
            + $"The running nodes belong to cluster {next?.Cluster}. If they have lost their data, restore that backup. "
            + $"Otherwise rename or delete the file, or choose another name"));
    }
}
