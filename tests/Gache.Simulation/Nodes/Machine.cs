using System.Text;
using Gache.Cluster.Routing;
using Gache.Lifecycle;
using Gache.Raft;
using Gache.Replication;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Simulation.Clock;
using Gache.Simulation.Disks;
using Gache.Simulation.Files;
using Gache.Simulation.Shards;
using Gache.Simulation.Watching;
using Gache.Simulation.Workload;
using Gache.Store.Commands;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Simulation.Nodes;

/// <summary>One machine of a world, with its clocks and disk, which outlive processes, and the process that is running on it.</summary>
internal sealed class Machine : IEndpoint
{
    /// <summary>The folder in which a node keeps its data.</summary>
    public const string DataFolder = "/data";

    private static readonly TimeSpan MostUntilUpgrade = TimeSpan.FromSeconds(30);

    private readonly World world;
    private readonly SeededRandom random;
    private readonly bool leavesOutList;
    private string? oldContact; // the one address of an old command line; that machine may have died since
    private IReadOnlyList<string>? firstList;
    private int starts;
    private int reads;

    /// <summary>Creates a machine that is switched off.</summary>
    /// <param name="world">The world of the machine.</param>
    /// <param name="shard">The shard that the machine belongs to.</param>
    /// <param name="number">The machine's number in its world.</param>
    /// <param name="random">The machine's random source.</param>
    /// <param name="isOfTheBeginning">
    /// True if the machine exists from the start. Only such a machine may run a version that does not know all commands.
    /// </param>
    public Machine(World world, SimulatedShard shard, int number, SeededRandom random, bool isOfTheBeginning)
    {
        (this.world, Shard) = (world, shard);
        this.random = random;
        Zone = !world.HasDeaths ? "" : $"zone-{(isOfTheBeginning ? number % 3 : random.Next(3))}";
        Priority = (byte)(world.HasDeaths && random.Chance(0.25) ? 0 : 1);
        Clock = new MachineClock(world.Scheduler);
        Speed = new DiskSpeed(random.Fork());
        Disk = new SimulatedFileSystem(random.Fork());
        leavesOutList = random.Chance(0.4);
        bool runsLastRelease = isOfTheBeginning && random.Chance(0.2) && MayBeEarlier && world.EarlierLevel == FeatureLevels.Oldest;
        KnownLevel = runsLastRelease ? FeatureLevels.Oldest : FeatureLevels.Latest;
    }

    /// <summary>The name for traces, which is also the host in the machine's addresses.</summary>
    public required string Name { get; init; }

    /// <summary>The shard that the machine belongs to.</summary>
    public SimulatedShard Shard { get; private set; }

    /// <summary>The value of <c>--zone</c>.</summary>
    public string Zone { get; }

    /// <summary>The value of <c>--spare</c>.</summary>
    public bool IsSpare { get; set; }

    /// <summary>The value of <c>--priority</c>. No spare has 0, because the shards count on their spares.</summary>
    public byte Priority => IsSpare ? (byte)1 : field;

    /// <summary>True if <c>--raft-join</c> has the machines of all shards. The node must find its shard by itself.</summary>
    public bool ListsAllShards { get; set; }

    /// <summary>True if the machine starts with the <c>--raft-join</c> of its first start, as from an old image.</summary>
    public bool HasFirstList { get; set; }

    /// <summary>True from a death or a disaster until the machine is started again.</summary>
    public bool IsGone { get; set; }

    /// <summary>The address of the raft port.</summary>
    public string RaftAddress => $"{Name}:7000";

    /// <inheritdoc/>
    public string ApiAddress => $"{Name}:8000";

    /// <summary>The address of the cluster port.</summary>
    public string ClusterAddress => $"{Name}:9000";

    /// <summary>The value of <c>--cluster-members</c>: the founder of the cluster, and the founder of this machine's shard.</summary>
    public IReadOnlyList<string> Members =>
        [.. new[] { world.Machines[0], Shard.Machines[0] }.Where(_ => this != world.Machines[0]).Select(m => m.ClusterAddress).Distinct()];

    /// <summary>The machine's clocks.</summary>
    public MachineClock Clock { get; }

    /// <summary>The speed of the machine's disk.</summary>
    public DiskSpeed Speed { get; }

    /// <summary>The machine's disk.</summary>
    public SimulatedFileSystem Disk { get; private set; }

    /// <summary>The member that was last loaded from the data folder; null if there was none.</summary>
    public FolderIdentity? Folder { get; private set; }

