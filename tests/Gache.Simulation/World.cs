using Gache.Lifecycle;
using Gache.Lifecycle.Recovery;
using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Log;
using Gache.Raft.Messages;
using Gache.Replication;
using Gache.Replication.Transport;
using Gache.Simulation.Access;
using Gache.Simulation.Checker;
using Gache.Simulation.Clock;
using Gache.Simulation.Faults;
using Gache.Simulation.Files;
using Gache.Simulation.Foreign;
using Gache.Simulation.Invariants;
using Gache.Simulation.Many;
using Gache.Simulation.Network;
using Gache.Simulation.Nodes;
using Gache.Simulation.Redis;
using Gache.Simulation.Shards;
using Gache.Simulation.Watching;
using Gache.Simulation.Workload;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Simulation;

/// <summary>
/// A whole cluster in one thread: the production nodes on simulated clocks, disks and network, with clients and faults. One seed decides
/// everything. The invariants are checked after every event. At the end all faults are healed, and the answers to clients are checked. See
/// DESIGN.md.
/// </summary>
public sealed class World
{
    private static readonly TimeSpan SampleEvery = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan FollowsAdviceAfter = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan CalmTime = TimeSpan.FromSeconds(10); // for the strict rules of the parts

    private readonly WorldOptions options;
    private readonly SeededRandom random;
    private readonly Dictionary<SimulatedProcess, SimulatedNode> runs = [];
    private readonly List<SimulatedClient> clients = [];
    private readonly List<WatchingClient> watchers = [];
    private readonly List<Ledger> ledgers = [];
    private readonly List<Banker> bankers = [];
    private readonly List<Scanner> scanners = [];
    private readonly List<OwnKeysClient> ownKeysClients = [];
    private readonly Dictionary<string, int> counts = [];
    private ExpiryBursts? bursts;
    private readonly SlotLedger slots = new();
    private readonly SlotEchoes? echoes;
    private readonly ForeignCluster? foreigners;
    private readonly Disasters? disasters;
    private readonly Deaths? deaths;
    private readonly SettledVoters? voters;
    private readonly PagedStores? paged;
    private readonly Nemesis nemesis;
    private Violation? violation;
    private readonly List<MachineClock> clocks = []; // also of machines that have died

    /// <summary>Creates the world of a seed.</summary>
    /// <param name="seed">The seed, which decides everything.</param>
    /// <param name="options">The options of the world.</param>
    /// <param name="traces">True to keep the last events in words. This changes nothing else.</param>
    public World(ulong seed, WorldOptions? options = null, bool traces = false)
    {
        Seed = seed;
        this.options = options ?? new WorldOptions();
        random = new SeededRandom(seed);
        EarlierLevel = this.options.EarlierLevel ?? UpgradeOperator.DrawEarlierLevel(seed);
        History = new History { FastestClock = FastestClock };
        if (traces) Trace = new Trace(Scheduler, this.options.TraceLines);
        Network = new SimulatedNetwork(Scheduler, random.Fork());
        if (Trace is not null) Network.Trace = what => Trace.Add("network", what);
        for (int i = 0; i < this.options.Shards; i++)
        {
            int first = i * Slot.Count / this.options.Shards;
            AddShard(SlotSet.Of(first, ((i + 1) * Slot.Count / this.options.Shards) - 1));
        }

        Starts = new StartLines(this);

        if (Has(Features.Watchers)) Changes = new CommittedChanges(() => Scheduler.Now, Fail);
        nemesis = new Nemesis(this, random.Fork(), this.options.Faults);
        if (IsCluster) echoes = new SlotEchoes(this, random.Fork());
        if (IsCluster && this.options.HasForeigners) foreigners = new ForeignCluster(this, random.Fork());
        if (Has(Features.Users)) Parts.Add(new RightsWorld(this, random.Fork(), this.options.Workload));
        if (Has(Features.Settings | Features.TakenOptions)) Parts.Add(new SettingsWorld(this, random.Fork()));
        if (Has(Features.Contenders)) Parts.Add(new Contenders(this, random.Fork()));
        if (new RedisWorld(this, random.Fork(), this.options.Plot) is { HasClients: true } redis) Parts.Add(redis);
        if (IsCluster && this.options.HasDisasters) disasters = new Disasters(this, random.Fork(), this.options.Workload);
        if (HasDeaths && !this.options.HasRollouts) deaths = new Deaths(this, random.Fork());
        if (HasDeaths && !this.options.HasRollouts) Parts.Add(voters = new SettledVoters(this));
        if (ReplicaOptions.Past is not null) Past = new PastMoments(this, random.Fork());
        if (Has(Features.ManualBootstrap)) Inits = new InitOperator(this, random.Fork());
        if (Has(Features.ColdValues)) paged = new PagedStores(this);
        if (this.options.HasNames) Names = new NameServer(this, random.Fork());
        Network.Sent = SeeSent;
    }

