using Gache.Primitives;
using Gache.Raft.Membership;
using Gache.Replication.Membership;
using Gache.Tests;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>Checks the rules of who votes on every shard of up to seven members, or five in the short form (P15, P17).</summary>
public sealed class VoterRulesTests
{
    private static readonly MemberHealth Well = new(Presence.CaughtUp) { IsSteady = true };
    private static readonly Member[] Members = [.. Enumerable.Range(1, 20).Select(n => new Member(new NodeId((uint)n), $"n{n}:7000", ""))];

    /// <summary>The states of a member beside the leader. Members in the same state are alike, so their order does not count.</summary>
    private static readonly (Place Place, MemberHealth Health)[] States =
    [
        .. Enum.GetValues<Presence>().Select(presence => (Place.Voter, Well with { Presence = presence })),
        (Place.Voter, Well with { IsDiskFull = true, IsFit = false }),
        (Place.Joiner, Well),
        (Place.Joiner, Well with { IsFit = false }),
        (Place.Joiner, Well with { Presence = Presence.Behind }),
        (Place.Spare, Well),
        (Place.Claimant, Well with { Priority = 9 }),
        (Place.Spare, Well with { Presence = Presence.Stopping }),
        (Place.Spare, Well with { HasSpareOption = true }),
        (Place.Spare, Well with { HasSpareOption = true, Priority = 0 }),
    ];

    private enum Place
    {
        Voter,
        Joiner,
        Spare,
        Claimant,
    }

    [Theory]
    [InlineData(3, false, false)]
    [InlineData(3, false, true)]
    [InlineData(3, true, false)]
    [InlineData(3, true, true)]
    [InlineData(5, false, false)]
    [InlineData(5, false, true)]
    [InlineData(5, true, false)]
    [InlineData(5, true, true)]
    public void Every_shard_comes_to_rest_by_safe_changes_and_uses_its_successors(int size, bool isStated, bool isHeld)
    {
        foreach (int[] states in Combinations(Thorough.IsOn ? 6 : 4, least: 0))
        {
            VoterRules rules = RulesOf([.. states.Select(state => States[state])], size, isStated) with { IsHeld = isHeld };
            if (Margin(rules, rules.Present) <= 0) continue; // such a shard has no leader
            for (int changes = 0; (rules = WithAnswers(rules)).Next() is { } change; changes++)
            {
                Configuration next = change.Next.IsJoint ? change.Next.LeaveJoint() : change.Next;
                Check(changes < 14 ? FaultOfChange(rules, next) : "the votes flap", rules, states);
                rules = rules with { Present = next };
            }

            Check(FaultAtRest(rules), rules, states);
        }
    }

    [Fact]
    public void A_long_rollout_leaves_a_bounded_number_of_silent_members()
    {
        var gone = Enumerable.Range(1, VoterRules.MaxSilentLearners + 1)
            .Select(n => (Place.Spare, new MemberHealth(Presence.Silent) { SilentTicks = n }));
        VoterRules rules = RulesOf([(Place.Voter, Well), (Place.Voter, Well), .. gone], 3, isStated: true);

        Configuration next = rules.Next()!.Next;

        Assert.Equal(rules.Present.Members[^1].Id, Assert.Single(next.Dropped));
        Assert.Null((rules with { Present = next }).Next());
    }

    [Fact]
    public void Two_former_voters_take_their_votes_back_from_two_small_nodes()
    {
        MemberHealth small = Well with { MaxMemoryBytes = 1 << 30 }, large = Well with { MaxMemoryBytes = 8L << 30 };
        VoterRules rules =
            RulesOf([(Place.Voter, small), (Place.Voter, small), (Place.Claimant, large), (Place.Claimant, large)], 3, isStated: true);
        while ((rules = WithAnswers(rules)).Next() is { } change) rules = rules with { Present = change.Next.LeaveJoint() };
        Assert.Equal([Members[0].Id, Members[3].Id, Members[4].Id], rules.Present.Voters.AsEnumerable());
    }

    [Fact]
    public void A_voter_that_must_yield_its_vote_does_not_get_the_lead_for_its_priority()
    {
        MemberHealth preferred = Well with { MaxMemoryBytes = 1 << 30, Priority = 9 };
        VoterRules rules = RulesOf([(Place.Voter, preferred), (Place.Voter, Well), (Place.Claimant, Well)], 3, isStated: true);
        Assert.Null(rules.FindBetterLeader());
    }

