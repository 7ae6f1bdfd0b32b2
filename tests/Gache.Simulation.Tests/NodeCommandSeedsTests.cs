using Gache.Simulation.Redis;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Worlds whose Redis clients scan, subscribe, and change users and settings, while slots move (P9, P13).</summary>
public class NodeCommandSeedsTests
{
    internal static WorldOptions Options { get; } = MixedWorld.Of(Features.NodeCommands | Features.Shards | Features.Password, seconds: 20);

    internal static WorldOptions Calm { get; } = Options with { Faults = [], Plot = RedisPlot.Calm };

    [Fact]
    public void No_seed_breaks_a_scan_a_subscription_a_permission_or_a_setting() =>
        PlayedSeeds.Play(Options, 2).HaveEach(3, RedisCounts.Scans, RedisCounts.Subscriptions);

    [Fact]
    public void A_change_of_users_or_settings_is_in_force_at_all_nodes_with_its_reply()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(Calm, 1);
        reports.HaveEach(2, RedisCounts.Revocations, RedisCounts.SettingChanges);
        reports.HaveEach(1, [.. NodeCommands.All.Select(static row => row.Name)]);
    }
}