    /// <summary>The seed.</summary>
    public ulong Seed { get; }

    /// <summary>The feature level of the machines and shards that begin with an earlier version.</summary>
    internal uint EarlierLevel { get; }

    internal EventScheduler Scheduler { get; } = new();

    internal SimulatedNetwork Network { get; }

    internal Trace? Trace { get; }

    /// <summary>The shards. In a cluster, one more joins later.</summary>
    internal List<SimulatedShard> Shards { get; } = [];

    /// <summary>All machines of all shards.</summary>
    internal List<Machine> Machines { get; } = [];

    /// <inheritdoc cref="WorldOptions.HasBusyQueues"/>
    internal bool HasBusyQueues => options.HasBusyQueues;

    /// <inheritdoc cref="WorldOptions.HasLargeFlushes"/>
    internal bool HasLargeFlushes => options.HasLargeFlushes;

    /// <inheritdoc cref="WorldOptions.FlushesDatabase0"/>
    internal bool FlushesDatabase0 => options.FlushesDatabase0;

    /// <inheritdoc cref="WorldOptions.HasApplications"/>
    internal bool HasApplications => options.HasApplications;

    /// <inheritdoc cref="WorldOptions.HasTinyTurns"/>
    internal bool HasTinyTurns => options.HasTinyTurns;

    /// <inheritdoc cref="WorldOptions.HasDeaths"/>
    internal bool HasDeaths => options.HasDeaths || options.HasRollouts;

    /// <summary>The value of <c>--voters</c>; 0 for none. Half of the worlds whose machines come and go have it.</summary>
    internal int Voters { get; private set; }

    /// <summary>The states in which nodes have loaded the data of a member.</summary>
    internal HashSet<NodeState> LoadedIn { get; } = [];

    /// <summary>True if there are several shards, now or later. Nodes then gossip, and slots move.</summary>
    internal bool IsCluster => options.Shards > 1 || Has(Features.Growth);

    /// <summary>True if clients fill the store with a queue.</summary>
    internal bool HasBacklog => options.Plot == RedisPlot.Backlog;

    /// <summary>True if data leaves memory, and no small cache limits its size.</summary>
    internal bool HasColdJobs => Has(Features.ColdValues) && !Has(Features.Eviction);

    /// <summary>True if nodes start with <c>--cluster-port</c>, <c>--cluster-slot</c> and <c>--cluster-members</c>.</summary>
    internal bool HasClusterPorts => IsCluster && !Has(Features.PlannedShards | Features.Growth);

    /// <summary>Gives the machines their <c>--shards</c> or <c>--add-to</c>.</summary>
    internal StartLines Starts { get; }

    /// <summary>The options of all replicas.</summary>
    internal ReplicaOptions ReplicaOptions => options.Replica;

    internal History History { get; }

    /// <summary>Causes the faults. Clients may ask for more, to hit their requests under way.</summary>
    internal Nemesis Nemesis => nemesis;

    /// <summary>The changes that replicas applied, with which watches are compared; null without watches.</summary>
    internal CommittedChanges? Changes { get; }

    /// <summary>The clients of the world's features.</summary>
    internal List<IWorldPart> Parts { get; } = [];

