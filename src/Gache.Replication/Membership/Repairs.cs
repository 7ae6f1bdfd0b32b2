using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Membership;

namespace Gache.Replication.Membership;

/// <summary>
/// Replaces silent members, from feature level 5 on. It swaps, and never shrinks the shard below its size (P15).
/// The leader's step owns it.
/// See DESIGN.md, "Repairs".
/// </summary>
internal sealed class Repairs(StepState state, Silences silences, CatchUp catchUp)
{
    private const int LeastVoters = 3; // two voters outlive no failure, whatever the size says
    private const long LeastJoinTicks = 2_000; // a joiner on a busy machine needs a while to start, and would return as a spare

    private readonly RaftCore core = state.Core;
    private readonly long replaceTicks = ReplicaOptions.InTicks(state.Options.ReplaceAfter);
    private long fullTick; // when the shard last had enough voters; a lone one gains nothing by a second

    /// <summary>Returns true if the shard has fewer voters than it should.</summary>
    public static bool LacksVoters(Configuration present) => present.Voters.Length < Math.Max(present.Size, LeastVoters);

    /// <summary>Begins the wait for a missing voter again, because this node begins to lead.</summary>
    public void StartLeading() => fullTick = state.NowTick;

    /// <summary>Returns the next configuration, and the reason for it in words. Returns null if no repair is due or possible.</summary>
    public (Configuration Next, string Reason)? Next()
    {
        Configuration present = core.Configuration;
        if (!LacksVoters(present) || present is { Voters.Length: 1, Size: <= 1 }) fullTick = state.NowTick;
        if (state.Options.ReplaceAfter == TimeSpan.Zero || present.HeldUntil != 0) return null;
        foreach (Member member in present.Members)
        {
            if (IsDead(member) && (present.IsVoter(member.Id) ? Replace(member) : Drop(member)) is { } repair) return repair;
        }

        return present.Learners.IsEmpty ? null : FillVacancy() ?? SpreadOverZones();
    }

    private static string Name(Member member) => $"{member.Id} at {member.ApiAddress}";

    /// <summary>A new leader knows the silence only from others. So it first waits a little for the member's answer.</summary>
    private bool IsDead(Member member) => silences.TicksOf(member.Id) >= replaceTicks
        && core.FindFollower(member.Id)?.SilentTicks >= core.MaxElectionTicks;

    private string Silence(Member member) =>
        $"has been silent for {(long)(silences.TicksOf(member.Id) * ReplicaOptions.Tick).TotalSeconds} s";

    private (Configuration, string)? Replace(Member dead)
    {
        Configuration present = core.Configuration;
        NodeId[] others = [.. present.Voters.Remove(dead.Id)];
        int ready = others.Count(catchUp.IsCaughtUp);
        if (ready >= Math.Max(present.Size, LeastVoters) || Planted.Is(PlantedFault.RemovedWithoutSuccessor))
        {
            string reason = $"voter {Name(dead)} {Silence(dead)} and is dropped, because {ready} other voters are up to date";
            return (present.ChangeVoters(others).WithDropped(dead.Id), reason);
        }

        if (ChooseSpare(others, Placement.ZoneOf(dead)) is not { } spare) return null;
        return (
            present.ChangeVoters([.. others, spare.Id]).WithDropped(dead.Id),
            $"voter {Name(dead)} {Silence(dead)}, so spare {Name(spare)} takes its place");
    }

    private (Configuration, string)? Drop(Member learner)
    {
        if (!learner.IsSpare && silences.TicksOf(learner.Id) < LeastJoinTicks) return null;
        return (
            core.Configuration.WithoutLearner(learner.Id).WithDropped(learner.Id),
            $"{(learner.IsSpare ? "spare" : "learner")} {Name(learner)} {Silence(learner)} and is dropped");
    }

    /// <summary>Gives a spare the vote of a member that was removed or lost its data. It waits: such a member often rejoins.</summary>
    private (Configuration, string)? FillVacancy()
    {
        Configuration present = core.Configuration;
        if (state.Since(fullTick) < replaceTicks || ChooseSpare(present.Voters, zone: null) is not { } spare) return null;
        return (
            present.ChangeVoters([.. present.Voters, spare.Id]),
            $"the shard has too few voters ({present.Voters.Length}), so spare {Name(spare)} gets a vote");
    }

    /// <summary>Swaps a living voter and a spare if the shard then outlives the loss of any zone, as when a zone has returned.</summary>
    private (Configuration, string)? SpreadOverZones()
    {
        Configuration present = core.Configuration;
        Member[] voters = [.. present.Voters.Select(voter => present.Find(voter)!)];
        if (Placement.OutlivesAnyZone(voters) || !present.Voters.All(catchUp.IsCaughtUp)) return null;
        foreach (Member spare in ReadySpares())
        {
            foreach (Member voter in voters.Where(voter => voter.Id != core.Id))
            {
                Member[] next = [.. voters.Where(other => other != voter), spare];
                if (!Placement.OutlivesAnyZone(next)) continue;
                return (
                    present.WithLearnerOrAddresses(voter with { IsSpare = true }).ChangeVoters([.. next.Select(member => member.Id)]),
                    $"the loss of zone {Placement.ZoneOf(voter)} would stop the shard, "
                    + $"so voter {Name(voter)} swaps with spare {Name(spare)}");
            }
        }

        return null;
    }

    /// <summary>Returns a spare that has caught up: one of this zone, or else of the zone with the fewest of these voters.</summary>
    private Member? ChooseSpare(IReadOnlyCollection<NodeId> voters, string? zone) => ReadySpares().MinBy(spare => (
        Placement.ZoneOf(spare) != zone,
        voters.Count(voter => Placement.ZoneOf(core.Configuration.Find(voter)!) == Placement.ZoneOf(spare))));

    private IEnumerable<Member> ReadySpares() => core.Configuration.Members.Where(member =>
        member.IsSpare && (catchUp.IsCaughtUp(member.Id) || Planted.Is(PlantedFault.RemovedBeforeSuccessorCaughtUp)));
}
