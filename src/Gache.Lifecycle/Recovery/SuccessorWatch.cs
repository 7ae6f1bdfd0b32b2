using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node.Founding;
using Gache.Replication.Node.Recovery;

namespace Gache.Lifecycle.Recovery;

/// <summary>
/// Finds out whether another shard was recovered from this member's shard. This member then neither votes nor serves, unless its shard kept
/// serving.
/// </summary>
/// <remarks>
/// A start asks the others before the replica begins, so that members that come back weeks later do not elect a leader among themselves. A
/// running member asks only while it hears no leader, while its shard has only just come back, or while it cannot reach a member.
/// </remarks>
internal sealed class SuccessorWatch(
    ShardNodeOptions options, RecoveryFiles files, FolderIdentity who, ulong process, Action<string> tell)
{
    /// <summary>The longest time that a start waits for answers.</summary>
    private static readonly TimeSpan FirstCheckTimeout = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan AskEvery = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CheckEveryWhileLed = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan NoteEvery = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan NoteFirstWithin = TimeSpan.FromMilliseconds(100);

    private readonly OriginalSearch original = new(options, who, process, tell);
    private volatile LeaderTimes times = files.ReadLeaderTimes(who.Shard);
    private volatile Alarm? duplicated; // another shard was recovered from this one while this one served
    private volatile Alarm? conflict; // a member has writes that the shard continues without
    private volatile string? told; // the address of a node that claims to have replaced this shard
    private volatile IReadOnlyList<ShardId> outlived = files.ReadOutlived(who.Shard);
    private DateTimeOffset ledSince; // in this process; default until a leader was heard
    private DateTimeOffset noted;
    private ulong committed; // the last index that was noted
    private volatile Func<ReplicaStatus?>? running; // null until the member runs

    /// <summary>When this member heard a leader, up to this moment.</summary>
    public LeaderTimes Times => running?.Invoke() is { IsLeaderHeard: true } ? times.Heard(options.Time.GetUtcNow()) : times;

    /// <summary>The shards that were recovered from this one while it served.</summary>
    public IReadOnlyList<ShardId> Outlived => outlived;

    /// <summary>
    /// A warning for the operator: another shard was recovered from this one while this one served, or a member has acknowledged writes
    /// that this shard continues without. Null if neither is true.
    /// </summary>
    public Alarm? Alarm => duplicated ?? conflict;

    /// <summary>
    /// Asks everybody once, and waits at most half a second for answers. A copy of a lone member would serve at once, so that one waits
    /// longer.
    /// </summary>
    /// <param name="status">The status with the known members.</param>
    /// <param name="cancel">Ends the questions at once.</param>
    /// <returns>The shard that replaced this one; null if this member may continue.</returns>
    /// <exception cref="ForeignFolderException">The folder is a copy, and the original member is running.</exception>
    public async Task<Successor?> CheckFirstAsync(ReplicaStatus status, CancellationToken cancel)
    {
        TimeSpan within = original.IsAloneElsewhere(status) ? Timeout.InfiniteTimeSpan : FirstCheckTimeout;
        (string Address, FolderReport Report)[] reports = await AskAsync(AddressesOf(status.Members), within, cancel).ConfigureAwait(false);
        await original.CheckFirstAsync(status, reports, addresses => AskAsync(addresses, FirstCheckTimeout, cancel), cancel)
            .ConfigureAwait(false);
        foreach ((_, FolderReport report) in reports.Where(one => one.Report.Shard == who.Shard)) options.LearnFrom(report);
        return Judge(reports);
    }

    /// <summary>Notes an API address that claims to have replaced this shard, so that it is asked, too.</summary>
    public void Met(string address) => told = address;

    /// <summary>Keeps asking.</summary>
    /// <param name="status">Returns the member's present status, or null once this node is another member.</param>
    /// <param name="cancel">Ends the watch at once.</param>
    /// <returns>The shard that replaced this one; null once this node is another member.</returns>
    /// <exception cref="ForeignFolderException">The folder is a copy, and the original member is running.</exception>
    public async Task<Successor?> RunAsync(Func<ReplicaStatus?> status, CancellationToken cancel)
    {
        running = status;
        while (status() is { } now)
        {
            bool isSettled = Note(now);
            bool isInDoubt = !now.IsLeaderHeard || !isSettled || told is not null;
            IReadOnlyList<MemberStatus> toAsk = isInDoubt ? now.Members : [.. now.Members.Where(member => member.IsReachable is false)];
            string? before = original.MayBeAt(now);
            if (told is not null || before is not null || toAsk.Any(member => member.Node != who.Node))
            {
                IEnumerable<string> addresses = AddressesOf(toAsk).Union(before is null ? [] : [before]);
                (string Address, FolderReport Report)[] reports =
                    await AskAsync(addresses, Timeout.InfiniteTimeSpan, cancel).ConfigureAwait(false);
                original.Hear(now, reports, before);
                if (Judge(reports) is { } successor) return successor;
            }

            await RestAsync(now.IsLeaderHeard && isSettled && before is null ? CheckEveryWhileLed : CheckEvery, status, cancel)
                .ConfigureAwait(false);
        }

        return null;
    }

    /// <summary>
    /// Rests, but not longer than until a leader is heard for the first time: it must be known exactly since when this shard has served.
    /// </summary>
    private async Task RestAsync(TimeSpan pause, Func<ReplicaStatus?> status, CancellationToken cancel)
    {
        for (TimeSpan rested = default; rested < pause; rested += NoteFirstWithin)
        {
            if (ledSince != default)
            {
                await Task.Delay(pause - rested, options.Time, cancel).ConfigureAwait(false);
                return;
            }

            await Task.Delay(NoteFirstWithin, options.Time, cancel).ConfigureAwait(false);
            if (status() is { IsLeaderHeard: true }) return;
        }
    }

    /// <summary>Waits until another member says that this shard continues, although this member gave up for another one.</summary>
    /// <param name="found">The shard for which this member gave up.</param>
    /// <param name="members">The API addresses of the other members.</param>
    /// <param name="cancel">Ends the wait.</param>
    public async Task AwaitReturnAsync(Successor found, IReadOnlyList<string> members, CancellationToken cancel)
    {
        (string Address, FolderReport Report)[] reports;
        do
        {
            await Task.Delay(CheckEveryWhileLed, options.Time, cancel).ConfigureAwait(false);
            reports = await AskAsync([.. members, found.ApiAddress], Timeout.InfiniteTimeSpan, cancel).ConfigureAwait(false);
        }
        while (!reports.Any(one => HasOutlived(one.Report)));

        // The other shard may have given way at the moment when this member gave up, and this member may be needed for a majority.
        bool HasOutlived(FolderReport report) =>
            report.Shard == who.Shard
                ? report.IsLeaderHeard && report.Outlived.Contains(found.Shard)
                : report.Shard == found.Shard && report.StoppedFor == who.Shard;
    }

    /// <summary>Notes whether a leader is heard now.</summary>
    /// <returns>True if the shard has had a leader for long enough.</returns>
    private bool Note(ReplicaStatus status)
    {
        DateTimeOffset now = options.Time.GetUtcNow();
        if (!status.IsLeaderHeard) return false;
        if (ledSince == default || now - times.Last >= LeaderTimes.Settled) ledSince = now;
        times = times.Heard(now);
        bool isSettled = now - ledSince >= LeaderTimes.Settled;
        if (isSettled && now - noted >= NoteEvery) WriteNote(now);

        // After a kill, what was acknowledged later counts as never committed.
        if (status.CommitIndex != committed && RecoveryFiles.TryUnlessFull(() => files.WriteCommitted(status)))
            committed = status.CommitIndex;

        return isSettled;
    }

    private void WriteNote(DateTimeOffset now)
    {
        noted = now;
        RecoveryFiles.TryUnlessFull(() => files.WriteLeaderTimes(who.Shard, times));
    }

    private Successor? Judge((string Address, FolderReport Report)[] reports)
    {
        string? text = reports.FirstOrDefault(one => one.Report.Shard == who.Shard && one.Report.Conflict is not null).Report?.Conflict;
        conflict = text is null ? null : new Alarm(AlarmCode.MemberLogConflict, text);
        foreach ((string address, FolderReport report) in reports)
        {
            Successor? found = report.Succeeds.FirstOrDefault(old => old.Shard == who.Shard) is { } old
                ? new Successor(report.Shard, old.At, address, old.IsAdopted)
                : report.Shard == who.Shard ? report.SucceededBy : null;
            if (found is null)
            {
                if (address == told && !report.Shard.IsNone) told = null; // it claims nothing of this shard
                continue;
            }

            // Ask what all members of both shards have seen, as each of them does. A member that joined late, or looked some seconds ago,
            // has seen less of the time in which both served. If the two shards judged differently, neither would continue.
            LeaderTimes[] own = [Times, .. reports.Where(one => one.Report.Shard == who.Shard).Select(one => one.Report.Leader)];
            FolderReport[] others = [.. reports.Select(one => one.Report).Where(one => one.Shard == found.Shard)];
            LeaderTimes[] recovered = others.Length == 0 ? [LeaderTimes.None] : [.. others.Select(one => one.Leader)];
            bool isOutlived = outlived.Contains(found.Shard);
            bool hasServed = !found.IsAdopter // an operator declared this shard lost, and others have its slots
                && (isOutlived
                    || reports.Any(one => one.Report.Shard == who.Shard && one.Report.Outlived.Contains(found.Shard))
                    || Array.Exists(others, one => one.HasGivenWayTo(who.Shard) || outlived.Contains(one.StoppedFor))
                    || LeaderTimes.HasServedBeside(own, found.At, recovered));
            if (!hasServed) return found;
            IReadOnlyList<ShardId> all = [.. outlived, found.Shard];

            // An operator will delete that shard, and an old member that gave up for it may still name it.
            if (!isOutlived && RecoveryFiles.TryUnlessFull(() => files.WriteOutlived(who.Shard, all))) outlived = all;

            if (duplicated is null) WriteNote(options.Time.GetUtcNow()); // so that it is still known after all members restarted
            string now = $"this shard ({who.Shard}) has a duplicate: shard {found.Shard} at {found.ApiAddress}. "
                + "The duplicate was recovered from old data while this shard was still serving. "
                + "This shard continues, and the duplicate accepts no more writes. "
                + "Compare the data of both shards. Then stop the duplicate's nodes and move their data directories away";
            duplicated = new Alarm(AlarmCode.ShardDuplicated, now);
        }

        return null;
    }

    private static IEnumerable<string> AddressesOf(IEnumerable<MemberStatus> members) => members.Select(member => member.ApiAddress);

    private async Task<(string Address, FolderReport Report)[]> AskAsync(
        IEnumerable<string> members, TimeSpan within, CancellationToken cancel)
    {
        string[] addresses = [.. members.Where(address => address.Length > 0)
            .Union(options.JoinAddresses)
            .Union(told is { } one ? [one] : [])
            .Where(address => address != options.ApiAddress)];
        FolderReport?[] reports = await Task.WhenAll(addresses.Select(AskOneAsync)).ConfigureAwait(false);
        return [.. addresses.Zip(reports).Where(one => one.Second is not null).Select(one => (one.First, one.Second!))];

        async Task<FolderReport?> AskOneAsync(string address)
        {
            DateTimeOffset asked = options.Time.GetUtcNow();
            try
            {
                FolderReport? report =
                    await options.JoinClient.ReportAsync(address, cancel).WaitAsync(within, options.Time, cancel).ConfigureAwait(false);
                return report?.ByClockOfAsker(asked, options.Time.GetUtcNow());
            }
            catch (TimeoutException)
            {
                return null;
            }
        }
    }
}