    /// <summary>Checks the past that members keep; null if they keep none.</summary>
    internal PastMoments? Past { get; }

    /// <summary>The DNS; null if all nodes know the addresses of all names.</summary>
    internal NameServer? Names { get; }

    /// <summary>Creates the cluster; null if the nodes do that by themselves.</summary>
    internal InitOperator? Inits { get; }

    /// <summary>True if all machines have always shown the same date.</summary>
    internal bool HaveClocksAgreed => clocks.TrueForAll(clock => clock.UtcNow == clocks[0].UtcNow);

    /// <inheritdoc cref="WorldOptions.Logged"/>
    internal Action<Entry>? Logged => options.Logged;

    /// <summary>Runs the world from its founding to the judgement of its history.</summary>
    public WorldReport Run()
    {
        PlantedFault before = Planted.Active;
        Plant(options.Planted);
        try
        {
            Live();
        }
        finally
        {
            Plant(before);
            foreach (Machine machine in Machines) machine.Run?.End();
            foreigners?.End();
            foreach (IDisposable part in Parts.OfType<IDisposable>()) part.Dispose();
        }

        foreach (IWorldPart part in Parts) Count(part.GetType().Name, part.Judged);
        Count("exchanges of a foreign cluster", (int)(foreigners?.Exchanges ?? 0));
        Count("transfers", ledgers.Sum(ledger => ledger.Transfers));
        Count("transfers across slots", ledgers.LastOrDefault()?.Transfers ?? 0);
        Count("scans", scanners.Sum(scanner => scanner.Scans));
        return new WorldReport(
            Seed, violation, Scheduler.Now, Scheduler.EventCount, Network.SentCount, History.DoneCount, Shards.Sum(s => s.LedTerms),
            Shards.Aggregate(0ul, (sum, s) => sum + s.LastCommitted), Network.CallCount, slots.Moves, nemesis.Counts, Trace?.Lines ?? [])
        {
            Recoveries = (disasters?.Recoveries ?? 0, disasters?.Losses ?? 0),
            LoadedIn = LoadedIn, Features = options.Features, Counts = counts,
            Deaths = deaths?.Count ?? 0,
        };
    }

    /// <summary>Returns true if the world has one of these features.</summary>
    internal bool Has(Features any) => (options.Features & any) != 0;

    /// <summary>Adds to one of <see cref="WorldReport.Counts"/>.</summary>
    internal void Count(string name, int more = 1) => counts[name] = counts.GetValueOrDefault(name) + more;

    /// <summary>Adds a machine that is switched off. It has new addresses, unless it takes the name of one that is gone.</summary>
    internal Machine AddMachine(SimulatedShard shard, string? name = null)
    {
        int number = clocks.Count + 1;
        var machine = new Machine(this, shard, number, random.Fork(), isOfTheBeginning: Scheduler.Now == TimeSpan.Zero)
        {
            Name = name ?? $"n{number}",
        };
        bool isSkewed = Has(Features.Downtime) && !Has(Features.Past); // points in time need leaders that agree on the date
        if (isSkewed) machine.Clock.SetWallClock(random.Between(TimeSpan.FromDays(-400), TimeSpan.FromDays(400)));
        if (options.Plot == RedisPlot.Coups) machine.Clock.SetDrift(random.Pick([-1, 1]) * MachineClock.MaxDriftPartsPerMillion);
        clocks.Add(machine.Clock);
        Machines.Add(machine);
        shard.Machines.Add(machine);
        return machine;
    }

    internal void Add(SimulatedNode run) => runs[run.Process] = run;

    /// <summary>
    /// Handles a disaster in which only one folder of a shard is left. The shard's machines now belong to a new shard, which the operator
    /// makes from that folder.
    /// </summary>
    internal SimulatedShard Replace(SimulatedShard lost, Machine survivor)
    {
        var successor = new SimulatedShard(this, lost.Number, lost.Slots) { Predecessor = lost };
        successor.Machines.AddRange(lost.Machines.OrderBy(machine => machine == survivor ? 0 : 1));
        foreach (Machine machine in lost.Machines) machine.Lose(successor, keepsFolder: machine == survivor);
        Shards[Shards.IndexOf(lost)] = successor;
        return successor;
    }

