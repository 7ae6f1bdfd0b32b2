using System.Text;
using Gache.Primitives;
using Gache.Replication.Proposals;
using Gache.Simulation.Nodes;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Simulation.Shards;

/// <summary>
/// The operator of a world of several shards. Moves slots between them, most of them with keys, and sometimes cancels a move.
/// </summary>
internal sealed class SlotOperator
{
    private static readonly TimeSpan Way = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan MostRegret = TimeSpan.FromSeconds(1);
    private const double Regrets = 0.3;
    private const double MovesNeighbours = 0.2;
    private const double AsksForNobody = 0.05;
    private const double OverlooksLevels = 0.1;
    private const double GivesNobodyUp = 0.5;
    private static readonly TimeSpan MostHope = TimeSpan.FromSeconds(20);
    private const int MostNeighbours = 4;

    private readonly World world;
    private readonly SeededRandom random;
    private readonly int[] slots;
    private readonly TimeSpan meanGap;
    private bool isStopped;

    /// <summary>Draws how often this world's operator moves slots.</summary>
    public SlotOperator(World world, SeededRandom random, IEnumerable<string> keys)
    {
        (this.world, this.random) = (world, random);
        slots = [.. keys.Select(key => Slot.Of(Encoding.UTF8.GetBytes(key))).Distinct()];
        meanGap = random.Between(TimeSpan.FromSeconds(0.3), TimeSpan.FromSeconds(4));
    }

    /// <summary>Starts to move slots.</summary>
    public void Begin()
    {
        var gap = new TimeSpan((long)(-Math.Log(1 - random.NextDouble()) * meanGap.Ticks));
        world.Scheduler.After(gap, () =>
        {
            if (isStopped) return;
            Move();
            Begin();
        });
    }

    /// <summary>
    /// Starts no more moves. Ends what only an operator can end: moves to a shard that does not exist, and copies that a recovery left
    /// behind.
    /// </summary>
    public void Stop()
    {
        isStopped = true;
        EndStrays();
    }

    private void Move()
    {
        int slot = random.Pick(slots);
        if (world.Shards.Find(shard => shard.Leader?.Run!.Store!.PhaseOf(slot) == SlotPhase.Owned) is not { } source) return;
        SimulatedShard target = random.Pick(world.Shards);
        if (source == target || target.Id.IsNone || source.Leader is not { } leader) return;
        if (!MayMove(source, target) && !random.Chance(OverlooksLevels)) return; // as a request to a node is refused
        ShardId to = random.Chance(AsksForNobody) ? ShardId.New(random) : target.Id;
        int last = random.Chance(MovesNeighbours) ? Math.Min(slot + random.Next(MostNeighbours), Slot.Count - 1) : slot;
        world.Trace?.Add(
            "operator",
            $"slots {slot}-{last} from shard {source.Number} at {leader.Name} to "
            + $"{(to == target.Id ? $"shard {target.Number}" : $"nobody ({to})")}");
        Propose(leader, _ => new SlotsCommand(CommandKind.Leave, to, false, SlotSet.Of(slot, last)).Encode());
        if (to != target.Id && random.Chance(GivesNobodyUp))
            world.Scheduler.After(random.Between(TimeSpan.Zero, MostHope), () => GiveUp(to, target));
        if (random.Chance(Regrets)) world.Scheduler.After(random.Between(TimeSpan.Zero, MostRegret), () => Keep(source, slot));
    }

    private static bool MayMove(SimulatedShard source, SimulatedShard target) =>
        source.Leader?.Run?.Store is not { } from || target.Leader?.Run?.Store is not { } to
        || FeatureLevels.AllowsMove(from.FeatureLevel, to.FeatureLevel);

    /// <summary>Declares the target of a move lost, and another shard its successor. The slots then stay where they are.</summary>
    private void GiveUp(ShardId lost, SimulatedShard successor)
    {
        if (isStopped || successor.Leader is not { } leader) return;
        world.Trace?.Add("operator", $"shard {lost} is lost; shard {successor.Number} at {leader.Name} stands for it");
        Propose(leader, _ => new AdoptCommand(lost, 0, 0, new SlotSet(), IsSuccessor: true).Encode());
    }

    private void Keep(SimulatedShard source, int slot)
    {
        if (source.Leader is not { } leader) return;
        world.Trace?.Add("operator", $"keep slot {slot} at {leader.Name}");
        Propose(
            leader,
            store => store.SlotAt(slot) is { Phase: SlotPhase.Leaving } state
                ? new SlotCommand(CommandKind.Keep, slot, state.Epoch).Encode()
                : null);
    }

    private void EndStrays() => world.Scheduler.After(MostRegret, () =>
    {
        foreach (SimulatedShard shard in world.Shards)
        {
            if (shard.Leader is not { Run.Store: { } store } leader) continue;
            foreach (int slot in store.MovingSlots.Where(s => IsStray(shard, store.SlotAt(s))).ToArray()) Keep(shard, slot);
            foreach ((int slot, ulong epoch) in leader.Run.Cluster?.KeptCopies ?? [])
            {
                world.Trace?.Add("operator", $"delete the copy of slot {slot} at {leader.Name}");
                Propose(leader, _ => new SlotCommand(CommandKind.Release, slot, epoch, Number: 1).Encode());
            }
        }

        EndStrays();
    });

    private bool IsStray(SimulatedShard source, SlotState state) =>
        state.Phase == SlotPhase.Leaving && world.Shards.TrueForAll(s => s.Id != state.Transfer.Peer || !MayMove(source, s));

    private void Propose(Machine leader, Func<KeyValueStore, byte[]?> command) =>
        leader.Process!.After(Way, () => _ = ProposeAsync(leader, command));

    private async Task ProposeAsync(Machine leader, Func<KeyValueStore, byte[]?> command)
    {
        if (leader.Run?.Replica is not { } replica) return;
        try
        {
            if (await replica.InspectAsync(command).ConfigureAwait(false) is not { } encoded) return;
            WriteAnswer answer = await replica.WriteAsync(encoded).ConfigureAwait(false);
            world.Trace?.Add("operator", $"{leader.Name} says {answer.Refusal?.Detail ?? "done"}");
        }
        catch (OperationCanceledException)
        {
            // The replica is loading a snapshot or has ended.
        }
    }
}
