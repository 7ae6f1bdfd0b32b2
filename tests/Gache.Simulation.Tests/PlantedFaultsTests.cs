#if DEBUG
using System.Globalization;
using Gache.Primitives;
using Gache.Simulation.Faults;
using Gache.Simulation.Redis;
using Gache.Simulation.Workload;
using Gache.Tests;
using Xunit;
using static Gache.Primitives.PlantedFault;

namespace Gache.Simulation.Tests;

/// <summary>Checks that the simulation finds each planted fault of the production code within a few seeds.</summary>
/// <remarks>Faults can be planted only in a Debug build, as <c>dotnet test</c> makes it. CI runs these explicit tests.</remarks>
public class PlantedFaultsTests
{
    private const ulong MostSeeds = 200;

    /// <summary>Has a line for each fault: the seed that is tried first, and the rule that it broke. It only saves time.</summary>
    /// <remarks>A line is written only after its world has also run without the fault, and has then broken no rule.</remarks>
    private static readonly string LikelySeeds = Path.Combine(AppContext.BaseDirectory, "../../../likely-seeds.txt");

    private static readonly Lock Gate = new();

    /// <summary>
    /// All faults, or the one that <c>GACHE_FAULT</c> names. The change of voters is left out: it needs two leaders that each start a
    /// change at almost the same time. A story of the core shows it (<c>two-leaders-change-one-voter</c>).
    /// Two faults in the order of commands are left to <c>OrderTests</c> of the server.
    /// </summary>
    public static TheoryData<PlantedFault> Faults =>
        [.. Enum.GetValues<PlantedFault>().Except([None, VotersChangedBeforeOwnEntry, ReadsBesideWrites, KeysOfSlotReadApart])
            .Except([LearnerConfirmsRead, ReadIndexCommitsUnmatched]) // the core's schedules find these
            .Where(fault => (SeedVariables.Fault ?? fault) == fault)];

    [Theory(Explicit = true)]
    [SideBySide]
    [MemberData(nameof(Faults))]
    public void Planted_fault_is_found(PlantedFault fault)
    {
        WorldOptions options = WorldOf(fault) with { Planted = fault };
        string? listed = ReadFinding(fault);
        ulong likely = SeedVariables.One ?? (listed is null ? 1 : ulong.Parse(listed.Split(' ')[1], CultureInfo.InvariantCulture));
        WorldReport? found = SeedVariables.Range(SeedVariables.Count ?? MostSeeds).Prepend(likely).Distinct()
            .Select(seed => seed == SeedVariables.One ? PlayedSeeds.PlayTraced(seed, options) : new World(seed, options).Run())
            .FirstOrDefault(static report => report.Violation is not null);
        Assert.True(found is not null, $"{fault} was not found");
        string replay = SeedVariables.Replay(found.Seed, nameof(Planted_fault_is_found), fault);
        TestContext.Current.TestOutputHelper?.WriteLine($"{string.Join('\n', found.Trace)}\n{found.Violation}\nreplay: {replay}");

        // The control: a world that also fails without the fault has found nothing. A listed finding has had it, which halves the time.
        string finding = $"{fault} {found.Seed} {found.Violation!.Rule}";
        if (finding == listed && !SeedVariables.Renews) return;
        WorldReport control = new World(found.Seed, WorldOf(fault)).Run();
        Assert.True(control.Violation is null, $"seed {found.Seed} also fails without {fault}: {control.Violation}");
        if (!SeedVariables.Renews) return;
        lock (Gate)
        {
            IEnumerable<string> others = File.ReadAllLines(LikelySeeds).Where(line => line.Split(' ')[0] != $"{fault}");
            File.WriteAllLines(LikelySeeds, others.Append(finding).Order(StringComparer.Ordinal));
        }
    }

    private static string? ReadFinding(PlantedFault fault)
    {
        using Lock.Scope alone = Gate.EnterScope();
        return File.ReadLines(LikelySeeds).FirstOrDefault(one => one.Split(' ')[0] == $"{fault}");
    }

