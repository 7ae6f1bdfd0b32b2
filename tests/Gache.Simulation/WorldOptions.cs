using Gache.Primitives;
using Gache.Raft.Log;
using Gache.Replication;
using Gache.Simulation.Faults;
using Gache.Simulation.Nodes;
using Gache.Simulation.Workload;

namespace Gache.Simulation;

/// <summary>The options of a world. Options that are not set are drawn from the seed.</summary>
public sealed record WorldOptions
{
    /// <summary>The options of all replicas.</summary>
    public ReplicaOptions Replica { get; init; } = NodeSizes.Replica;

    /// <summary>The features. <see cref="MixedWorld.Of"/> also sets the other options that they need.</summary>
    public Features Features { get; init; } = Features.Upgrades;

    /// <summary>The feature level from which <see cref="Features.Upgrades"/> begin; null to draw it from the seed.</summary>
    public uint? EarlierLevel { get; init; }

    /// <summary>How long faults happen, in the world's time.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// The number of shards that share the slots at the start. If there are several, another one joins later, and slots move.
    /// </summary>
    public int Shards { get; init; } = 1;

    /// <summary>
    /// The number of machines of a shard: 3, 5, or 0. With 0, a cluster of several shards has 3 for each, and otherwise the seed decides.
    /// </summary>
    public int Machines { get; init; }

    /// <summary>False if the slots of a cluster stay where they are, and no shard joins later.</summary>
    public bool MovesSlots { get; init; } = true;

    /// <summary>True if Raft, calls and joins look names up, in a DNS that is slow, fails and changes.</summary>
    public bool HasNames { get; init; }

    /// <summary>True if another cluster calls the nodes of a cluster, and a node that only routes comes and goes.</summary>
    public bool HasForeigners { get; init; } = true;

    /// <summary>The kinds of faults; null to draw them from the seed.</summary>
    public IReadOnlyList<FaultKind>? Faults { get; init; }

    /// <summary>The number of clients that use all kinds of requests, each on its own keys.</summary>
    public int OwnKeysClients { get; init; } = 1;

    /// <summary>
    /// True if shards sometimes lose everything but one folder, and are recovered from it. This happens only in a world of several shards.
    /// </summary>
    public bool HasDisasters { get; init; }

    /// <summary>True if machines die for good, successors and spares join, and zones are cut off.</summary>
    public bool HasDeaths { get; init; }

    /// <summary>
    /// True if the deaths are the work of a <see cref="MachineOperator"/>. The world ends with checks of voters and alarms.
    /// </summary>
    public bool HasOperator { get; init; }

    /// <summary>True if an operator replaces machines as fast as P17 allows.</summary>
    public bool HasRollouts { get; init; }

    /// <summary>True if many keys repeatedly expire at the same time.</summary>
    public bool HasExpiryBursts { get; init; } = true;

    /// <summary>The longest time for a cluster to form, and to serve again after all faults are healed.</summary>
    public TimeSpan MostHealing { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>A mistake that is switched on in the production code while the world runs.</summary>
    public PlantedFault Planted { get; init; }

    /// <summary>The number of lines that a trace keeps.</summary>
    public int TraceLines { get; init; } = 400;

    /// <summary>The conditions that Redis clients meet.</summary>
    internal Redis.RedisPlot Plot { get; init; }

    /// <summary>True if queues have many workers and frequent bursts of jobs. Woken workers then share a follower's request.</summary>
    internal bool HasBusyQueues { get; init; }

    /// <summary>True if clients use a database whose flushes take many entries. It excludes <see cref="Features.Commands"/>.</summary>
    internal bool HasLargeFlushes { get; init; }

    /// <summary>True if those clients begin in database 0, and also flush in transactions. No other client may use that database.</summary>
    internal bool FlushesDatabase0 { get; init; }

    /// <summary>True if an operator adds and removes applications, whose clients use the same names. It needs a password.</summary>
    internal bool HasApplications { get; init; }

    /// <summary>True if the nodes' gates let only a few Redis commands pass at once. Some clients then send floods of pipelines.</summary>
    public bool HasTinyTurns { get; init; }

    /// <summary>Called on the world's thread for each entry that a replica appends to its log; null if nobody needs it.</summary>
    internal Action<Entry>? Logged { get; init; }

    /// <summary>The options of the clients.</summary>
    public WorkloadOptions Workload { get; init; } = new();
}
