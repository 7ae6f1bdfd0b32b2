using Gache.Archive;
using Gache.Archive.Following;
using Gache.Archive.Objects;
using Gache.Archive.Stores;
using Gache.Cli.CommandLine;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;
using Gache.Primitives;
using Gache.Replication.Archives;
using Gache.Replication.Past;
using Gache.Server.Hosting;

namespace Gache.Cli.Archives;

/// <summary>
/// <c>gache backup --follow</c>: runs the rounds of an <see cref="Archiver"/> until a signal comes, and says how they go.
/// </summary>
/// <remarks>
/// A refusal ends it only at its start, where an operator looks. Later it waits out every fault, and the alarm calls for help.
/// </remarks>
internal sealed class FollowRun(ClusterTarget target, KeepOption keep, TimeSpan interval, TimeProvider time, TextWriter errors)
{
    private static readonly TimeSpan AfterFailure = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LastRoundTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RepeatTroubleEvery = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan RepeatWarningEvery = TimeSpan.FromHours(1);

    private readonly Lock gate = new();
    private bool hasWorked;
    private long? troubleToldAt; // null while all is well

    /// <summary>Follows the cluster at the target's addresses, and any other cluster that takes its place there.</summary>
    /// <exception cref="PastRefusedException">No node answers at the start.</exception>
    /// <exception cref="ArchiveException">The store or the cluster refuses at the start.</exception>
    public async Task<int> RunAsync(string address, CancellationToken signal)
    {
        IObjectStore store = NamedArchive.StoreAt(address, Tell, failsQuickly: true);
        using var stop = new CancellationTokenSource();
        using CancellationTokenRegistration ending = signal.Register(() => stop.CancelAfter(LastRoundTimeout));
        try
        {
            for (FollowedCluster? next = await FollowedCluster.OpenAsync(target, signal).ConfigureAwait(false); next is not null;)
            {
                using FollowedCluster cluster = next;
                if (!hasWorked) await cluster.CheckMembersAsync(signal).ConfigureAwait(false);
                next = await FollowAsync(store, cluster, signal, stop.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (signal.IsCancellationRequested)
        {
            Tell("stopped before the last writes were copied");
        }

        return ServerExitCode.Stopped;
    }

    /// <summary>Tells a cluster to stop expecting the archive at an address, or without one any archive.</summary>
    /// <exception cref="PastRefusedException">No node answers.</exception>
    /// <exception cref="BackupFailedException">The cluster expects no archive at that address.</exception>
    public static async Task<int> UnfollowAsync(string? address, ClusterTarget target, TextWriter errors, CancellationToken stop)
    {
        using FollowedCluster cluster = await FollowedCluster.OpenAsync(target, stop).ConfigureAwait(false);
        string tracked = address is null ? "" : TrackedAddressOf(NamedArchive.StoreAt(address, errors.WriteLine));
        if (address is not null) await RequireExpectedAsync(tracked, target, stop).ConfigureAwait(false);
        await cluster.ReportAsync(new ArchiveReport(0, "") { Address = tracked }, stop).ConfigureAwait(false);
        string place = address is null ? "its archives are" : $"the archive at {Printable.Line(tracked)} is";
        errors.WriteLine($"the cluster has stopped checking that {place} up to date. Nothing was deleted. "
            + "To resume both archiving and this check, run gache backup --follow again");
        return ServerExitCode.Stopped;
    }

    private static async Task RequireExpectedAsync(string address, ClusterTarget target, CancellationToken stop)
    {
        using ClusterClient node = await ClusterClient.OpenAsync(target).WaitAsync(stop).ConfigureAwait(false);
        ClusterView? view = await node.ViewAtAsync(node.At, stop).ConfigureAwait(false);
        string[] known = [.. (view?.Archives ?? []).Select(static archive => archive.Address).Where(static one => one.Length > 0)];
        if (known.Contains(address)) return;
        throw new BackupFailedException(
            ServerExitCode.Usage,
            $"no archive is registered at {address}{(known is [] ? "" : $". The cluster monitors {string.Join(" and ", known)}")}. "
            + "To unregister all archives, run --unfollow without an address");
    }

    /// <summary>Returns the same text for each way to type an address.</summary>
    private static string TrackedAddressOf(IObjectStore store)
    {
        string full = store is FolderStore ? Path.GetFullPath(store.AddressOf("")) : store.AddressOf("");
        return Printable.Line(full.Length > 1 ? full.TrimEnd('/') : full);
    }

    private static string ReachOf(Archiver archiver) => archiver.Whole is { } whole
        ? $"the archive has all writes up to {PastMoment.NameDate(whole.Date)}"
        : "the archive has no restore point yet";

    /// <summary>Returns the cluster to go on with; null after a signal.</summary>
    private async Task<FollowedCluster?> FollowAsync(
        IObjectStore store, FollowedCluster cluster, CancellationToken signal, CancellationToken stop)
    {
        Archiver archiver = await OpenArchiveAsync(store, cluster, signal).ConfigureAwait(false);
        long? warnedAt = null;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        try
        {
            for (bool isLast = false, isAnnounced = false; !isLast;)
            {
                (long began, isLast) = (time.GetTimestamp(), signal.IsCancellationRequested);
                if (archiver.Retention.Warning is { } warning && (warnedAt is not { } at || time.GetElapsedTime(at) >= RepeatWarningEvery))
                {
                    Tell($"warning: {warning}");
                    warnedAt = began;
                }

                IReadOnlyList<ArchiveException> troubles = await archiver.RunRoundAsync(end.Token).ConfigureAwait(false);
                hasWorked |= archiver.IsUpToDate;
                if (troubles is not []) Complain(troubles, $"; {ReachOf(archiver)}");
                else if (archiver.IsUpToDate && (!isAnnounced || troubleToldAt is not null)) Tell($"following: {ReachOf(archiver)}");
                if (troubles is [] && archiver.IsUpToDate) (isAnnounced, troubleToldAt) = (true, null);
                if (cluster.IsSilent && await cluster.FindSuccessorAsync(target, end.Token).ConfigureAwait(false) is { } next) return next;
                TimeSpan pause = (archiver.IsUpToDate ? interval : AfterFailure) - time.GetElapsedTime(began);
                if (pause > TimeSpan.Zero) await Task.Delay(pause, time, signal).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            Tell($"stopped: {ReachOf(archiver)}");
            return null;
        }
        finally
        {
            await end.CancelAsync().ConfigureAwait(false);
            await archiver.Background.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // an unfinished object is removed first
        }
    }

    private async Task<Archiver> OpenArchiveAsync(IObjectStore store, FollowedCluster cluster, CancellationToken stop)
    {
        var own = ClusterArchive.Of(store, cluster.Id, time);
        var parts = new ArchiverParts(cluster, own, keep, time, Random.Shared, Tell) { Address = TrackedAddressOf(store) };
        while (true)
        {
            try
            {
                IReadOnlyList<ClusterArchive> all = await ClusterArchive.FindAllAsync(store, time, stop).ConfigureAwait(false);
                if (all is [{ IsRoot: true } one])
                    throw new BackupFailedException(
                        ServerExitCode.Usage,
                        $"{one.Address} is a cluster's subdirectory inside an archive. Give the parent directory instead");
                ClusterArchive[] others = [.. all.Where(other => other.Address != own.Address)];
                Archiver archiver = await Archiver.OpenAsync(parts with { Others = others }, stop).ConfigureAwait(false);
                Tell($"copying the cluster to {own.Address}, with a retention of {Retention.Name(archiver.Retention.Time)}");
                foreach (ClusterArchive other in archiver.Whole is null ? others : [])
                {
                    Tell($"warning: the archive {other.Address} belongs to another cluster, and is kept until you delete it. "
                        + "This is normal after a restore. But if your nodes have lost their data, restore from that archive");
                }

                return archiver;
            }
            catch (ArchiveException trouble)
            {
                Complain([trouble], "");
                await Task.Delay(AfterFailure, time, stop).ConfigureAwait(false);
            }
        }
    }

    private void Complain(IReadOnlyList<ArchiveException> troubles, string ending)
    {
        if (!hasWorked && troubles.FirstOrDefault(static trouble => trouble.Fault == ArchiveFault.Refused) is { } refusal) throw refusal;
        if (troubleToldAt is { } told && time.GetElapsedTime(told) < RepeatTroubleEvery) return;
        troubleToldAt = time.GetTimestamp();
        foreach (ArchiveException trouble in troubles) Tell($"trying again: {trouble.Message}{ending}");
    }

    private void Tell(string line)
    {
        lock (gate) errors.WriteLine(Printable.Line(line));
    }
}
