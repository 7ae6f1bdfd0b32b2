using System.Globalization;
using Gache.Archive;
using Gache.Cli.Operate.Api;
using Gache.Lifecycle;
using Gache.Lifecycle.Recovery;
using Gache.Log.Files;
using Gache.Node.Access;
using Gache.Primitives;
using Gache.Primitives.Files;
using Gache.Replication.Archives;
using Gache.Replication.Paging;
using Gache.Replication.Past;
using Gache.Server.Hosting;
using Gache.Server.Http.Cluster;
using Gache.Store.Backups;
using Gache.Store.Settings;
using Gache.Store.Slots;

namespace Gache.Cli.Backups.Restores;

/// <summary><c>gache cluster init --from</c>. See the DESIGN.md of the node's life, "A restore into waiting nodes".</summary>
/// <param name="client">Asks the nodes.</param>
/// <param name="progress">Gets the progress.</param>
/// <param name="clock">The clock.</param>
internal sealed class InitFromRun(RestoreClient client, BackupProgress progress, TimeProvider clock)
{
    private const int MaxParallelUploads = 8;
    private const string StartOver = "stop all nodes, move their data directories away, start them, and run the same command again";

    /// <summary>The address of the backup or the archive.</summary>
    public required string File { get; init; }

    /// <summary>The address with the point in time, as one line. By this text a later run knows which restore it may finish.</summary>
    public required string Source { get; init; }

    /// <summary>Opens the backup, and returns the settings that the operator must apply.</summary>
    public required Func<Task<(Stream Backup, ClusterSettings Settings)>> Open { get; init; }

    /// <summary>Carries the users over.</summary>
    public required RestoredUsers Users { get; init; }

    /// <summary>Asks the operator.</summary>
    public required RestoreQuestions Question { get; init; }

    /// <inheritdoc cref="BackupAge.CountsDowntime"/>
    public required bool? CountsDowntime { get; init; }

    /// <summary>Gets the lines for the operator.</summary>
    public required Action<string> Print { get; init; }

    /// <summary>Restores, or finishes an interrupted run.</summary>
    /// <exception cref="BackupFailedException">The nodes or the backup cannot be used, or a node has failed.</exception>
    public async Task RunAsync(CancellationToken stop)
    {
        WaitingNodes nodes = await SurveyAsync(stop).ConfigureAwait(false);
        IReadOnlyList<WaitingShard> shards = nodes.ListShards();
        if (nodes.FindCommitted(Source) is { } interrupted)
        {
            await ResumeAsync(shards, interrupted, await TryNameBackupAsync(stop).ConfigureAwait(false), stop).ConfigureAwait(false);
            return;
        }

        (PreparedCluster prepared, string backup, List<string> notes) = await PrepareAsync(nodes, shards, stop).ConfigureAwait(false);
        using PreparedCluster files = prepared;
        await Question.AskAboutAgeAsync(prepared.Restore.Overdue!, progress, stop).ConfigureAwait(false);

        // A run that only finishes this one does not know these notes.
        string keys = BackupProgress.Number(prepared.Shards.Sum(static shard => shard.Snapshot.Keys));
        Report([
            $"restoring {keys} keys from the backup of {backup}.", .. notes, .. Users.Notes,
            .. prepared.Shards.Select(static shard => shard.Target.WarnOfJoiners(shard.Shard.Slots)).OfType<string>(),
        ]);

        // Preparing may have taken hours.
        nodes = await SurveyAsync(stop).ConfigureAwait(false);
        if (nodes.FindCommitted(Source) is { } faster)
        {
            await ResumeAsync(shards, faster, backup, stop).ConfigureAwait(false);
            return;
        }

        string cluster = prepared.Restore.Shards[0].Who.Cluster.ToString();
        await ChangeAsync(UploadAndCommitAsync, stop).ConfigureAwait(false);
        Report([$"done: the new cluster {cluster} serves the {keys} keys of {Source}.", .. RestoreRun.LastSteps]);

        async Task UploadAndCommitAsync()
        {
            await UploadAsync(prepared.Shards, nodes.NextAttempt, backup, stop).ConfigureAwait(false);
            await CommitAsync(shards, cluster, prepared.Shards.Max(static shard => shard.File.Length), stop).ConfigureAwait(false);
        }
    }