    /// <summary>An earlier copy of the data folder; null if there is none.</summary>
    public FolderCopy? OldCopy { get; private set; }

    /// <summary>True once the folder was replaced by an old copy. Lost data is then no defect.</summary>
    public bool HasOldFolder { get; private set; }

    /// <summary>True from when a byte of the disk was changed until the node has started with the remaining data, or rejoined.</summary>
    public bool IsSpoilt { get; set; }

    /// <summary>True once a disk operation was told to fail here. A node that ends because of its disk is then no defect.</summary>
    public bool MayDiskFail { get; set; }

    /// <summary>True if the power failed during a disk operation.</summary>
    public bool HasLostPower => Disk.Faults.CrashAtOperation is > 0 and long at && Disk.Operations >= at;

    /// <summary>The process that is running here, or was the last to run.</summary>
    public SimulatedNode? Run { get; private set; }

    /// <inheritdoc/>
    public SimulatedProcess? Process => Run?.Process;

    /// <summary>True while a process runs here, paused or not.</summary>
    public bool IsUp => Process is { IsAlive: true };

    /// <summary>True while the node leads its shard.</summary>
    public bool IsLeader => IsUp && Run is { Replica: not null } && Run.Core is { Role: Role.Leader };

    /// <summary>
    /// The feature level of the program that is started here. Some machines begin with the last release, and are upgraded at their second
    /// start.
    /// </summary>
    public uint KnownLevel { get; private set; }

    /// <summary>When the machine last started again, as after an upgrade; null if it never has.</summary>
    public TimeSpan? RestartedAt { get; private set; }

    /// <summary>The feature level of a shard that is founded here. Half of the shards are founded as by an earlier version.</summary>
    public uint FoundsAt => random.Chance(0.5) && MayBeEarlier ? world.EarlierLevel : KnownLevel;

    /// <summary>False for the shard that a lone one grows by. A new version creates it.</summary>
    private bool MayBeEarlier => world.Has(Features.Upgrades) && (Shard.Number == 1 || !world.Has(Features.Growth));

    /// <summary>Returns the value of <c>--raft-join</c> for a start: usually one list for all machines of the shard.</summary>
    /// <remarks>The machine that creates a shard needs no list, and neither does one whose folder knows the others.</remarks>
    public IReadOnlyList<string> ChooseJoinList()
    {
        firstList ??= [.. Shard.Machines.Select(machine => machine.ApiAddress)];
        if (HasFirstList) return firstList;
        if (ListsAllShards) return [.. world.Machines.Select(machine => machine.ApiAddress)];
        oldContact ??= Shard.Machines.Find(machine => machine != this)?.ApiAddress;
        if (world.HasDeaths && Folder is not null && !leavesOutList && !IsSpare && oldContact is not null) return [oldContact];
        bool needsNone = Folder is not null || (this == Shard.Machines[0] && !Shard.IsFounded);
        return needsNone && leavesOutList && !IsSpare ? [] : [.. Shard.Machines.Select(machine => machine.ApiAddress)];
    }

    /// <summary>Called when a process has loaded the data of a member.</summary>
    /// <param name="who">The member.</param>
    /// <param name="hasData">False if its data cannot be read.</param>
    public void SeeOpened(FolderIdentity who, bool hasData)
    {
        if (who != Folder) (Folder, OldCopy, HasOldFolder) = (who, null, false);
        if (hasData) IsSpoilt = false;
    }

    /// <summary>Starts a process if none is running.</summary>
    public void Start()
    {
        if (IsUp || IsGone) return;
        if (starts++ > 0) (KnownLevel, RestartedAt) = (FeatureLevels.Latest, world.Scheduler.Now);
        else if (KnownLevel < FeatureLevels.Latest) UpgradeSoon();
        var process = new SimulatedProcess(world.Scheduler, $"{Name}.{starts}", random.NextUInt64()) { Order = (ulong)starts };
        world.Trace?.Add(process.Name, "starts");
        Disk.Created = path => world.Count("histories in files", Path.GetFileName(path) == "history" ? 1 : 0);
        if (world.Has(Features.ColdValues)) Disk.Faults.CachedProbability = random.Pick([0, 0.2, 0.8]);
        Run = new SimulatedNode(world, this, process, random.Fork());
    }

    private void UpgradeSoon() => world.Scheduler.After(random.Between(TimeSpan.Zero, MostUntilUpgrade), () =>
    {
        if (KnownLevel == FeatureLevels.Latest) return;
        if (Process is { IsRunning: true })
        {
            if (Run is { Replica: null } && Shard.IsFounded)
            {
                Kill(); // the shard may never accept this version
                Start();
                return;
            }

            Stop();
        }

        UpgradeSoon(); // try again, because a process does not stop while it founds a shard
    });

