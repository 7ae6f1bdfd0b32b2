using Gache.Cluster.Gossip.Records;
using Gache.Primitives;
using Gache.Replication;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Cluster.Slots;

/// <summary>Slots that this shard serves, although another shard is said to own them at a later epoch.</summary>
/// <remarks>
/// Moves cannot cause this. <c>gache recover</c> can, because it may forget that a slot was handed over. Then each shard continues with what its own log
/// says, and an operator is told. But somebody may have started this shard from old data without <c>recover</c>. If the other shard's epoch shows that it
/// got the slot from a later state of this shard, this one serves the slot no more (P9).
/// </remarks>
internal sealed class ContestedSlots
{
    private const int CertainAfterLooks = 5; // while a slot is handed over, this node hears of the new owner before its own record follows

    private SlotMap? seenMap;
    private IReadOnlyList<SlotRange>? seenSlots;
    private int looks;
    private SlotSet lasting = new(); // contested at each of these looks
    private bool wasCalm; // there was a moment at which no slot had two owners
    private volatile SlotSet? outdated;

    /// <summary>An alarm for each other owner. Empty while there is none. Any thread may read it.</summary>
    public IReadOnlyList<Alarm> Alarms { get; private set; } = [];

    /// <summary>The slots that this shard must not serve, although its log says so; null if there are none. Any thread may read it.</summary>
    public SlotSet? Outdated => outdated;

    /// <summary>Compares the slots that this shard serves with the reports of all nodes. Call it about once a second.</summary>
    /// <param name="own">This shard.</param>
    /// <param name="slots">The slots that this node announces. Some of them may be handed over already.</param>
    /// <param name="serves">Returns true if this shard still serves a slot.</param>
    /// <param name="map">The reports of all nodes.</param>
    /// <param name="former">See <see cref="ClusterNode.Former"/>.</param>
    /// <param name="mayLack">True if the node has just started, and not all others were heard yet.</param>
    public void Look(
        ShardId own, IReadOnlyList<SlotRange> slots, Func<int, bool> serves, SlotMap map, SlotMap? former = null, bool mayLack = false)
    {
        if (looks == 0 && ReferenceEquals(map, seenMap) && ReferenceEquals(slots, seenSlots)) return;
        (seenMap, seenSlots) = (map, slots);
        var others = new SortedDictionary<ShardId, SlotSet>();
        var handed = new SortedDictionary<ShardId, SlotSet>();
        foreach (SlotRange range in slots)
        {
            for (int slot = range.First; slot <= range.Last; slot++)
            {
                (ShardId owner, ulong epoch) = map.OwnerOf(slot, former);
                if (owner.IsNone || owner == own || epoch <= range.Epoch || !serves(slot)) continue;
                SortedDictionary<ShardId, SlotSet> sets = IsHandedOver(range.Epoch, epoch) ? handed : others;
                if (!sets.TryGetValue(owner, out SlotSet? set)) sets.Add(owner, set = new SlotSet());
                set.Add(slot);
            }
        }

        // A member that lags behind a long move sees other slots with two owners at each look.
        var present = new SlotSet();
        foreach (SlotSet some in others.Values.Concat(handed.Values)) present.Add(some);
        lasting.Keep(present);
        if (lasting.Count == 0) (lasting, looks) = (present, 0);
        looks = others.Count + handed.Count == 0 ? 0 : mayLack ? 1 : looks + 1;
        wasCalm |= looks == 0 && slots.Count > 0 && map.Shards.Count > 1 && !mayLack && map.Shards.All(shard => shard == own || map.LeaderOf(shard) is not null); // without a leader a shard names no slots
        var all = new SlotSet();
        if (looks >= CertainAfterLooks || !wasCalm) // no hand-over can be under way in a node that has just started
            foreach (int slot in handed.Values.SelectMany(static set => set.Slots)) all.Add(slot);
        outdated = all.Count == 0 ? null : all;
        if (looks < CertainAfterLooks)
        {
            Alarms = [];
            return;
        }

        Alarms =
        [
            .. handed.Select(pair => Of(
                pair.Key,
                $"this shard was started from old data, written before it handed slots {pair.Value} over to shard {pair.Key}. "
                + "Clients are sent to that shard. If this shard has accepted writes to these slots since it started, the other shard "
                + "lacks those writes. To fix this, recover this shard from its newest data directory (gache cluster recover --help)")),
            .. others.Select(pair => Of(
                pair.Key,
                $"this shard serves slots {pair.Value}, but shard {pair.Key} owns them too, with a later epoch. "
                + $"Both shards accept writes. The nodes of other shards send clients to shard {pair.Key}. Compare the data of "
                + $"both shards before you remove the members of either: shard {pair.Key} may have been recovered from older data")),
        ];

        static Alarm Of(ShardId owner, string text) => new(AlarmCode.SlotsContested, text) { Subject = owner.ToString() };
    }

    /// <summary>Returns true if the later epoch comes from moves alone: each adds a little. After a recovery or an adoption, nobody can tell whose data is newer.</summary>
    private static bool IsHandedOver(ulong epoch, ulong later) => later - epoch < RecoveryRaise.LeastEpochs / 2;
}
