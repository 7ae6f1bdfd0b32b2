using Gache.Archive;
using Gache.Archive.Objects;
using Gache.Archive.Stores;
using Gache.Replication.Archives;
using Gache.Replication.Paging;
using Gache.Server.Hosting;

namespace Gache.Cli.Backups;

/// <summary>Takes the bytes of a backup. A backup that is not finished replaces nothing.</summary>
internal interface IBackupTarget : IAsyncDisposable
{
    /// <summary>The place for large values on their way here.</summary>
    ScratchSpace Scratch => ScratchSpace.Temporary;

    /// <summary>Opens a file, a pipe, or an object in a bucket.</summary>
    /// <exception cref="BackupFailedException">It cannot be written.</exception>
    static async Task<IBackupTarget> OpenAsync(string file, Action<string> tell, CancellationToken stop) => S3Store.Parse(file, tell) switch
    {
        { IsBucket: false } store when !file.EndsWith('/') => new S3BackupTarget(store),
        null => await Task.Run(() => BackupTarget.Open(file)).WaitAsync(stop).ConfigureAwait(false), // a FIFO may block
        _ => throw new BackupFailedException(ServerExitCode.Usage, $"{file} is a directory: name a file in it, or add --follow"),
    };

    /// <summary>Writes the next bytes. It leaves disk space for a snapshot of the cluster's largest store.</summary>
    ValueTask WriteAsync(ReadOnlyMemory<byte> bytes, long storeBytes, CancellationToken cancel);

    /// <summary>Returns when the backup is durable under its name.</summary>
    Task FinishAsync(CancellationToken cancel);
}

/// <summary>Uploads a backup while it is taken. Its calls fail with an <see cref="ArchiveException"/>.</summary>
internal sealed class S3BackupTarget(S3Store store) : IBackupTarget
{
    private IUpload? upload;

    /// <inheritdoc/>
    public async ValueTask WriteAsync(ReadOnlyMemory<byte> bytes, long storeBytes, CancellationToken cancel)
    {
        if (upload is null)
        {
            string address = store.AddressOf("");
            if (await ClusterArchive.FindAllAsync(store, TimeProvider.System, cancel).ConfigureAwait(false) is not [])
                throw new BackupFailedException(ServerExitCode.Usage, $"{address} is an archive: choose another name, or add --follow");
            using Stream? old = await store.OpenAsync("", cancel).ConfigureAwait(false);
            if (old is not null) await ReplacedBackup.CheckAsync(address, old, bytes, cancel).ConfigureAwait(false);
            upload = store.Create("");
        }

        await upload.WriteAsync(bytes, cancel).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public Task FinishAsync(CancellationToken cancel) => upload!.FinishAsync(cancel);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => upload?.DisposeAsync() ?? default;
}
