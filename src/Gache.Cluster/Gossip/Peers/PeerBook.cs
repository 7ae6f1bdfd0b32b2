using Gache.Cluster.Gossip.Nodes;
using Gache.Cluster.Gossip.Records;
using Gache.Cluster.Slots;
using Gache.Primitives;
using Gache.Store.Slots;

namespace Gache.Cluster.Gossip.Peers;

/// <summary>
/// Remembers the nodes that were met, across restarts. Says where to look for those that are not alive here, and what the lost shards had. The addresses
/// are tried for ever, the one that was tried longest ago first.
/// </summary>
internal sealed class PeerBook
{
    /// <summary>A peer is forgotten if it was last seen this long before the peer that was seen last.</summary>
    public static readonly TimeSpan ForgetAfter = TimeSpan.FromDays(30);

    /// <summary>How often live nodes are looked at. This is also the least time between two saves.</summary>
    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(1);

    /// <summary>How old the time at which a peer was last seen may become on disk while the peer is alive.</summary>
    private static readonly TimeSpan RefreshEvery = TimeSpan.FromHours(1);

    /// <summary>The least time between two saves because slots have moved. A move may change thousands of them, one by one.</summary>
    private static readonly TimeSpan SaveSlotsEvery = TimeSpan.FromSeconds(2);

    private readonly IReadOnlyList<string> seeds;
    private readonly IPeerStore saved;
    private readonly Dictionary<NodeId, SavedPeer> peers = [];
    private readonly Dictionary<string, TimeSpan> triedAt = [];
    private readonly HashSet<string> ledHere = [];
    private readonly HashSet<string> answered = [];
    private readonly string ownAddress;
    private TimeSpan nextLook;
    private TimeSpan nextRefresh;
    private TimeSpan nextSlots;
    private bool haveSlotsMoved;

    /// <summary>Creates the book and reads the saved peers.</summary>
    /// <param name="ownAddress">This node's own advertised cluster address, which is never tried.</param>
    /// <param name="seeds">The addresses that the operator named.</param>
    /// <param name="saved">The peers that were met before.</param>
    public PeerBook(string ownAddress, IReadOnlyList<string> seeds, IPeerStore saved)
    {
        (this.ownAddress, this.seeds, this.saved) = (ownAddress, [.. seeds.Distinct()], saved);
        foreach (SavedPeer peer in saved.ReadPeers()) peers[peer.Node] = peer;
    }

    /// <summary>Further addresses of other nodes, which are not peers yet.</summary>
    public IReadOnlyList<string> Sought { get; set; } = [];

    /// <summary>The addresses at which other nodes were before this life of the node, or should be.</summary>
    public IEnumerable<string> Others => seeds.Concat(peers.Values.Select(peer => peer.ClusterAddress)).Where(address => address != ownAddress).Distinct();

    /// <summary>True if an earlier life of this node knew shards with slots.</summary>
    public bool RemembersShards => peers.Values.Any(peer => peer.Record is not null);

    /// <summary>Notes that this node itself answered at an address. A name may have several addresses, or another one tomorrow. So the address is tried
    /// again, but seldom.</summary>
    public void LedHere(string address) => ledHere.Add(address);

    /// <summary>Notes that another node answered at an address. Until then a seed is tried often, because it may be the only bridge between two halves
    /// of a cluster that forms.</summary>
    public void HasAnswered(string address)
    {
        ledHere.Remove(address);
        if (seeds.Contains(address)) answered.Add(address);
    }

