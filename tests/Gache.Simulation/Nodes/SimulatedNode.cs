using Gache.Cluster;
using Gache.Commands.Indexes;
using Gache.Lifecycle;
using Gache.Log;
using Gache.Log.Files;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Requests;
using Gache.Node.Wiring;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Raft;
using Gache.Replication;
using Gache.Replication.Transport;
using Gache.Simulation.Access;
using Gache.Simulation.Calls;
using Gache.Simulation.Clock;
using Gache.Simulation.Files;
using Gache.Simulation.Invariants;
using Gache.Simulation.Network;
using Gache.Simulation.Redis;
using Gache.Store;
using Gache.Store.Paging;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Gache.Simulation.Nodes;

/// <summary>One process that runs the real <see cref="WiredNode"/>. It does what the server's host and a supervisor do around it.</summary>
#pragma warning disable CA1001 // A simulated process ends as a real one may: nobody disposes of its node.
internal sealed class SimulatedNode : INodeThreads
#pragma warning restore CA1001
{
    private static readonly TimeSpan MostStartTime = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MostEndTime = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan MostLongTime = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan MostRepair = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan HandOverTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    private readonly World world;
    private readonly SeededRandom random;
    private readonly NameResolver? names; // null in a world without DNS
    private KeyValueStore? opened; // the store of a member that is loaded, also before it runs
    private NodeState tracedState;
    private bool isStopping;
    private bool hasEnded;

    /// <summary>Starts the process. Its first event happens a moment later.</summary>
    public SimulatedNode(World world, Machine machine, SimulatedProcess process, SeededRandom random)
    {
        (this.world, Machine, this.random, Process, KnownLevel) = (world, machine, random, process, machine.KnownLevel);
        Time = new ProcessTime(world.Scheduler, machine.Clock, process);
        Scheduler = new ProcessScheduler(process);
        names = world.Names?.Register(machine, process, Time);
        process.After(random.Between(TimeSpan.Zero, MostStartTime), Start);
        world.Add(this);
    }

    /// <summary>The simulated process.</summary>
    public SimulatedProcess Process { get; }

    /// <summary>The machine on which it runs.</summary>
    public Machine Machine { get; }

    /// <summary>The feature level of the process's program.</summary>
    public uint KnownLevel { get; }

    /// <summary>The time as the process sees it.</summary>
    public TimeProvider Time { get; }

    /// <inheritdoc/>
    public TaskScheduler Scheduler { get; }

    /// <summary>The real node; null in the first moment of the process.</summary>
    public ShardNode? Shard { get; private set; }

    /// <summary>The value of <c>--raft-join</c>; empty in the first moment of the process.</summary>
    public IReadOnlyList<string> JoinList { get; private set; } = [];

    /// <summary>The parts that serve clients; null in the first moment of the process.</summary>
    public NodeParts? Parts { get; private set; }

    /// <summary>Hosts the sessions of Redis clients; null in the first moment of the process.</summary>
    public RedisProcess? Redis => field ??= Parts is null ? null : new RedisProcess(this, Parts);

    /// <summary>The memory of the requests that other nodes have forwarded.</summary>
    public ByteBudget? Forwarded { get; private set; }

    /// <summary>The node's part in the cluster; null while it does not gossip, as in a world of one shard.</summary>
    public ClusterNode? Cluster => Parts?.Router.Cluster;

    /// <summary>The settings in force; null in the first moment of the process.</summary>
    public LiveSettings? Settings => Parts?.Live;

    /// <summary>The running member; null while there is none.</summary>
    public SimulatedMember? Member { get; private set; }

    /// <summary>The replica of the running member.</summary>
    public Replica? Replica => Member?.Replica;

    /// <summary>The consensus core of the running member.</summary>
    public RaftCore? Core => Member?.Loaded.Core;

    /// <summary>The store of the running member.</summary>
    public KeyValueStore? Store => Member?.Loaded.Store;

    /// <summary>The log of the running member in stable storage, as an observer sees it.</summary>
    public SyncedLog? Disk => Member?.Disk;

    /// <summary>True if the member could not read its data, and waits for the others to replace it.</summary>
    public bool IsSilent => Member?.Loaded.SilentBecause is not null;

    /// <summary>Runs an action soon, as an event of this process. It takes the place of the thread pool.</summary>
    public void Run(Action work) => Process.After(TimeSpan.Zero, work);

    /// <inheritdoc/>
    public void RunLong(Action work) => Process.After(random.Between(TimeSpan.Zero, MostLongTime), work);

    /// <inheritdoc/>
    public void RunDiskWork(Action work) => Process.After(Machine.Speed.DrawScratch(), work);

    /// <inheritdoc/>
    public IDisposable StartClusterTicks(string name, Action<int> tick, Func<int> quiet, out Action hurry)
    {
        int rested = 0;
        hurry = static () => { }; // each tick asks again
        return new SimulatedTicker(world.Scheduler, Machine.Clock, Process, ClusterTimes.Tick, () =>
        {
            if (++rested < quiet()) return;
            (int passed, rested) = (rested, 0);
            tick(passed);
        });
    }

    /// <inheritdoc/>
    public IMemberThreads CreateForMember(FolderIdentity who, ReplicaStart start, ShardNodeOptions options)
    {
        world.LoadedIn.Add(Shard!.State);
        world.Inits?.SeeOpened(Machine);
        Machine.SeeOpened(who, hasData: start.SilentBecause is null);
        Machine.Shard.SeeOpened(Machine, who, start.Store);
        if (world.IsCluster) start.Store.SlotChanging = (slot, before, after) => world.SeeSlot(this, slot, before, after);
        if (world.Changes is { } changes) start.Store.Observe(changes.ObserverOf(who.Shard, start.Store));
        foreach (IWorldPart part in world.Parts) part.Open(start.Store);
        Recovered log = start.Recovered;
        world.Trace?.Add(Process.Name, $"is node {who.Node}, log {log.FirstIndex}–{log.LastIndex}, term {log.HardState.Term}");
        opened = start.Store;
        return new SimulatedMember(world.Scheduler, this, start) { Started = member => Member = member, Closed = SeeClosed };
    }

    /// <inheritdoc cref="NameServer.FindAsync"/>
    public Task<string?> ResolveAsync(string address, NameFallback fallback, TimeSpan limit) =>
        names is null ? Task.FromResult<string?>(address) : world.Names!.FindAsync(names, address, fallback, limit);

    /// <summary>Checks the node after an event of its process. The task of its end would continue on another thread.</summary>
    public void Poll()
    {
        if (Shard is null || hasEnded) return;
        if (world.Trace is { } trace && Shard.State != tracedState) trace.Add(Process.Name, $"is in the state {tracedState = Shard.State}");
        if (Shard.Ended.IsCompleted) HandleEnd(Shard.Ended.Result);
    }

    /// <summary>Ends the process at once.</summary>
    public void End()
    {
        Process.Kill();
        _ = Replica?.Gather(); // no step may follow, although the store wakes those who await its reads
        opened?.Dispose();
        opened = null;
    }

    /// <summary>Stops a member in good order, as SIGTERM does, and starts it again.</summary>
    public void Stop()
    {
        if (isStopping || Member is null) return;
        isStopping = true;
        Run(() => After(Shard!.HandOverAsync(HandOverTimeout), () => After(Shard.StopAsync(StopTimeout), CloseAndRestart)));

        void After(Task task, Action then) =>
            _ = task.ContinueWith(_ => then(), CancellationToken.None, TaskContinuationOptions.HideScheduler, Scheduler);
    }

    private void Start()
    {
        try
        {
            Parts = CreateParts();
            var wired = new WiredNode(Parts, world.Starts.Complete(Machine, CreateOptions()), OpenNetwork());
            Shard = wired.Shard;
            wired.Start();
            wired.Serve(Parts.Log);
        }
        catch (Exception failure) when (failure is FileFailedException or LogFailedException or ScratchFailedException)
        {
            HandleEnd(NodeLife.EndOf(failure));
        }
    }

    private NodeParts CreateParts()
    {
        var settings = new ApiSettings
        {
            AdvertisedApi = Machine.ApiAddress,
            IsJoinable = true,
            HasStaleReplicaReads = Machine.IsSpare,
            MaxValueBytes = RedisProcess.Options.MaxValueBytes,
            HasDefaultMaxValue = true,
            Memory = new(64 << 20),
            Turns = world.HasTinyTurns ? Floods.TinyTurns : new(),
            Time = Time,
            LeaderTimeout = Router.LeaderTimeoutFor(world.ReplicaOptions.RequestTimeout),
            Live = world.Starts.SettingsOf(Machine),
            Access = world.Has(Features.Users) ? new(static () => RightsWorld.ClusterKey) { Time = Time } : null,
            Passwords = world.Has(Features.Password) && Passwords.TryParse("secret", out Passwords? passwords, out _) ? passwords : null,
        };
        var runtime = new NodeRuntime(
            this, random.Fork(), AllocatedBytes: static () => 0, HasFreeMemory: static _ => true,
            NowMilliseconds: () => (long)Time.GetElapsedTime(0).TotalMilliseconds)
        {
            Searches = new(FirstUnits: 24, Units: 16, Pause: TimeSpan.FromMilliseconds(2)), // so that writes come between the slices
        };
        var timer = new RequestTimer(settings, static () => { }, static () => 0);
        return new NodeParts(settings, timer, new FaultLog(world, Process.Name), runtime)
        {
            Router = { AfterOthers = next => Process.After(TimeSpan.FromMilliseconds(random.Next(5)), next) }, // so few clients meet, too
        };
    }

    private NodeNetwork OpenNetwork()
    {
        SimulatedCalls calls = world.Network.OpenClusterPort(Machine.ClusterAddress, Machine.RaftAddress, Process);
        if (names is not null) calls.Resolve = ResolveAsync;
        return new NodeNetwork(calls, Process.Nonce, calls.Serve, AnswerHttp)
        {
            ClusterAddress = world.HasClusterPorts ? Machine.ClusterAddress : null,
            Members = world.HasClusterPorts ? Machine.Members : [],
            Moves = world.Has(Features.DefaultTimes) ? NodeSizes.Moves : NodeSizes.Moves with { LongCall = TimeSpan.FromSeconds(20) },
        };

        ForwardedRights AnswerHttp(ByteBudget budget)
        {
            Forwarded = budget;
            return new ForwardedRights(new AccessKey(Parts!.Router, () => Shard));
        }
    }

    private RaftOptions CreateRaftOptions()
    {
        if (world.Has(Features.DefaultTimes)) return NodeSizes.Core;
        RaftOptions quick = NodeSizes.Core with { IdleTicks = 20 }; // so that leaders often rest and are woken
        return Machine == Machine.Shard.Machines[^1] ? quick.WithElectionTicks(25) : quick; // options may differ
    }

    private ShardNodeOptions CreateOptions() => new()
    {
        Folder = Machine.DataFolder,
        RaftAddress = Machine.RaftAddress,
        ApiAddress = Machine.ApiAddress,
        JoinAddresses = JoinList = Machine.ChooseJoinList(),
        Slots = world.IsCluster && Machine == Machine.Shard.Machines[0] && !Machine.Shard.IsFounded ? Machine.Shard.Slots : null,
        BootstrapsManually = world.Has(Features.ManualBootstrap),
        IsSpare = Machine.IsSpare,
        Priority = Machine.Priority,
        Voters = world.Voters,
        Zone = Machine.Zone,
        KnownLevel = KnownLevel,
        BootstrapLevel = Machine.FoundsAt,
        BootstrapsWithJson = true,
        Replica = world.ReplicaOptions,
        AttachIndexes = new IndexOptions { MaxDirtyBytes = 300 }.AttachTo, // a batch of four documents overflows
        Shared = OptionTexts.Of(Settings!.Own.Given),
        Log = NodeSizes.Log,
        Raft = CreateRaftOptions(),
        Files = Machine.Disk,
        Transport = Listen,
        JoinClient = new SimulatedJoins(world, this),
        Loggers = world.Trace?.LoggersFor(Process.Name) ?? NullLoggerFactory.Instance,
    };

    private SimulatedTransport Listen(PeerIdentity identity, ITransportEvents events)
    {
        SimulatedTransport transport = world.Network.Listen(Machine.RaftAddress, Process);
        if (names is not null) transport.Resolve = (address, fallback) => ResolveAsync(address, fallback, TimeSpan.FromSeconds(1));
        transport.SetIdentity(identity);
        transport.Start(events);
        return transport;
    }

    private void SeeClosed()
    {
        (opened, Member) = (null, null);
        if (Shard!.State == NodeState.Rejoining && !Machine.HasOldFolder && !Machine.IsSpoilt)
            world.Fail(new("a member with all its data is replaced", $"{Process.Name} rejoins"));
    }

    private void HandleEnd(NodeEnd end)
    {
        hasEnded = true;
        if (Machine.HasLostPower) return; // this only looks like the end of the node; the world switches the machine off
        world.Trace?.Add(Process.Name, $"ends by itself: {end.Reason}: {end.Detail}");
        if (end.Detail.Contains("scratch file", StringComparison.Ordinal)) world.Count(PagedStores.Failures);
        bool isExpected = end.Reason switch
        {
            NodeEndReason.DiskFailed => Machine.MayDiskFail || Machine.IsSpoilt,
            NodeEndReason.FolderNotUsable => Machine.Shard.IsToBeRecovered, // gossip still counts the lost leader as alive
            _ => false,
        };
        if (isExpected) CloseAndRestart();
        else world.Fail(new($"a node ended: {end.Reason}", $"{Process.Name}: {end.Detail}"));
    }

    /// <summary>Ends the process after a last moment, and lets a supervisor start it again.</summary>
    private void CloseAndRestart() => Process.After(random.Between(TimeSpan.Zero, MostEndTime), () =>
    {
        Shard?.Close();
        if (Machine.HasLostPower) return;
        Machine.Kill();
        world.Scheduler.After(random.Between(TimeSpan.Zero, MostRepair), Machine.Start);
    });

    /// <summary>Ends the world if a part of the node meets a fault in the code. A node only logs that.</summary>
    private sealed class FaultLog(World world, string name) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            world.Trace?.Add(name, formatter(state, exception));
            if (logLevel >= LogLevel.Error && exception is not (null or SimulatedCrashException))
                world.Fail(new("a part of a node threw", $"{name}: {exception}"));
        }
    }
}
