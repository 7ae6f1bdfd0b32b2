using System.Globalization;
using Gache.Cluster;
using Gache.Replication;
using Gache.Replication.Health;

namespace Gache.Server.Http.Health;

/// <summary>Says whether a node should get traffic, and why not.</summary>
/// <param name="Reasons">Why the node should get no traffic, one sentence each; empty if it is ready.</param>
internal sealed record Readiness(IReadOnlyList<string> Reasons)
{
    /// <summary>A replica is ready if it is at most this many entries behind what its shard has committed, or less than a second behind.</summary>
    public const ulong MaxLagEntries = 1_000;

    /// <summary>The beginning of the line with <see cref="FailuresTolerated"/>. The page <c>/ui</c> knows it, too.</summary>
    public const string ToleranceLabel = "machines that may still fail: ";

    private const int MaxNamed = 8;

    /// <summary>True if the node should get traffic.</summary>
    public bool IsReady => Reasons.Count == 0;

    /// <summary>All alarms of the node. Those that keep it from serving are among <see cref="Reasons"/>, too.</summary>
    public IReadOnlyList<Alarm> Alarms { get; init; } = [];

    /// <summary>How many more machines may fail in the worst shard; null if that was not asked or is not known.</summary>
    public int? FailuresTolerated { get; init; }

    /// <summary>The lines of <c>/readyz</c>.</summary>
    public IEnumerable<string> Lines => (IsReady ? ["ready"] : Reasons)
        .Concat(FailuresTolerated is { } count ? [string.Create(CultureInfo.InvariantCulture, $"{ToleranceLabel}{count}")] : [])
        .Concat(Alarms.Where(alarm => !Reasons.Contains(alarm.Text)).Select(static alarm => $"warning: {alarm.Text}"));

    /// <summary>The lines for a caller that may not observe. They name no cause, address or figure (P13).</summary>
    public IEnumerable<string> PublicLines
    {
        get
        {
            const string LogIn = "to see why, log in with the password, or as a user with the permission --observe";
            yield return IsReady ? "ready" : $"not ready; {LogIn}";
            if (Alarms.Count == 0) yield break;
            string count = Alarms.Count == 1 ? "1 alarm" : string.Create(CultureInfo.InvariantCulture, $"{Alarms.Count} alarms");
            string effect = Alarms.Any(static alarm => alarm.Code.RefusesWrites()) ? ", and writes are refused" : "";
            yield return $"warning: {count}{effect}; {LogIn}";
        }
    }

    /// <summary>Returns the readiness of a replica with this status. The status is null while there is no replica yet.</summary>
    public static Readiness Of(ReplicaStatus? status, bool isStopping, ClusterNode? cluster = null, bool isOfCluster = false)
    {
        List<string> reasons = [];
        if (isStopping) reasons.Add("shutting down");
        if (status is null)
        {
            reasons.Add("starting");
            return new Readiness(reasons);
        }

        if (!status.Shard.IsNone && !status.IsLeaderHeard) reasons.Add(LeaderWords(status));
        if (status.LeaderCondition is LeaderCondition.WaitsForDisk or LeaderCondition.WaitsForMajority) reasons.Add(DescribeLeader(status));
        if (!status.Shard.IsNone && LagWords(status) is { } lag) reasons.Add(lag);
        if (status.IsRebuildingIndexes) reasons.Add("building the search indexes");
        if (isOfCluster && cluster?.Unassigned() is { Count: > 0 } unassigned) reasons.Add($"slots without owner: {unassigned}");
        else if (isOfCluster && cluster?.Unreachable() is { Count: > 0 } unreachable) reasons.Add($"slots whose owner has no leader: {unreachable}");
        if (status.Role == ReplicaRole.Leader && cluster is { HasCompared: false })
            reasons.Add("this node is checking with the other shards that its shard still owns its slots");
        bool onlyRoutes = cluster is { RoutesOnly: true };
        if (onlyRoutes && cluster!.Map.Shards.Count == 0)
            reasons.Add("this node has not reached any node of the cluster yet"
                + (cluster.MembersText is { Length: > 0 } words ? $": {words}" : ""));
        else if (onlyRoutes && !cluster!.Map.HasLeader) reasons.Add("this node has not found a live leader in any shard");
        if (!status.MayServe && !onlyRoutes)
        {
            if (status.Alarms.Count > 0) reasons.AddRange(status.Alarms.Select(alarm => alarm.Text));
            else if (reasons.Count == 0) reasons.Add("not a member of a shard yet");
        }

        if (reasons.Count == 0 && status.Unplaced is { } unplaced) reasons.Add(unplaced);
        return new Readiness(reasons);
    }

    /// <summary>Returns the reason for a missing leader. It names the unreachable members and why they could not be reached, so that an operator knows what to do.</summary>
    private static string LeaderWords(ReplicaStatus status)
    {
        MemberStatus[] missing = [.. status.Members.Where(member => member.IsReachable is false)];
        if (missing.Length == 0) return "no leader";
        string more = missing.Length > MaxNamed ? string.Create(CultureInfo.InvariantCulture, $" and {missing.Length - MaxNamed} more") : "";
        IEnumerable<string> named = missing.Take(MaxNamed).GroupBy(member => member.Fault, member => member.ApiAddress)
            .Select(group => string.Join(", ", group) + (group.Key is null ? "" : $" ({group.Key})"));
        return $"no leader; not reachable: {string.Join(", ", named)}{more}";
    }

    private static string? LagWords(ReplicaStatus status)
    {
        if (status.IsLoading) return "loading a snapshot from the leader";
        if (status is { IsStopped: true, HasCaughtUp: true }) return null; // all members apply the same large command
        if (status.IsLent) return null; // it applies nothing during a long read, and its clients read at the leader
        ulong behind = status.ShardCommitIndex - Math.Min(status.ShardCommitIndex, status.AppliedIndex);
        bool isSecondAgoApplied = status.AppliedIndex >= status.ShardCommitIndexSecondAgo; // false while that index is unknown
        if (behind > MaxLagEntries && !isSecondAgoApplied) return string.Create(CultureInfo.InvariantCulture, $"behind by {behind} entries");
        if (!status.HasCaughtUp)
            return string.Create(CultureInfo.InvariantCulture, $"catching up after startup: behind by {behind} entries");
        if (!status.IsStalled || status.Role == ReplicaRole.Leader) return null;
        return string.Create(CultureInfo.InvariantCulture, $"behind by {behind} entries, and has applied none for 2 s. ")
            + "Check this node's disk and the network path from the leader. Test the network with large packets, too (MTU)";
    }

    private static string DescribeLeader(ReplicaStatus status) => status.Role == ReplicaRole.Leader
        ? $"this node is the leader, but {status.LeaderCondition.Describe()}"
        : $"the leader at {status.LeaderApi} {status.LeaderCondition.Describe()}";
}
