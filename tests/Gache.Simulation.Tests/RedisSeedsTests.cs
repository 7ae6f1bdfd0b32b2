using System.Runtime.CompilerServices;
using Gache.Commands;
using Gache.Replication;
using Gache.Simulation.Redis;
using Gache.Simulation.Workload;
using Gache.Tests;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Redis clients at all nodes send commands, pipelines and transactions, under faults, moves and upgrades.</summary>
public class RedisSeedsTests
{
    private const ulong DefaultCount = 3;

    /// <summary>One shard without a cluster port, with one other client beside the Redis clients.</summary>
    internal static WorldOptions Options { get; } = new()
    {
        Duration = TimeSpan.FromSeconds(70),
        OwnKeysClients = 0,
        HasExpiryBursts = false,
        TraceLines = SeedVariables.TraceLines,
        Workload = new WorkloadOptions { Clients = 1 },
        ServerPart = static (world, random) => new RedisWorld(world, random, new RedisCounts()),
    };

    internal static WorldOptions OfShards { get; } =
        Options with { Shards = 2, Workload = ShardSeedsTests.Options.Workload with { Clients = 1 } };

    /// <summary>Shards whose leaders are killed, and whose members keep hardly a receipt.</summary>
    internal static WorldOptions OfLostReceipts { get; } = OfShards with
    {
        MovesSlots = false,
        Faults = [Faults.FaultKind.Kill, Faults.FaultKind.Reset],
        Replica = OfShards.Replica with { MaxReceiptBytes = 0 },
    };

    /// <summary>Queues in a shard without faults.</summary>
    internal static WorldOptions OfQueues { get; } = Options with
    {
        Duration = TimeSpan.FromSeconds(30),
        Faults = [],
        ServerPart = static (world, random) => new RedisWorld(world, random, new RedisCounts(), RedisPlot.CalmQueues),
    };

    /// <summary>Transactions that fill groups of entries.</summary>
    internal static WorldOptions OfLargeCommands { get; } = Options with
    {
        ServerPart = static (world, random) => new RedisWorld(world, random, new RedisCounts(), RedisPlot.LargeCommands),
    };

    /// <summary>Subscribers of keyspace notifications.</summary>
    internal static WorldOptions OfNotifications { get; } = OfShards with
    {
        Duration = TimeSpan.FromSeconds(40),
        Events = Store.KeyEvents.ByEvent | Store.KeyEvents.Strings,
        ServerPart = static (world, random) => new RedisWorld(world, random, new RedisCounts(), RedisPlot.Notifications),
    };

    [Fact]
    public void No_seed_loses_or_doubles_a_keyspace_notification() => Play(OfNotifications, RedisPlot.Notifications, count: 1);

    /// <summary>Clients with caches.</summary>
    internal static WorldOptions OfCaches { get; } = Options with
    {
        ServerPart = static (world, random) => new RedisWorld(world, random, new RedisCounts(), RedisPlot.Caches),
    };

    [Theory]
    [InlineData(false)]
    [ThoroughData(true)]
    public void No_seed_leaves_an_old_value_in_a_cache(bool hasShards) => Play(hasShards ? OfShards : Options, RedisPlot.Caches, count: 1);

    [Fact]
    public void Caches_outlive_moves_and_new_leaders()
    {
        if (Play(OfShards with { Duration = TimeSpan.FromSeconds(40), Faults = [] }, RedisPlot.CalmCaches, count: 1) is { } counts)
            Assert.True(counts[RedisCounts.DroppedCaches] * 20 < counts[RedisCounts.Invalidations], $"{counts}");
    }

    [Theory]
    [InlineData(false)]
    [ThoroughData(true)]
    public void No_seed_tears_loses_or_doubles_a_large_transaction(bool hasShards) =>
        Play(hasShards ? OfShards : Options, RedisPlot.LargeCommands, count: 2);

    [Theory]
    [InlineData(false)]
    [ThoroughData(true)]
    public void No_seed_evicts_a_key_outside_the_cache(bool hasShards) =>
        Play((hasShards ? OfShards : Options) with { Replica = CacheWrites.SmallReplica() }, RedisPlot.FullCache, count: 1);

