using Gache.Lifecycle;
using Gache.Lifecycle.Recovery;
using Gache.Node.Access;
using Gache.Primitives;
using Gache.Raft;
using Gache.Simulation.Nodes;
using Gache.Simulation.Shards;
using Gache.Store;
using Gache.Store.Backups;
using Gache.Store.Slots;

namespace Gache.Simulation.Faults;

/// <summary>
/// An operator who adds, replaces, re-images and restores machines, one task after the other. Free addresses go to new machines of any
/// shard. The <see cref="Nemesis"/> restarts and wipes machines meanwhile.
/// </summary>
/// <param name="world">A world with <see cref="Features.ManualBootstrap"/>.</param>
/// <param name="random">The operator's random source.</param>
/// <param name="whenHealed">Called when the last task has ended.</param>
internal sealed class MachineOperator(World world, SeededRandom random, Action whenHealed)
{
    private const int MostMachines = 6;

    private static readonly TimeSpan MostGap = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollEvery = TimeSpan.FromMilliseconds(100);

    private readonly List<Machine> retired = []; // their addresses are free
    private bool owesRestore = world.Seed % 10 == 1; // so that a run of few seeds has one, too

    /// <summary>Begins the next task after a pause.</summary>
    public void Begin() => Later(() =>
    {
        if (world.IsHealed) whenHealed();
        else if (!world.Shards.TrueForAll(static one => one.IsFounded) || !TryAct(random.Pick(world.Shards))) Begin();
    });

    /// <summary>Returns the core of a leader that knows all changes of members; null if there is none.</summary>
    private static RaftCore? LeaderOf(SimulatedShard shard) => shard.Machines
        .Where(static machine => machine.IsLeader).Select(static machine => machine.Run!.Core!)
        .FirstOrDefault(core => core is { IsConfigurationChanging: false, HasCommittedInTerm: true } && core.Term == shard.LastLedTerm);

    /// <summary>Returns true if a shard keeps its majority without any one machine.</summary>
    private static bool CanSpareOne(SimulatedShard shard) =>
        LeaderOf(shard)?.Configuration.Voters is { Length: >= 3 } voters
        && voters.All(voter => shard.Machines.Exists(machine => machine.Folder?.Node == voter));

    private static BackupReader Backup(Machine leader)
    {
        (KeyValueStore store, ClusterId cluster) = (leader.Run!.Store!, leader.Folder!.Cluster);
        var writer = new BackupWriter(cluster, leader.Clock.UtcNow);
        var copier = new SlotCopier(SlotSet.All, leader.Shard.Id, long.MaxValue);
        CopyState state;
        do state = copier.CopyNext(store, leader.Run.Replica!.StoreTimeMilliseconds, writer);
        while (state == CopyState.More);
        writer.WriteEnd();
        return BackupReader.OpenAsync(new MemoryStream(writer.Pending.ToArray()), CancellationToken.None).GetAwaiter().GetResult();
    }

    /// <summary>Returns true if a task has begun, and will call <see cref="Begin"/> at its end.</summary>
    private bool TryAct(SimulatedShard shard)
    {
        Machine old = random.Chance(0.3) && shard.Leader is { } leader ? leader : random.Pick(shard.Machines);
        switch (owesRestore && world.Shards.Count == 1 ? 3 : random.Next(12))
        {
            case 0 when shard.Machines.Count < MostMachines:
                Add(shard, isSpare: random.Chance(0.5));
                return false;
            case 1 or 2:
                BringBack(shard, isReimaged: random.Chance(0.7));
                return false;
            case 3 when world.Shards.Count == 1:
                return TryLoseAllAndRestore(shard);
            case >= 4 and < 8 when CanSpareOne(shard) && shard.Machines.Count < MostMachines:
                Add(shard, old.IsSpare);
                Later(() => Retire(old, Begin));
                return true;
            case >= 8 when CanSpareOne(shard):
                Retire(old, () => Later(() =>
                {
                    if (shard.Machines.Count < 5) Add(shard, old.IsSpare);
                    Begin();
                }));
                return true;
            default:
                return false;
        }
    }

