using Gache.Raft;
using Gache.Simulation.Nodes;
using Gache.Simulation.Shards;

namespace Gache.Simulation.Faults;

/// <summary>
/// Replaces one machine after the other, and waits only as long as P17 demands. No shard may stop, and nothing may flap.
/// </summary>
/// <remarks>A partition may hit a replacement at any moment. The shard is not healthy then, so the five seconds begin at its end.</remarks>
internal sealed class Rollouts(World world, SeededRandom random)
{
    private const int MostChangesForAnEvent = 6; // a vote goes to a spare, to a successor and to another zone; a leader hands over twice

    private static readonly TimeSpan PollEvery = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SettlesWithin = TimeSpan.FromSeconds(20);

    private readonly Dictionary<SimulatedShard, (TimeSpan ServedAt, int Terms, string Voters)> seen = [];
    private readonly bool hasPartitions = random.Chance(0.6);
    private TimeSpan stoppedAt;
    private TimeSpan cutUntil;
    private TimeSpan lastEvent;
    private int allowedChanges;

    private TimeSpan Now => world.Scheduler.Now;

    /// <summary>Starts the first replacement.</summary>
    public void Begin()
    {
        NoteEvent();
        Check();
        ReplaceNext();
    }

    private static bool IsReady(Machine machine) =>
        machine.Run?.Replica?.Status is { IsLeaderHeard: true, HasCaughtUp: true, MayServe: true, Unplaced: null };

    private void ReplaceNext()
    {
        if (world.IsHealed) return;
        SimulatedShard shard = random.Pick(world.Shards);
        Machine old = random.Chance(0.3) && shard.Leader is { } leader ? leader : random.Pick(shard.Machines);
        if (hasPartitions && random.Chance(0.4)) world.Scheduler.After(random.Between(TimeSpan.Zero, 2 * Pace), () => Cut(shard));
        if (world.Voters > 0 && random.Chance(0.15))
        {
            Machine[] all = [.. shard.Machines];
            Start(all, listsAllShards: false, () => Stop(all, ReplaceNext));
        }
        else if (random.Chance(0.5))
        {
            Start([old], listsAllShards: false, () => Stop([old], ReplaceNext));
        }
        else
        {
            // A partition looks like a vacancy in another shard.
            TimeSpan boot = random.Chance(0.5) ? TimeSpan.Zero : random.Between(TimeSpan.Zero, 2 * Pace);
            Stop([old], () => world.Scheduler.After(boot, () => Start([old], listsAllShards: !hasPartitions, ReplaceNext)));
        }
    }

    private void Start(Machine[] predecessors, bool listsAllShards, Action whenReady)
    {
        Machine[] successors = [.. predecessors.Select(old => world.AddMachine(old.Shard))];
        foreach (Machine successor in successors)
        {
            NoteEvent();
            successor.ListsAllShards = listsAllShards;
            successor.Start();
        }

        When(() => successors.All(IsReady), whenReady);
    }

    private void Stop(Machine[] old, Action then) => When(() => Now >= stoppedAt + Pace && Now >= cutUntil + Pace, () =>
    {
        stoppedAt = Now;
        foreach (Machine machine in old)
        {
            NoteEvent();
            world.Count("replaced machines");
            world.Trace?.Add("rollouts", $"{machine.Name} goes");
            machine.IsGone = true;
            if (old.Length > 1 || random.Chance(0.5)) machine.Stop();
            else machine.LosePower();
        }

        When(() => !old.Any(machine => machine.IsUp), () =>
        {
            old[0].Shard.Machines.RemoveAll(old.Contains);
            world.Machines.RemoveAll(old.Contains);
            then();
        });
    });

    private void Cut(SimulatedShard shard)
    {
        // Voters that stop together need their network.
        if (world.IsHealed || Now < cutUntil || shard.Machines.Exists(machine => machine.IsGone)) return;
        ILookup<bool, string> sides = shard.Machines.ToLookup(_ => random.Chance(0.4), machine => machine.RaftAddress);
        world.Trace?.Add("rollouts", $"{string.Join(' ', sides[true])} are cut off");
        world.Network.Lines.Split([.. sides[true]], [.. sides[false]]);
        cutUntil = Now + random.Between(TimeSpan.Zero, Pace);
        world.Scheduler.After(cutUntil - Now, world.Network.Lines.Heal);
        NoteEvent();
    }

    private void When(Func<bool> isTrue, Action then)
    {
        if (isTrue()) then();
        else world.Scheduler.After(PollEvery, () => When(isTrue, then));
    }

    private void NoteEvent() =>
        (allowedChanges, lastEvent) = (MostChangesForAnEvent + (Now - lastEvent < Pace ? allowedChanges : 0), Now);

    private void Check()
    {
        foreach (SimulatedShard shard in world.Shards)
        {
            RaftCore? leader = shard.Machines.Where(one => one.IsLeader).Select(one => one.Run!.Core).MaxBy(core => core!.Term);
            bool isKnown = seen.TryGetValue(shard, out (TimeSpan ServedAt, int Terms, string Voters) last);
            if (leader is { HasCommittedInTerm: true, IsConfigurationChanging: false })
            {
                string voters = string.Join(' ', leader.Configuration.Voters);
                bool hasChanged = isKnown && (last.Terms, last.Voters) != (shard.LedTerms, voters);
                if (hasChanged && (--allowedChanges < 0 || Now - lastEvent > SettlesWithin))
                    world.Fail(new("votes or leaders flap", shard.Describe()));
                seen[shard] = (Now, shard.LedTerms, voters);
            }
            else if (isKnown && Now - last.ServedAt > LongestPause && Now - cutUntil > Pace)
            {
                world.Fail(new("a rollout stops a shard", shard.Describe()));
            }
        }

        world.Scheduler.After(5 * PollEvery, Check);
    }
}