    /// <summary>Empties the disks of a shard, and gives its machines to the shard that a restore will make.</summary>
    internal SimulatedShard Renew(SimulatedShard lost, ShardId restored)
    {
        var successor = new SimulatedShard(this, lost.Number, lost.Slots) { Id = restored };
        successor.Machines.AddRange(lost.Machines);
        foreach (Machine machine in lost.Machines)
        {
            machine.Lose(successor, keepsFolder: false);
            machine.IsGone = false;
        }

        return Shards[Shards.IndexOf(lost)] = successor;
    }

    /// <summary>Called when a replica starts with the recovered data of a lost shard.</summary>
    internal void SeeRecovered(SimulatedShard lost, SimulatedShard now, RecoveryView picture, KeyValueStore store)
    {
        slots.SeeRecovered(lost.Id, now.Id);
        disasters!.Recovered(lost, now, picture, store);
    }

    /// <summary>Prevents new faults for a while.</summary>
    internal void KeepQuiet() => nemesis.KeepQuiet();

    /// <summary>Reports a violation. The first one counts, and ends the world.</summary>
    internal void Fail(Violation seen) => violation ??= seen;

    /// <summary>Called when a client was told that the write of this value was surely not applied.</summary>
    internal void SeeRefused(long value)
    {
        foreach (SimulatedShard shard in Shards)
        {
            if (shard.SeeRefused(value) is Violation early) Fail(early);
        }
    }

    /// <summary>Called when a shard's leader has appended an entry to its log.</summary>
    internal void SeeProposal(SimulatedShard shard, in Entry entry)
    {
        echoes?.See(shard, entry);
        foreach (IWorldPart part in Parts) part.SeeProposal(entry);
        if (disasters is null && shard.Leader?.Run?.Store is { } store && SlotLedger.SeeProposal(store, entry) is { } seen) Fail(seen);
    }

    /// <summary>Called when a replica applies an entry that changes a slot's state.</summary>
    internal void SeeSlot(SimulatedNode run, int slot, SlotState before, SlotState after)
    {
        if (slots.See(run.Machine.Shard.Id, run.Store!, run.Process.Name, slot, before, after) is Violation seen) Fail(seen);
        if (run.Machine.IsLeader && before.Phase != after.Phase) nemesis.SlotChanged(run.Machine, after.Phase);
        if (Trace is not null && IsCluster && run.Machine.IsLeader && before != after && after.Transfer.NextChunk == 0)
            Trace.Add(run.Process.Name, $"slot {slot} is {after.Phase} at epoch {after.Epoch}");
    }

    private SimulatedShard AddShard(SlotSet owned)
    {
        var shard = new SimulatedShard(this, Shards.Count + 1, owned);
        Shards.Add(shard);
        int count = options.Machines != 0 ? options.Machines : IsCluster || random.Chance(0.7) ? 3 : 5;
        if (HasDeaths && shard.Number == 1 && random.Chance(0.5)) Voters = count;
        for (int i = 0; i < count; i++) AddMachine(shard);
        return shard;
    }

    /// <summary>Returns at least the time that the fastest monotonic clock has counted since the world began.</summary>
    private TimeSpan FastestClock() =>
        (Scheduler.Now * (1 + MachineClock.MaxDriftPartsPerMillion / 1e6))
            + clocks.Aggregate(TimeSpan.Zero, (sum, clock) => sum + clock.Leapt);

    /// <summary>True once the time of faults is over.</summary>
    internal bool IsHealed { get; private set; }

    /// <summary>The world's time from which the healed cluster has been whole; the greatest time until then.</summary>
    internal TimeSpan CalmSince { get; private set; } = TimeSpan.MaxValue;

