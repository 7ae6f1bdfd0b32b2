using Gache.Node.Life;
using Gache.Node.Life.Bootstrap;
using Gache.Node.Settings;
using Gache.Replication;
using Gache.Store;
using Gache.Store.Eviction;
using Gache.Store.Settings;

namespace Gache.Simulation.Nodes;

/// <summary>The parts of the machines' command lines that are about the whole cluster. They stay the same at each start.</summary>
/// <param name="world">The world, with the machines of its beginning.</param>
internal sealed class StartLines(World world)
{
    private readonly string[] list = [.. world.Machines.Select(machine => machine.ApiAddress)];
    private readonly int shards = world.Shards.Count;
    private readonly Machine first = world.Machines[0];

    /// <summary>The options of the first machine in a world that <see cref="WorldOptions.SharesOptions"/>.</summary>
    public static SettingValues Given { get; } = new()
    {
        IsStandalone = true, Redirects = false, Evict = CacheKeys.Parse(["cache:"], out _), AllowsFlush = true,
        Events = KeyEvents.Misses - 1,
    };

    /// <summary>Returns a machine's options with its plan, and with the options that belong to the cluster.</summary>
    public ShardNodeOptions Complete(Machine machine, ShardNodeOptions options)
    {
        if (world.SharesOptions)
        {
            LiveSettings live = machine == first ? new(Given) : new(new SettingValues(), ClusterOption.All);
            options = options with { Replica = options.Replica with { Settings = live }, Shared = OptionTexts.Of(live.Own.Given) };
        }

        if (world.Start == ClusterStart.Slots) return options;
        ClusterPlan? plan = PlanOf(machine);
        return options with { Slots = null, Plan = plan, JoinAddresses = plan?.OwnShard ?? options.JoinAddresses };
    }

    private ClusterPlan? PlanOf(Machine machine)
    {
        if (world.Start == ClusterStart.Shards && machine.Shard.Number <= shards)
        {
            // A later machine is meant for a certain shard. With --shards it would choose one by itself.
            return list.Contains(machine.ApiAddress) ? ClusterPlan.OfNewCluster(list, shards, machine.ApiAddress) : null;
        }

        string[] own = [.. machine.Shard.Machines.Take(list.Length / shards).Select(one => one.ApiAddress)];
        return machine.Shard.Number == 1 ? null : ClusterPlan.OfNewShard(own, [first.ApiAddress], machine.ApiAddress);
    }
}
