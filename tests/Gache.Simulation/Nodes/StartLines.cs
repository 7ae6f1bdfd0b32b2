using Gache.Lifecycle;
using Gache.Lifecycle.Bootstrap;
using Gache.Replication;
using Gache.Store;
using Gache.Store.Eviction;
using Gache.Store.Settings;

namespace Gache.Simulation.Nodes;

/// <summary>The parts of the machines' command lines that are about the whole cluster. They stay the same at each start.</summary>
/// <param name="world">The world, with the machines of its beginning.</param>
internal sealed class StartLines(World world)
{
    private readonly string[] list = AddressesOf(world.Machines);
    private readonly Dictionary<int, (string[] Own, string[] AddTo)> added = [];
    private readonly int shards = world.Shards.Count;
    private readonly Machine first = world.Machines[0];

    /// <summary>The options of the first machine in a world with <see cref="Features.TakenOptions"/>.</summary>
    public static SettingValues Given { get; } = new()
    {
        IsStandalone = true, Routing = RoutingMode.Proxy, Evict = CacheKeys.Parse(["cache:"], out _), AllowsFlush = true,
        Events = KeyEvents.Misses - 1, Reads = RedisReads.FollowerLease,
    };

    /// <summary>Half of the worlds that count downtime do so by default, for Redis clients. Older versions need the option.</summary>
    private bool? CountsDowntime =>
        world.Has(Features.Downtime) && !world.Has(Features.Upgrades) && world.Seed % 2 == 0 ? null : world.Has(Features.Downtime);

    /// <summary>Returns the settings of a process, with the options that belong to the cluster.</summary>
    public LiveSettings SettingsOf(Machine machine)
    {
        if (world.Has(Features.TakenOptions)) return machine == first ? new(Given) : new(new SettingValues(), ClusterOption.All);
        return new(new()
        {
            Events = world.Has(Features.Notifications) ? KeyEvents.ByEvent | KeyEvents.Strings : default,
            Reads = world.Has(Features.FollowerLeases) ? RedisReads.FollowerLease
                : world.Has(Features.Leases) ? RedisReads.Lease
                : RedisReads.Quorum,
            CountsDowntime = CountsDowntime,
            Overflow = world.HasColdJobs && !world.HasBacklog ? Redis.ColdJobs.Keys : null,
        });
    }

    /// <summary>Returns a machine's options with its plan.</summary>
    public ShardNodeOptions Complete(Machine machine, ShardNodeOptions options)
    {
        if (world.HasClusterPorts) return options;
        ClusterPlan? plan = PlanOf(machine);
        return options with { Slots = null, Plan = plan, JoinAddresses = plan?.OwnShard ?? options.JoinAddresses };
    }

    private ClusterPlan? PlanOf(Machine machine)
    {
        if (world.HasDeaths && machine.Shard.IsFounded) return null; // the machines of the plan may be dead
        if (world.Has(Features.PlannedShards) && machine.Shard.Number <= shards)
        {
            // A later machine is meant for a certain shard. With --shards it would choose one by itself.
            return list.Contains(machine.ApiAddress) ? ClusterPlan.OfNewCluster(list, shards, machine.ApiAddress) : null;
        }

        if (machine.Shard.Number == 1) return null;
        added.TryAdd(machine.Shard.Number, (AddressesOf(machine.Shard.Machines)[..3], AddressesOf(world.Shards[0].Machines)));
        (string[] own, string[] addTo) = added[machine.Shard.Number];
        return ClusterPlan.OfNewShard(own, addTo, machine.ApiAddress);
    }

    private static string[] AddressesOf(List<Machine> machines) => [.. machines.Select(static machine => machine.ApiAddress)];
}
