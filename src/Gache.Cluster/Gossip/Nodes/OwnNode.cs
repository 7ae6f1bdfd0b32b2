using Gache.Cluster.Gossip.Peers;
using Gache.Cluster.Gossip.Records;
using Gache.Cluster.Gossip.Wire;

namespace Gache.Cluster.Gossip.Nodes;

/// <summary>This node's own record, with its generation and its heartbeat. Also decides what happens when others know a later record of this node.</summary>
internal sealed class OwnNode
{
    /// <summary>The least time between two raises of the generation. Without it, two processes with one id would outbid each other without pause.</summary>
    private static readonly TimeSpan RaiseEvery = TimeSpan.FromSeconds(1);

    /// <summary>A second raise within this time does not come from a lost generation. Another process writes the record.</summary>
    private static readonly TimeSpan DuelWithin = TimeSpan.FromMinutes(1);

    private readonly GossipOptions options;
    private readonly NodeTable table;
    private readonly IPeerStore saved;
    private readonly TimeProvider time;
    private readonly Alarms alarms;
    private NodeRecord record;
    private LoadRecord? wantedLoad;
    private TimeSpan nextLoad;
    private TimeSpan bornAt;
    private TimeSpan? raisedAt;
    private ulong? seenAbove;

    /// <summary>Starts a life. Its generation is higher than all that were saved, and is on disk before any node can hear of it.</summary>
    public OwnNode(NodeRecord first, GossipOptions options, NodeTable table, IPeerStore saved, TimeProvider time, Alarms alarms)
    {
        (this.options, this.table, this.saved, this.time, this.alarms) = (options, table, saved, time, alarms);
        record = Checked(first);
        ulong generation = Math.Max(NowMs, saved.ReadGeneration() + 1);
        saved.SaveGeneration(generation);
        Publish(record with { Generation = generation, Version = 1 });
        if (!record.Cluster.IsNone) table.Enter(record.Cluster);
    }

    public NodeRecord Record => record;

    private ulong NowMs => (ulong)Math.Max(0, time.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>Updates the node's own record.</summary>
    /// <returns>False if nothing has changed.</returns>
    public bool Update(NodeRecord said)
    {
        NodeRecord next = Checked(said) with { Generation = record.Generation, Version = record.Version + 1 };
        if (next.Says(record)) return false;
        Publish(next);
        if (!record.Cluster.IsNone) table.Enter(record.Cluster);
        return true;
    }

    /// <summary>Takes load figures, which are sent when their time has come.</summary>
    public void UpdateLoad(LoadRecord load) => wantedLoad = load;

    /// <summary>Raises the heartbeat, and does what is due.</summary>
    /// <returns>True if the record changed.</returns>
    public bool Tick(TimeSpan now)
    {
        // Use the elapsed time and not the number of ticks, so that the others' guess stays good after a pause.
        table.Own.Beat = Math.Max(table.Own.Beat, (ulong)((now - bornAt).Ticks / Beats.Interval.Ticks));
        if (wantedLoad is { } load && load != table.Own.Load && (now >= nextLoad || load.IsHealthy != table.Own.Load?.IsHealthy))
        {
            (table.Own.Load, table.Own.LoadVersion) = (load, Math.Max(table.Own.LoadVersion, table.Own.Beat) + 1);
            nextLoad = now + options.LoadEvery;
            table.OwnLoadChanged();
        }

        return seenAbove is not null && (raisedAt is null || now - raisedAt >= RaiseEvery) && RaiseAbove(seenAbove.Value, now);
    }

    /// <summary>
    /// Checks what another node reports of this node's id. A higher number than this process has used comes from an earlier start or from
    /// another process.
    /// </summary>
    public void Seen(ulong generation, ulong version, ulong beat, ulong loadVersion)
    {
        bool isAbove = generation > record.Generation
            || (generation == record.Generation && (version > record.Version || beat > table.Own.Beat || loadVersion > table.Own.LoadVersion));
        if (isAbove) seenAbove = Math.Max(generation, seenAbove ?? 0);
    }

    /// <summary>Raises an alarm because another process called under this node's id.</summary>
    public void SeenAnotherProcess(ulong nonce, TimeSpan now) =>
        alarms.Raise(GossipAlarmKind.AnotherInstance, $"another process ({nonce:x16}) uses the id of this node, {options.Node}", now);

    private bool RaiseAbove(ulong seen, TimeSpan now)
    {
        seenAbove = null;
        ulong generation = Math.Max(NowMs, Math.Max(seen, record.Generation) + 1);
        if (raisedAt is not null && now - raisedAt < DuelWithin)
        {
            alarms.Raise(GossipAlarmKind.AnotherInstance,
                $"another process announces itself with the id of this node, {options.Node}. "
                + $"Its gossip record has generation {seen}, and this node's has {record.Generation}", now);
        }

        raisedAt = now;
        if (generation >= GossipLimits.MaxCounter) return false; // only an invented record can have come so far, and gossip is a hint
#pragma warning disable CA1031 // After any fault of the disk: without a durable generation the node keeps its present one.
        try
        {
            saved.SaveGeneration(generation);
        }
        catch (Exception e)
        {
            alarms.Raise(GossipAlarmKind.GenerationNotSaved,
                $"could not save the generation number ({generation}) of this node's gossip record: {e.Message}", now);
            return false;
        }
#pragma warning restore CA1031
        (bornAt, table.Own.Beat, table.Own.Load, table.Own.LoadVersion) = (now, 0, null, 0);
        Publish(record with { Generation = generation, Version = 1 });
        return true;
    }

    private NodeRecord Checked(NodeRecord said) =>
        said.Node == options.Node && (said with { Generation = 0, Version = 0 }).IsValid ? said
            : throw new ArgumentException($"no record of node {options.Node}: {said}", nameof(said));

    private void Publish(NodeRecord next)
    {
        record = next;
        table.OwnChanged(next, RecordCodec.Encode(next));
    }
}
