using Gache.Log.Files;
using Gache.Raft.Messages;
using Gache.Simulation.Clock;
using Gache.Simulation.Files;
using Gache.Simulation.Network;
using Gache.Simulation.Nodes;
using Gache.Simulation.Shards;
using Gache.Store.Slots;

namespace Gache.Simulation.Faults;

/// <summary>
/// Causes faults, one after another, and repairs each some time later. Each seed has only some kinds of faults, because a few kinds at a
/// time reach deeper than all together (swarm testing, Groce et al. 2012).
/// </summary>
internal sealed class Nemesis
{
    private static readonly TimeSpan MostDowntime = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan MostPause = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan MostCut = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(20);
    private const int MostOperationsToCrash = 40;

    // Answers to writes with an Idempotency-Key are kept for ten minutes of the store's time. Clients must not repeat a write later than
    // that. So all clocks together leap by less while a client may still repeat one.
    private static readonly TimeSpan LongestRepeating = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MostLeaps = TimeSpan.FromMinutes(4); // twice this, if a client repeats across two of these periods
    private const int MostMachines = 5;

    private static readonly TimeSpan MostAfterMessage = TimeSpan.FromMilliseconds(2);
    private static readonly MessageKind[] AwaitedKinds =
    [
        MessageKind.PreVote, MessageKind.Vote, MessageKind.VoteAnswer, MessageKind.Append, MessageKind.AppendAnswer, MessageKind.Heartbeat,
        MessageKind.TransferNow,
    ];

    private static readonly SlotPhase[] AwaitedPhases =
        [SlotPhase.Leaving, SlotPhase.Handed, SlotPhase.Cleaning, SlotPhase.Keeping, SlotPhase.Importing, SlotPhase.Owned];

    private static readonly FaultKind[] AtMessageKinds =
    [
        FaultKind.Kill, FaultKind.PowerLoss, FaultKind.KillThenPowerLoss, FaultKind.Pause, FaultKind.Isolate, FaultKind.OneWayCut,
        FaultKind.Reset,
    ];

    private readonly World world;
    private readonly SeededRandom random;
    private readonly List<FaultKind> kinds;
    private readonly TimeSpan meanGap;
    private readonly Sickness sickness;
    private readonly Dictionary<FaultKind, int> counts = [];
    private MessageKind? awaited; // the kind of message at which a fault will happen
    private SlotPhase? awaitedPhase; // the change of a slot at which a fault will happen
    private TimeSpan quietUntil;
    private TimeSpan leapsCountedFrom;
    private TimeSpan leapsLeft = MostLeaps;
    private bool isStopped;

    /// <summary>Draws the kinds and the frequency of this world's faults.</summary>
    public Nemesis(World world, SeededRandom random, IReadOnlyList<FaultKind>? faults)
    {
        this.world = world;
        this.random = random;
        FaultKind[] all = Enum.GetValues<FaultKind>();
        do kinds = [.. all.Where(_ => random.Chance(0.4))];
        while (kinds.Count < 3);
        if (world.Has(Features.ColdValues) && !kinds.Contains(FaultKind.DiskError)) kinds.Add(FaultKind.DiskError);
        if (faults is not null) kinds = [.. faults];
        meanGap = random.Between(TimeSpan.FromSeconds(0.5), TimeSpan.FromSeconds(8));
        sickness = new Sickness(world, random.Fork(), isJudged: faults is not null && faults.All(Sickness.Kinds.Contains));
    }

    /// <summary>How often each kind happened.</summary>
    public IReadOnlyDictionary<FaultKind, int> Counts => counts;

    /// <summary>True while the world must have no new faults.</summary>
    public bool IsQuiet => world.Scheduler.Now < quietUntil;

    /// <summary>Starts to cause faults.</summary>
    public void Begin()
    {
        world.Trace?.Add("nemesis", $"may do {string.Join(", ", kinds)}; every {meanGap.TotalSeconds:F1} s");
        Next();
    }

