using System.Collections.Concurrent;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Membership;
using Gache.Replication.Node.Founding;
using Gache.Replication.Node.Recovery;

namespace Gache.Lifecycle.Recovery;

/// <summary>
/// Finds out whether a shard that this node's shard was recovered from is still serving. Then this node's shard takes no more writes, for
/// good.
/// </summary>
/// <param name="options">The node's options.</param>
/// <param name="files">The folder's files about recoveries.</param>
/// <param name="who">The member.</param>
/// <param name="succeeded">The shards that this node's shard was recovered from.</param>
/// <param name="served">Returns when this node's shard served.</param>
/// <remarks>
/// The two shards were cut off from each other, and both acknowledged writes. The older one has more of what clients were told, on a
/// majority of its disks. Each member of the recovered shard looks itself and asks the other members too, so that every later leader knows.
/// </remarks>
internal sealed class PredecessorWatch(
    ShardNodeOptions options, RecoveryFiles files, FolderIdentity who, IReadOnlyList<SucceededShard> succeeded, Func<LeaderTimes> served)
{
    private const int MostMet = 64;
    private const int MostPartialChecks = 12; // then it judges without members whose API address cannot be reached
    private static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<string, byte> left =
        new(succeeded.SelectMany(old => old.ApiAddresses).Distinct().Select(address => KeyValuePair.Create(address, (byte)0)));

    // `succeeded` with times that are past by the present clock, as the others know them.
    private IReadOnlyList<SucceededShard> replaced = [];
    private volatile GivenWay? given = files.ReadStopped(who.Shard);

    /// <summary>Why this shard takes no more writes; null if it takes them.</summary>
    public string? Stopped => given?.Why;

    /// <summary>The shard for which this one takes no more writes; none if it takes them.</summary>
    public ShardId StoppedFor => given?.For ?? default;

    /// <summary>
    /// Notes that a member of an old shard, or of another one that was recovered from it, is alive at an address. It will be asked.
    /// </summary>
    public void Meet(string apiAddress)
    {
        if (apiAddress.Length > 0 && left.Count < MostMet) left.TryAdd(apiAddress, 0);
    }

    /// <summary>
    /// Keeps asking each old member until it has joined another shard, was emptied, or gave up. Goes on when another one calls
    /// (<see cref="Meet"/>).
    /// </summary>
    /// <param name="replica">Returns the replica, or null once this node is another member.</param>
    /// <param name="cancel">Ends the watch at once.</param>
    public async Task RunAsync(Func<Replica?> replica, CancellationToken cancel)
    {
        int partialChecks = 0;
        while (given is null && replica() is { } own)
        {
            string[] addresses = left.IsEmpty
                ? []
                : [.. left.Keys.Order(StringComparer.Ordinal)
                    .Union(own.Status.Members.Select(member => member.ApiAddress))
                    .Where(address => address.Length > 0 && address != options.ApiAddress)];
            DateTimeOffset asked = options.Time.GetUtcNow();
            FolderReport?[] answers =
                await Task.WhenAll(addresses.Select(address => options.JoinClient.ReportAsync(address, cancel))).ConfigureAwait(false);
            DateTimeOffset answered = options.Time.GetUtcNow();
            (string Address, FolderReport Report)[] reports =
                [.. addresses.Zip(answers)
                    .Where(one => one.Second is { IsRefusal: false } && one.Second != FolderReport.Unclear)
                    .Select(one => (one.First, one.Second!.ByClockOfAsker(asked, answered)))];
            replaced = [.. succeeded.Select(old => old with { At = Past(old.At, asked, answers) })];
            ILookup<ShardId, LeaderTimes> times = reports.Select(one => (one.Report.Shard, one.Report.Leader))
                .Append((who.Shard, served()))
                .ToLookup(one => one.Item1, one => one.Item2);
            ReplicaStatus status = own.Status;
            bool haveAllAnswered = status.Members.All(member =>
                member.IsMissing
                    || member.ApiAddress.Length == 0
                    || member.ApiAddress == options.ApiAddress
                    || Array.Exists(reports, one => one.Address == member.ApiAddress));
            partialChecks = haveAllAnswered || !status.IsLeaderHeard ? 0 : partialChecks + 1;
            bool knowsOwnTimes = status.IsLeaderHeard && (haveAllAnswered || partialChecks > MostPartialChecks);
            foreach ((string address, FolderReport report) in reports)
            {
                if (Judge(address, report, times, knowsOwnTimes) is not { } end)
                {
                    // The others may not know this address. Tell them, so that they ask here and stop.
                    bool isOld = report.SucceededBy is null && replaced.Any(old => old.Shard == report.Shard);
                    if (isOld || IsRival(report))
                    {
                        await options.JoinClient.AskAsync(
                            address,
                            new JoinRequest(
                                options.RaftAddress ?? options.ApiAddress, who.Node, options.ApiAddress, who.Cluster, who.Shard), cancel)
                                    .ConfigureAwait(false);
                    }

                    continue;
                }

                bool isWritten = TryWrite(); // comes first, so that no writes are accepted after a restart either
                given = end;
                own.StopWrites(end.Why);
                options.Changed();
                for (; !isWritten; isWritten = TryWrite()) await Task.Delay(CheckEvery, options.Time, cancel).ConfigureAwait(false);
                return;

                bool TryWrite() => RecoveryFiles.TryUnlessFull(() => files.WriteStopped(who.Shard, end));
            }

            left.TryRemove(options.ApiAddress, out _);
            await Task.Delay(CheckEvery, options.Time, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns why writes must end, or null if they may continue. Forgets an address that cannot serve the old shard any more.
    /// </summary>
    /// <param name="address">The address that was asked.</param>
    /// <param name="report">Its answer.</param>
    /// <param name="times">
    /// When the members that answered heard leaders, by shard. The other shard judges by the same, and one of the two must continue.
    /// </param>
    /// <param name="knowsOwnTimes">
    /// True if this member hears a leader, and <paramref name="times"/> has all members of this shard. The leader knows which of them is
    /// gone. The others learn the verdict from it.
    /// </param>
    private GivenWay? Judge(string address, FolderReport report, ILookup<ShardId, LeaderTimes> times, bool knowsOwnTimes)
    {
        if (report.Shard == who.Shard && report.Stopped is { } said) return new GivenWay(said, report.StoppedFor);
        SucceededShard? old = replaced.FirstOrDefault(one => one.Shard == report.Shard);
        if (old is not null && LeaderTimes.HasServedBeside(times[old.Shard], old.At, times[who.Shard]))
        {
            return new GivenWay(
                $"this shard ({who.Shard}) was recovered from old data of shard {old.Shard}, but that shard was still serving. "
                + $"It runs at {address}. {GivesWay(address)}", old.Shard);
        }

        if (GoesOnInstead(report, times, knowsOwnTimes) is { } common)
        {
            return new GivenWay(
                $"this shard ({who.Shard}) and shard {report.Shard} at {address} were both recovered from shard {common}, "
                + $"and only shard {report.Shard} continues. {GivesWay(address)}", report.Shard);
        }

        bool isAtItsEnd = report.SucceededBy is not null
            || (old is null && !IsRival(report) && (report.IsEmpty || (!report.Shard.IsNone && report.Shard != who.Shard)));
        if (isAtItsEnd) left.TryRemove(address, out _);
        return null;
    }

    /// <summary>
    /// Converts the time of a recovery that seems to lie ahead. If another node's clock is past it, it was right, and this node's clock was
    /// reset since.
    /// </summary>
    private static DateTimeOffset Past(DateTimeOffset time, DateTimeOffset now, IEnumerable<FolderReport?> answers)
    {
        if (time <= now) return time;
        FolderReport? right = answers.FirstOrDefault(one => one is not null && one.Clock >= time);
        return right is null ? now : now - (right.Clock - time);
    }

    private static string GivesWay(string address) =>
        "This shard is permanently read-only. If this shard has data that the other shard lacks, copy that data over by hand. "
        + $"Then stop the nodes of this shard, move their data directories away, and start them with --raft-join {address}";

    /// <summary>
    /// Decides between two shards that were recovered from copies of one shard while they were cut off from each other. Only one may
    /// continue (P9). If both were recovered within a minute, the lower id continues: all members know it. Otherwise the earlier one
    /// continues, unless it was down when the later one was made.
    /// </summary>
    /// <returns>The shard that both were recovered from, if the other one continues; otherwise null.</returns>
    private ShardId? GoesOnInstead(FolderReport report, ILookup<ShardId, LeaderTimes> times, bool knowsOwnTimes)
    {
        if (CommonWith(report) is not var (own, other)) return null;
        if (other.IsAdopted) return own.Shard; // an operator gave the slots to that shard, which has data of its own
        bool isOfOneTime = (own.At - other.At).Duration() < LeaderTimes.Settled;
        bool isEarlier = own.At < other.At;
        bool hasEarlierServed = times[isEarlier ? who.Shard : report.Shard].Any(one => one.HasServedAt(isEarlier ? other.At : own.At));
        if (isEarlier && !hasEarlierServed && !knowsOwnTimes) return null; // the rest of this shard may have served without this member
        return (isOfOneTime ? string.CompareOrdinal(report.Shard.ToString(), who.Shard.ToString()) < 0 : isEarlier != hasEarlierServed)
            ? own.Shard
            : null;
    }

    /// <summary>Returns true if the other shard was recovered from the same data, and still takes writes.</summary>
    private bool IsRival(FolderReport report) => CommonWith(report) is { Other.IsAdopted: false };

    /// <summary>
    /// Returns the lost shard that both this shard and another one have replaced, as each of them knows it. Returns null if there is none,
    /// or if the other one takes no more writes.
    /// </summary>
    private (SucceededShard Own, SucceededShard Other)? CommonWith(FolderReport report)
    {
        if (report.Shard == who.Shard
            || report.Stopped is not null
            || report.Succeeds.Any(old => old.Shard == who.Shard)
            || replaced.Any(old => old.Shard == report.Shard))
        {
            return null;
        }

        foreach (SucceededShard own in replaced)
            if (report.Succeeds.FirstOrDefault(old => old.Shard == own.Shard) is { } other) return (own, other);

        return null;
    }
}
