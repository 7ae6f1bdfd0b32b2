using Gache.Simulation.Access;
using Gache.Simulation.Invariants;
using Gache.Simulation.Redis;
using Gache.Simulation.Shards;
using Gache.Tests;
using Xunit;
using static Gache.Simulation.Features;

namespace Gache.Simulation.Tests;

/// <summary>Worlds that use many features at once, under all faults (P6, P8, P9, P11, P13 to P16, P21).</summary>
public class MixedSeedsTests
{
    /// <summary>A shard that grows while it has nearly all kinds of clients.</summary>
    internal const Features Most = Growth | Password | Users | Settings | Past | FollowerReads | Watchers | ManyKeys | LargeCommands
        | RedisSeedsTests.AllCommands | Features.SplitWrites | Notifications | Tracking | Leases | FollowerLeases | Downtime;

    private const int ThoroughSeeds = 12;

    /// <summary>The least that an average world with a feature must have counted.</summary>
    private static readonly (Features Feature, int Least, string Name)[] Checks =
    [
        (Users, 100, nameof(RightsWorld)), (Settings, 1, nameof(SettingsWorld)), (Past, 3, "past moments"),
        (Past, 2, "archived moments"),
        (FollowerReads, 1, "reads at followers"), (Watchers, 100, "watched changes"), (Watchers, 10, "resumed watches"),
        (Watchers, 1, "watches with initial values"),
        (Watchers, 1, "histories in files"), (ManyKeys, 20, "transfers"), (ManyKeys, 5, "transfers across slots"), (ManyKeys, 2, "scans"),
        (LargeCommands, 2, RedisCounts.Groups), (Features.SplitWrites, 2, RedisCounts.SplitWrites), (Eviction, 2, RedisCounts.Evictions),
        (Subscribers, 50, RedisCounts.Messages), (Notifications, 2, RedisCounts.Notifications), (Tracking, 2, RedisCounts.Invalidations),
        (Workers, 2, RedisCounts.Jobs), (Features.Tallies, 2, RedisCounts.Tallies), (Leases, 20, RedisCounts.FreshReads),
        (LargeCommands, 1, RedisCounts.LongReads), (ColdValues, 50, PagedStores.Parked), (ColdValues, 500, PagedStores.Loaded),
    ];

    [Fact]
    public void No_mix_of_features_breaks_a_promise()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(MixedWorld.Draw, ThoroughSeeds);
        if (reports.Count < ThoroughSeeds) return;
        Assert.All(Checks, check => reports.Where(one => one.Features.HasFlag(check.Feature)).ToList().HaveEach(check.Least, check.Name));
        Assert.Contains(reports, report => report.Features.HasFlag(Growth) && report.Moves > 0);
    }

    [Fact]
    public void The_thorough_form_draws_every_feature() => Assert.All(
        Enum.GetValues<Features>().Except([Contenders]),
        feature => Assert.Contains(Enumerable.Range(1, ThoroughSeeds), seed => MixedWorld.Draw((ulong)seed).Features.HasFlag(feature)));

    [Fact]
    public void A_shard_grows_under_all_kinds_of_clients() => PlayedSeeds.Play(MixedWorld.Of(Most), 1);

    [Fact]
    public void Reads_after_READONLY_are_fresh_at_a_node_with_a_leader_and_WAIT_counts_real_copies()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(MixedWorld.Of(FollowerReads | Features.Tallies, seconds: 25), 2);
        reports.HaveEach(20, RedisCounts.ReplicaReads);
        reports.HaveEach(5, RedisCounts.ReplicaWaits);
    }

    [ThoroughFact]
    public void The_same_seed_gives_the_same_history()
    {
        WorldOptions options = MixedWorld.Of(Most | ColdValues, seconds: 12);
        WorldReport traced = PlayedSeeds.PlayTraced(1, options);
        Assert.Equal(new World(1, options).Run().ToString(), traced.ToString());
        Assert.Equal(traced.Trace, PlayedSeeds.PlayTraced(1, options).Trace);
    }
}
