#if DEBUG
using Gache.Primitives;
using Gache.Simulation.Workload;
using Gache.Tests;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Checks that the simulation finds each planted fault of the production code within a few seeds.</summary>
/// <remarks>Faults can be planted only in a Debug build, as <c>dotnet test</c> makes it. CI runs these explicit tests.</remarks>
public class PlantedFaultsTests
{
    private const ulong MostSeeds = 200;

    /// <summary>
    /// All faults, or the one that <c>GACHE_FAULT</c> names. The change of voters is left out: it needs two leaders that each start a
    /// change at almost the same time. A story of the core shows it (<c>two-leaders-change-one-voter</c>).
    /// The simulation has no Redis protocol: <c>OrderTests</c> of the server find its faults.
    /// </summary>
    public static TheoryData<PlantedFault> Faults =>
        [.. Enum.GetValues<PlantedFault>().Except([PlantedFault.ReadsBesideWrites, PlantedFault.KeysOfSlotReadApart])
            .Except([PlantedFault.LearnerConfirmsRead, PlantedFault.ReadIndexCommitsUnmatched]) // the core's schedules find these
            .Where(f => f is not (PlantedFault.None or PlantedFault.VotersChangedBeforeOwnEntry) && (SeedVariables.Fault ?? f) == f)];

    // A read fails only if it arrives during another one's round, which takes half a millisecond. This needs many readers.
    private static WorkloadOptions WorkloadFor(PlantedFault fault) => fault == PlantedFault.ReadConfirmedByEarlierRound
        ? new WorkloadOptions { Clients = 12, MostThinking = TimeSpan.FromMilliseconds(300), Mix = [20, 5, 5, 65, 5] }
        : new WorkloadOptions();

