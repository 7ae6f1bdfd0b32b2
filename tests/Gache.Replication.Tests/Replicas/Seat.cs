using Gache.Commands.Indexes;
using Gache.Lifecycle;
using Gache.Log;
using Gache.Log.Snapshots;
using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Membership;
using Gache.Replication.Membership;
using Gache.Replication.Transport;
using Gache.Simulation.Files;
using Gache.Store;
using Gache.Store.Commands;
using Microsoft.Extensions.Logging.Abstractions;

namespace Gache.Replication.Tests.Replicas;

/// <summary>One machine of a <see cref="Room"/>. Its disk stays when a replica on it ends.</summary>
internal sealed class Seat(Room room, string name) : IBackground
{
    public const string Folder = "/data";

    private readonly Queue<Action> background = new();
    private readonly Queue<Action> handedOver = new(); // to "another thread", which would go on beside the test's
    private readonly Queue<Action> diskWork = new();
    private ReplicaStart? start;
    private int ticksPassed;
    private int ticksAsleep;
    private bool isHurried;

    /// <summary>True while work that the replica gives to other threads must wait.</summary>
    public bool HoldsOtherThreads { get; set; }

    /// <summary>True while the reads and writes of scratch files must wait.</summary>
    public bool HoldsScratch { get; set; }

    public string RaftAddress { get; set; } = $"{name}:7000";

    /// <summary>The peers that its transport was told to connect to.</summary>
    public IReadOnlyCollection<PeerAddress> Dials { get; set; } = [];

    public string ApiAddress { get; } = $"{name}:8000";

    public SimulatedFileSystem Disk { get; set; } = new(new Random(7));

    public DataFolder Data => new(Disk, Folder);

    /// <summary>The identity of the replica. A machine that is joining has only the id.</summary>
    public PeerIdentity Identity { get; private set; } = new(default, default, default, 0, "", "");

    public NodeId Node => Identity.Node;

    public bool IsUp => start is not null;

    public Replica Replica { get; private set; } = null!;

    public RaftCore Core => start!.Core;

    public WriteAheadLog Log => start!.Log;

    /// <summary>The options for the next start.</summary>
    public ReplicaOptions Options { get; set; } = Room.ReplicaSizes;

    /// <summary>The options of its search indexes for the next start; null for a store without any.</summary>
    public IndexOptions? Indexes { get; set; }

    public KeyValueStore Store => start!.Store;

    public ulong StoreTimeMilliseconds => start!.Store.StoreTimeMilliseconds;

    public IReadOnlyList<SnapshotFile> Snapshots => start!.Snapshots.List();

    /// <summary>Returns the paths of all snapshots on its disk, the newest last. This also works while it is down.</summary>
    public string[] SnapshotsOnDisk() =>
        [.. Disk.List(Data.SnapshotsOf(Node)).Where(name => name.EndsWith(".snapshot", StringComparison.Ordinal)).Select(name => $"{Data.SnapshotsOf(Node)}/{name}")];

    public SnapshotFolder SnapshotFolder => start!.Snapshots;

    /// <summary>The reason why the replica ended, or null.</summary>
    public NodeEnd? End { get; private set; }

    /// <summary>Whether writes to the log's disk are held back.</summary>
    public bool HoldsLog { get; set; }

    /// <summary>Whether the background starts no further work. It writes and reads snapshots.</summary>
    public Func<bool> HoldsBackground { get; set; } = static () => false;

    /// <summary>The number of actions that wait for the background.</summary>
    public int BackgroundCount => background.Count;

    /// <summary>After this many further writes, <see cref="HoldsLog"/> is set.</summary>
    public int WritesUntilHeld { get; set; }

    public Func<long> FreeDiskBytes { get; set; } = () => long.MaxValue / 2;

    /// <summary>The level of commands that its program can apply, from the next start on.</summary>
    public uint KnownLevel { get; set; } = FeatureLevels.Latest;

    /// <summary>Its <c>--zone</c>, from the next start on.</summary>
    public string Zone { get; set; } = "";

    /// <summary>Whether it joins as a spare.</summary>
    public bool IsSpare { get; set; }

    /// <summary>Its <c>--priority</c>, from the next start on.</summary>
    public byte Priority { get; set; } = PeerIdentity.DefaultPriority;

    /// <summary>Its <c>--voters</c>, from the next start on.</summary>
    public int Voters { get; set; }

    /// <summary>The level of commands that its store allows.</summary>
    public uint FeatureLevel => start!.Store.FeatureLevel;

    /// <summary>Whether it believes that it leads.</summary>
    public bool Leads => IsUp && Core.Role == Role.Leader;

    /// <summary>Founds a shard on an empty disk.</summary>
    public void Found(IEnumerable<Member>? deadLearners = null, uint level = FeatureLevels.Latest)
    {
        var who = new FolderIdentity(NodeId.New(room.Random), ShardId.New(room.Random), ClusterId.New(room.Random));
        Member[] others = [.. deadLearners ?? []];
        var alone = new Configuration([new Member(who.Node, RaftAddress, ApiAddress), .. others], [who.Node], learners: others.Select(m => m.Id));
        ReplicaStart.Found(Disk, Data, who, alone, null, Room.LogSizes, room.Random, level);
        Data.WriteIdentity(who);
        Start();
    }

