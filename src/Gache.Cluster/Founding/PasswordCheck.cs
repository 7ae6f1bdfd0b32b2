using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Records;
using Gache.Replication;

namespace Gache.Cluster.Founding;

/// <summary>Keeps a new node without a password out of a cluster that demands one, and finds such nodes that are in it already.</summary>
/// <remarks>The owner of gossip calls <see cref="Admits"/>. Any thread may read the properties. See DESIGN.md.</remarks>
internal sealed class PasswordCheck(ClusterNodeOptions options)
{
    private const int MaxNamed = 8;

    private volatile bool isAdmitted = !options.Traits().HasFlag(NodeTraits.IsOpen) || !options.IsFolderEmpty();
    private volatile Alarm? alarm;
    private bool isRefused;

    /// <summary>False while this node is new, has no password, and has not heard of a shard that does without one.</summary>
    public bool IsAdmitted => isAdmitted;

    /// <summary>Names the live nodes without a password if another live node demands one; else empty.</summary>
    public IReadOnlyList<Alarm> Alarms => alarm is { } raised ? [raised] : [];

    /// <summary>Checks a new view. Returns false if this node must not use it, and ends the node.</summary>
    public bool Admits(GossipView view)
    {
        if (!isAdmitted && !isRefused) Decide([.. view.Nodes.Select(node => node.Record).Where(record => !record.Shard.IsNone)]);
        if (isRefused) return false;
        alarm = Describe(view);
        return true;
    }

    private static Alarm? Describe(GossipView view)
    {
        if (!LiveWith(NodeTraits.DemandsPassword).Any()) return null;
        string[] open = [.. LiveWith(NodeTraits.IsOpen).Select(node => node.Record.ApiAddress).Distinct().Order(StringComparer.Ordinal)];
        if (open.Length == 0) return null;
        string named = string.Join(", ", open.Take(MaxNamed)) + (open.Length > MaxNamed ? " and more" : "");
        return new Alarm(
            AlarmCode.PasswordMissing,
            $"the cluster requires a password, but these nodes serve all keys without one: {named}. Restart them with --requirepass");

        IEnumerable<NodeView> LiveWith(NodeTraits trait) => view.Nodes.Where(node => node.IsAlive && node.Record.Traits.HasFlag(trait));
    }

    /// <summary>Silent members count, too: no node is known to be alive in the first view.</summary>
    private void Decide(NodeRecord[] members)
    {
        NodeRecord? demanding = Array.Find(members, member => member.Traits.HasFlag(NodeTraits.DemandsPassword));
        (isRefused, isAdmitted) = (demanding is not null, demanding is null && members.Length > 0);
        if (demanding is null) return;
        options.Refuse(
            $"the cluster's node at {demanding.ApiAddress} requires a password, but this node would serve all keys without a password. "
            + "Start this node with the same --requirepass or --requirepass-file");
    }
}