    /// <summary>
    /// Empties the folders of nodes that run from an old copy, if they ask for that. Such a node does not believe it if it does not know
    /// the leader.
    /// </summary>
    private void FollowAdvice()
    {
        foreach (Machine machine in Machines.Where(machine => machine.HasOldFolder
            && machine.Run?.Shard is { } node
            && node.Status.Has(AlarmCode.UnconfirmedReplacement)))
        {
            machine.LosePower();
            machine.Wipe();
            machine.Start();
        }
    }

    /// <summary>Returns true if all shards are whole.</summary>
    internal bool IsWhole() => Shards.TrueForAll(shard => shard.IsWhole());

    private void Live()
    {
        foreach (Machine machine in Machines) machine.Start();
        Inits?.Begin();
        foreigners?.Begin();
        if (!RunUntil(IsWhole, options.MostHealing, "the cluster does not form")) return;
        SampleLogs();
        for (int i = 0; i < options.Workload.Clients; i++)
        {
            clients.Add(new SimulatedClient(i + 1, Scheduler, random.Fork(), options.Workload, () => Machines, History)
            {
                Trace = Trace is null ? null : what => Trace.Add("client", what),
            });
        }

        if (Changes is not null)
        {
            for (int i = 0; i < 4; i++) watchers.Add(new WatchingClient(i, this, random.Fork(), options.Workload));
        }

        string bankTag = options.Workload.Tags == 0 ? "bank" : "s0"; // the tag of a slot that moves
        if (Has(Features.ManyKeys))
        {
            ledgers.AddRange(Ledger.InOneSlot(bankTag), Ledger.InRandomSlots(bankTag, Shards.Select(shard => shard.Slots), random.Fork()));
            for (int i = 0; i < 4; i++) bankers.Add(new Banker(i + 1, this, random.Fork(), ledgers[i % ledgers.Count]));
            for (int i = 0; i < 2; i++) scanners.Add(new Scanner(this, random.Fork(), options.Workload));
        }

        BeginShortLived();
        SlotOperator? mover = IsCluster && options.MovesSlots ? BeginMoves() : null;
        if (!IsCluster && random.Chance(0.5)) Scheduler.After(random.Between(TimeSpan.Zero, options.Duration), Recover);
        foreach (IWorldPart part in Parts) part.Begin();
        new UpgradeOperator(this, random.Fork()).Begin();
        nemesis.Begin();
        Names?.Begin();
        disasters?.Begin();
        if (options.HasOperator) new MachineOperator(this, random.Fork(), deaths!.Begin).Begin();
        else deaths?.Begin();
        if (options.HasRollouts) new Rollouts(this, random.Fork()).Begin();
        Past?.Begin();
        RunFor(options.Duration);
        nemesis.StopAndHeal();
        IsHealed = true;
        Scheduler.After(FollowsAdviceAfter, FollowAdvice);
        mover?.Stop();
        echoes?.Stop();
        if (!RunUntil(IsWhole, options.MostHealing, "the cluster does not heal")) return;
        if (IsCluster && !RunUntil(() => SettledSlots.AreSettled(Shards), options.MostHealing, "the slots do not come to rest")) return;
        if (disasters is not null && !RunUntil(disasters.HaveAllOwners, options.MostHealing, "slots that nobody has are not taken over"))
            return;
        if (foreigners is not null
            && !RunUntil(() => foreigners.Router.IsReady, options.MostHealing, "a node that only routes does not find its cluster"))
        {
            return;
        }

        CalmSince = Scheduler.Now;
        if (Parts.Count > 0) RunFor(CalmTime);
        foreach (IWorldPart part in Parts) part.Stop();
        foreach (SimulatedClient client in clients) client.Stop();
        foreach (Banker banker in bankers) banker.Stop();
        foreach (Scanner scanner in scanners) scanner.Stop();
        foreach (OwnKeysClient client in ownKeysClients) client.Stop();
        bursts?.Stop();
        if (!RunUntil(() => clients.TrueForAll(c => !c.IsWaiting), options.MostHealing, "a client waits for ever")) return;
        if (!RunUntil(
            () => bankers.TrueForAll(b => b.IsIdle) && scanners.TrueForAll(s => s.IsIdle), options.MostHealing,
            "a transaction or a scan does not end"))
        {
            return;
        }

        if (!RunUntil(
            () => ownKeysClients.TrueForAll(c => c.IsIdle) && bursts is null or { IsIdle: true }, options.MostHealing,
            "a client of short-lived keys does not end"))
        {
            return;
        }

        TimeSpan mostEnding = options.MostHealing + (HasDeaths ? TimeSpan.FromMinutes(1) : TimeSpan.Zero); // a voter that flaps waits
        if (!Parts.TrueForAll(part => RunUntil(() => part.IsIdle, mostEnding, $"{part.GetType().Name} does not end"))) return;
        foreach (Banker banker in bankers) banker.LookAgain();
        if (!RunUntil(() => bankers.TrueForAll(b => b.IsIdle), options.MostHealing, "a last look does not end")) return;
        var last = new FinalReads(this, random.Fork(), options.Workload);
        if (!RunUntil(() => last.AreDone, options.MostHealing, "the healed cluster does not answer")) return;
        // The operator's last move may have begun after the first look at the slots.
        if (!RunUntil(
            () => IsWhole() && (!IsCluster || SettledSlots.AreSettled(Shards)), options.MostHealing,
            "the healed cluster does not stay whole"))
        {
            return;
        }

        if (IsCluster && SettledSlots.Check(Shards) is Violation unsettled) Fail(unsettled);
        if (Changes is not null
            && !RunUntil(() => watchers.TrueForAll(w => w.HasSeenAll(Changes)), options.MostHealing, "a watch does not tell all"))
        {
            return;
        }

        paged?.CheckAtRest();
        foreach (WatchingClient watcher in watchers) watcher.Judge(Changes!);
        foreach (Ledger ledger in ledgers) violation ??= ledger.Check();
        violation ??= HistoryChecker.Check(History.Operations, isOneShard: !IsCluster, History.Losses);
        if (options.HasOperator) CheckCalmAroundADeath();
        if (violation is null && Inits is not null) RunFor(Inits.ReimageAll());
    }

