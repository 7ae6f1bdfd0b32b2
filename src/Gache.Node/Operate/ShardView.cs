using Gache.Cluster;
using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Records;
using Gache.Cluster.Slots;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Membership;
using Gache.Store.Slots;

namespace Gache.Node.Operate;

/// <summary>One shard as <c>/cluster</c> shows it. The replica describes this node's own shard, and gossip describes the others.</summary>
internal sealed record ShardView
{
    /// <summary>The id of the shard.</summary>
    public required ShardId Shard { get; init; }

    /// <summary>The cluster of the shard.</summary>
    public required ClusterId Cluster { get; init; }

    /// <summary>Where clients reach the shard: its leader, or another member if no leader is known.</summary>
    public required string ApiAddress { get; init; }

    /// <summary>The raft address of the same node; empty if it has none.</summary>
    public required string RaftAddress { get; init; }

    /// <summary>The leader's API address; empty if none is known.</summary>
    public required string LeaderApi { get; init; }

    /// <summary>The term of the shard.</summary>
    public required ulong Term { get; init; }

    /// <summary>The feature level of the shard, which says which commands it may use; null if this node does not know it.</summary>
    public uint? FeatureLevel { get; init; }

    /// <summary>True if the shard bootstrapped the cluster, or is the only one there can be. New shards need its consent.</summary>
    public required bool IsFounding { get; init; }

    /// <summary>The number of voters that the shard keeps by itself; 0 if this node does not know it.</summary>
    public int Size { get; init; }

    /// <summary>How many more machines may fail before the shard stops. In a cluster on one host, each node counts as one.</summary>
    public int FailuresTolerated { get; init; }

    /// <summary>The slots of the shard.</summary>
    public required IReadOnlyList<SlotRange> Slots { get; init; }

    /// <summary>The members of the shard.</summary>
    public required IReadOnlyList<MemberView> Members { get; init; }

    /// <summary>Returns all shards, ordered by their first slot.</summary>
    public static IEnumerable<ShardView> All(ReplicaStatus? status, ClusterNode? cluster, ApiSettings settings)
    {
        var all = new List<ShardView>();
        SlotMap? map = cluster?.Map;
        if (status is { Shard.IsNone: false }) all.Add(Own(status, cluster, map, settings));
        GossipView? view = cluster?.View;
        IReadOnlyList<NodeView> nodes = view?.WithoutFormerMembers() ?? [];
        foreach (ShardId shard in map?.Shards ?? [])
        {
            if (shard != status?.Shard) all.Add(Other(shard, view!, nodes, map!));
        }

        IEnumerable<ShardView> counted = Hosts.AreOne(status, view) ? all : all.Select(CountMachines);
        return counted.OrderBy(shard => shard.Slots.Count > 0 ? shard.Slots[0].First : Slot.Count);
    }

    /// <summary>Returns <see cref="FailuresTolerated"/> of the worst shard that has slots; null if this node knows no such shard.</summary>
    public static int? LeastFailuresTolerated(ReplicaStatus? status, ClusterNode? cluster, ApiSettings settings) =>
        All(status, cluster, settings).Where(static shard => shard.Slots.Count > 0).Min(static shard => (int?)shard.FailuresTolerated);

    /// <summary>A shard on one host counts its nodes as machines. That is right only if the cluster has no other host.</summary>
    private static ShardView CountMachines(ShardView shard) =>
        shard.Members.DistinctBy(static member => Hosts.Canonical(member.Host)).Count() == 1 ? shard with { FailuresTolerated = 0 } : shard;