    /// <summary>Returns the address without a live node that was tried longest ago.</summary>
    /// <param name="live">The addresses of live nodes. Null to return one of the seeds, whether a live node is there or not.</param>
    /// <param name="every">How often an address is tried.</param>
    /// <param name="unmetEvery">How often a seed is tried that has not answered yet.</param>
    /// <param name="ledHereEvery">The least time between two tries of an address at which this node itself answered.</param>
    /// <param name="now">The time.</param>
    /// <returns>Null if no address is due.</returns>
    public string? Next(IReadOnlySet<string>? live, TimeSpan every, TimeSpan unmetEvery, TimeSpan ledHereEvery, TimeSpan now)
    {
        string? next = null;
        TimeSpan longest = TimeSpan.MaxValue;
        foreach (string seed in seeds) Consider(seed, answered.Contains(seed) ? every : unmetEvery);
        if (live is not null)
        {
            foreach (SavedPeer peer in peers.Values) Consider(peer.ClusterAddress, every);
            foreach (string sought in Sought) Consider(sought, unmetEvery);
        }

        if (next is not null) triedAt[next] = now;
        return next;

        void Consider(string address, TimeSpan every)
        {
            if (live?.Contains(address) is true || address == ownAddress) return;
            if (ledHere.Contains(address) && every < ledHereEvery) every = ledHereEvery;
            TimeSpan tried = triedAt.GetValueOrDefault(address, -every);
            if (tried + every <= now && tried < longest) (next, longest) = (address, tried);
        }
    }

    /// <summary>Removes a node that an operator forgot.</summary>
    /// <returns>What was known of it. Null if the node is not among the peers.</returns>
    public SavedPeer? Forget(NodeId node, TimeSpan now)
    {
        if (!peers.Remove(node, out SavedPeer? peer)) return null;
        triedAt.Remove(peer.ClusterAddress);
        Save(now);
        return peer;
    }

    /// <summary>Notes which nodes are alive. Saves the peers if one is new or has moved, and also once an hour.</summary>
    /// <param name="alive">The live nodes, with this one.</param>
    /// <param name="own">This node.</param>
    /// <param name="utcNow">The wall clock's time.</param>
    /// <param name="now">The time.</param>
    public void Refresh(IEnumerable<KnownNode> alive, NodeId own, DateTimeOffset utcNow, TimeSpan now)
    {
        // The first peers are saved at once. A new shard that lost power without any would not find the rest of its cluster again.
        if (now < nextLook && peers.Count > 0) return;
        nextLook = now + LookEvery;
        bool isChanged = now >= nextRefresh;
        KnownNode[] nodes = [.. alive.Where(node => node.Record is not null)];
        HashSet<ShardId> led = [.. nodes.Where(node => node.Record!.Role == NodeRole.Leader).Select(node => node.Record!.Shard)];
        foreach (KnownNode node in nodes.Where(node => node.Id != own))
        {
            NodeRecord record = node.Record!;
            isChanged |= !peers.TryGetValue(node.Id, out SavedPeer? known) || known.ClusterAddress != record.ClusterAddress;
            NodeRecord? ofShard = record.IsFoundingShard || record.Slots.Count > 0 ? record : null;
            if (known?.Record is { } last && !led.Contains(last.Shard) && (record.Shard.IsNone || record.Shard == last.Shard)) ofShard = Merge(last, record);
            haveSlotsMoved |= !HaveSameSlots(known?.Record, ofShard);
            peers[node.Id] = new SavedPeer(node.Id, record.ClusterAddress, utcNow, ofShard);
        }

        DropOutdated(nodes, led);
        if ((!isChanged && (!haveSlotsMoved || now < nextSlots)) || peers.Count == 0) return;
        (haveSlotsMoved, nextSlots) = (false, now + SaveSlotsEvery);
        Prune();
        Save(now);
    }

