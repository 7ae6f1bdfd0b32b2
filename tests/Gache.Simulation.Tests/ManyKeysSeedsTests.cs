using System.Runtime.CompilerServices;
using Gache.Simulation.Workload;
using Gache.Tests;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Transactions and scans under faults, in one shard, and in shards whose slots move.</summary>
public class ManyKeysSeedsTests
{
    internal const ulong CountOfShards = 1;

    internal static ulong CountOfOneShard => Thorough.IsOn ? 2ul : 1ul;

    /// <summary>One shard with clients that transfer amounts, one that scans, and a few others.</summary>
    internal static WorldOptions Options { get; } = new()
    {
        Duration = TimeSpan.FromMinutes(2),
        Bankers = 4,
        Scanners = 1,
        HasExpiryBursts = false, // otherwise each scan would have to read hundreds of keys, three a page
        TraceLines = SeedVariables.TraceLines,
        Workload = new WorkloadOptions { Clients = 2 },
    };

    /// <summary>The same with slots that move back and forth.</summary>
    internal static WorldOptions OfShards { get; } = ShardSeedsTests.Options with
    {
        Bankers = 4,
        Scanners = 2,
        Workload = ShardSeedsTests.Options.Workload with { Clients = 2, Keys = 8 },
    };

    [Fact]
    public void No_seed_breaks_a_transaction_or_a_scan_of_one_shard() => Play(Options, CountOfOneShard);

    [Fact]
    public void No_seed_breaks_a_transaction_or_a_scan_while_slots_move() => Play(OfShards, CountOfShards);

    private static void Play(WorldOptions options, ulong defaultCount, [CallerMemberName] string test = "")
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(options, defaultCount, test);
        if (reports.Count == 0) return;
        Assert.True(reports.Sum(r => r.Transfers) > 20 * reports.Count, "few transfers");
        Assert.True(reports.Sum(r => r.TransfersAcrossSlots) > 5 * reports.Count, "few transfers across slots");
        Assert.True(reports.Sum(r => r.Scans) > 2 * reports.Count, "few scans");
    }
}