    /// <summary>Kills the process. The page cache stays.</summary>
    public void Kill()
    {
        if (!IsUp) return;
        world.Trace?.Add(Process!.Name, "is killed");
        Disk.Kill();
        Run!.End();
    }

    /// <summary>Switches the machine off. Some of the data that was not synced is lost.</summary>
    public void LosePower()
    {
        if (IsUp) world.Trace?.Add(Process!.Name, "loses power");
        Disk.Crash();
        if (IsUp) Run!.End();
    }

    /// <summary>Pauses the process.</summary>
    public void Pause() => Process?.Pause();

    /// <summary>Resumes the process.</summary>
    public void Resume() => Process?.Resume(random.Chance(0.5) ? random : null);

    /// <summary>Asks the process to stop. It is started again afterwards.</summary>
    public void Stop() => Run?.Stop();

    /// <summary>Empties the data folder, as a new disk would.</summary>
    public void Wipe()
    {
        Disk = new SimulatedFileSystem(random.Fork());
        Folder = null;
        (OldCopy, HasOldFolder, IsSpoilt) = (null, false, false);
    }

    /// <summary>Makes the machine part of the shard that replaces its lost one.</summary>
    /// <param name="successor">The new shard.</param>
    /// <param name="keepsFolder">True if this machine has the only folder that is left.</param>
    public void Lose(SimulatedShard successor, bool keepsFolder)
    {
        LosePower();
        if (!keepsFolder) Wipe();
        (Shard, IsGone, OldCopy) = (successor, true, null);
    }

    /// <summary>Changes one byte of one file.</summary>
    /// <returns>False if there was no byte that may be changed.</returns>
    public bool Spoil(SeededRandom random)
    {
        if (Rot.Spread(Disk, Folder!, random) is not { } place) return false;
        IsSpoilt = true;
        world.Trace?.Add(Name, $"{place} goes bad");
        return true;
    }

    /// <summary>Keeps a copy of the present data folder.</summary>
    public void KeepCopy()
    {
        if (Folder is null || Run?.Core is not { } core) return;
        OldCopy = new FolderCopy(CopyOf(Disk), Folder, core.Configuration);
    }

    /// <summary>Replaces the data folder by the earlier copy.</summary>
    public void PutBackCopy()
    {
        (SimulatedFileSystem disk, FolderIdentity folder, _) = OldCopy!;
        (Disk, Folder, OldCopy, HasOldFolder) = (CopyOf(disk), folder, null, true);
    }

    /// <inheritdoc/>
    public ValueTask<WriteAnswer> WriteAsync(ClientOperation write, byte[] value) => WriteAsync(write, value, CancellationToken.None);

    /// <inheritdoc/>
    public async ValueTask<WriteAnswer> WriteAsync(ClientOperation write, byte[] value, CancellationToken gone)
    {
        if (Run?.Replica is null) return new WriteAnswer(NotYet);
        byte[] keyBytes = Encoding.UTF8.GetBytes(write.Key);
        if (Elsewhere(Slot.Of(keyBytes), isTried: false) is { } away) return new WriteAnswer(away);
        byte[] command = Encode(write, keyBytes, value);
        WriteAnswer answer = write.Wait > TimeSpan.Zero
            ? await Run.Shard!.WriteAsync(SimulatedPermit.Lasting, command, write.Wait, default, gone).ConfigureAwait(false)
            : await Run.Shard!.WriteAsync(SimulatedPermit.Lasting, command).ConfigureAwait(false);
        if (answer.Refusal?.Code != RefusalCode.NotServed) return answer;
        if (value.Length > 0) Shard.SeeRefusedByApply(ValueCodec.Decode(value));
        return new WriteAnswer(Elsewhere(Slot.Of(keyBytes), isTried: true) ?? answer.Refusal);
    }

    /// <summary>Writes an encoded command. Runs inside the process.</summary>
    /// <param name="key">A key in the command's slot.</param>
    /// <param name="command">The command. Do not change it after this call.</param>
    public async ValueTask<WriteAnswer> WriteAsync(byte[] key, byte[] command)
    {
        if (Run?.Replica is null) return new WriteAnswer(NotYet);
        int slot = Slot.Of(key);
        if (Elsewhere(slot, isTried: false) is { } away) return new WriteAnswer(away);
        WriteAnswer answer = await Run.Shard!.WriteAsync(SimulatedPermit.Lasting, command).ConfigureAwait(false);
        return answer.Refusal?.Code == RefusalCode.NotServed ? new WriteAnswer(Elsewhere(slot, isTried: true) ?? answer.Refusal) : answer;
    }

