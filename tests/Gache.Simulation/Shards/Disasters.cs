using System.Text;
using Gache.Lifecycle;
using Gache.Lifecycle.Recovery;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Simulation.Checker;
using Gache.Simulation.Nodes;
using Gache.Simulation.Workload;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Simulation.Shards;

/// <summary>
/// Sometimes destroys all machines of a shard but one data folder. Once the other shards work, the operator makes a new shard from that
/// folder, as <c>./gache cluster recover</c> does. Only writes that this folder never had may be lost.
/// </summary>
internal sealed class Disasters(World world, SeededRandom random, WorkloadOptions workload)
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MostGap = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan MostAlone = TimeSpan.FromSeconds(8);
    private const double KeepsLongestLog = 0.3;
    private const double IsBehind = 0.5;

    private SlotSet? adopted;

    /// <summary>The number of recovered shards.</summary>
    public int Recoveries { get; private set; }

    /// <summary>The number of recovered shards whose folder lacked committed data.</summary>
    public int Losses { get; private set; }

    /// <summary>Starts to cause disasters, until the world is healed.</summary>
    public void Begin() => world.Scheduler.After(random.Between(TimeSpan.Zero, MostGap), () =>
    {
        if (world.IsHealed) return;
        SimulatedShard shard = random.Pick(world.Shards);
        if (PickSurvivor(shard) is not { } survivor)
        {
            Begin();
            return;
        }

        // A member that was cut off before does not know the later writes of the others.
        TimeSpan alone = random.Chance(IsBehind) ? random.Between(TimeSpan.Zero, MostAlone) : TimeSpan.Zero;
        if (alone > TimeSpan.Zero)
            world.Network.Lines.Split([survivor.RaftAddress], [.. world.Machines.Select(machine => machine.RaftAddress)]);
        world.Scheduler.After(alone, () =>
        {
            if (world.IsHealed) return;
            if (!survivor.IsSpoilt && survivor.Shard == shard && HasItsMember(survivor)) Strike(shard, survivor);
            else Begin();
        });
    });

    /// <summary>
    /// Called when a new shard was made and its state is loaded. From here on, all writes that its folder lacked are lost.
    /// </summary>
    /// <param name="lost">The lost shard.</param>
    /// <param name="now">The new shard.</param>
    /// <param name="picture">The content of the folder.</param>
    /// <param name="store">The state with which the new shard begins.</param>
    public void Recovered(SimulatedShard lost, SimulatedShard now, RecoveryView picture, KeyValueStore store)
    {
        Recoveries++;
        bool isComplete = lost.HasAllCommitted(picture.LastTerm, picture.LastIndex);
        world.Trace?.Add(
            "operator", $"shard {lost.Id} goes on as {now.Id}{(isComplete ? "" : $" and has lost what came after {picture.LastIndex}")}");
        if (isComplete) return;
        Losses++;
        var kept = new Dictionary<string, KeptValue?>();
        foreach (string key in Enumerable.Range(0, workload.Keys).Select(workload.KeyOf)) Keep(key, isCounter: false);
        foreach (string key in Enumerable.Range(0, workload.Counters).Select(workload.CounterOf)) Keep(key, isCounter: true);
        world.History.Lose(kept);

        void Keep(string key, bool isCounter)
        {
            byte[] bytes = Encoding.UTF8.GetBytes(key);
            if (HolderOf(Slot.Of(bytes), lost, store) is { } holder) kept.Add(key, Read(holder, bytes, isCounter));
        }
    }

    /// <summary>
    /// Returns true if each slot has an owner. A lost shard may have received a slot so recently that neither its folder nor anybody else
    /// knows. The operator then gives the slot to another shard, as <c>./gache cluster adopt</c> does, and it begins empty.
    /// </summary>
    public bool HaveAllOwners()
    {
        KeyValueStore[] stores = [.. world.Shards.Select(shard => shard.Leader?.Run?.Store).OfType<KeyValueStore>()];
        if (stores.Length < world.Shards.Count) return false;
        var free = new SlotSet();
        for (int slot = 0; slot < Slot.Count; slot++)
        {
            if (!Array.Exists(stores, store => store.IsServed(slot) || store.SlotAt(slot).Phase is SlotPhase.Handed)) free.Add(slot);
        }

        if (free.Count == 0) return true;
        if (adopted is not null) return false; // already requested
        adopted = free;
        Machine leader = random.Pick(world.Shards).Leader!;
        ulong epoch = stores.SelectMany(store => free.Slots.Select(slot => store.SlotAt(slot).Epoch)).Max() + RecoveryRaise.LeastEpochs;
        ulong revisions = stores.Max(store => store.Revision);
        world.Trace?.Add("operator", $"nobody has slots {free}: they begin empty at {leader.Name}");
        world.History.Lose(AllKeys()
            .Where(key => free.Contains(Slot.Of(Encoding.UTF8.GetBytes(key))))
            .ToDictionary(key => key, _ => (KeptValue?)null));
        leader.Process!.After(
            TimeSpan.Zero,
            () =>
                _ = leader.Run!.Replica!.WriteAsync(new AdoptCommand(ShardId.New(random), epoch, revisions, free, IsSuccessor: false)
                    .Encode()).AsTask());
        return false;
    }

    private IEnumerable<string> AllKeys() =>
        Enumerable.Range(0, workload.Keys).Select(workload.KeyOf).Concat(Enumerable.Range(0, workload.Counters).Select(workload.CounterOf));

    /// <summary>
    /// Returns the store that has the slot's records, if the lost shard may have changed them. Returns null if another shard serves the
    /// slot.
    /// </summary>
    private KeyValueStore? HolderOf(int slot, SimulatedShard lost, KeyValueStore recovered)
    {
        if (recovered.IsServed(slot)) return recovered;
        KeyValueStore[] others = [.. world.Shards.Select(LatestStoreOf).OfType<KeyValueStore>()];
        if (others.Any(store => store.IsServed(slot))) return null;
        KeyValueStore? source = others.FirstOrDefault(store => store.SlotAt(slot).Phase == SlotPhase.Handed);
        if (source is null) return recovered;
        ShardId target = source.SlotAt(slot).Transfer.Peer;
        return target == lost.Id || lost.RecoveredFrom.Contains(target) ? source : null; // null: it moves between two other shards
    }

    /// <summary>Returns the state of the member that has applied most. The shard may be between two leaders.</summary>
    private static KeyValueStore? LatestStoreOf(SimulatedShard shard) =>
        shard.Machines.Select(machine => machine.Run?.Store).OfType<KeyValueStore>().MaxBy(store => store.AppliedIndex);

    private static KeptValue? Read(KeyValueStore store, byte[] key, bool isCounter)
    {
        if (!store.TryGet(key, out ValueRef value)) return null;
        return new KeptValue(
            isCounter ? long.Parse(value.Bytes, System.Globalization.CultureInfo.InvariantCulture) : ValueCodec.Decode(value.Bytes),
            value.Revision);
    }

    private Machine? PickSurvivor(SimulatedShard shard)
    {
        Machine[] able = [.. shard.Machines.Where(machine =>
            machine is { Folder: not null, IsSpoilt: false, Run: { Core: not null, IsSilent: false } }
            && machine.Run.Core!.Configuration.Find(machine.Folder.Node) is not null)];
        if (able.Length == 0) return null;
        return random.Chance(KeepsLongestLog)
            ? able.MaxBy(machine => (machine.Run!.Core!.LastTerm, machine.Run.Core.DurableIndex))
            : random.Pick(able);
    }

    /// <summary>Returns false if the folder is empty, or its node has begun to rejoin.</summary>
    private static bool HasItsMember(Machine machine) =>
        new DataFolder(new OverlayFileSystem(machine.Disk), Machine.DataFolder).ReadIdentity() is { } who && who == machine.Folder;

    /// <summary>Does what <c>./gache cluster recover</c> does: reads the folder, and asks its next start to recover the shard.</summary>
    private RecoveryView AskForRecovery(Machine survivor)
    {
        var unchanged = new OverlayFileSystem(survivor.Disk);
        using var recovery = ShardRecovery.Open(unchanged, new DataFolder(unchanged, Machine.DataFolder), NodeSizes.Log, random.Fork());
        survivor.Disk.Faults.Clear();
        var files = new RecoveryFiles(new DataFolder(survivor.Disk, Machine.DataFolder));
        files.WriteWish(recovery.View.Who);

        // The node would wait, and ask for the clock to be set right.
        TimeSpan behind = files.ReadLeaderTimes(recovery.View.Who.Shard).Last - survivor.Clock.UtcNow;
        if (behind > TimeSpan.Zero) survivor.Clock.SetWallClock(behind);
        return recovery.View;
    }

    private void Strike(SimulatedShard shard, Machine survivor)
    {
        world.Trace?.Add("nemesis", $"all machines of shard {shard.Number} are gone; the folder of {survivor.Name} is left");
        SimulatedShard successor = world.Replace(shard, survivor);
        successor.Inheritance = AskForRecovery(survivor);
        Look();

        void Look() => world.Scheduler.After(LookEvery, () =>
        {
            world.KeepQuiet();
            if (successor.Leader is not null)
            {
                Begin();
                return;
            }

            if (world.Shards.TrueForAll(other => other == successor || !other.IsFounded || other.IsWhole())) successor.Return();
            Look();
        });
    }
}
