using Gache.Replication;
using Gache.Replication.Past;
using Gache.Simulation.Nodes;
using Gache.Simulation.Redis;
using Gache.Simulation.Workload;
using Gache.Store.Paging;

namespace Gache.Simulation;

/// <summary>Makes worlds of any features. Most faults of a tested product lie where two features meet.</summary>
public static class MixedWorld
{
    private const Features Layouts = Features.Shards | Features.PlannedShards | Features.Growth;

    /// <summary>Their keys would fill the small memory of a cache.</summary>
    private const Features MuchData = Features.Commands | Features.LargeCommands | Features.Tracking | Features.Search;

    private static readonly PagerSizes SmallPager = new() { ReadBytes = 48 << 10, WriteBytes = 8 << 10, LeastFileBytes = 64 << 10 };

    /// <summary>Returns the world whose features a seed chooses. Even seeds have the default times.</summary>
    public static WorldOptions Draw(ulong seed)
    {
        var random = new SeededRandom(~seed);
        Features[] bySeed = [Features.ManualBootstrap, Features.FollowerLeases, Features.NodeCommands, Features.ColdValues];
        Features drawn = Enum.GetValues<Features>().Except(bySeed)
            .Where(_ => random.Chance(0.4)).Aggregate(Features.Tallies, (all, one) => all | one);
        drawn &= ~(Layouts | Features.DefaultTimes | Features.Contenders);
        Features[] layouts = [Features.None, Features.Growth, Features.Shards, Features.None, Features.Growth, Features.PlannedShards];
        drawn |= layouts[seed / 2 % (ulong)layouts.Length]; // so any twelve seeds have each layout with both kinds of times
        if (seed % 2 == 0) drawn |= Features.DefaultTimes;
        if (seed % 5 == 0) drawn |= Features.NodeCommands;
        if (seed % 3 == 0) drawn |= Features.ManualBootstrap;
        if (drawn.HasFlag(Features.Leases) && seed % 5 != 0) drawn |= Features.FollowerLeases;
        KeepApart(Features.Eviction, MuchData);
        KeepApart(Features.TakenOptions, Features.Notifications | Features.Eviction); // they need their option from the first moment
        if (drawn.HasFlag(Features.DefaultTimes) && random.Chance(0.5)) drawn &= ~Features.Deaths; // such a world lasts for minutes
        if (seed % 7 < 3) drawn |= Features.ColdValues;
        WorldOptions world = Of(drawn, seconds: 30) with { HasForeigners = random.Chance(0.2), HasTinyTurns = seed % 11 < 4 };
        return seed % 7 == 1 ? world with { Replica = world.Replica with { MaxResidentBytes = 24 << 10 } } : world; // hardly a leaf stays

        void KeepApart(Features one, Features others)
        {
            if (drawn.HasFlag(one) && (drawn & others) != 0) drawn &= ~(random.Chance(0.5) ? one : others);
        }
    }

    /// <summary>Returns a world with these features, one client of single keys, and the faults that its seed draws.</summary>
    public static WorldOptions Of(Features features, int seconds = 40)
    {
        ReplicaOptions defaults = new(), replica = features.HasFlag(Features.Eviction) ? CacheWrites.SmallReplica() : NodeSizes.Replica;
        bool hasDeaths = features.HasFlag(Features.Deaths);
        if (features.HasFlag(Features.DefaultTimes)) replica = replica with { CheckFilesEvery = defaults.CheckFilesEvery };
        else if (hasDeaths) replica = replica with { ReplaceAfter = TimeSpan.FromSeconds(3) };
        if (features.HasFlag(Features.DefaultTimes)) replica = replica with { ReadRoundSpacing = defaults.ReadRoundSpacing };
        if (features.HasFlag(Features.ColdValues)) replica = replica with { MaxResidentBytes = 96 << 10, PagerSizes = SmallPager };
        if (features.HasFlag(Features.Past))
            replica = replica with { Past = new PastRetention(TimeSpan.FromSeconds(30), 512 << 10), KeptSampleEvery = 16 };

        WorkloadOptions workload = features.HasFlag(Features.FollowerReads) ? WorkloadOptions.ReadersAtAnyMember : new() { Clients = 1 };
        return new WorldOptions
        {
            Features = features,
            Shards = (features & (Features.Shards | Features.PlannedShards)) != 0 ? 2 : 1,
            HasDeaths = hasDeaths,
            HasForeigners = false,
            Replica = replica,
            Duration = TimeSpan.FromSeconds(seconds),
            MostHealing = TimeSpan.FromMinutes(1) + (hasDeaths ? 3 * replica.ReplaceAfter : TimeSpan.Zero),
            OwnKeysClients = (features & (Features.ManyKeys | Features.Eviction)) == Features.ManyKeys ? 1 : 0,
            HasExpiryBursts = (features & (Features.Watchers | Features.Eviction)) == Features.Watchers,
            Workload = (features & Layouts) == 0 ? workload : workload with { Keys = 8, Tags = 4 },
        };
    }
}