    /// <summary>Runs steps that change nodes. After a failure the nodes wait for the next run.</summary>
    private static async Task ChangeAsync(Func<Task> steps, CancellationToken stop)
    {
        const string Again = "The restore is not finished: run the same command again";
        try
        {
            await steps().ConfigureAwait(false);
        }
        catch (BackupFailedException failure)
        {
            throw new BackupFailedException(failure.ExitCode, $"{failure.Message.TrimEnd('.')}. {Again}");
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            throw new BackupFailedException(BackupCommand.NotDone, $"stopped. {Again}");
        }
    }

    /// <summary>Returns the text by which the nodes and the operator tell one backup from another.</summary>
    private static string NameBackup(ClusterId cluster, DateTimeOffset begun) =>
        $"cluster {cluster} at {PastMoment.NameDate((ulong)begun.ToUnixTimeMilliseconds())}";

    private static BackupFailedException Refuse(string why) => new(ToolExitCode.Failed, $"nothing was restored: {why}");

    private void Report(IEnumerable<string> lines)
    {
        progress.Clear();
        foreach (string line in lines) Print(line);
    }

    private async Task<WaitingNodes> SurveyAsync(CancellationToken stop)
    {
        WaitingNodes all = await client.SurveyAsync(CheckEarly, stop).ConfigureAwait(false);
        Check(all);
        return all;

        // Only the cluster's first node knows whether the data of the others is that of an interrupted run.
        void CheckEarly(WaitingNodes some)
        {
            if (some.All.Any(static node => node.CreatesCluster)) Check(some);
        }

        void Check(WaitingNodes nodes)
        {
            if (nodes.FindCommitted(Source) is null && nodes.FindObstacle() is { } obstacle) throw Refuse(obstacle);
        }
    }

    /// <summary>Names the backup by its head. Returns null for an archive, or a file that is lost: the nodes have all data.</summary>
    private async Task<string?> TryNameBackupAsync(CancellationToken stop)
    {
        try
        {
            using Stream file = await BackupCommand.OpenAsync(File, progress.Say, stop).ConfigureAwait(false);
            BackupReader head = await BackupReader.OpenAsync(file, stop).WaitAsync(stop).ConfigureAwait(false);
            return NameBackup(head.Cluster, head.Begun);
        }
        catch (Exception failure) when (failure is BackupFailedException or BackupDamagedException or ArchiveException or IOException)
        {
            return null;
        }
    }

    /// <summary>Finishes the restore that the cluster's first node reports, unless this run asks for other data.</summary>
    private async Task ResumeAsync(IReadOnlyList<WaitingShard> shards, RestoreJson first, string? backup, CancellationToken stop)
    {
        if (shards.FirstOrDefault(static shard => shard.Nodes.All(static node => node is { Cluster: null, Source: null })) is { } lost)
            throw Refuse($"an earlier restore did not finish, and {lost.Address} has lost the uploaded data. To start over, {StartOver}");
        if (backup is not null && backup != first.Backup)
        {
            throw Refuse($"an unfinished restore uses the backup of {first.Backup}, but {Source} now has the backup of {backup}. "
                + $"To finish that restore, put the original backup back. To restore the current backup instead, {StartOver}");
        }

        if ((CountsDowntime is true) != first.Downtime)
        {
            string mismatch = first.Downtime
                ? "an unfinished restore was started with --count-downtime. To finish it, add that option"
                : "an unfinished restore was started without --count-downtime. To finish it, remove that option";
            throw Refuse($"{mismatch}. To start over with your current options, {StartOver}");
        }

        Report([$"finishing an earlier restore, which uses the backup of {first.Backup}."]);
        await ChangeAsync(() => CommitAsync(shards, first.Cluster!, bytes: 0, stop), stop).ConfigureAwait(false);
        string done = $"done: the new cluster {first.Cluster} serves the keys of {Source}. An earlier run of this command uploaded them.";
        Report([done, .. RestoreRun.LastSteps]);
    }

