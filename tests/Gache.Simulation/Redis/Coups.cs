using Gache.Simulation.Nodes;

namespace Gache.Simulation.Redis;

/// <summary>Replaces leaders that hold a lease, one at a time, in ways that they cannot notice at once.</summary>
/// <param name="world">The world.</param>
/// <param name="random">The random source.</param>
internal sealed class Coups(World world, SeededRandom random)
{
    private static readonly TimeSpan MostDelay = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LeastAbsence = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MostAbsence = TimeSpan.FromSeconds(3);

    private bool isUnderWay;

    /// <summary>True if the clock of a paused leader stands still, as in a frozen virtual machine. No lease is safe then.</summary>
    public bool FreezesClocks { get; init; }

    /// <summary>Takes most turns, in a world whose followers hold leases; null in any other.</summary>
    public SickHolders? Holders { get; init; }

    /// <summary>Deposes a leader in a moment, unless that is under way.</summary>
    public void Plan()
    {
        Holders?.Plan();
        if (isUnderWay || (Holders is not null && (FreezesClocks || random.Chance(0.95)))) return;
        isUnderWay = true;
        world.Scheduler.After(random.Between(TimeSpan.Zero, MostDelay), () =>
        {
            Machine? leader = world.IsHealed || world.Nemesis.IsQuiet ? null : random.Pick(world.Shards).Leader;
            isUnderWay = leader is { Process.IsRunning: true, Run.Replica.HoldsLease: true };
            if (isUnderWay) Depose(leader!);
        });
    }

    private void Depose(Machine leader)
    {
        bool isPaused = FreezesClocks || random.Chance(0.5);
        world.Count(RedisCounts.Coups);
        world.Trace?.Add("nemesis", $"{leader.Name} {(isPaused ? "is paused" : "hands over")} with its lease");
        if (FreezesClocks || random.Chance(0.5) || !isPaused)
            foreach (Machine other in leader.Shard.Machines) world.Network.Lines.CutOneWay(other.RaftAddress, leader.RaftAddress);

        SimulatedNode node = leader.Run!;
        if (isPaused) leader.Pause();
        else node.Run(() => _ = node.Shard?.TransferLeadershipAsync(default));
        if (FreezesClocks) leader.Clock.Freeze();
        world.Scheduler.After(random.Between(LeastAbsence, MostAbsence), () =>
        {
            if (FreezesClocks) leader.Clock.Thaw();
            if (isPaused) leader.Resume();
            world.Scheduler.After(2 * MostDelay, world.Network.Lines.Heal);
            world.Scheduler.After(LeastAbsence, () => isUnderWay = false);
        });
    }
}
