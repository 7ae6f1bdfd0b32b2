using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Records;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Proposals;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging;

namespace Gache.Cluster.Founding;

/// <summary>Answers new shards that ask for slots. The founding shard's log decides, and the first request wins. All other nodes name the leader of the founding shard.</summary>
internal sealed class GrantKeeper(Func<Replica?> replica, Func<GossipView> view, ILogger logger)
{
    public void Handle(ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer) => _ = HandleAsync(body, answer);

    private async Task HandleAsync(ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer)
    {
        GrantAnswer said;
        try
        {
            said = GrantRequest.Parse(body.Span) is { } request
                ? await DecideAsync(request).ConfigureAwait(false)
                : new GrantAnswer(GrantVerdict.Later, default, "", "this version of gache cannot read the request");
        }
        catch (OperationCanceledException)
        {
            said = new GrantAnswer(GrantVerdict.Later, default, "", "the first shard's leader is stopping or loading a snapshot");
        }

        answer(said.Encode());
    }

    private async Task<GrantAnswer> DecideAsync(GrantRequest request)
    {
        GossipView known = view();
        if (replica() is not { } founding || founding.Status.Role != ReplicaRole.Leader) return Elsewhere(known); // read the replica once: it may be gone at any time
        if (!await founding.InspectAsync(store => store.IsFounding).ConfigureAwait(false)) return Elsewhere(known);
        ClusterId cluster = founding.Status.Cluster;
        WriteAnswer written = await founding.WriteAsync(new SlotsCommand(CommandKind.Grant, request.Shard, false, request.Slots).Encode()).ConfigureAwait(false);
        if (written.Refusal is null)
        {
            if (request.Slots.Count == 0) logger.Admitted(request.Shard);
            else logger.Granted(request.Slots, request.Shard);
            return new GrantAnswer(GrantVerdict.Granted, cluster, "", "");
        }

        if (written.Refusal.Code != RefusalCode.Outdated) return new GrantAnswer(GrantVerdict.Later, cluster, "", written.Refusal.Detail);
        ShardId self = founding.Status.Shard;
        (bool isFounding, bool isClosed, ShardId holder, SlotSet? slots) = await founding.InspectAsync(store =>
        {
            ShardId who = store.HolderOf(request.Slots, request.Shard, self);
            return (store.IsFounding, store.AreGrantsClosed, who, store.Granted.GetValueOrDefault(who));
        }).ConfigureAwait(false);
        if (!isFounding) return Elsewhere(known); // at the first look it had not applied its log yet
        if (holder.IsNone && isClosed)
            return new GrantAnswer(GrantVerdict.Taken, cluster, "", "the cluster's first shard was recovered and may have lost slot assignments, so it grants no slots to new shards. Start this node with --add-to or --cluster-slot none, then move slots to it");
        if (holder.IsNone) return new GrantAnswer(GrantVerdict.Taken, cluster, "", $"shard {request.Shard} was already granted other slots, or the cluster cannot have more shards");
        return new GrantAnswer(GrantVerdict.Taken, cluster, "", Words(request, holder, slots, known));
    }

    private static string Words(GrantRequest request, ShardId holder, SlotSet? slots, GossipView known)
    {
        string where = string.Join(", ", known.Nodes.Where(n => n.Record.Shard == holder).Select(n => n.Record.ApiAddress));
        return $"this node asked for slots {request.Slots}, but shard {holder} "
            + $"({(where.Length > 0 ? where : "none of its nodes is known")}) was granted {slots?.ToString() ?? "some of them"} "
            + "when it was created. "
            + "That shard keeps its slots, even if its nodes have lost their data directories or were restarted with other options. "
            + "To add a shard, start its nodes with --add-to or --cluster-slot none, "
            + "then give it slots with gache cluster rebalance or move. "
            + $"If shard {holder} is lost for good, first run gache cluster adopt {holder} --to SHARD, "
            + "which gives the lost shard's slots to SHARD";
    }

    private static GrantAnswer Elsewhere(GossipView known)
    {
        NodeView? leader = known.Nodes.FirstOrDefault(n => n is { IsAlive: true, Record: { IsFoundingShard: true, Role: NodeRole.Leader } });
        return leader is not null
            ? new GrantAnswer(GrantVerdict.Later, known.Cluster, leader.Record.ClusterAddress,
                "that node redirected the request to the first shard's leader")
            : new GrantAnswer(GrantVerdict.Later, known.Cluster, "", "that node has not found the leader of the cluster's first shard yet");
    }
}