    /// <summary>Makes the snapshots of all shards, and checks that they fit. No node is changed.</summary>
    private async Task<(PreparedCluster Cluster, string Backup, List<string> Notes)> PrepareAsync(
        WaitingNodes nodes, IReadOnlyList<WaitingShard> shards, CancellationToken stop)
    {
        (Stream opened, ClusterSettings former) = await Open().ConfigureAwait(false);
        using Stream source = opened;
        try
        {
            using FileStream? copy = source.CanSeek ? null : NamelessFile.CreateStream();
            BackupReader whole = await CheckAsync(source, copy, stop).ConfigureAwait(false);
            (IReadOnlyList<SlotSet> owners, string backup) = (whole.SlotsByOwner, NameBackup(whole.Cluster, whole.Begun));
            string howToKeep = $"start the nodes of {SlotPlan.Shards(owners.Count)}. List one node of each shard in --at";
            await Question.AskAboutShardsAsync(owners.Count, shards.Count, howToKeep, progress, stop).ConfigureAwait(false);
            string? misfit = null;
            foreach (SlotPlan plan in SlotPlan.List(owners, [.. shards.Select(static shard => shard.Slots)]))
            {
                PreparedCluster? cluster = new(new ClusterRestore(plan.Slots, clock.GetUtcNow(), Random.Shared)
                {
                    CarryAccess = users => Carry(users, nodes),
                    CountsDowntime = CountsDowntime,
                    Scratch = ScratchSpace.Temporary with { ResultBytes = whole.Length / shards.Count },
                });
                try
                {
                    misfit = await cluster.FillAsync(copy ?? source, shards, progress, stop).ConfigureAwait(false);
                    if (misfit is not null) continue;
                    (PreparedCluster result, cluster) = (cluster, null);
                    return (result, backup, [.. plan.Warning is { } warning ? [warning] : (string[])[], .. FormerOptions.Describe(former)]);
                }
                finally
                {
                    cluster?.Dispose();
                }
            }

            string more = owners.Count > shards.Count ? $", or start {owners.Count} shards and list one node of each shard in --at" : "";
            throw Refuse($"the data does not fit: {misfit}{more}");
        }
        catch (BackupDamagedException damage)
        {
            throw BackupCommand.NotUsable(File, damage);
        }
        catch (FileFailedException failure)
        {
            throw new BackupFailedException(ServerExitCode.DiskFailed, $"{failure.Message}. TMPDIR needs space for twice the data");
        }
    }

    /// <summary>Reads the backup to its end. A pipe or a download can be read only once, so it is copied first.</summary>
    private async Task<BackupReader> CheckAsync(Stream source, FileStream? copy, CancellationToken stop)
    {
        if (copy is not null)
        {
            progress.Say($"copying the backup to {Path.GetTempPath()}");
            await source.CopyToAsync(copy, 1 << 20, stop).WaitAsync(stop).ConfigureAwait(false);
            copy.Position = 0;
        }

        BackupReader reader = await BackupReader.OpenAsync(copy ?? source, stop).ConfigureAwait(false);
        while (await reader.ReadAsync(stop).ConfigureAwait(false) != BackupFrameKind.End)
            progress.Tell(() => $"checking: {BackupProgress.Size(reader.Length)} read");

        reader.CheckThatAllIsThere();
        return reader;
    }

