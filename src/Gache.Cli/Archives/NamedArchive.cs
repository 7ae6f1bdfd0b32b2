using Gache.Cli.Archives.Stores;
using Gache.Cli.Backups;
using Gache.Cli.Past;
using Gache.Cli.Transfer.Files;
using Gache.Replication.Archives;
using Gache.Replication.Archives.Objects;
using Gache.Replication.Past;
using Gache.Server.Hosting;
using Gache.Store.Settings;

namespace Gache.Cli.Archives;

/// <summary>The archive that a user has named. It may hold several clusters.</summary>
/// <param name="Clusters">The part of each cluster. There is at least one.</param>
internal sealed record NamedArchive(IReadOnlyList<Archive> Clusters)
{
    /// <summary>Returns the bucket or the folder of an address.</summary>
    /// <exception cref="BackupFailedException">It is neither.</exception>
    public static IObjectStore StoreAt(string address) => (IObjectStore?)S3Store.Parse(address)
        ?? (address is not ("" or ['-', ..]) && !File.Exists(address) ? new FolderStore(address)
            : throw new BackupFailedException(ServerExitCode.Usage, $"'{address}' is neither a folder nor s3://BUCKET/PATH"));

    /// <summary>Returns true for an address in a bucket, and for a folder that has an archive.</summary>
    public static bool MayBeAt(string address)
    {
        try
        {
            return S3Store.IsAddress(address) || (Directory.Exists(address) && FindAsync(address, default).GetAwaiter().GetResult() is { });
        }
        catch (ArchiveException)
        {
            return true; // the next use says why it cannot be read
        }
    }

    /// <summary>Returns the archive at an address; null if there is none. The address may then be that of a plain backup.</summary>
    /// <exception cref="ArchiveException">The store does not say what it has.</exception>
    public static async Task<NamedArchive?> FindAsync(string address, CancellationToken stop)
    {
        if (S3Store.Parse(address) is null && !Directory.Exists(address)) return null;
        IObjectStore store = StoreAt(address);
        try
        {
            return await Archive.FindAllAsync(store, stop).ConfigureAwait(false) is [_, ..] found ? new NamedArchive(found) : null;
        }
        catch (ArchiveException denial) when (denial.Fault == ArchiveFault.Refused && store is S3Store)
        {
            // A plain backup needs no right to list.
            Task<Stream?> plain = store.OpenAsync("", stop);
            await ((Task)plain).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            using Stream? backup = plain.IsCompletedSuccessfully ? await plain.ConfigureAwait(false) : null;
            if (backup is null) throw;
            return null;
        }
    }

    /// <summary>Replays a moment into a backup in a temporary file. Returns that, and all settings of the moment.</summary>
    /// <param name="moment">The moment; null for the newest one that has all slots.</param>
    /// <param name="clock">The clock and the zone of the user.</param>
    /// <param name="tell">Shows a line.</param>
    /// <param name="showProgress">Gets the progress, very often.</param>
    /// <param name="stop">Stops it.</param>
    /// <exception cref="BackupFailedException">The moment cannot be had, or the archive has several clusters.</exception>
    /// <exception cref="ArchiveException">The store failed, or an object is lost.</exception>
    public async Task<(Stream Backup, ClusterSettings Settings)> ReplayAsync(
        TypedMoment? moment, TimeProvider clock, Action<string> tell, Action<string> showProgress, CancellationToken stop)
    {
        (Archive archive, Mark newest, Mark whole) = await ChooseAsync(tell, stop).ConfigureAwait(false);
        if (moment is null) DescribeLatest(newest, whole, clock, tell);
        IReadOnlyList<Mark> then = moment?.Time is { } time
            ? await archive.ReadMarksAfterAsync((ulong)Math.Max(0, time.ToUnixTimeMilliseconds()), stop).ConfigureAwait(false)
            : [];
        List<IPastShard> shards = [];
        foreach (ArchivedShard shard in moment is null ? whole.Current : Mark.Merge([newest, whole, .. then]))
        {
            List<ObjectName> snapshots = await archive.ListSnapshotsAsync(shard.Id, stop).ConfigureAwait(false);
            shards.Add(new ArchivePast(archive, whole.Cluster, shard, snapshots, tell));
        }

        moment ??= new TypedMoment(null, whole.Current.ToDictionary(static one => one.Id.ToString(), static one => one.Point.Index));
        var run = new PastRun(moment, clock, tell, showProgress);
        FileStream? backup = null;
        try
        {
            backup = NamelessFile.CreateStream();
            await run.WriteAsync(shards, bytes => backup.WriteAsync(bytes, stop), stop).ConfigureAwait(false);
            backup.Position = 0;
            return (backup, run.Settings);
        }
        catch (Exception failure)
        {
            if (backup is not null) await backup.DisposeAsync().ConfigureAwait(false);
            if (failure is not (IOException or UnauthorizedAccessException)) throw;
            throw new BackupFailedException(
                ServerExitCode.DiskFailed, $"{failure.Message}. TMPDIR must name a folder with space for a backup");
        }
    }

    private static void DescribeLatest(Mark newest, Mark whole, TimeProvider clock, Action<string> tell)
    {
        var date = DateTimeOffset.FromUnixTimeMilliseconds((long)whole.Date);
        tell($"the latest moment of the archive is {TypedMoment.Describe(date, clock)}");
        ArchivedShard[] needed =
            [.. Mark.Merge(newest, whole).Where(shard => shard.IsCurrent || whole.Find(shard.Id) is { IsCurrent: true })];
        if (Array.TrueForAll(needed, shard => shard.Point.Index == whole.Find(shard.Id)?.Point.Index)) return;
        string[] away = [.. needed.Where(static shard => !shard.IsCurrent).Select(static shard => PastMoment.NameShard(shard.Id))];
        tell($"warning: after that, {(away is [] ? "some slots" : $"shard {string.Join(" and ", away)}")} could not be copied. "
            + $"The others have writes up to {PastMoment.NameDate(newest.Date)}. To take the last of each shard, add --as-of "
            + string.Join(',', needed.Select(static shard => PastMoment.NamePlace(shard.Id, shard.Point.Index))));
    }

    /// <summary>Returns the only cluster. The newest of several may well be the empty one that has replaced the lost one.</summary>
    private async Task<(Archive Archive, Mark Newest, Mark Whole)> ChooseAsync(Action<string> tell, CancellationToken stop)
    {
        List<string> choices = [];
        foreach (Archive archive in Clusters)
        {
            (Mark? newest, Mark? whole) = await archive.FindNewestAsync(tell, stop).ConfigureAwait(false);
            if (Clusters.Count == 1 && whole is not null) return (archive, newest!, whole);
            choices.Add(whole is null
                ? $"{archive.Address} has no moment with all slots"
                : $"{archive.Address} has {BackupProgress.Number(whole.Keys)} keys at {PastMoment.NameDate(whole.Date)}");
        }

        if (choices is [var only]) throw new BackupFailedException(BackupCommand.NotDone, only);
        choices.ForEach(tell);
        throw new BackupFailedException(ServerExitCode.Usage, $"the archive has {choices.Count} clusters: give one of the addresses above");
    }
}
