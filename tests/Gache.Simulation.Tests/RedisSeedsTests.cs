using Gache.Commands;
using Gache.Replication;
using Gache.Simulation.Faults;
using Gache.Simulation.Invariants;
using Gache.Simulation.Redis;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>The worlds of Redis clients with stricter rules than those of <see cref="MixedSeedsTests"/>.</summary>
public class RedisSeedsTests
{
    internal const Features AllCommands = Features.Tallies | Features.Commands | Features.Workers | Features.Subscribers;

    /// <summary>One shard, whose clients send all commands.</summary>
    internal static WorldOptions Options { get; } = MixedWorld.Of(AllCommands | Features.Upgrades, seconds: 70);

    [Fact]
    public void No_seed_breaks_a_Redis_command_in_one_shard()
    {
        if (PlayedSeeds.Play(Options, 3) is not { Count: >= 3 } reports) return;
        foreach (CommandRow row in CommandTable.All)
            Assert.True(reports.Total(row.Name) > 0, $"no client sent {row.Name}: add it to {nameof(CommandSamples)}");

        reports.HaveEach(
            2, RedisCounts.Tallies, RedisCounts.Conflicts, RedisCounts.SumsAcrossSlots, RedisCounts.Orders, RedisCounts.Expiries,
            RedisCounts.Scripts, RedisCounts.Flushes, RedisCounts.Jobs, RedisCounts.Wakings, RedisCounts.Unknown);
    }

    /// <summary>Returns a world of long reads (P20), beside transactions, leases and subscribers. An odd seed moves slots.</summary>
    internal static WorldOptions OfLongReads(ulong seed) => MixedWorld.Of(
        Features.LargeCommands | Features.Leases | Features.FollowerLeases | Features.FollowerReads | Features.Subscribers
        | (seed % 2 == 1 ? Features.Shards : Features.None),
        seconds: 30);

    [Fact]
    public void Long_reads_at_followers_are_linearizable() => PlayedSeeds.Play(OfLongReads, 4).HaveEach(5, RedisCounts.LongReads);

    [Fact]
    public void No_seed_loses_or_doubles_a_job_of_a_busy_queue() =>
        PlayedSeeds.Play(MixedWorld.Of(Features.Workers, seconds: 15) with { HasBusyQueues = true }, 2).HaveEach(200, RedisCounts.Jobs);

    [Fact]
    public void Caches_stay_and_workers_are_woken_in_time_while_slots_move()
    {
        WorldOptions options = MixedWorld.Of(Features.Shards | Features.Upgrades | Features.Tracking | Features.Workers, seconds: 60);
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(options with { Faults = [], Plot = RedisPlot.Calm }, 1);
        reports.HaveEach(2, RedisCounts.Jobs, RedisCounts.Wakings, RedisCounts.Invalidations);
        reports.HaveEach(2, RedisCounts.Interruptions, RedisCounts.SlowReads);
        Assert.InRange(reports.Total(RedisCounts.DroppedCaches), 0, reports.Total(RedisCounts.Invalidations) / 20);
    }

    [Fact]
    public void A_backlog_stops_neither_sessions_nor_workers()
    {
        WorldOptions options = MixedWorld.Of(default, seconds: 20) with { Plot = RedisPlot.Backlog, Replica = Backlogs.SmallReplica() };
        PlayedSeeds.Play(options, 1).HaveEach(5, RedisCounts.RefusedJobs, RedisCounts.ReturnedJobs);
    }