    private static ShardView Own(ReplicaStatus status, ClusterNode? cluster, SlotMap? map, ApiSettings settings)
    {
        // A learner never begins an election, so it would name its last leader for ever.
        if (status.IsLeaderless)
        {
            MemberStatus[] members = [.. status.Members.Select(static one => one.Role == "leader" ? one with { Role = "voter" } : one)];
            status = status with { Leader = default, LeaderApi = null, Members = members };
        }

        // Clients reach the shard at its leader. If there is none, show the node that was asked.
        MemberStatus? known = status.Members.FirstOrDefault(member => member.Node == status.Leader)
            ?? status.Members.FirstOrDefault(member => member.Node == status.Node);
        return new ShardView
        {
            Shard = status.Shard,
            Cluster = status.Cluster,
            ApiAddress = status.LeaderApi ?? known?.ApiAddress ?? settings.AdvertisedApi,
            RaftAddress = known?.RaftAddress ?? "",
            LeaderApi = status.LeaderApi ?? "",
            Term = status.Term,
            FeatureLevel = status.FeatureLevel,
            Size = status.Size,
            FailuresTolerated = status.FailuresTolerated,
            IsFounding = cluster?.View.Founders.Contains(status.Shard) ?? true,
            Slots = map?.SlotsOf(status.Shard) ?? [new SlotRange(0, Slot.Count - 1, status.SlotEpoch)],
            Members = [.. status.Members.Select(member => MemberView.Of(
                member, cluster?.View.Find(member.Node), member.Node == status.Node ? NodeFill.Of(status, settings.Version) : null))],
        };
    }

    private static ShardView Other(ShardId shard, GossipView view, IReadOnlyList<NodeView> known, SlotMap map)
    {
        // Leave out a dead node if a live one of the shard has its address. The dead one is its earlier identity (before a wiped folder or
        // a recovery), and gossip forgets it after a while. If a node without the shard has the address, the dead one is still a member: no
        // node has taken its place yet.
        HashSet<string> taken =
            [.. known.Where(node => node.IsAlive && node.Record.Shard == shard).Select(node => node.Record.ClusterAddress)];
        NodeView[] nodes =
            [.. known.Where(node => node.Record.Shard == shard && (node.IsAlive || !taken.Contains(node.Record.ClusterAddress)))];
        ClusterPeer? leader = map.LeaderOf(shard);
        NodeView? shown = nodes.FirstOrDefault(node => node.Record.Node == leader?.Node) ?? nodes.FirstOrDefault(node => node.IsAlive)
            ?? nodes.FirstOrDefault();
        ulong committed = nodes.Select(node => node.Load?.CommitIndex ?? 0).DefaultIfEmpty().Max();
        return new ShardView
        {
            Shard = shard,
            Cluster = shown?.Record.Cluster ?? default,
            ApiAddress = shown?.Record.ApiAddress ?? "",
            RaftAddress = shown?.Record.RaftAddress ?? "",
            LeaderApi = leader?.ApiAddress ?? "",
            Term = nodes.Select(node => node.Record.Term).DefaultIfEmpty().Max(),
            IsFounding = view.Founders.Contains(shard),
            Slots = map.SlotsOf(shard),
            Size = shown?.Record.Size ?? 0,
            FailuresTolerated = leader is null ? 0 : shown?.Record.FailuresTolerated ?? 0,
            Members = [.. nodes.Select(node => MemberView.Of(node, leader, committed))],
        };
    }
}