/// <summary>The features that the nodes, clients and operators of a world use. Without the first three it has one shard.</summary>
[Flags]
public enum Features
{
    /// <summary>Only clients of single keys.</summary>
    None = 0,

    /// <summary>Two shards start with cluster ports. A third joins later, and slots move.</summary>
    Shards = 1 << 0,

    /// <summary>The same with <c>--shards</c> and <c>--add-to</c>, without cluster ports.</summary>
    PlannedShards = 1 << 1,

    /// <summary>A lone shard serves its clients, until a second one comes with <c>--add-to</c> and gets slots.</summary>
    Growth = 1 << 2,

    /// <summary>Some machines and shards begin with an earlier feature level.</summary>
    Upgrades = 1 << 3,

    /// <summary>See <see cref="WorldOptions.HasDeaths"/>.</summary>
    Deaths = 1 << 4,

    /// <summary>The nodes use the product's times, and not shorter ones.</summary>
    DefaultTimes = 1 << 5,

    /// <summary>Nodes have <c>--requirepass</c>.</summary>
    Password = 1 << 6,

    /// <summary>Nodes have the cluster's key, and the rights of users change.</summary>
    Users = 1 << 7,

    /// <summary>An operator changes the cluster's settings.</summary>
    Settings = 1 << 8,

    /// <summary>Only the first machine is given the cluster's options. All others must take them.</summary>
    TakenOptions = 1 << 9,

    /// <summary>Members keep their past.</summary>
    Past = 1 << 10,

    /// <summary>Followers answer the linearizable reads of single keys, and do not redirect them.</summary>
    /// <remarks>With <see cref="Tallies"/>, Redis clients also send <c>READONLY</c> and <c>WAIT</c>. Spares read stale.</remarks>
    FollowerReads = 1 << 11,

    /// <summary>Clients watch keys.</summary>
    Watchers = 1 << 12,

    /// <summary>Clients transfer amounts by transactions, and scan all keys.</summary>
    ManyKeys = 1 << 13,

    /// <summary>Bursts of all kinds of requests compete at a leader.</summary>
    Contenders = 1 << 14,

    /// <summary>Redis clients add to shared keys.</summary>
    Tallies = 1 << 15,

    /// <summary>Redis clients send all commands, in pipelines and transactions.</summary>
    Commands = 1 << 16,

    /// <summary>Redis transactions fill groups of entries, and long reads go to followers.</summary>
    LargeCommands = 1 << 17,

    /// <summary><c>MSET</c> sets keys of several shards.</summary>
    SplitWrites = 1 << 18,

    /// <summary>A cache is larger than the memory.</summary>
    Eviction = 1 << 19,

    /// <summary>Clients publish and subscribe.</summary>
    Subscribers = 1 << 20,

    /// <summary>Clients subscribe to keyspace notifications.</summary>
    Notifications = 1 << 21,

    /// <summary>Clients have caches.</summary>
    Tracking = 1 << 22,

    /// <summary>Blocked workers wait for jobs.</summary>
    Workers = 1 << 23,

    /// <summary>Nodes have <c>--redis-reads lease</c>, and Redis clients read in quick succession.</summary>
    Leases = 1 << 24,

    /// <summary>Nodes count downtime, and their wall clocks differ by months, unless they keep their past.</summary>
    Downtime = 1 << 25,

    /// <summary>Beside <see cref="Leases"/>: nodes have <c>--redis-reads follower-lease</c>.</summary>
    FollowerLeases = 1 << 26,

    /// <summary>Redis clients search their hashes and documents, and create and drop indexes.</summary>
    Search = 1 << 27,

    /// <summary>Nodes have <c>--bootstrap manual</c>. At the end all machines lose their disks.</summary>
    ManualBootstrap = 1 << 28,

    /// <summary>Nodes keep only a few leaves and values in memory. Clients keep a backlog of jobs, and many sessions.</summary>
    ColdValues = 1 << 29,

    /// <summary>Redis clients send the commands that their node answers: SCAN, SUBSCRIBE, CONFIG, CLUSTER, and with logins ACL.</summary>
    NodeCommands = 1 << 30,
}