    private void Later(Action then) => world.Scheduler.After(random.Between(TimeSpan.Zero, MostGap), then);

    private void Add(SimulatedShard shard, bool isSpare)
    {
        Machine? former = retired.Count > 0 && random.Chance(0.5) ? random.Pick(retired) : null;
        if (former is not null && former.Shard != shard && IsAwaited(former)) former = null;
        if (former is not null && retired.Remove(former)) world.Count("reused addresses");
        Machine machine = world.AddMachine(shard, former?.Name);
        world.Trace?.Add("operator", $"adds {machine.Name} in {machine.Zone} to shard {shard.Number}{(isSpare ? " as a spare" : "")}");
        machine.IsSpare = isSpare;
        machine.Start();
    }

    /// <summary>Returns true if a joiner lists an address. If another shard got it, that node would rightly choose its shard.</summary>
    private bool IsAwaited(Machine former) =>
        world.Machines.Exists(one => one is { Folder: null, Run: { } run } && run.JoinList.Contains(former.ApiAddress));

    private void Retire(Machine old, Action then)
    {
        if (world.IsHealed || !CanSpareOne(old.Shard))
        {
            then();
            return;
        }

        world.Trace?.Add("operator", $"retires {old.Name}");
        world.Count("replaced machines");
        old.IsGone = true;
        if (old.Run?.Member is not null && random.Chance(0.5)) old.Stop();
        else old.LosePower();
        AwaitEnd();

        void AwaitEnd()
        {
            if (old.IsUp)
            {
                world.Scheduler.After(PollEvery, AwaitEnd);
                return;
            }

            old.Shard.Machines.Remove(old);
            world.Machines.Remove(old);
            retired.Add(old);
            then();
        }
    }

    /// <summary>Switches retired machines on beside their living shard: with their data, or empty and with their first list.</summary>
    private void BringBack(SimulatedShard shard, bool isReimaged)
    {
        foreach (Machine machine in retired.Where(one => one.Shard == shard).Take(MostMachines - shard.Machines.Count).ToArray())
        {
            world.Trace?.Add("operator", $"{machine.Name} comes back{(isReimaged ? " with a new image" : "")}");
            world.Count(isReimaged ? "re-imaged machines" : "returned machines");
            if (isReimaged) machine.Wipe();
            machine.HasFirstList = isReimaged && !world.IsCluster; // in a cluster it could lead to any shard by now
            retired.Remove(machine);
            shard.Machines.Add(machine);
            world.Machines.Add(machine);
            machine.IsGone = false;
            machine.Start();
        }
    }

    /// <summary>Loses all disks just after a backup, so that the history has no gap. Later, one machine gets the restored folder.</summary>
    private bool TryLoseAllAndRestore(SimulatedShard lost)
    {
        if (LeaderOf(lost) is not { } core || lost.Machines.Count < 3) return false;
        Machine leader = lost.Machines.First(machine => machine.IsLeader && machine.Run!.Core == core);
        if (leader.Run!.Store!.AppliedIndex < lost.LastCommitted) return false;

        owesRestore = false;
        world.Trace?.Add("operator", "all disks are lost");
        BackupReader backup = Backup(leader);
        var restore = new ClusterRestore(shards: 1, leader.Clock.UtcNow, random.Fork()) { AccessCloses = AccessDocument.Closes };
        SimulatedShard shard = world.Renew(lost, restore.Shards[0].Who.Shard);
        Machine[] voters = [.. shard.Machines.Take(3)];
        foreach (Machine machine in voters) machine.IsSpare = false;
        world.Scheduler.After(world.Inits!.ReimageAll(), () =>
        {
            Machine first = random.Pick(voters);
            world.Trace?.Add("operator", $"restores at {first.Name}");
            world.Count("restores");
            first.LosePower();
            first.Wipe();
            var folder = new DataFolder(first.Disk, Machine.DataFolder);
            restore.WriteAsync(backup, [(restore.Shards[0], folder)], first.Disk, static _ => { }, CancellationToken.None)
                .GetAwaiter().GetResult();
            world.Inits.NoteRestore();
            first.Start();
            Begin();
        });
        return true;
    }
}