    /// <summary>Causes a fault now, unless the world must be quiet.</summary>
    public void CauseFault()
    {
        if (!isStopped && kinds.Count > 0 && world.Scheduler.Now >= quietUntil) Do(random.Pick(kinds));
    }

    /// <summary>Asks a leader to hand over to a random member, unless the world must be quiet.</summary>
    public void TransferLeadership()
    {
        if (isStopped || world.Scheduler.Now < quietUntil || PickShard().Leader is not { Run: { } node } leader) return;
        if (random.Pick(leader.Shard.Machines.FindAll(other => other != leader)) is not { Run.Core: { } heir } target) return;
        world.Trace?.Add("nemesis", $"{leader.Name} hands over to {target.Name}");
        node.Run(() => _ = node.Shard!.TransferLeadershipAsync(heir.Id));
    }

    /// <summary>Stops causing faults, and repairs everything.</summary>
    public void StopAndHeal()
    {
        isStopped = true;
        world.Trace?.Add("nemesis", "all is healed");
        world.Network.Lines.Heal();
        world.Network.Conditions = NetworkConditions.Healed;
        sickness.Heal();
        foreach (Machine machine in world.Machines)
        {
            machine.Speed.Slowness = TimeSpan.Zero;
            machine.Disk.Faults.Clear();
            machine.Clock.SetDrift(0);
            machine.Resume();
            machine.Start();
        }
    }

    /// <summary>Causes no faults for a while, and lets all machines reach each other.</summary>
    public void KeepQuiet()
    {
        quietUntil = world.Scheduler.Now + Quiet;
        (awaited, awaitedPhase) = (null, null);
        world.Network.Lines.Heal();
        world.Network.Conditions = NetworkConditions.Calm;
        sickness.Heal();
    }

    /// <summary>Called when a node sends a message.</summary>
    public void Sent(Machine sender, Message message)
    {
        sickness.Sent(sender, message);
        if (awaited != message.Kind || isStopped) return;
        awaited = null;
        world.Scheduler.After(random.Between(TimeSpan.Zero, MostAfterMessage), () =>
        {
            if (!isStopped) TryDo(random.Pick(AtMessageKinds), sender);
        });
    }

    /// <summary>
    /// Called when a shard's leader applies a change of a slot. A fault may then hit this leader, or the leader of another shard.
    /// </summary>
    public void SlotChanged(Machine leader, SlotPhase phase)
    {
        if (awaitedPhase != phase || isStopped) return;
        awaitedPhase = null;
        world.Scheduler.After(random.Between(TimeSpan.Zero, 5 * MostAfterMessage), () =>
        {
            if (!isStopped) TryDo(random.Pick(AtMessageKinds), random.Chance(0.5) ? leader : PickShard().Leader ?? leader);
        });
    }

    private void Next()
    {
        // With exponential gaps, two faults often come together, and sometimes nothing happens for long.
        var gap = new TimeSpan((long)(-Math.Log(1 - random.NextDouble()) * meanGap.Ticks));
        world.Scheduler.After(gap, () =>
        {
            if (isStopped) return;
            CauseFault();
            Next();
        });
    }

    private void Do(FaultKind kind)
    {
        Machine victim = PickVictim();
        if (!TryDo(kind, victim)) return;
        counts[kind] = counts.GetValueOrDefault(kind) + 1;
        world.Trace?.Add("nemesis", $"{kind} {victim.Name}");
    }

    private Machine PickVictim() => random.Chance(0.5) && PickShard().Leader is Machine leader ? leader : random.Pick(world.Machines);

    private SimulatedShard PickShard() => world.Shards.Count == 1 ? world.Shards[0] : random.Pick(world.Shards);