    /// <summary>Reads the next keys of a scan. Runs inside the process.</summary>
    public async Task<Inspected<ScanPage>> ScanAsync(ScanQuery query)
    {
        int slot = query.From.Slot;
        if (Run?.Replica is not Replica replica) return new Inspected<ScanPage>(null, NotYet);
        if (Elsewhere(slot, isTried: false) is { } away) return new Inspected<ScanPage>(null, away);
        Inspected<ScanPage> answer =
            await replica.InspectLatestAsync((store, now) => store.Scan(query, now), continuesInline: true).ConfigureAwait(false);
        bool isOthers = answer.Seen is { } page
            && (page.Passed?.Contains(slot) ?? (page.End == ScanEnd.NotServed && page.Next.Slot == slot && page.Keys.Count == 0));
        return isOthers ? new Inspected<ScanPage>(null, Elsewhere(slot, isTried: true) ?? NotYet) : answer;
    }

    /// <summary>Reads the least keys of some slots, if this shard serves the first of them. Runs inside the process.</summary>
    public async Task<Inspected<OrderedPage>> ScanAsync(OrderedQuery query)
    {
        int slot = query.Slots.Slots.First();
        if (Run?.Replica is not Replica replica) return new(null, NotYet);
        if (Elsewhere(slot, isTried: false) is { } away) return new(null, away);
        Inspected<OrderedPage> answer =
            await replica.InspectLatestAsync((store, now) => store.Scan(query, now), continuesInline: true).ConfigureAwait(false);
        return answer.Seen?.Slots.Contains(slot) is false ? new(null, Elsewhere(slot, isTried: true) ?? NotYet) : answer;
    }

    /// <inheritdoc/>
    public void Refused(ClientOperation write)
    {
        if (write.WritesValue) world.SeeRefused(write.Value);
    }

    /// <inheritdoc/>
    public ValueTask<ReadAnswer> ReadAsync(string key, ReadLevel level) => ReadAsync(key, level, null, CancellationToken.None);

    /// <inheritdoc/>
    public ValueTask<ReadAnswer> ReadAsync(ClientOperation read, CancellationToken gone)
    {
        bool isStale = read.Kind == OperationKind.StaleRead;
        ReadTerms? terms = read.Known == 0 ? null
            : isStale ? new ReadTerms { Level = ReadLevel.Stale, MinRevision = read.Known }
            : new ReadTerms { Wait = read.Wait, Condition = new Condition { NoneOf = new[] { read.Known } } };
        return ReadAsync(read.Key, isStale ? ReadLevel.Stale : ReadLevel.Linearizable, terms, gone);
    }

    private async ValueTask<ReadAnswer> ReadAsync(string key, ReadLevel level, ReadTerms? terms, CancellationToken gone)
    {
        if (Run?.Replica is not Replica replica) return new ReadAnswer(NotYet);
        ulong committedBefore = Shard.LastCommitted;
        byte[] keyBytes = Encoding.UTF8.GetBytes(key);
        if (Elsewhere(Slot.Of(keyBytes), isTried: false, level == ReadLevel.Stale) is { } away) return new ReadAnswer(away);
        if (level == ReadLevel.Linearizable && world.Has(Features.FollowerReads) && Run.Cluster is null or { HasComparedAsMember: true })
            level = ReadLevel.LinearizableAtAnyMember;

        ulong storedBefore = StoredRevisionOf(keyBytes);
        ReadAnswer answer = terms is not null ? await replica.ReadAsync(keyBytes, terms, gone).ConfigureAwait(false)
            : ++reads % 2 == 0 ? await replica.ReadAsync(keyBytes, level).ConfigureAwait(false)
            : await ReadTwiceAsync(replica, keyBytes, level).ConfigureAwait(false);
        if (answer.Refusal?.Code == RefusalCode.NotServed)
            return new ReadAnswer(Elsewhere(Slot.Of(keyBytes), isTried: true) ?? answer.Refusal);

        if (level == ReadLevel.Stale || answer.Refusal is not null) return answer;
        if (level == ReadLevel.LinearizableAtAnyMember && replica.Status.Role != ReplicaRole.Leader) world.Count("reads at followers");
        if (!answer.IsFound && storedBefore != 0 && StoredRevisionOf(keyBytes) == storedBefore)
            world.Fail(new("a key was hidden", $"{Name} did not find {key}, which no entry has ended since revision {storedBefore}"));

        // The read must see everything that was committed anywhere when it was requested, even if no client could tell.
        if (replica.AppliedIndex < committedBefore)
            world.Fail(new(
                "a stale linearizable read",
                $"{Name} read {key} at {replica.AppliedIndex}, and {committedBefore} was committed before it was asked"));
        return answer;
    }

