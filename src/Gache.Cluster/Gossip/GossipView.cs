using Gache.Cluster.Gossip.Records;
using Gache.Primitives;

namespace Gache.Cluster.Gossip;

/// <summary>One node, as gossip reports it.</summary>
/// <param name="Record">The node's record of itself.</param>
/// <param name="Load">The amount of its data. Null if it has not been reported yet.</param>
/// <param name="IsAlive">True if its heartbeat rises, as seen from this node.</param>
/// <param name="Since">Since when it has been alive or not, by this node's wall clock.</param>
public sealed record NodeView(NodeRecord Record, LoadRecord? Load, bool IsAlive, DateTimeOffset Since);

/// <summary>All that this node knows from gossip. The object is immutable, and only a hint.</summary>
public sealed class GossipView
{
    internal GossipView(ulong number, ClusterId cluster, IReadOnlyList<NodeView> nodes) =>
        (Number, Cluster, Nodes, Founders) = (number, cluster, nodes, new HashSet<ShardId>(nodes.Where(node => node.Record.IsFoundingShard).Select(node => node.Record.Shard)));

    /// <summary>Rises with each view of this process.</summary>
    public ulong Number { get; }

    /// <summary>The cluster of this node. While the node is in no shard, the cluster of <c>--cluster-members</c>. None while neither is known.</summary>
    public ClusterId Cluster { get; }

    /// <summary>All known nodes in the order of their ids, including this one. Dead ones stay for 15 minutes, or until another shard has replaced theirs if
    /// their whole shard is lost. Forgotten ones are not here.</summary>
    public IReadOnlyList<NodeView> Nodes { get; }

    /// <summary>The shard that founded the cluster, and those that continued it after a recovery, also if they are lost. Empty if this node never met one.</summary>
    public IReadOnlySet<ShardId> Founders { get; private init; }

    /// <summary>Returns <see cref="Nodes"/> without the dead nodes that their shard has replaced or removed.</summary>
    /// <remarks>Gossip keeps the record of such a node for a while, but the best informed live member no longer names it.</remarks>
    public IReadOnlyList<NodeView> WithoutFormerMembers()
    {
        if (Nodes.All(static node => node.IsAlive)) return Nodes;
        NodeRecord[] naming =
        [
            .. Nodes.Where(static node => node.IsAlive && node.Record.Members.Count > 0).Select(static node => node.Record)
                .GroupBy(static record => record.Shard, static (_, all) => all.MaxBy(static one => (one.Term, one.Role))!),
        ];
        HashSet<ShardId> shards = [.. naming.Select(static record => record.Shard)];
        HashSet<NodeId> named = [.. naming.SelectMany(static record => record.Members)];
        return [.. Nodes.Where(node => node.IsAlive || !shards.Contains(node.Record.Shard) || named.Contains(node.Record.Node))];
    }

    /// <summary>Returns the same view with what this node remembers.</summary>
    internal GossipView With(IReadOnlyCollection<NodeView> lost, IEnumerable<ShardId> founders) =>
        new(Number, Cluster, lost.Count == 0 ? Nodes : NodesWith(lost)) { Founders = new HashSet<ShardId>(Founders.Concat(founders)) };

    /// <summary>Returns the node that clients reach at this API address. Prefers a live node to those that were there earlier. Returns null if none is known.</summary>
    public NodeView? FindAt(string apiAddress) => Nodes.Where(node => node.Record.ApiAddress == apiAddress).MaxBy(node => node.IsAlive);

    /// <summary>Returns a node by its id, or null if it is not known.</summary>
    public NodeView? Find(NodeId node)
    {
        (int low, int high) = (0, Nodes.Count - 1);
        while (low <= high)
        {
            int middle = (low + high) >>> 1;
            int order = Nodes[middle].Record.Node.CompareTo(node);
            if (order == 0) return Nodes[middle];
            if (order < 0) low = middle + 1;
            else high = middle - 1;
        }

        return null;
    }

    /// <summary>Adds remembered nodes. A node that loads its data names no shard. It gets the remembered one, and is a live member of it.</summary>
    private NodeView[] NodesWith(IReadOnlyCollection<NodeView> lost)
    {
        Dictionary<NodeId, NodeView> loading = Nodes.Where(node => node.Record.Shard.IsNone).ToDictionary(node => node.Record.Node);
        List<NodeView> all = [.. Nodes.Where(node => !node.Record.Shard.IsNone)];
        foreach (NodeView node in lost)
        {
            NodeRecord last = node.Record;
            all.Add(loading.Remove(last.Node, out NodeView? live)
                ? live with { Record = live.Record with { Shard = last.Shard, Slots = last.Slots, IsFoundingShard = last.IsFoundingShard } }
                : node);
        }

        return [.. all.Concat(loading.Values).OrderBy(node => node.Record.Node)];
    }
}