    /// <summary>
    /// Proposes the command that begins the log of a recovered shard. It only raises counters, so the shard continues as before.
    /// </summary>
    private void Recover()
    {
        if (Shards[0].Leader is not { Run.Replica: Replica replica } leader) return;
        leader.Process!.After(
            TimeSpan.Zero, () => _ =
                replica.WriteAsync(RecoverCommand.Encode(new RecoveryRaise(1_000, RecoveryRaise.LeastEpochs, 0))).AsTask());
    }

    /// <summary>
    /// Starts the clients whose keys expire. In a cluster they use fewer keys. Slots move in small chunks, which would otherwise carry
    /// these keys and their stored answers for most of the run.
    /// </summary>
    private void BeginShortLived()
    {
        string[] tags = [.. Enumerable.Range(0, IsCluster ? Math.Max(1, options.Workload.Tags) : 8).Select(i => $"s{i}")];
        for (int i = 0; i < options.OwnKeysClients; i++) ownKeysClients.Add(new OwnKeysClient(i + 1, this, random.Fork(), tags));
        if (options.HasExpiryBursts)
        {
            bursts = IsCluster
                ? new ExpiryBursts(this, random.Fork(), tags[..1], 12, 6)
                : new ExpiryBursts(this, random.Fork(), tags, 20, 40);
        }
    }

    /// <summary>Starts to move slots. At some time another shard joins without slots, and is given some.</summary>
    private SlotOperator BeginMoves()
    {
        IEnumerable<string> keys = Enumerable.Range(0, options.Workload.Keys).Select(options.Workload.KeyOf);
        var mover = new SlotOperator(this, random.Fork(), keys.Concat(Parts.SelectMany(part => part.Keys)));
        mover.Begin();
        echoes!.Begin();
        Scheduler.After(random.Between(TimeSpan.Zero, options.Duration / 2), () =>
        {
            foreach (Machine machine in AddShard(new SlotSet()).Machines) machine.Start();
        });
        return mover;
    }