/// <summary>One member of a shard for <c>/cluster</c>.</summary>
/// <param name="Node">The id of the member.</param>
/// <param name="RaftAddress">Its raft address.</param>
/// <param name="ApiAddress">Its API address.</param>
/// <param name="ClusterAddress">Its cluster address; empty if it has none.</param>
/// <param name="Role"><c>leader</c>, <c>voter</c> or <c>learner</c>.</param>
/// <param name="LagEntries">How many entries the member is behind; null if this node does not know.</param>
/// <param name="IsReachable">True if the member was heard recently; null if this node does not know.</param>
internal sealed record MemberView(
    NodeId Node, string RaftAddress, string ApiAddress, string ClusterAddress, string Role, ulong? LagEntries, bool? IsReachable)
{
    /// <inheritdoc cref="MemberStatus.IsVoter"/>
    public bool IsVoter => Role != "learner";

    /// <summary>True if the leader has not heard the member for a minute.</summary>
    public bool IsMissing { get; init; }

    /// <summary>The member's host.</summary>
    public string Host => Placement.HostOf(RaftAddress, ApiAddress);

    /// <summary>The member's zone. That is its host, unless it was given a name.</summary>
    public string Zone { get => string.IsNullOrEmpty(field) ? Host : field; init; }

    /// <summary>True if the member is a learner that gets a vote only in the place of another voter.</summary>
    public bool IsSpare { get; init; }

    /// <summary>The member's <c>--priority</c>; the default for a member of another shard.</summary>
    public int Priority { get; init; } = Replication.Transport.PeerIdentity.DefaultPriority;

    /// <summary>How the member treats its clients, as far as gossip tells.</summary>
    public NodeTraits Traits { get; init; }

    /// <summary>How full the member is; null if this node does not know.</summary>
    public NodeFill? Fill { get; init; }

    /// <summary>The latest feature level that the member's program knows; null if this node does not know.</summary>
    public uint? FeatureLevel { get; init; }

    /// <summary>Returns a member of this node's own shard. For this node itself, <paramref name="own"/> says how full it is.</summary>
    public static MemberView Of(MemberStatus member, NodeView? gossip, NodeFill? own)
    {
        string cluster = gossip?.Record.ClusterAddress ?? "";
        return new MemberView(
            member.Node, member.RaftAddress, member.ApiAddress, cluster, member.Role, member.LagEntries,
            member.IsReachable ?? gossip?.IsAlive)
        {
            IsMissing = member.IsMissing, Fill = own ?? NodeFill.Of(gossip?.Load), FeatureLevel = member.FeatureLevel,
            Traits = gossip?.Record.Traits ?? NodeTraits.None, Zone = member.Zone, IsSpare = member.IsSpare, Priority = member.Priority,
        };
    }

    /// <summary>Returns a member of another shard.</summary>
    public static MemberView Of(NodeView node, ClusterPeer? leader, ulong committed) => new(
        node.Record.Node,
        node.Record.RaftAddress,
        node.Record.ApiAddress,
        node.Record.ClusterAddress,
        node.Record.Node == leader?.Node ? "leader" : node.Record.Role is NodeRole.Learner or NodeRole.Outside ? "learner" : "voter",
        node.Load is { } load ? committed - Math.Min(committed, load.AppliedIndex) : null,
        node.IsAlive)
    {
        Fill = NodeFill.Of(node.Load),
        Traits = node.Record.Traits,
        Zone = node.Record.Zone,
        IsSpare = node.Record.Role == NodeRole.Learner && node.Record.Traits.HasFlag(NodeTraits.IsSpare),
    };
}

/// <summary>How full a node is. A node knows all of this about itself. Gossip tells only the keys and the memory of other nodes.</summary>
/// <param name="Keys">The number of keys in its store.</param>
/// <param name="StoreBytes">The memory of its store in bytes.</param>
internal sealed record NodeFill(ulong Keys, ulong StoreBytes)
{
    /// <summary>The limit of the store's memory in bytes; null if this node does not know it.</summary>
    public ulong? MaxStoreBytes { get; init; }

    /// <summary>The free space in bytes where the data folder is; null if this node does not know it.</summary>
    public long? FreeDiskBytes { get; init; }

    /// <summary>The earliest moment that it can give, in milliseconds since 1970; 0 if it can give none, or if that is unknown.</summary>
    public ulong EarliestDate { get; init; }

    /// <summary>The version of the program; null if this node does not know it.</summary>
    public string? Version { get; init; }

    /// <summary>True if the node has not applied yet what its shard had committed a second ago; null if this node does not know.</summary>
    public bool? IsLate { get; init; }

    /// <summary>True if the node's shard has an unfinished import. Only the node itself knows that.</summary>
    public bool IsImporting { get; init; }

    /// <summary>See <see cref="ReplicaStatus.DataBytes"/>. Only the node itself knows them.</summary>
    public long DataBytes { get; init; }

    /// <summary>The figures of its data on disk. Only the node itself knows them.</summary>
    public PagingStatus Paging { get; init; }

    /// <summary>Returns the figures of this node.</summary>
    public static NodeFill Of(ReplicaStatus status, string version) => new((ulong)status.KeyCount, (ulong)status.StoreBytes)
    {
        MaxStoreBytes = (ulong)status.MaxStoreBytes, FreeDiskBytes = status.FreeDiskBytes, Version = version,
        EarliestDate = status.EarliestDate, DataBytes = status.DataBytes, Paging = status.Paging,
        IsLate = status.IsLoading || status.AppliedIndex < status.ShardCommitIndexSecondAgo,
        IsImporting = status.Has(AlarmCode.ImportUnfinished),
    };

    /// <summary>Returns what gossip tells of another node.</summary>
    public static NodeFill? Of(LoadRecord? load) => load is null ? null : new NodeFill(load.KeyCount, load.StoreBytes);
}
