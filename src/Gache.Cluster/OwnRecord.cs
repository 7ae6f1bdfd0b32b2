using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Records;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Reads;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Cluster;

/// <summary>The record of this node that gossip spreads.</summary>
/// <param name="options">The options of the node.</param>
/// <param name="gate">The lock of gossip. The caller of each member holds it, unless the member says otherwise.</param>
/// <param name="changed">Called with the lock held when slots were read.</param>
/// <param name="hasCompared">See <see cref="ClusterNode.HasCompared"/>.</param>
internal sealed class OwnRecord(ClusterNodeOptions options, Lock gate, Action changed, Func<bool> hasCompared)
{
    /// <summary>How many entries found a shard: the configuration and the slots. Before they are applied, the state says nothing about the shard.</summary>
    public const ulong FoundingEntries = 2;

    private ReplicaStatus? publishedStatus;
    private IReadOnlyList<ShardId> publishedSucceeds = [];
    private long readVersion = -1; // the version of the slots that were read last
    private ulong ledTerm; // the last term in which this node read its slots as the leader
    private bool isFoundingShard;
    private volatile IReadOnlyList<SlotRange> slots = [];

    /// <summary>The slots that the shard has. Any thread may read them.</summary>
    public IReadOnlyList<SlotRange> Slots => slots;

    /// <summary>True once the slots were read in the present life of the node. Any thread may ask.</summary>
    public bool HasReadSlots => Interlocked.Read(ref readVersion) >= 0;

    /// <summary>True while the slots are being read.</summary>
    public bool IsReadingSlots { get; private set; }

    /// <summary>Forgets everything, because the node begins anew under another id.</summary>
    public void Forget() => (publishedStatus, readVersion, ledTerm, slots, isFoundingShard) = (null, -1, 0, [], false);

    /// <summary>Publishes the changes of this node. Returns the replica if its slots must be read again, else null.</summary>
    public Replica? Publish(ReplicaStatus status, Gossiper gossip)
    {
        Replica? own = options.Replica();

        // A learner reads its slots only to compare them. While it catches up, they are those of long ago.
        bool knowsSlots = own is not null && status.AppliedIndex >= FoundingEntries
            && (IsVoter(status) || status is { Role: ReplicaRole.Learner, HasCaughtUp: true });
        Replica? toRead = knowsSlots && !IsReadingSlots && (own!.SlotsVersion != readVersion || IsNewLeader(status)) ? own : null;
        if (toRead is not null) IsReadingSlots = true;
        IReadOnlyList<ShardId> succeeds = options.Succeeds();
        bool isPublished = ReferenceEquals(status, publishedStatus) && gossip.Own.Options == options.Options();
        if (isPublished && succeeds.SequenceEqual(publishedSucceeds)) return toRead;
        (publishedStatus, publishedSucceeds) = (status, succeeds);
        if (!knowsSlots) (slots, isFoundingShard, readVersion) = ([], false, -1);
        gossip.Update(Describe(status));
        gossip.UpdateLoad(new LoadRecord(
            (ulong)status.KeyCount, (ulong)status.StoreBytes, status.CommitIndex, status.AppliedIndex, status.IsLeaderHeard && status.MayServe));
        return toRead;
    }

    /// <summary>Returns the record of this node.</summary>
    public NodeRecord Describe(ReplicaStatus status) => new()
    {
        Node = status.Node,
        Cluster = status.Cluster,
        Shard = status.Shard,
        IsFoundingShard = isFoundingShard && IsVoter(status),
        ApiAddress = options.ApiAddress,
        RaftAddress = options.RaftAddress,
        ClusterAddress = options.ClusterAddress,
        Role = IsNewLeader(status) || (status.Role == ReplicaRole.Leader && !hasCompared()) ? NodeRole.Candidate : RoleOf(status.Role),
        Term = status.Term,
        Slots = options.HasGivenWay() || !IsVoter(status) ? [] : slots,
        Succeeds = status.Shard.IsNone ? [] : options.Succeeds(), // what this node's last shard had replaced says nothing about the next one
        Revisions = Math.Min(status.Revision / RecoveryRaise.RevisionsASecond, GossipLimits.MaxRevisions),
        FeatureLevel = status.FeatureLevel,
        Traits = options.Traits() | (status.Own is { IsSpare: true } ? NodeTraits.IsSpare : NodeTraits.None),
        Zone = status.Own?.Zone ?? "",
        Members = status.Members.Count <= GossipLimits.MaxMembers ? [.. status.Members.Select(static member => member.Node)] : [],
        Size = byte.CreateSaturating(status.Size),
        FailuresTolerated = status.Role == ReplicaRole.Leader ? (byte)Math.Min(status.FailuresTolerated, sbyte.MaxValue) : null,
        Options = options.Options(),
    };