    [Fact]
    public void Jobs_that_have_left_memory_are_read_as_they_were_written()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(MixedWorld.Of(Features.ColdValues | Features.Shards, seconds: 15), 1);
        reports.HaveEach(20, RedisCounts.ColdJobs, RedisCounts.ColdLeaves, RedisCounts.PartialLeaves, PagedStores.Parked);
        reports.HaveEach(2, RedisCounts.ColdValues, PagedStores.OldRecords);
    }

    [Theory]
    [InlineData(Features.Search | Features.Commands | Features.LargeCommands | Features.Shards)]
    [InlineData(Features.Eviction | Features.Watchers)]
    public void Searches_scans_moves_and_eviction_pass_data_on_disk(Features features) =>
        PlayedSeeds.Play(MixedWorld.Of(Features.ColdValues | features, seconds: 15), 1);

    [Fact]
    public void A_scratch_file_that_fails_or_has_wrong_bytes_ends_its_node_and_loses_nothing() => PlayedSeeds
        .Play(MixedWorld.Of(Features.ColdValues | Features.Workers, seconds: 15) with { Faults = [FaultKind.DiskError] }, 1)
        .HaveEach(1, PagedStores.Failures);

    /// <summary>Returns a world without faults, whose gates and queues are far too small for its clients.</summary>
    internal static WorldOptions OfFloods(Features layout = Features.None) => MixedWorld.Of(layout, seconds: 10) with
    {
        Faults = [],
        MovesSlots = false,
        Plot = RedisPlot.Floods,
        HasTinyTurns = true,
        Replica = Floods.WithTinyQueue(Options.Replica),
    };

    [Theory]
    [InlineData(Features.None)]
    [InlineData(Features.Shards)]
    public void Load_refuses_no_command_and_single_commands_pass_deep_pipelines(Features layout) =>
        PlayedSeeds.Play(OfFloods(layout), 2).HaveEach(2, RedisCounts.Floods, RedisCounts.Bystanders);

    [Fact]
    public void No_seed_breaks_a_Redis_command_that_waits_for_turns_and_meets_full_queues() =>
        PlayedSeeds.Play(Options with { HasTinyTurns = true, Replica = Floods.WithTinyQueue(Options.Replica) }, 2)
            .HaveEach(2, RedisCounts.Floods, RedisCounts.Jobs, RedisCounts.Orders);

    internal static WorldOptions OfLastItems { get; } =
        MixedWorld.Of(Features.Shards, seconds: 5) with { Faults = [], MovesSlots = false, Plot = RedisPlot.LastItems };

    internal static WorldOptions OfOutages { get; } =
        MixedWorld.Of(Features.Downtime, seconds: 60) with { Faults = [], Plot = RedisPlot.Outages };

    [Fact]
    public void A_blocked_client_gets_an_item_that_is_removed_right_afterwards() =>
        PlayedSeeds.Play(OfLastItems, 2).HaveEach(50, RedisCounts.LastItems);

    internal static WorldOptions OfSearches { get; } = MixedWorld.Of(Features.Search | Features.Shards, seconds: 30);

    /// <summary>The log is so short that a member which was cut off needs a snapshot.</summary>
    internal static WorldOptions OfSearchesAndSnapshots { get; } = MixedWorld.Of(Features.Search, seconds: 25) with
    {
        Faults = [],
        Plot = RedisPlot.LongCuts,
        Replica = Options.Replica with { SnapshotAfterBytes = 2 << 10, KeptBeforeSnapshotBytes = 0 },
    };

    [Fact]
    public void Searches_find_the_documents_of_a_loaded_snapshot() =>
        PlayedSeeds.Play(OfSearchesAndSnapshots, 1).HaveEach(5, RedisCounts.SearchesAfterSnapshots);

    [Fact]
    public void Searches_find_what_plain_reads_find_through_faults_and_moves()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(OfSearches, 2);
        reports.HaveEach(30, RedisCounts.Searches, RedisCounts.WritesBesideSearches);
        reports.HaveEach(1, RedisCounts.DroppedIndexes);
        reports.HaveEach(3, RedisCounts.Cursors);
    }

    [Fact]
    public void No_seed_loses_a_patch_of_a_document() =>
        PlayedSeeds.Play(MixedWorld.Of(Features.Shards, seconds: 20) with { Plot = RedisPlot.Patches }, 1)
            .HaveEach(10, DocumentPatches.Checked);

    [Fact]
    public void A_TTL_counts_every_outage_once() => PlayedSeeds.Play(OfOutages, 4).HaveEach(3, RedisCounts.Outages);

    [Fact]
    public void No_seed_evicts_a_key_without_an_expiry()
    {
        // The other clients have keys with a time to live, and their history allows no early end. This policy may take them.
        WorldOptions options = MixedWorld.Of(Features.Eviction | Features.Tallies | Features.Workers) with
        {
            Replica = CacheWrites.SmallReplica("volatile-lru"),
            Workload = new() { Clients = 0 },
        };
        PlayedSeeds.Play(options, 1).HaveEach(2, RedisCounts.Evictions, RedisCounts.Tallies, RedisCounts.Jobs);
    }

    [Fact]
    public void Clients_at_a_living_member_see_no_failover() =>
        MetFailovers(PlayedSeeds.Play(Options with { Faults = [], Plot = RedisPlot.LostLeaders }, 2));

    [Fact]
    public void Clients_at_a_living_node_see_no_failover_of_another_shard()
    {
        WorldOptions options = MixedWorld.Of(Options.Features | Features.Shards, seconds: 70) with
        {
            Faults = [],
            Plot = RedisPlot.LostLeaders,
            MovesSlots = false,
            Replica = Options.Replica with { MaxReceiptBytes = new ReplicaOptions().MaxReceiptBytes },
        };
        MetFailovers(PlayedSeeds.Play(options, 2));
    }

    [Fact]
    public void Batches_at_a_living_node_see_no_failover()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(OfBatches(Features.Shards), 1);
        MetFailovers(reports);
        reports.HaveEach(5, RedisCounts.Batches);
    }

    [Theory]
    [InlineData(Features.None)]
    [InlineData(Features.Shards)]
    public void No_client_sees_a_broken_connection_to_its_leader(Features layout) =>
        PlayedSeeds.Play(OfBrokenConnections(layout), 2).HaveEach(5, RedisCounts.BrokenConnections, RedisCounts.Batches);

    internal static WorldOptions OfBrokenConnections(Features layout) =>
        OfBatches(layout | Features.Workers) with { Plot = RedisPlot.BrokenConnections };

    /// <summary>Returns a world of the latest feature level, whose only faults are lost leaders.</summary>
    internal static WorldOptions OfBatches(Features layout) => MixedWorld.Of(Features.Tallies | layout, seconds: 70) with
    {
        Faults = [],
        Plot = RedisPlot.LostLeaders,
        MovesSlots = false,
        Replica = Options.Replica with { MaxReceiptBytes = new ReplicaOptions().MaxReceiptBytes },
    };

    private static void MetFailovers(IReadOnlyList<WorldReport> reports) =>
        reports.HaveEach(5, RedisCounts.LostLeaders, RedisCounts.ThroughFailover);
}
