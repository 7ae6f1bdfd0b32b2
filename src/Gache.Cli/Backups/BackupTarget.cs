using Gache.Archive;
using Gache.Log.Files;
using Gache.Primitives.Files;
using Gache.Replication;
using Gache.Replication.Paging;
using Gache.Server.Hosting;

namespace Gache.Cli.Backups;

/// <summary>The target of a backup: a file that gets its name when it is complete and synced, or a pipe.</summary>
internal sealed class BackupTarget : IBackupTarget
{
    private const string Stdout = "/dev/stdout";

    /// <summary>A node takes no writes if less is free beside its next snapshot. It also writes its log while the backup is taken.</summary>
    private static readonly long NodeBytes = 2 * new ReplicaOptions().ReservedDiskBytes;

    private readonly OutputFile output;
    private readonly string? path; // null for a pipe or a device, which keeps nothing
    private bool hasBegun;

    private BackupTarget(OutputFile output) => (this.output, path) = (output, output.PlainPath);

    /// <inheritdoc/>
    public ScratchSpace Scratch =>
        path is null ? ScratchSpace.Temporary : new ScratchSpace(RealFileSystem.Instance, Path.GetDirectoryName(Path.GetFullPath(path))!);

    /// <summary>Opens the target. Waits until a FIFO has a reader.</summary>
    /// <param name="file">A path, or <see cref="BackupCommand.Pipe"/>.</param>
    /// <exception cref="BackupFailedException">The file cannot be written, or stdout is a terminal.</exception>
    public static BackupTarget Open(string file)
    {
        if (file == BackupCommand.Pipe) file = Stdout;
        if (file == Stdout && !Console.IsOutputRedirected)
        {
            throw new BackupFailedException(ServerExitCode.Usage,
                "cannot write a binary backup to a terminal. Give a file name, or use a pipe, as in gache backup - | gzip > nightly.gz");
        }

        if (Directory.Exists(file))
            throw new BackupFailedException(ServerExitCode.FolderNotUsable, $"{file} is a directory: name a file in it, or add --follow");
        try
        {
            return new BackupTarget(OutputFile.Open(file, isSecret: true));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new BackupFailedException(ServerExitCode.FolderNotUsable, $"{file} cannot be written: {failure.Message}");
        }
    }

    /// <summary>Writes the next bytes.</summary>
    /// <param name="bytes">The bytes.</param>
    /// <param name="storeBytes">The size of the largest store in the cluster. Its node may use the same disk, and needs space for a snapshot.</param>
    /// <param name="cancel">Stops it.</param>
    /// <exception cref="BackupFailedException">
    /// The disk is full or failed, nobody reads stdout any more, or the file is a backup of another cluster.
    /// </exception>
    public async ValueTask WriteAsync(ReadOnlyMemory<byte> bytes, long storeBytes, CancellationToken cancel)
    {
        try
        {
            if (!hasBegun && File.Exists(path))
            {
                using Stream old = await BackupCommand.OpenAsync(path, static _ => { }, cancel).ConfigureAwait(false);
                await ReplacedBackup.CheckAsync(path, old, bytes, cancel).ConfigureAwait(false);
            }

            hasBegun = true;
            if (path is not null) LeaveSpace(bytes.Length, NodeBytes + (storeBytes / 8 * 9)); // a snapshot may be a little larger than the store

            // Each part is synced: much at once would hold up the log of a node on the same disk.
            if (path is not null) output.Write(bytes.Span);
            else await Task.Run(() => output.Write(bytes.Span), cancel).WaitAsync(cancel).ConfigureAwait(false); // the reader may be stuck
        }
        catch (IOException failure)
        {
            throw Failed(failure);
        }
    }

    /// <summary>Gives the file its name.</summary>
    /// <exception cref="BackupFailedException">The disk is full or failed.</exception>
    public Task FinishAsync(CancellationToken cancel)
    {
        try
        {
            output.Finish();
            return Task.CompletedTask;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw Failed(failure);
        }
    }

    /// <summary>Closes the target. Removes a file that was not finished.</summary>
    public ValueTask DisposeAsync()
    {
        output.Dispose();
        return default;
    }

    /// <summary>Refuses to take disk space that a node needs. Whether a node uses this disk is not known.</summary>
    private void LeaveSpace(int length, long neededBytes)
    {
        long free = RealFileSystem.Instance.FreeBytes(Path.GetDirectoryName(path)!);
        if (free - length >= neededBytes) return;
        throw Failed($"the disk has only {BackupProgress.Size(free)} left, "
            + $"and a node on this disk would need {BackupProgress.Size(neededBytes)} to accept writes. Write the backup to another disk. "
            + "If no node uses this disk, write through a pipe: gache backup - > FILE");
    }

    private BackupFailedException Failed(Exception failure) => Failed(failure.Message);

    private BackupFailedException Failed(string words) =>
        new(ServerExitCode.DiskFailed, path is null ? $"the backup is not complete: {words}" : $"{path} was not written: {words}{(File.Exists(path) ? ". An earlier backup of that name is still there" : "")}");
}