    /// <summary>Returns a world that meets the fault often, so that the search is short even after all seeds have changed.</summary>
    private static WorldOptions WorldOf(PlantedFault fault) => fault switch
    {
        TransactionHalfDone => MixedWorld.Of(Features.ManyKeys),
        ScanOfForeignSlots => MixedWorld.Of(Features.ManyKeys | Features.Shards),

        // These need a write at the moment of a hand-over. No write has an idempotency key, because stored answers slow a move down.
        HandedSlotServed or TakenWithoutChecksum => ShardSeedsTests.Options with
        {
            Faults = [],
            Duration = TimeSpan.FromSeconds(40),
            Workload = new() { Clients = 10, Keys = 8, Tags = 1, MostThinking = TimeSpan.FromMilliseconds(50), Keyed = 0, Waiting = 0 },
        },
        LateReleaseErases => MixedWorld.Of(Features.Shards, seconds: 120) with { Faults = [], Workload = new() { Clients = 1, Tags = 1 } },
        OlderStreamTakesOver => ShardSeedsTests.Options with { Faults = [], HasForeigners = false },
        KeptWithoutNewEpoch or FirstCallerJoined => ShardSeedsTests.Options,
        RecoveredSlotsTaken or HandedToLostStays => DisasterSeedsTests.Options with { Faults = [], HasForeigners = false },
        ClusterCreatedWithoutInit or InitNeverExpires or RestartCostsVote or MissingVoterRaisesNoAlarm => OperatorSeedsTests.Options(),
        LateNameAnswerDropped => OperatorSeedsTests.Options() with { HasNames = true },
        RevokedTokenWorks => MixedWorld.Of(Features.Users),
        RightsFromBeforePause => MixedWorld.Of(Features.Users | Features.Shards) with { Faults = [FaultKind.Pause], MovesSlots = false },
        >= UnansweredEntriesRepeated and <= EquallySlowHeirTaken => SickLeaderSeedsTests.Options,
        PartOfRequestForgotten => RedisSeedsTests.OfBatches(Features.None),
        LongReadIgnoresIndex => MixedWorld.Of(Features.LargeCommands, seconds: 60),
        ClosedRequestProposed or ClosedRequestEndsEarly => RedisSeedsTests.OfBrokenConnections(Features.None),
        RequestRunInLaterTerm or WriteProposedInLaterTerm =>
            MixedWorld.Of(Features.Tallies, seconds: 120) with { Faults = [], Machines = 3 },
        ImportDropsItems => MixedWorld.Of(Features.Tallies | Features.Workers | Features.Shards) with { Faults = [] },
        WaitMissesEarlierPush => MixedWorld.Of(Features.Workers, seconds: 15) with { Faults = [], Plot = RedisPlot.Races },
        LeftWorkerTakesJob or DeadWorkerKeepsWakeup or SlowReaderNotAwaited =>
            MixedWorld.Of(Features.Workers) with { Faults = [], Plot = RedisPlot.Calm },
        RemovedKeyForgotten => MixedWorld.Of(Features.Commands, seconds: 60) with { Faults = [] },
        (>= RehearsedBeforeApplied and <= RehearsedRevisionKept) or WriteOvertakesLocalRead => RedisSeedsTests.Options,
        ReadJoinsSentQuestion or OverdueKeyHidden =>
            MixedWorld.Of(Features.FollowerReads, seconds: 60) with { Workload = WorkloadOptions.ReadersAtAnyMember with { Clients = 24 } },
        ReadConfirmedByEarlierRound => new() { Workload = WorkloadOptions.ReadersAtAnyMember with { Clients = 12, AsksLeader = 0.7 } },
        >= IncompleteGroupApplied and <= SnapshotInsideGroup => MixedWorld.Of(Features.LargeCommands),
        >= LeaseNotAwaited and <= LeaseCountedInTicks => LeaseSeedsTests.Options,
        >= RenewalExtendsGrant and <= LeasedReadIgnoresTime => LeaseSeedsTests.OfFollowers(seed: 0) with { Faults = [] },
        ScanSkipsUnservedSlot => NodeCommandSeedsTests.Options,
        >= SubscriberMissesWake and <= SettingNotAwaited => NodeCommandSeedsTests.Calm,
        LateHeartbeatTrusted => RedisSeedsTests.OfOutages,
        TurnsInOrderOfArrival or FullQueueRefusesCommand => RedisSeedsTests.OfFloods(),
        PartialLeafChangeLost => MixedWorld.Of(Features.ColdValues, seconds: 10) with { Faults = [] },
        SweepDeletesNewKeys => FlushSeedsTests.Of(Features.None) with { Faults = [] },
        MovedFlushForgotten => FlushSeedsTests.Of(Features.Shards) with { Faults = [] },
        DueItemsRemoved => RedisSeedsTests.OfLastItems,
        MovedSlotNotIndexed or SlotSearchedTwice or SearchSeesLaterWrite => RedisSeedsTests.OfSearches with { Faults = [] },
        IndexOutlivesSnapshot => RedisSeedsTests.OfSearchesAndSnapshots,
        ChangeDuringReadMissed => MixedWorld.Of(Features.Tracking),
        RehearsalTakesWholeBatch => FairnessSeedsTests.Options,
        FollowerWatchesAlone => MixedWorld.Of(Features.Subscribers, seconds: 10),
        WidenedWithoutMap => MixedWorld.Of(Features.Subscribers | Features.Growth),
        RemovedBeforeSuccessorCaughtUp or RemovedWithoutSuccessor => HealingSeedsTests.Options,
        SilentVoterKeepsItsVote => HealingSeedsTests.OfRollouts(seed: 1),
        MissingReceiptTrusted => MixedWorld.Of(Features.Tallies | Features.Shards) with
        {
            MovesSlots = false,
            Faults = [FaultKind.Kill, FaultKind.Reset],
            Replica = RedisSeedsTests.Options.Replica with { MaxReceiptBytes = 0 },
        },
        ArchiveGapCountsAsQuiet => MixedWorld.Of(Features.Past | Features.Tallies) with { Faults = [FaultKind.Kill] },
        CalendarNeverCorrected => MixedWorld.Of(Features.Past | Features.Tallies) with { Faults = [FaultKind.Clock, FaultKind.Kill] },
        DamagedMemberVotes => RotSeedsTests.Options with { Faults = [FaultKind.Rot, FaultKind.Rot, FaultKind.BlackOut] },
        NotAppliedOnTruncation => new() { Machines = 5, Faults = [FaultKind.Split, FaultKind.OneWayCut, FaultKind.AtMessage] },
        LateDurableCounted => new() { Faults = [FaultKind.SlowDisk, FaultKind.Isolate] },
        RepeatNotScheduled => new(), // short worlds seldom meet it
        RecoveredTailTrusted => new() { Faults = [FaultKind.KillThenPowerLoss, FaultKind.SlowDisk, FaultKind.AtMessage] },

        // Only the check of the history finds these, at the world's end.
        >= AnyRevisionMatches and <= RevisionNotAwaited => new() { Duration = TimeSpan.FromMinutes(1) },
        _ => new() { Duration = TimeSpan.FromMinutes(3) },
    };
}
#endif
