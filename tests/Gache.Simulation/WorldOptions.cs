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

    /// <summary>The keyspace notifications that all nodes have as their option.</summary>
    public Store.KeyEvents Events { get; init; }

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

    /// <summary>The options by which the nodes of several shards start.</summary>
    public ClusterStart Start { get; init; }

    /// <summary>True if only the first machine is given the options that belong to the cluster. All others must take them.</summary>
    public bool SharesOptions { get; init; }

    /// <summary>The number of clients that watch keys. They exist only in a world of several shards.</summary>
    public int Watchers { get; init; }

    /// <summary>The number of clients that transfer money by transactions, all in one slot.</summary>
    public int Bankers { get; init; }

    /// <summary>The number of clients that scan all keys.</summary>
    public int Scanners { get; init; }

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

    /// <summary>True if many keys repeatedly expire at the same time.</summary>
    public bool HasExpiryBursts { get; init; } = true;

    /// <summary>True if followers answer the linearizable reads of <see cref="Workload"/>. Otherwise they redirect them.</summary>
    public bool FollowersRead { get; init; }

    /// <summary>The longest time for a cluster to form, and to serve again after all faults are healed.</summary>
    public TimeSpan MostHealing { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>A mistake that is switched on in the production code while the world runs.</summary>
    public PlantedFault Planted { get; init; }

    /// <summary>The number of lines that a trace keeps.</summary>
    public int TraceLines { get; init; } = 400;

    /// <summary>Makes the part of the server that runs in this world; null for none.</summary>
    internal Func<World, SeededRandom, IServerPart>? ServerPart { get; init; }

    /// <summary>Called on the world's thread for each entry that a replica appends to its log; null if nobody needs it.</summary>
    internal Action<Entry>? Logged { get; init; }

    /// <summary>The options of the clients.</summary>
    public WorkloadOptions Workload { get; init; } = new();
}

/// <summary>The ways to start a cluster of several shards.</summary>
public enum ClusterStart
{
    /// <summary>With <c>--cluster-port</c>, <c>--cluster-slot</c> and <c>--cluster-members</c>.</summary>
    Slots,

    /// <summary>With one list and <c>--shards</c>. A later shard has <c>--add-to</c>.</summary>
    Shards,

    /// <summary>The first shard has no option for gossip, and all others have <c>--add-to</c>.</summary>
    AddTo,
}