    /// <summary>Reads the slots that the shard has. Any thread may call this, without the lock.</summary>
    public async Task ReadSlotsAsync(Replica replica)
    {
        long version = replica.SlotsVersion;
        ulong term = replica.Status is { Role: ReplicaRole.Leader } leading ? leading.Term : 0;
        try
        {
            Inspected<(IReadOnlyList<SlotRange> Ranges, bool IsFounding)> seen = term > ledTerm
                ? await replica.InspectLatestAsync(Look, continuesInline: true).ConfigureAwait(false)
                : new(await replica.InspectAsync(Look).ConfigureAwait(false), null);
            lock (gate)
            {
                IsReadingSlots = false;
                if (seen.Refusal is not null) return; // this node leads no more; a later tick reads the slots
                (slots, isFoundingShard, readVersion, ledTerm) = (seen.Seen.Ranges, seen.Seen.IsFounding, version, Math.Max(ledTerm, term));
                changed();
            }
        }
        catch (OperationCanceledException)
        {
            lock (gate) IsReadingSlots = false; // loading a snapshot, or stopped: a later tick reads them
        }

        static (IReadOnlyList<SlotRange> Ranges, bool IsFounding) Look(KeyValueStore store) => (RangesOf(store), store.IsFounding);
    }

    /// <summary>Returns true if this node leads, but may not have applied yet what the shard committed before. Other shards must not take its slots for the
    /// shard's, so it does not tell them that it leads. Any thread may ask.</summary>
    public bool IsNewLeader(ReplicaStatus status) => status.Role == ReplicaRole.Leader && status.Term > Interlocked.Read(ref ledTerm) && options.Replica() is not null; // without a replica there is nothing to wait for

    /// <summary>Returns the slots that a shard has, with those that it handed over until their new owner reports them.</summary>
    /// <param name="store">The shard's state.</param>
    /// <param name="skipsTarget">Selects the targets whose handed slots are left out.</param>
    public static IReadOnlyList<SlotRange> RangesOf(KeyValueStore store, Func<ShardId, bool>? skipsTarget = null)
    {
        var ranges = new List<SlotRange>();
        for (int slot = 0; slot < Slot.Count; slot++)
        {
            SlotState state = store.SlotAt(slot);
            bool isHanded = state.Phase == SlotPhase.Handed; // until the new owner reports the slot, clients ask here and wait
            if (!state.IsServed && !isHanded) continue;
            if (isHanded && skipsTarget?.Invoke(state.Transfer.Peer) == true) continue;
            ulong epoch = isHanded ? state.Epoch - 1 : state.Epoch;
            if (ranges.Count > 0 && ranges[^1] is { } last && last.Last == slot - 1 && last.Epoch == epoch) ranges[^1] = last with { Last = slot };
            else ranges.Add(new SlotRange(slot, slot, epoch));
        }

        return ranges;
    }

    private static bool IsVoter(ReplicaStatus status) => status.Role is ReplicaRole.Leader or ReplicaRole.Follower or ReplicaRole.Candidate;

    private static NodeRole RoleOf(ReplicaRole role) => role switch
    {
        ReplicaRole.Leader => NodeRole.Leader,
        ReplicaRole.Candidate => NodeRole.Candidate,
        ReplicaRole.Follower => NodeRole.Follower,
        ReplicaRole.Learner => NodeRole.Learner,
        _ => NodeRole.Outside,
    };
}