    /// <summary>A running node does not begin to ask for logins. So it must not get keys that only users could read.</summary>
    private byte[] Carry(byte[] users, WaitingNodes nodes)
    {
        if (AccessDocument.SignersOf(users).Count > 0 && !client.HasClusterKey)
            throw Refuse($"{RestoredUsers.NameKey(users)} Start the nodes with --cluster-key, and log in with that file (--as)");
        if (AccessDocument.Closes(users) && nodes.All.FirstOrDefault(static node => node.Open) is { } open)
            throw Refuse($"the backup has users, but {open.Api} would serve all clients without a login. "
                + "Start the nodes with --requirepass");
        return Users.Carry(users);
    }

    private async Task UploadAsync(IReadOnlyList<PreparedShard> shards, long attempt, string backup, CancellationToken stop)
    {
        // The cluster's first node comes first. So an attempt that has lost any node to a later one can no longer commit.
        foreach (PreparedShard shard in shards)
        {
            FolderIdentity who = shard.Shard.Who;
            string query = string.Create(
                CultureInfo.InvariantCulture,
                $"cluster={who.Cluster}&shard={who.Shard}&node={who.Node}&attempt={attempt}&index={shard.Snapshot.Index}"
                + $"&bytes={shard.File.Length}&source={Uri.EscapeDataString(Source)}&backup={Uri.EscapeDataString(backup)}"
                + $"&downtime={(CountsDowntime is true ? "true" : "false")}");
            await client.SendAsync(shard.Target.Address, HttpMethod.Post, $"{RestoreEndpoint.Path}?{query}", stop).ConfigureAwait(false);
            progress.Say($"uploading {BackupProgress.Number(shard.Snapshot.Keys)} keys ({BackupProgress.Size(shard.File.Length)}, "
                + $"{BackupProgress.Number(shard.Shard.Slots.Count)} slots) to {shard.Target.Address}");
        }

        var gate = new Lock();
        long[] sent = new long[shards.Count];
        long all = shards.Sum(static shard => shard.File.Length);
        var limits = new ParallelOptions { MaxDegreeOfParallelism = MaxParallelUploads, CancellationToken = stop };
        await Parallel.ForAsync(0, shards.Count, limits, UploadOneAsync).ConfigureAwait(false);

        ValueTask UploadOneAsync(int i, CancellationToken cancel) =>
            new(client.UploadAsync(shards[i].Target.Address, shards[i].Shard.Who.Cluster, shards[i].File, bytes => Show(i, bytes), cancel));

        void Show(int shard, long bytes)
        {
            lock (gate)
            {
                sent[shard] = bytes;
                progress.Tell(() => $"uploading: {BackupProgress.Size(sent.Sum())} of {BackupProgress.Size(all)}");
            }
        }
    }

    /// <summary>The first commit decides. The first node is also the last to forget the attempt, so a later run can finish it.</summary>
    private async Task CommitAsync(IReadOnlyList<WaitingShard> shards, string cluster, long bytes, CancellationToken stop)
    {
        string[] firsts = [.. shards.Select(static shard => shard.Address)];
        foreach (string first in firsts)
            await client.SendAsync(first, HttpMethod.Post, $"{RestoreEndpoint.CommitPath}?cluster={cluster}", stop).ConfigureAwait(false);
        progress.Say("the first node of each shard is loading its data");
        await client.AwaitReadyAsync(firsts, bytes, stop).ConfigureAwait(false);
        if (shards.Any(static shard => shard.Nodes.Count > 1)) progress.Say("the other nodes are copying the data");
        _ = ClusterId.TryParse(cluster, out ClusterId id);
        await client.AwaitVotersAsync(shards, id, bytes, stop).ConfigureAwait(false);
        foreach (string first in Enumerable.Reverse(firsts))
            await client.SendAsync(first, HttpMethod.Delete, $"{RestoreEndpoint.Path}?cluster={cluster}", stop).ConfigureAwait(false);
    }
}