    /// <summary>Starts with an empty disk, answers probes under a new id, and asks a member to join.</summary>
    /// <returns>The member's answer.</returns>
    public Task<JoinAnswer> AskToJoin(Seat member, int seenMembers = 0)
    {
        Identity = new PeerIdentity(NodeId.New(room.Random), default, default, room.NextNonce(), RaftAddress, ApiAddress)
        {
            FeatureLevel = KnownLevel, IsSpare = IsSpare, Priority = Priority,
        };
        return member.Replica.JoinAsync(new JoinRequest(RaftAddress, Node, ApiAddress, default, default) { SeenMembers = seenMembers });
    }

    /// <summary>Starts as the member that the answer describes.</summary>
    public void StartAs(JoinAnswer answer)
    {
        var who = new FolderIdentity(answer.Node, answer.Shard, answer.Cluster);
        ReplicaStart.CreateLog(Disk, Data, who, Room.LogSizes);
        Data.WriteIdentity(who);
        Start();
    }

    /// <summary>Starts a process with the folder on the disk.</summary>
    public void Start()
    {
        FolderIdentity who = Data.ReadIdentity() ?? throw new InvalidOperationException($"the folder of {name} names no shard");
        Identity = new PeerIdentity(who.Node, who.Shard, who.Cluster, room.NextNonce(), RaftAddress, ApiAddress)
        {
            FeatureLevel = KnownLevel, Zone = Zone, IsSpare = IsSpare, Priority = Priority, Voters = Voters,
        };
        End = null;
        start = ReplicaStart.OpenOrStaySilent(Disk, Data, who, Room.LogSizes, room.CoreOptions, room.Random, Options);
        if (Indexes is not null) ShardIndexes.AttachTo(start.Store, Indexes);
        Replica = new Replica(new ReplicaParts
        {
            Identity = Identity, Core = start.Core, Log = start.Log, Submit = start.Log.Submit, Store = start.Store, Snapshots = start.Snapshots,
            SnapshotBytes = start.SnapshotBytes, Damages = start.Damages, Transport = new SeatTransport(room, this), Background = this, Time = room.Time, CreateHistoryFile = () => Data.CreateHistory(who.Node), FreeDiskBytes = () => FreeDiskBytes(),
            HandOver = handedOver.Enqueue, Logger = NullLogger.Instance, Options = Options, End = how => End = how,
            RememberMute = term => Data.WriteMute(who.Node, term), MuteSinceTerm = Data.ReadMute(who.Node), SilentBecause = start.SilentBecause,
            RememberMembers = known => MembersFile.Write(Data, who.Node, known), FindMissingFile = start.Log.FindMissing,
            RunDiskWork = diskWork.Enqueue,
            Clock = ClockFile.Read(Data, who.Node), RememberClock = note => ClockFile.Write(Data, who.Node, note),
        });
        (ticksPassed, ticksAsleep) = (0, 1);
        Replica.TakePassedTicks = () => Interlocked.Exchange(ref ticksPassed, 0);
        Replica.Hurry = () => isHurried = true;
        room.Connected(this);
    }

    /// <summary>How often a due tick woke it.</summary>
    public int TimesWoken { get; set; }

    /// <summary>
    /// Passes 10 ms. Like a node's ticker, it sleeps through ticks at which nothing is due, and the next step takes them.
    /// </summary>
    public void Tick()
    {
        if (!HoldsLog && Log.NeedsPreparing) Log.PrepareAhead(); // an idle writer deletes released segments, too
        if (isHurried) ticksAsleep = Replica.QuietTicks;
        if (Replica.IsHurried) ticksAsleep = 1;
        isHurried = false;
        if (++ticksPassed < ticksAsleep) return;
        ticksPassed--;
        TimesWoken++;
        Replica.Tick();
        ticksAsleep = Replica.QuietTicks;
    }

    /// <summary>Simulates kill -9, which keeps the page cache.</summary>
    public void Kill()
    {
        Disk.Kill();
        if (Store.Pager.IsActive) _ = Replica.Gather(); // no step may follow, although the store wakes those who await its reads
        start!.Store.Dispose();
        start = null;
        HoldsLog = false;
        background.Clear();
        handedOver.Clear();
        diskWork.Clear();
        room.Disconnected(this);
    }

    public void Run(Action work) => background.Enqueue(work);

    /// <summary>Completes the work that waits for the disk.</summary>
    /// <returns>True if there was any.</returns>
    public bool Work()
    {
        bool worked = false;
        while (IsUp && !HoldsOtherThreads && handedOver.TryDequeue(out Action? next))
        {
            next();
            worked = true;
        }

        while (IsUp && !HoldsScratch && diskWork.TryDequeue(out Action? job))
        {
            job();
            worked = true;
        }

        while (IsUp && !HoldsBackground() && background.TryDequeue(out Action? work))
        {
            work();
            worked = true;
        }

        while (IsUp && !HoldsLog && Log.TryTake(out LogBatch batch))
        {
            Log.Write(batch);
            Durable durable = Log.Sync(batch);
            if (Log.NeedsPreparing) Log.PrepareAhead();
            if (WritesUntilHeld > 0) HoldsLog = --WritesUntilHeld == 0;
            Replica.LogCompleted(durable);
            worked = true;
        }

        return worked;
    }
}
