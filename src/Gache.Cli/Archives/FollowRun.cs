using Gache.Cli.Backups;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;
using Gache.Replication.Archives;
using Gache.Replication.Archives.Following;
using Gache.Replication.Archives.Objects;
using Gache.Replication.Past;
using Gache.Server.Hosting;

namespace Gache.Cli.Archives;

/// <summary>
/// <c>gache backup --follow</c>: runs the rounds of an <see cref="Archiver"/> until a signal comes, and says how they go.
/// </summary>
/// <remarks>
/// A refusal ends it only at its start, where an operator looks. Later it waits out every fault, and the alarm calls for help.
/// </remarks>
internal sealed class FollowRun(IObjectStore store, ClusterTarget target, TimeSpan keep, TimeProvider time, TextWriter errors)
{
    /// <summary>A write waits at most this long for its upload. A shorter time would cost more requests.</summary>
    private static readonly TimeSpan RoundEvery = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan AfterFailure = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LastRoundTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RepeatTroubleEvery = TimeSpan.FromSeconds(30);

    private readonly Lock gate = new();
    private bool hasWorked;
    private long? troubleToldAt; // null while all is well

    /// <summary>Follows the cluster at the target's addresses, and any other cluster that takes its place there.</summary>
    /// <exception cref="PastRefusedException">No node answers at the start.</exception>
    /// <exception cref="ArchiveException">The store or the cluster refuses at the start.</exception>
    public async Task<int> RunAsync(CancellationToken signal)
    {
        using var stop = new CancellationTokenSource();
        using CancellationTokenRegistration ending = signal.Register(() => stop.CancelAfter(LastRoundTimeout));
        try
        {
            for (FollowedCluster? next = await FollowedCluster.OpenAsync(target, signal).ConfigureAwait(false); next is not null;)
            {
                using FollowedCluster cluster = next;
                if (!hasWorked) await cluster.CheckMembersAsync(signal).ConfigureAwait(false);
                next = await FollowAsync(cluster, signal, stop.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (signal.IsCancellationRequested)
        {
            Tell("stopped before the last writes were copied");
        }

        return ServerExitCode.Stopped;
    }

    /// <summary>Tells a cluster that it has no archive any more.</summary>
    /// <exception cref="PastRefusedException">No node answers.</exception>
    public static async Task<int> UnfollowAsync(ClusterTarget target, TextWriter errors, CancellationToken stop)
    {
        using FollowedCluster cluster = await FollowedCluster.OpenAsync(target, stop).ConfigureAwait(false);
        await cluster.ReportAsync(new ArchiveReport(0, ""), stop).ConfigureAwait(false);
        errors.WriteLine("the cluster expects no archive any more, until gache backup --follow runs again. No object was deleted");
        return ServerExitCode.Stopped;
    }

    private static string ReachOf(Archiver archiver) => archiver.Whole is { } whole
        ? $"the archive has all writes up to {PastMoment.NameDate(whole.Date)}"
        : "the archive has no whole moment yet";

    /// <summary>Returns the cluster to go on with; null after a signal.</summary>
    private async Task<FollowedCluster?> FollowAsync(FollowedCluster cluster, CancellationToken signal, CancellationToken stop)
    {
        Archiver archiver = await OpenArchiveAsync(cluster, signal).ConfigureAwait(false);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        try
        {
            for (bool isLast = false, isAnnounced = false; !isLast;)
            {
                (long began, isLast) = (time.GetTimestamp(), signal.IsCancellationRequested);
                IReadOnlyList<ArchiveException> troubles = await archiver.RunRoundAsync(end.Token).ConfigureAwait(false);
                hasWorked |= archiver.IsUpToDate;
                if (troubles is not []) Complain(troubles, $"; {ReachOf(archiver)}");
                else if (archiver.IsUpToDate && (!isAnnounced || troubleToldAt is not null)) Tell($"following: {ReachOf(archiver)}");
                if (troubles is [] && archiver.IsUpToDate) (isAnnounced, troubleToldAt) = (true, null);
                if (cluster.IsSilent && await cluster.FindSuccessorAsync(target, end.Token).ConfigureAwait(false) is { } next) return next;
                TimeSpan pause = (archiver.IsUpToDate ? RoundEvery : AfterFailure) - time.GetElapsedTime(began);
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

    private async Task<Archiver> OpenArchiveAsync(FollowedCluster cluster, CancellationToken stop)
    {
        var own = Archive.Of(store, cluster.Id);
        while (true)
        {
            try
            {
                IReadOnlyList<Archive> all = await Archive.FindAllAsync(store, stop).ConfigureAwait(false);
                if (all is [{ IsRoot: true } one])
                    throw new BackupFailedException(
                        ServerExitCode.Usage, $"{one.Address} is the part of one cluster: name the folder above");
                Archiver archiver = await Archiver.OpenAsync(new(cluster, own, keep, time, Random.Shared, Tell), stop)
                    .ConfigureAwait(false);
                Tell($"copying the cluster to {own.Address}");
                foreach (Archive other in all.Where(other => other.Address != own.Address && archiver.Whole is null))
                {
                    Tell($"warning: {other.Address} is of another cluster, and stays as it is until you delete it. "
                        + "That is expected after a restore. But if the nodes have come up empty, restore it");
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
