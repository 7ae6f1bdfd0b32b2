using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node.Founding;

namespace Gache.Lifecycle.Bootstrap;

/// <summary>Decides whether an init is done: the listed nodes of all shards must vote. It keeps no state, so any node can tell.</summary>
internal static class ListedVoters
{
    /// <summary>Returns true if a member knows fewer voters than its shard should have.</summary>
    public static bool AreLacking(ReplicaStatus status, ShardNodeOptions options)
    {
        int size = status.Size > 0 ? status.Size : options.Voters;
        return status.Members.Count(static member => member.IsVoter) < (options.Voters == 1 ? 1 : Math.Max(size, 3));
    }

    /// <summary>Returns why a member does not vote yet; null if it votes, or is not meant to.</summary>
    public static string? WhyNoVote(ReplicaStatus status, ShardNodeOptions options)
    {
        MemberStatus? own = status.Members.FirstOrDefault(member => member.Node == status.Node);
        bool isSpare = options.IsSpare || options.Priority == 0 || (own is { IsSpare: true } && !AreLacking(status, options));
        return isSpare || own is { IsVoter: true } ? null
            : "this node has joined, but has no vote yet. "
                + "If that lasts, check its disk and memory, and that all nodes reach each other's raft ports";
    }

    /// <summary>Asks the list. Returns what an init still waits for; null if it is done.</summary>
    public static async Task<string?> AskAsync(FolderReport own, ShardNodeOptions options, CancellationToken cancel)
    {
        var nodes = new ListedNodes(options.JoinClient, options.ApiAddress);
        IEnumerable<string> others = options.BootstrapList.Where(entry => !BootstrapRule.Same(entry, own.ApiAddress));
        IReadOnlyList<ListedEntry>[] heard = await Task.WhenAll(
            nodes.AskAsync(others, cancel), nodes.AskAsync(own.OtherShards.Except(options.BootstrapList), cancel)).ConfigureAwait(false);
        ListedEntry[] listed = [new(own.ApiAddress, [new(own.ApiAddress, own)]), .. heard[0]];
        int completeShards = PlannedCluster.ReportsOf([.. listed, .. heard[1]])
            .Where(report => report.Cluster == own.Cluster && !report.LacksVoters)
            .DistinctBy(static report => report.Shard)
            .Count();

        // The list of an old cluster may name replaced machines. And with --voters, further nodes get no vote.
        bool hasEnoughVoters = completeShards >= (options.Plan?.Shards ?? 1);
        if (hasEnoughVoters && options.Voters > 0) return null;
        return Describe(own.Cluster, listed, hasEnoughVoters);
    }

    /// <summary>Returns which listed nodes do not vote yet, and why; null if there are none.</summary>
    /// <param name="cluster">The new cluster.</param>
    /// <param name="listed">The answers of the nodes.</param>
    /// <param name="hasEnoughVoters">True if their shards lack no voters. Silent nodes then do not count.</param>
    public static string? Describe(ClusterId cluster, IEnumerable<ListedEntry> listed, bool hasEnoughVoters)
    {
        string[] reasons = [.. listed.SelectMany(ReasonsOf)];
        return reasons is [] ? null : $"cluster {cluster} exists, but some listed nodes do not vote yet. {string.Join(". ", reasons)}";

        IEnumerable<string> ReasonsOf(ListedEntry entry) => entry.Answers.Count == 0 && !hasEnoughVoters
            ? [$"{entry.Address}: the host name cannot be resolved"]
            : entry.Answers.Select(ReasonOf).OfType<string>().Distinct().Select(reason => $"{entry.Address}: {reason}");

        string? ReasonOf(ListedAnswer answer) => answer.Report switch
        {
            { Waiting: { } waiting } => waiting,
            _ when hasEnoughVoters => null,
            null or { Shard.IsNone: true } => answer.Silence ?? answer.Report!.Objection ?? "that node has not joined yet",
            { Cluster: { IsNone: false } other } when other != cluster => $"that node belongs to cluster {other}",
            _ => null,
        };
    }
}