    [Theory(Explicit = true)]
    [SideBySide]
    [MemberData(nameof(Faults))]
    public void Planted_fault_is_found(PlantedFault fault)
    {
        WorldOptions options = fault is >= PlantedFault.TransactionHalfDone and <= PlantedFault.ScanOfForeignSlots
            ? (fault == PlantedFault.ScanOfForeignSlots ? ManyKeysSeedsTests.OfShards : ManyKeysSeedsTests.Options) with { Planted = fault }
            : fault is >= PlantedFault.HandedSlotServed and <= PlantedFault.OlderStreamTakesOver
            ? (fault is PlantedFault.HandedSlotServed or PlantedFault.TakenWithoutChecksum ? ShardSeedsTests.Busy : ShardSeedsTests.Options) with { Planted = fault }
            : fault == PlantedFault.FirstCallerJoined ? ShardSeedsTests.Options with { Planted = fault }
            : fault is PlantedFault.RecoveredSlotsTaken or PlantedFault.HandedToLostStays ? DisasterSeedsTests.Options with { Planted = fault }
            : fault is PlantedFault.RevokedTokenWorks or PlantedFault.RightsFromBeforePause ? AccessSeedsTests.Options with { Planted = fault }
            : fault is >= PlantedFault.UnansweredEntriesRepeated and <= PlantedFault.EquallySlowHeirTaken
            ? SickLeaderSeedsTests.Options with { Planted = fault }
            : fault == PlantedFault.RequestRunInLaterTerm ? RedisSeedsTests.Options with { Planted = fault, Faults = [], Machines = 3 }
            : fault == PlantedFault.ImportDropsItems ? RedisSeedsTests.OfQueues with { Planted = fault, Shards = 2 }
            : fault == PlantedFault.WaitMissesEarlierPush ? RedisSeedsTests.OfQueues with { Planted = fault }
            : fault is >= PlantedFault.RehearsedBeforeApplied and <= PlantedFault.RehearsedRevisionKept
            ? RedisSeedsTests.Options with { Planted = fault }
            : fault is >= PlantedFault.ReadJoinsSentQuestion and <= PlantedFault.OverdueKeyHidden
            ? FollowerReadSeedsTests.Options with { Planted = fault }
            : fault == PlantedFault.WriteOvertakesLocalRead ? RedisSeedsTests.Options with { Planted = fault }
            : fault is >= PlantedFault.IncompleteGroupApplied and <= PlantedFault.SnapshotInsideGroup
            ? RedisSeedsTests.OfLargeCommands with { Planted = fault }
            : fault == PlantedFault.ChangeDuringReadMissed ? RedisSeedsTests.OfCaches with { Planted = fault }
            : fault == PlantedFault.RehearsalTakesWholeBatch ? FairnessSeedsTests.Options with { Planted = fault }
            : fault == PlantedFault.EventOvertakesDerived ? RedisSeedsTests.OfNotifications with { Planted = fault }
            : fault is PlantedFault.RemovedBeforeSuccessorCaughtUp or PlantedFault.RemovedWithoutSuccessor
            ? HealingSeedsTests.Options with { Planted = fault }
            : fault == PlantedFault.MissingReceiptTrusted ? RedisSeedsTests.OfLostReceipts with { Planted = fault }
            : fault == PlantedFault.CalendarNeverCorrected ? PastSeedsTests.OfClocks with { Planted = fault }
            : fault == PlantedFault.DamagedMemberVotes ? RotSeedsTests.Options with { Planted = fault }
            : new WorldOptions { Planted = fault, TraceLines = SeedVariables.TraceLines, Workload = WorkloadFor(fault) };

        // No planted fault is in the history. The likely seeds are those of worlds that write all of it to its file.
        options = options with { Replica = options.Replica with { BusyHistoryBytes = 0 } };
        if (SeedVariables.One is ulong one)
        {
            TestContext.Current.TestOutputHelper?.WriteLine(SeedRuns.Describe(
                SeedRuns.PlayTraced(one, options), SeedVariables.Replay(one, nameof(Planted_fault_is_found), fault)));
            return;
        }

        if (SeedVariables.Count is null && new World(LikelySeed(fault), Shortened(options)).Run().Violation is not null) return;

        IReadOnlyList<WorldReport> played =
            SeedRuns.Play(SeedVariables.Range(SeedVariables.Count ?? MostSeeds), options, Environment.ProcessorCount, SeedVariables.GoesOn);
        WorldReport? found = played.FirstOrDefault(r => r.Violation is not null);
        Assert.True(found is not null, $"{fault} was not found in {played.Count} seeds");
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"{fault}: found {played.Count(r => r.Violation is not null)} times in {played.Count} seeds, first by seed {found.Seed}: {found.Violation}");
    }

    /// <summary>Shortens the first world for frequent faults that only the check of the history finds, at the world's end.</summary>
    private static WorldOptions Shortened(WorldOptions options) => options.Planted
        is PlantedFault.AnyRevisionMatches or PlantedFault.ExpiredEarly or PlantedFault.WaitCutShort or PlantedFault.RevisionNotAwaited
        ? options with { Duration = TimeSpan.FromMinutes(1) }
        : options;

    /// <summary>
    /// Returns the seed that is tried before the search. It only saves time. If a change of the simulation makes this test slow, take the
    /// seed from the test's output.
    /// </summary>
    private static ulong LikelySeed(PlantedFault fault) => fault switch
    {
        PlantedFault.WaitMissesEarlierPush => 2,
        PlantedFault.NotAppliedOnTruncation => 25,
        PlantedFault.ReadConfirmedByEarlierRound => 2,
        PlantedFault.ChangeDuringReadMissed => 2,
        PlantedFault.HandedToLostStays => 2,
        PlantedFault.RightsFromBeforePause => 49,
        PlantedFault.RecoveredSlotsTaken => 2,
        PlantedFault.ImportDropsItems => 17,
        PlantedFault.RenamedHeadDropped => 3,
        PlantedFault.LateReleaseErases => 17,
        PlantedFault.RehearsedBeforeApplied => 4,
        PlantedFault.RequestRunInLaterTerm => 5,
        PlantedFault.ExpiredEarly => 2,
        PlantedFault.ReadJoinsSentQuestion => 5,
        PlantedFault.RevisionNotAwaited => 2,
        PlantedFault.RecoveredTailTrusted => 8,
        _ => 1,
    };
}
#endif
