using Gache.Primitives;
using Gache.Simulation.Network;
using Gache.Simulation.Nodes;

namespace Gache.Simulation.Redis;

/// <summary>Hits followers while they hold a lease, one at a time. It also adds a spare, so that a learner holds leases.</summary>
/// <param name="world">The world.</param>
/// <param name="random">The random source.</param>
internal sealed class SickHolders(World world, SeededRandom random)
{
    /// <summary>Questions, their answers and heartbeats pass. Entries do not, as if the bulk connection were stuck.</summary>
    private static readonly Link WithoutEntries = new() { MostReceivedBytes = 130 };

    private static readonly TimeSpan LeaseTime = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LongestFault = TimeSpan.FromMilliseconds(150);

    private Machine? spare;
    private bool isUnderWay;

    /// <summary>True if the clock of a paused holder stands still. Its lease is not safe then.</summary>
    public bool FreezesClocks { get; init; }

    /// <summary>Hits a holder in a moment, unless that is under way.</summary>
    public void Plan()
    {
        if (isUnderWay || world.IsHealed) return;
        if (spare is null) AddSpare();
        isUnderWay = true;
        world.Scheduler.After(random.Between(TimeSpan.Zero, 2 * LeaseTime), () =>
        {
            List<Machine> holders =
                world.Machines.FindAll(static one => one is { Process.IsRunning: true, Run.Replica.HoldsFollowerLease: true });
            isUnderWay = holders.Count > 0 && !world.IsHealed && !world.Nemesis.IsQuiet;
            if (isUnderWay) Hit(random.Pick(holders));
        });
    }

    private void AddSpare()
    {
        spare = world.AddMachine(world.Shards[0]);
        spare.IsSpare = true;
        spare.Start();
    }

    private void Hit(Machine holder)
    {
        bool isPaused = FreezesClocks || random.Chance(0.3);
        world.Count(RedisCounts.SickHolders);
        world.Trace?.Add("nemesis", $"{holder.Name} {(isPaused ? "is paused" : "gets no entries")} with its lease");
        if (isPaused) holder.Pause();
        else world.Network.Links[holder.RaftAddress] = WithoutEntries;
        if (FreezesClocks) holder.Clock.Freeze();
        else if (holder == spare && random.Chance(0.5)) RemoveSpare(holder);
        world.Scheduler.After(random.Between(2 * LeaseTime, LongestFault), () =>
        {
            if (FreezesClocks) holder.Clock.Thaw();
            if (isPaused) holder.Resume();
            else world.Network.Links.Remove(holder.RaftAddress);
            world.Scheduler.After(LongestFault, () => isUnderWay = false);
        });
    }

    /// <summary>Removes the spare as an operator does. When its lease is over, its machine joins again with an empty disk.</summary>
    private void RemoveSpare(Machine holder)
    {
        NodeId node = holder.Folder!.Node;
        if (holder.Shard.Leader is not { Process.IsRunning: true, Run: { Core: { } core } leader }) return;
        if (!core.Configuration.IsLearner(node) || core.IsConfigurationChanging) return;
        holder.Pause(); // it must not hear of its removal
        leader.Run(() => _ = leader.Replica?.RemoveMemberAsync(node));
        world.Scheduler.After(LeaseTime, () =>
        {
            holder.LosePower();
            holder.Wipe();
            holder.Start();
        });
    }
}
