using Gache.Commands.Scratch;

namespace Gache.Commands.Types.SortedSets;

/// <summary>Sorts a hashed <see cref="Tie"/> for one reader. It remembers the last tie, so the set must not change meanwhile.</summary>
/// <param name="set">The sorted set.</param>
internal sealed class HashedOrder(SortedSetItems set)
{
    private Tie tie;
    private Weighed[] order = []; // empty if the tie has one member, or if the command is refused

    /// <summary>Returns the member that belongs at the rank at which a hashed member is stored.</summary>
    public ScoredMember MemberAt(ScoredMember stored)
    {
        if (stored.StoredRank < tie.First || stored.StoredRank >= tie.End)
        {
            tie = Tie.Of(set, stored.Score, stored.Written);
            order = tie.Count > 1 ? Sort() : [];
        }

        return order.Length == 0 ? stored : set.StoredAt(tie.First + order[stored.StoredRank - tie.First].Index);
    }

    /// <summary>The first bytes in which the names differ are their weights, so most names need no comparison.</summary>
    private Weighed[] Sort()
    {
        var tails = new CopiedValues(set.Keys.Stored);
        int shared = int.MaxValue;
        foreach (ScoredMember member in set.ReadStored(tie.First, tie.Count))
            shared = Math.Min(shared, tails[tails.Add(member.Tail)].CommonPrefixLength(tails[0]));

        return MergeSort.Sort(set.Keys.Stored, tails.Count, i => MergeSort.WeightOf(tails[i][shared..]), tails.Compare);
    }
}