    /// <summary>
    /// Returns the last members of shards that had slots which no other shard has, and of which gossip knows no member any more. An operator must
    /// still see which slots are missing, however long ago the shard was lost.
    /// </summary>
    /// <param name="known">The nodes that gossip knows.</param>
    /// <param name="isLeaderNeeded">True if a shard without a live leader counts as silent, too.</param>
    public IReadOnlyCollection<NodeView> Lost(GossipView known, bool isLeaderNeeded = false)
    {
        HashSet<ShardId> present = [.. known.Nodes.SelectMany(node => node.Record.Succeeds)];
        present.UnionWith(known.Nodes.Where(node => !isLeaderNeeded || node is { IsAlive: true, Record.Role: NodeRole.Leader }).Select(node => node.Record.Shard));
        SavedPeer[] silent = [.. peers.Values.Where(peer => peer.Record is { } record && record.Cluster == known.Cluster && !present.Contains(record.Shard))];
        if (silent.Length == 0) return [];
        var epochs = new ulong[Slot.Count]; // a slot that has moved on has a higher one
        foreach (SlotRange range in known.Nodes.SelectMany(node => node.Record.Slots))
        {
            for (int slot = range.First; slot <= range.Last; slot++) epochs[slot] = Math.Max(epochs[slot], range.Epoch);
        }

        return [.. silent
            .Where(peer => peer.Record!.Slots.Any(range => epochs.AsSpan(range.First, range.Last - range.First + 1).ContainsAnyExceptInRange(range.Epoch, ulong.MaxValue)))
            .Select(peer => new NodeView(peer.Record!, null, false, peer.SeenAt))];
    }

    /// <summary>Returns the founding shards that this node has met.</summary>
    public IEnumerable<ShardId> FoundersOf(ClusterId cluster) =>
        peers.Values.Where(peer => peer.Record is { IsFoundingShard: true } record && record.Cluster == cluster).Select(peer => peer.Record!.Shard);

    /// <summary>Drops the last records of a shard's earlier members, because its live members know better, and those of shards that were replaced.</summary>
    private void DropOutdated(KnownNode[] alive, HashSet<ShardId> known)
    {
        HashSet<NodeId> living = [.. alive.Select(node => node.Id)];
        HashSet<ShardId> replaced = [.. alive.SelectMany(node => node.Record!.Succeeds)];
        foreach (SavedPeer peer in peers.Values.Where(peer => peer.Record is not null && !living.Contains(peer.Node)).ToArray())
        {
            NodeRecord record = peer.Record!;
            if (known.Contains(record.Shard)) peers[peer.Node] = peer with { Record = null };
            else if (replaced.Contains(record.Shard) && record.Slots.Count > 0) peers[peer.Node] = peer with { Record = record.IsFoundingShard ? record with { Slots = [] } : null };
        }
    }

    /// <summary>
    /// Returns a record with the slots of both, each at its highest epoch. A node that starts names no shard while it loads its data. Then it names the
    /// slots of its snapshot until it has applied its log. A slot that has really left does no harm here: its new owner has a higher epoch.
    /// </summary>
    private static NodeRecord Merge(NodeRecord last, NodeRecord record)
    {
        if (record.Slots.Count == 0) return last;
        var both = new SlotMap(new GossipView(0, record.Cluster, [new NodeView(last, null, false, default), new NodeView(record, null, false, default)]));
        return record with { Slots = both.SlotsOf(record.Shard) };
    }

    private static bool HaveSameSlots(NodeRecord? one, NodeRecord? other) =>
        ReferenceEquals(one, other) || (one is not null && other is not null && one.Shard == other.Shard && one.IsFoundingShard == other.IsFoundingShard && one.Slots.SequenceEqual(other.Slots));

    private void Save(TimeSpan now)
    {
        nextRefresh = now + RefreshEvery;
        saved.SavePeers([.. peers.Values.OrderByDescending(peer => peer.SeenAt)]);
    }

    private void Prune()
    {
        // Count from the peer that was seen last, not from now. A node that was switched off for two months must still find its cluster.
        DateTimeOffset oldest = peers.Values.Max(peer => peer.SeenAt) - ForgetAfter;
        SavedPeer[] latest = [.. peers.Values.OrderByDescending(peer => peer.SeenAt)];
        for (int i = 0; i < latest.Length; i++)
        {
            if (i < GossipLimits.MaxNodes && (latest[i].SeenAt >= oldest || latest[i].Record is not null)) continue; // a lost shard has no end
            peers.Remove(latest[i].Node);
            triedAt.Remove(latest[i].ClusterAddress);
        }
    }
}