    [Fact]
    public void No_seed_evicts_a_key_without_an_expiry()
    {
        // The other clients have keys with a time to live, and their history allows no early end. This policy may take them.
        var none = new WorkloadOptions { Clients = 0 };
        Play(Options with { Replica = CacheWrites.SmallReplica("volatile-lru"), Workload = none }, RedisPlot.FullCache, count: 1);
    }

    [Fact]
    public void No_seed_breaks_a_Redis_command_in_one_shard()
    {
        if (Play(Options) is not { } counts) return;
        foreach (CommandRow row in CommandTable.All)
            Assert.True(counts[row.Name] > 0, $"no client sent {row.Name}: add it to {nameof(CommandSamples)}");

        Assert.True(counts[RedisCounts.Unknown] > 10, "few faults hit a command");
    }

    [Fact]
    public void No_seed_breaks_a_Redis_command_or_a_subscription_while_slots_move()
    {
        if (Play(OfShards, count: 1) is { } counts) Assert.True(counts[RedisCounts.Messages] > 50, "few messages were received");
    }

    [Fact]
    public void No_seed_breaks_an_MSET_across_shards() =>
        Play(OfShards with { Duration = TimeSpan.FromSeconds(40) }, RedisPlot.SplitWrites, count: 1);

    [Fact]
    public void Clients_at_a_living_member_see_no_failover() =>
        MetFailovers(Play(Options with { Faults = [] }, RedisPlot.LostLeaders, count: 2));

    [Fact]
    public void Clients_at_a_living_node_see_no_failover_of_another_shard()
    {
        WorldOptions options = OfShards with
        {
            Faults = [],
            MovesSlots = false,
            Replica = OfShards.Replica with { MaxReceiptBytes = new ReplicaOptions().MaxReceiptBytes },
        };
        MetFailovers(Play(options, RedisPlot.LostLeaders, count: 2));
    }

    [Fact]
    public void Workers_are_woken_in_time_while_slots_move() =>
        Play(OfShards with { Duration = TimeSpan.FromSeconds(50), Faults = [] }, RedisPlot.CalmQueues, count: 1);

    [Theory]
    [InlineData(false)]
    [ThoroughData(true)]
    public void The_same_seed_gives_the_same_history_of_Redis_clients(bool hasShards) =>
        PlayedSeeds.AreRepeatable((hasShards ? OfShards : Options) with { Duration = TimeSpan.FromSeconds(12) }, 1);

    private static void MetFailovers(RedisCounts? counts)
    {
        if (counts is null) return;
        Assert.True(counts[RedisCounts.LostLeaders] > 10, "few leaders were lost");
        Assert.True(counts[RedisCounts.ThroughFailover] > 10, "few requests were under way when their leader was lost");
    }

    /// <summary>Plays worlds, and fails if a workload has checked little. Returns null if a variable chose a single seed.</summary>
    private static RedisCounts? Play(
        WorldOptions options, RedisPlot plot = RedisPlot.AnyFaults, ulong count = DefaultCount, [CallerMemberName] string test = "")
    {
        var counts = new RedisCounts();
        options = options with { ServerPart = (world, random) => new RedisWorld(world, random, counts, plot) };
        int worlds = PlayedSeeds.Play(options, count, test).Count;
        TestContext.Current.TestOutputHelper?.WriteLine($"{counts}");
        string[] checks = plot == RedisPlot.CalmQueues ? [RedisCounts.Jobs, RedisCounts.Wakings] :
            plot == RedisPlot.FullCache ? [RedisCounts.Evictions, RedisCounts.Tallies, RedisCounts.Jobs] :
            plot == RedisPlot.Notifications ? [RedisCounts.Messages] :
            plot is RedisPlot.Caches or RedisPlot.CalmCaches ? [RedisCounts.Invalidations] :
            plot == RedisPlot.SplitWrites ? [RedisCounts.SplitWrites] :
            plot == RedisPlot.LargeCommands ? [RedisCounts.Groups, RedisCounts.Tallies] :
        [
            RedisCounts.Tallies, RedisCounts.Conflicts, RedisCounts.SumsAcrossSlots, RedisCounts.Orders, RedisCounts.Expiries,
            RedisCounts.Scripts, RedisCounts.Flushes, RedisCounts.Jobs, RedisCounts.Wakings,
        ];
        Assert.All(checks, name => Assert.True(counts[name] >= 2 * worlds, $"few {name}"));
        return worlds == 0 ? null : counts;
    }
}