    private bool TryDo(FaultKind kind, Machine victim)
    {
        bool isRunning = victim.Process is { IsRunning: true };
        switch (kind)
        {
            case FaultKind.Kill when victim.IsUp:
                victim.Kill();
                StartLater(victim);
                return true;
            case FaultKind.PowerLoss when victim.IsUp:
                victim.LosePower();
                StartLater(victim);
                return true;
            case FaultKind.PowerLossInOperation when isRunning:
                victim.Disk.Faults.CrashAtOperation = victim.Disk.Operations + 1 + random.Next(MostOperationsToCrash);
                return true;
            case FaultKind.BlackOut:
                foreach (Machine machine in world.Machines)
                {
                    machine.LosePower();
                    StartLater(machine);
                }

                return true;
            case FaultKind.KillThenPowerLoss when isRunning:
                victim.Kill();
                victim.Start();
                world.Scheduler.After(random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(1)), () =>
                {
                    victim.LosePower();
                    StartLater(victim);
                });
                return true;
            case FaultKind.Pause when isRunning:
                victim.Pause();
                world.Scheduler.After(Short(MostPause), victim.Resume);
                return true;
            case FaultKind.AtMessage:
                if (world.IsCluster && random.Chance(0.7)) awaitedPhase = random.Pick(AwaitedPhases);
                else awaited = random.Pick(AwaitedKinds);
                return true;
            case FaultKind.Clock:
                DisturbClock(victim);
                return true;
            case FaultKind.SlowDisk:
                victim.Speed.Slowness = Short(TimeSpan.FromSeconds(3));
                world.Scheduler.After(Short(MostCut), () => victim.Speed.Slowness = TimeSpan.Zero);
                return true;
            case FaultKind.LargeLoss or FaultKind.SlowLink or FaultKind.SlowSyncs:
                return sickness.TryBegin(kind, victim);
            case FaultKind.DiskError when world.Has(Features.ColdValues) && random.Chance(0.7):
                victim.MayDiskFail = true; // also if it is down: its start fills the scratch files
                victim.Disk.Faults.SpoilNthOfScratch(random.Pick(Enum.GetValues<ScratchFault>()), 1 + random.Next(10));
                return true;
            case FaultKind.DiskError or FaultKind.DiskFull when isRunning:
                FileOperation operation = random.Pick([FileOperation.Write, FileOperation.Sync, FileOperation.Sync, FileOperation.Create]);
                int error = kind == FaultKind.DiskFull && operation != FileOperation.Sync ? ErrorNumbers.NoSpace : ErrorNumbers.InputOutput;
                victim.MayDiskFail = true;
                victim.Disk.Faults.FailNth(operation, 1 + random.Next(10), error);
                return true;
            case FaultKind.Stop when isRunning:
                victim.Stop();
                return true;
            case FaultKind.Wipe when victim.Shard.MayLoseFolder(victim):
                victim.LosePower();
                victim.Wipe();
                world.Scheduler.After(Short(MostDowntime), victim.Start);
                return true;
            case FaultKind.OldCopy:
                return TryOldCopy(victim);
            case FaultKind.Rot when isRunning && victim.Shard.MayLoseFolder(victim):
                return victim.Spoil(random);
            case FaultKind.Join when victim.Shard.Machines.Count < MostMachines:
                world.AddMachine(victim.Shard).Start();
                return true;
            default:
                return TryDisturbNetwork(kind, victim);
        }
    }

    private bool TryDisturbNetwork(FaultKind kind, Machine victim)
    {
        List<string> addresses = [.. world.Machines.Select(m => m.RaftAddress)];
        switch (kind)
        {
            case FaultKind.Split:
                List<string> side = [.. addresses.Where(_ => random.Chance(0.5))];
                world.Network.Lines.Split(side, [.. addresses.Except(side)]);
                break;
            case FaultKind.Isolate:
                world.Network.Lines.Split([victim.RaftAddress], addresses);
                break;
            case FaultKind.OneWayCut:
                foreach (string other in addresses.Where(_ => random.Chance(0.6)))
                {
                    if (random.Chance(0.5)) world.Network.Lines.CutOneWay(victim.RaftAddress, other);
                    else world.Network.Lines.CutOneWay(other, victim.RaftAddress);
                }

                break;
            case FaultKind.BadNetwork:
                world.Network.Conditions = new NetworkConditions
                {
                    Loss = random.Chance(0.5) ? random.NextDouble() * 0.2 : 0,
                    Duplication = random.Chance(0.5) ? random.NextDouble() * 0.2 : 0,
                    Slow = random.Chance(0.5) ? random.NextDouble() * 0.1 : 0,
                    LeastLatency = random.Chance(0.3) ? Short(TimeSpan.FromMilliseconds(160)) : NetworkConditions.Calm.LeastLatency,
                    LatencySpread = Short(TimeSpan.FromMilliseconds(100)),
                    KeepsOrder = random.Chance(0.5),
                };
                world.Scheduler.After(
                    Short(MostCut), () => world.Network.Conditions = isStopped ? NetworkConditions.Healed : NetworkConditions.Calm);
                return true;
            case FaultKind.Reset:
                if (random.Chance(0.5)) world.Network.ResetConnections(victim.RaftAddress);
                world.Network.CallsAt(victim.RaftAddress)?.BreakNextConnection();
                return true;
            default:
                return false; // not possible at the moment
        }

        world.Scheduler.After(Short(MostCut), world.Network.Lines.Heal);
        return true;
    }

    private void DisturbClock(Machine victim)
    {
        switch (random.Next(3))
        {
            case 0:
                victim.Clock.SetDrift(random.Next(-MachineClock.MaxDriftPartsPerMillion, MachineClock.MaxDriftPartsPerMillion + 1));
                break;

            // If downtime counts, a wall clock that is set while all nodes are down ends keys early.
            case 1 when !world.Has(Features.Downtime):
                victim.Clock.SetWallClock(random.Between(TimeSpan.FromDays(-400), TimeSpan.FromDays(400)));
                break;

            // A lease assumes that a leader's wait for it takes real time.
            case 2 when victim.Run?.Core is not ({ IsCommitHeld: true } or { GrantsLeases: true }):
                Leap(victim.Clock);
                break;
        }
    }

    private void Leap(MachineClock clock)
    {
        if (world.Scheduler.Now - leapsCountedFrom > LongestRepeating) (leapsCountedFrom, leapsLeft) = (world.Scheduler.Now, MostLeaps);
        TimeSpan by = Short(MostLeaps);
        if (by > leapsLeft) by = leapsLeft;
        leapsLeft -= by;
        clock.Leap(by);
    }

    /// <summary>
    /// Replaces a folder by an old copy, or makes the copy first. A leader must be able to notice the old copy (P7). So everything else
    /// works then, and stays so for a while.
    /// </summary>
    private bool TryOldCopy(Machine victim)
    {
        if (victim.OldCopy is null)
        {
            if (!victim.IsUp) return false;
            victim.Kill();
            victim.KeepCopy();
            StartLater(victim);
            return true;
        }

        if (!victim.Shard.MayLoseFolder(victim)) return false;
        // the member would know none of the others
        if (!victim.Shard.Machines.Exists(m => m.IsLeader && victim.OldCopy.Configuration.Find(m.Folder!.Node) is not null)) return false;
        quietUntil = world.Scheduler.Now + Quiet;
        world.Network.Conditions = NetworkConditions.Calm;
        sickness.Heal();
        victim.LosePower();
        victim.PutBackCopy();
        victim.Start();
        return true;
    }

    private void StartLater(Machine machine) => world.Scheduler.After(Short(MostDowntime), machine.Start);

    // Mostly returns short times, and seldom times near the limit, because it squares an even draw.
    private TimeSpan Short(TimeSpan most)
    {
        double share = random.NextDouble();
        return new TimeSpan((long)(share * share * most.Ticks));
    }
}
