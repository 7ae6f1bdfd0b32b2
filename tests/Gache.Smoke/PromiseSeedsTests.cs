using Gache.Simulation;
using Gache.Simulation.Faults;
using Gache.Simulation.Redis;
using static Gache.Simulation.Faults.FaultKind;

namespace Gache.Smoke;

/// <summary>Plays one short world for each promise of ARCHITECTURE.md. <c>Gache.Simulation.Tests</c> has more and longer ones.</summary>
/// <remarks>The simulation has no sockets, so <c>PeerHandshakeTests</c> stand for P12.</remarks>
public sealed class PromiseSeedsTests(ITestOutputHelper output)
{
    private const ulong Seed = 1;

    [Fact]
    public void P1_P2_P5_Acknowledged_writes_survive_kills_and_power_cuts_on_all_replicas() =>
        Play(OneShard(Kill, PowerLoss, PowerLossInOperation, BlackOut, KillThenPowerLoss, SlowDisk));

    [Fact]
    public void P3_P4_Failing_disks_and_damaged_bytes_lose_no_write() => Play(OneShard(Rot, Rot, DiskError, DiskFull, Kill));

    [Fact]
    public void P6_P11_Answers_are_true_under_partitions_pauses_and_clock_jumps() =>
        Play(OneShard(Split, Isolate, OneWayCut, BadNetwork, Pause, Clock));

    [Fact]
    public void P6_Reads_under_leases_are_linearizable() =>
        Assert.Contains(RedisCounts.FollowerLeaseReads, Play(MixedWorld.Of(Features.Leases | Features.FollowerLeases, seconds: 10)).Counts);

    [Fact]
    public void P7_P8_A_node_that_lost_its_data_neither_votes_nor_creates_a_second_shard() => Play(OneShard(Wipe, Join, Kill, Reset));

    [Fact]
    public void P9_A_slot_that_moves_has_one_owner_and_watches_miss_no_change() =>
        Assert.NotEqual(0, Play(MixedWorld.Of(Features.Shards | Features.Watchers)).Moves);

    [Fact]
    public void P10_A_full_cache_stays_within_its_memory() => Play(MixedWorld.Of(Features.Eviction | Features.Tallies));

    [Fact]
    public void P13_Nobody_uses_a_key_without_the_permission() => Play(MixedWorld.Of(Features.Users));

    [Fact]
    public void P14_Redis_commands_take_effect_in_their_order() =>
        Play(MixedWorld.Of(Features.Tallies | Features.Commands | Features.Workers | Features.Subscribers));

    [Fact]
    public void P15_A_shard_replaces_its_dead_voters() => Assert.NotEqual(0, Play(MixedWorld.Of(Features.Deaths, seconds: 180)).Deaths);

    [Fact]
    public void P16_A_point_in_time_is_a_committed_state() => Play(MixedWorld.Of(Features.Past | Features.Tallies));

    [Fact]
    public void P17_A_rollout_stops_no_shard() => Play(MixedWorld.Of(Features.DefaultTimes, seconds: 60) with
    {
        HasRollouts = true,
        Faults = [],
        MostHealing = TimeSpan.FromMinutes(3),
    });

    [Fact]
    public void Searches_find_what_plain_reads_find() => Play(MixedWorld.Of(Features.Search, seconds: 20));

    [Fact]
    public void Commands_that_a_node_answers_miss_no_key_and_no_message() =>
        Assert.Contains(RedisCounts.Scans, Play(MixedWorld.Of(Features.NodeCommands | Features.Password, seconds: 10)).Counts);

    [Fact]
    public void P19_Commands_that_wait_for_their_turns_keep_their_order() =>
        Play(MixedWorld.Of(Features.Tallies | Features.Workers, seconds: 15) with { HasTinyTurns = true });

    [Fact]
    public void P20_Long_reads_run_at_followers() =>
        Assert.Contains(RedisCounts.LongReads, Play(MixedWorld.Of(Features.LargeCommands, seconds: 10)).Counts);

    [Fact]
    public void P21_Jobs_and_sessions_that_have_left_memory_are_read_as_they_were_written() =>
        Assert.Contains(RedisCounts.PartialLeaves, Play(MixedWorld.Of(Features.ColdValues, seconds: 10)).Counts);

    private static WorldOptions OneShard(params FaultKind[] faults) =>
        new() { Machines = 3, Duration = TimeSpan.FromMinutes(4), Faults = faults };

    private WorldReport Play(WorldOptions options)
    {
        WorldReport report = new World(Seed, options).Run();
        output.WriteLine($"{report}");
        if (report.Violation is not null) // a trace costs time, and the seed repeats the failure exactly
            Assert.Fail($"{string.Join('\n', new World(Seed, options, traces: true).Run().Trace)}\n{report.Violation}");

        if (options.Faults is not []) Assert.NotEqual(0, report.Faults.Values.Sum());
        return report;
    }
}