    /// <summary>Returns 0 for a key that is only on disk. A look at it would spare the client's read its wait.</summary>
    private ulong StoredRevisionOf(byte[] key) =>
        Run is { Replica.IsLoading: false, Store: { Pager.Failure: null } store }
        && store.Table.Blocks.FindResident(Slot.Of(key), key, out _) >= 0 && store.TryGet(key, out var value)
            ? value.Revision
            : 0;

    /// <summary>
    /// Reads a key twice in one request, as pipelines and batches read several keys. Both answers must come from one state.
    /// </summary>
    private async ValueTask<ReadAnswer> ReadTwiceAsync(Replica replica, byte[] key, ReadLevel level)
    {
        var both = new KeyReads();
        for (int i = 0; i < 2; i++) both.Add(key, Slot.Of(key));
        await replica.ReadAsync(both, level).ConfigureAwait(false);
        if (both[0] != both[1])
        {
            world.Fail(new(
                "two states in one request",
                $"{Name} read {Encoding.UTF8.GetString(key)} at revisions {both[0].Revision} and {both[1].Revision}"));
        }

        both[1].Dispose();
        return both[0];
    }

    private static byte[] Encode(ClientOperation write, byte[] key, byte[] value)
    {
        CommandKind kind = write.Kind switch
        {
            OperationKind.Set => CommandKind.Set,
            OperationKind.Put => CommandKind.Put,
            OperationKind.Add => CommandKind.Add,
            _ => CommandKind.Delete,
        };
        bool isPlain = write.Condition is null && kind != CommandKind.Add && write.IdempotencyKey is null && write.Ttl == TimeSpan.Zero;
        WriteOptions? options = isPlain ? null : new WriteOptions
        {
            Condition = write.Condition,
            Counter = kind == CommandKind.Add ? write.Counter : null,
            TtlMilliseconds = (ulong)write.Ttl.TotalMilliseconds,
            IdempotencyKey = Encoding.ASCII.GetBytes(write.IdempotencyKey ?? ""),
        };
        var draft = new CommandDraft(kind, key.Length, value.Length, options);
        key.CopyTo(draft.Key);
        value.CopyTo(draft.Value);
        draft.Seal();
        return draft.Bytes;
    }

    /// <summary>
    /// Returns where a node sends a request for a slot of another shard: to the owner's leader, or "try again". The server does the same.
    /// </summary>
    /// <param name="slot">The slot.</param>
    /// <param name="isTried">True if the replica has already refused the request.</param>
    /// <param name="isStaleRead">True if any member may answer.</param>
    /// <returns>Null if the request is to be carried out here.</returns>
    private Refusal? Elsewhere(int slot, bool isTried, bool isStaleRead = false)
    {
        if (Run?.Cluster is not { } cluster) return null;
        SlotRoute route = cluster.RouteOf(slot, isStaleRead);
        return route.Kind switch
        {
            RouteKind.Here when !isTried => null,
            RouteKind.Elsewhere =>
                new Refusal(RefusalCode.NotLeader, $"the key is of shard {route.Shard}", LeaderApi: route.Peer!.ApiAddress),
            _ => new Refusal(RefusalCode.NotServing, $"the key's slot is served by nobody who is known now: {route.Kind}"),
        };
    }

    /// <inheritdoc/>
    public void Failed(Exception exception) => world.Fail(new("a request threw", $"at {Name}: {exception}"));

    private static Refusal NotYet { get; } = new(RefusalCode.ShuttingDown, "the node is starting");

    private SimulatedFileSystem CopyOf(SimulatedFileSystem disk)
    {
        var copy = new SimulatedFileSystem(random.Fork());
        DiskCopy.Copy(disk, copy, DataFolder);
        return copy;
    }
}

/// <summary>A copy of a data folder.</summary>
/// <param name="Disk">The disk that holds the copy.</param>
/// <param name="Folder">The identity in the folder.</param>
/// <param name="Configuration">The members of the shard at that time.</param>
internal sealed record FolderCopy(SimulatedFileSystem Disk, FolderIdentity Folder, Raft.Membership.Configuration Configuration);