    /// <summary>Checks voters and alarms of the whole cluster, and often again after the loss of a machine that nobody replaces.</summary>
    private void CheckCalmAroundADeath()
    {
        CheckCalm();
        if (random.Chance(0.5)) return; // the wait after a death takes minutes
        deaths!.KillLast(random.Pick(Machines));
        RunFor(RedundancyAlarms.SettlesWithin(ReplicaOptions));
        CheckCalm();

        void CheckCalm()
        {
            voters!.MustStay = true;
            RunFor(SettledVoters.Watch);
            voters.MustStay = false;
            foreach (SimulatedShard shard in Shards) violation ??= RedundancyAlarms.Check(shard) ?? SettledVoters.FindDueSwap(shard);
        }
    }

    private void RunFor(TimeSpan time)
    {
        long until = (Scheduler.Now + time).Ticks;
        while (violation is null && Step(until)) { }
    }

    private bool RunUntil(Func<bool> isReached, TimeSpan most, string otherwise)
    {
        TimeSpan until = Scheduler.Now + most;
        while (violation is null && !isReached())
        {
            if (Scheduler.Now >= until)
            {
                Fail(new("liveness", $"{otherwise} within {most.TotalSeconds:F0} s: {Describe()}"));
                break;
            }

            RunFor(LookEvery);
        }

        return violation is null;
    }

    private bool Step(long untilTicks)
    {
        SimulatedEvent? happened = null;
        try
        {
            happened = Scheduler.RunNext(untilTicks);
        }
        catch (SimulatedCrashException)
        {
            happened = Scheduler.Last; // this stopped a disk operation half-way; the machine is found below
        }
#pragma warning disable CA1031 // whatever production code throws out of an event is a finding
        catch (Exception exception)
#pragma warning restore CA1031
        {
            Fail(new("an exception", $"{exception}"));
        }

        if (happened is null) return false;
        if (happened is NodeEvent { Process: SimulatedProcess process })
        {
            if (runs.TryGetValue(process, out SimulatedNode? run)) LookAt(run); // otherwise it has ended, or has no replica
        }
        else
        {
            foreach (Machine machine in Machines)
            {
                if (machine.Run is not null) LookAt(machine.Run);
            }
        }

        return true;
    }

    private void LookAt(SimulatedNode run)
    {
        if (!run.Process.IsAlive)
        {
            runs.Remove(run.Process);
            return;
        }

        run.Poll();
        if (run.Machine.HasLostPower)
        {
            run.Machine.LosePower();
            Scheduler.After(random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(5)), run.Machine.Start);
            return;
        }

        if (run.Core is not RaftCore core || run.IsSilent) return; // a silent member says nothing about the shard
        paged?.See(run);
        run.Machine.Shard.See(run, core);
    }

    private void SeeSent(SimulatedProcess process, PeerMessage sent)
    {
        if (sent is not CoreMessage { Message: Message message }
            || !runs.TryGetValue(process, out SimulatedNode? run)
            || run.Disk is not SyncedLog disk)
        {
            return;
        }

        if (DurableAnswers.See(message, disk, process.Name) is Violation early) Fail(early);
        if (run.IsSilent && message is { Kind: MessageKind.VoteAnswer or MessageKind.PreVoteAnswer, IsRejected: false })
            Fail(new("a member without its data votes", process.Name));
        nemesis.Sent(run.Machine, message);
    }

    private void SampleLogs() => Scheduler.After(SampleEvery, () =>
    {
        foreach (SimulatedShard shard in Shards)
        {
            if (shard.SampleLogs(random) is Violation seen) Fail(seen);
        }

        SampleLogs();
    });

    private string Describe() => string.Join("; ", Shards.Select(shard => shard.Describe()).Append(SettledSlots.Describe(Shards)));

    private static void Plant(PlantedFault fault)
    {
#if DEBUG
        Planted.Active = fault;
#else
        Invariant.Holds(fault == PlantedFault.None, "nothing can be planted in a Release build");
#endif
    }
}