    private static void Check(string? fault, VoterRules rules, int[] states)
    {
        if (fault is not null) Assert.Fail($"{fault}: from the states {string.Join(' ', states)}, at {rules.Present}");
    }

    private static string? FaultOfChange(VoterRules rules, Configuration next)
    {
        (Configuration before, IReadOnlyDictionary<NodeId, MemberHealth> health) = (rules.Present, rules.Health);
        NodeId[] gained = [.. next.Voters.Except(before.Voters)], lost = [.. before.Voters.Except(next.Voters)];
        int caughtUp = next.Voters.Count(voter => health[voter].Presence == Presence.CaughtUp);
        bool isSpareDue = !rules.IsHeld && lost.Any(one => health[one] is { Presence: Presence.Dead } or { IsDiskFull: true });
        if (gained.Any(one => health[one] is not { Presence: Presence.CaughtUp, IsFit: true, Priority: > 0 })) return "a wrong node votes";
        if (gained.Any(one => health[one].HasSpareOption) && !isSpareDue) return "a spare votes too early";
        if (lost.Contains(rules.Leader)) return "the leader takes its own vote";
        if (lost.Length > gained.Length && caughtUp < before.Size) return "the shard shrinks";
        if (Margin(rules, next) < Math.Min(Margin(rules, before), before.Size)) return "the shard outlives fewer failures";
        if (next.Size != before.Size && (before.IsSizeStated || next.Size < before.Size || next.Size > caughtUp)) return "a wrong size";
        bool isEarly = before.Members.Any(one => next.Find(one.Id) is null && (rules.IsHeld || health[one.Id].Presence < Presence.Dead));
        return isEarly ? "a member is dropped too early" : null;
    }

    private static string? FaultAtRest(VoterRules rules)
    {
        Configuration rest = rules.Present;
        MemberHealth[] voters = [.. rest.Voters.Select(voter => rules.Health[voter])];
        NodeId[] successors = [.. rest.Learners.Where(one => rules.Health[one] is { CanVote: true, HasSpareOption: false })];
        bool hasSickVoter = voters.Any(voter => voter.Presence >= Presence.Stopping || voter.IsDiskFull);
        if (successors.Length > 0 && (hasSickVoter || voters.Length < rest.Size)) return "a successor is not used";
        if (successors.Any(one => !rest.Find(one)!.IsSpare)) return "a successor never gets ready";
        bool isAmple = voters.Length > rest.Size && voters.Count(one => one is { Presence: Presence.CaughtUp, IsFit: true }) >= rest.Size;
        return isAmple && (hasSickVoter || rest.IsSizeStated) ? "a needless vote raises the quorum" : null;
    }

    /// <summary>Returns by how many the living voters outnumber the silent ones.</summary>
    private static int Margin(VoterRules rules, Configuration of) =>
        of.Voters.Sum(voter => rules.Health[voter].Presence < Presence.Silent ? 1 : -1);

    private static VoterRules WithAnswers(VoterRules rules)
    {
        bool doAllAnswer = rules.Present.Voters.All(voter => rules.Health[voter].Presence <= Presence.Behind);
        return rules with { Health = rules.Health.ToDictionary(one => one.Key, one => one.Value with { HasMetAllVoters = doAllAnswer }) };
    }

    private static VoterRules RulesOf((Place Place, MemberHealth Health)[] followers, int size, bool isStated)
    {
        (Place Place, MemberHealth Health)[] all = [(Place.Voter, Well), .. followers];
        Member[] members =
        [
            .. all.Select((one, i) => Members[i] with
            {
                IsSpare = one.Place >= Place.Spare, Claim = one.Place == Place.Claimant ? VoteClaim.Prompt : VoteClaim.None,
            }),
        ];
        NodeId[] ids = [.. members.Select(member => member.Id)], voters = [.. ids.Where((_, i) => all[i].Place == Place.Voter)];
        var present = new Configuration(members, voters, learners: ids.Except(voters));
        present = isStated ? present.WithStatedSize(size) : present.WithSize(size);
        return new VoterRules(present, ids[0], ids.Zip(all.Select(one => one.Health)).ToDictionary());
    }

    private static IEnumerable<int[]> Combinations(int most, int least)
    {
        yield return [];
        for (int state = least; state < States.Length && most > 0; state++)
        {
            foreach (int[] rest in Combinations(most - 1, state)) yield return [state, .. rest];
        }
    }
}
