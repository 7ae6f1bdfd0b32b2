using Gache.Node.Requests;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Store.Eviction;
using Gache.Store.Settings;
using Gache.Store.WriteLimits;

namespace Gache.Node.Settings;

/// <summary>Keeps <c>--overflow</c> on while the data needs it. Below feature level 11 it also refuses a shorter list.</summary>
/// <remarks>It is both ends of <see cref="NodeQuestion.OverflowFits"/>. The reply is one byte: 1 if the node has that memory.</remarks>
internal sealed class OverflowChange
{
    private readonly LiveSettings live;
    private readonly Router router;
    private readonly AllNodes nodes;
    private volatile string? whyKept;

    /// <summary>Replies to other nodes from now on.</summary>
    public OverflowChange(LiveSettings live, Router router, AllNodes nodes, Func<IShard?> shard)
    {
        (this.live, this.router, this.nodes) = (live, router, nodes);
        nodes.ReplyTo(NodeQuestion.OverflowFits, _ => new[] { shard()?.Status is { } status && !Fits(status) ? (byte)0 : (byte)1 });
    }

    /// <summary>The alarm of a node that lacks the option in force; else null.</summary>
    public Alarm? Alarm => whyKept is null ? null : new Alarm(
        AlarmCode.OptionInherited,
        $"the cluster keeps --overflow{DescribeList()}, although this node was started without it: {whyKept}. "
        + "Add the option again, or delete keys")
    { Subject = ClusterOption.Overflow.Name };

    /// <summary>Returns why these changes of the cluster's settings must not be made; null if they may.</summary>
    public async Task<string?> WhyNotAsync(ClusterSettings changes)
    {
        ClusterSettings known = live.Known.Cluster;
        CacheKeys? present = ClusterOption.OverflowIn(known);
        ClusterSettings changed = known.WithAll(changes, date: 0);
        CacheKeys? wanted = ClusterOption.OverflowIn(changed);
        if (present is null || present.IsWithin(wanted)) return null;
        if (known.Kept is not null && (wanted is not null || live.Own.In(changed).With(changed).MaxDataBytes is not null)) return null;
        if (router.Cluster?.Unreachable().Count > 0) return "a shard that may have a backlog does not answer";
        NodeReply[] replies = await nodes.AskAsync(NodeQuestion.OverflowFits, default, AllNodes.Timeout / 2).ConfigureAwait(false);
        return replies.Where(static reply => reply.Body.Span is not [1])
            .Select(static reply =>
                $"the data may not fit into the memory of the node at {reply.Node}. It must be below {Limit.NearPercent} % of --max-memory")
            .FirstOrDefault();
    }

    /// <summary>Returns true if this node's option must not become the cluster's.</summary>
    public async Task<bool> MustKeepOptionAsync()
    {
        ClusterOption option = ClusterOption.Overflow;
        string own = option.Write(live.Own.In(live.Known.Cluster));
        bool isSame = own == option.ValueIn(live.Known.Cluster);
        whyKept = isSame ? null : await WhyNotAsync(option.SetIn(ClusterSettings.None, own, date: 0)).ConfigureAwait(false);
        return whyKept is not null;
    }

    private string DescribeList() =>
        live.Known.Cluster.Kept is null && ClusterOption.OverflowIn(live.Known.Cluster) is { NamesAllKeys: false } list ? $" {list}" : "";

    /// <summary>A replica that loads its snapshot or its log does not know its size yet.</summary>
    private static bool Fits(ReplicaStatus status) =>
        (status.Shard.IsNone || (status.HasCaughtUp && !status.IsLoading))
        && (status.Paging.OverflowBytes == 0 || status.DataBytes <= status.MaxMemoryBytes / 100 * Limit.NearPercent);
}
