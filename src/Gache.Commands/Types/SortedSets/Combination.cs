using Gache.Commands.Scratch;
using Gache.Commands.Types.Sets;
using Gache.Store;
using Gache.Store.Items;

namespace Gache.Commands.Types.SortedSets;

/// <summary>The ways to combine keys.</summary>
internal enum Combining
{
    /// <summary>The members of any key.</summary>
    Union,

    /// <summary>The members that all keys have.</summary>
    Intersection,

    /// <summary>The members that only the first key has.</summary>
    Difference,
}

/// <summary>The ways to make one score of several.</summary>
internal enum Aggregate
{
    /// <summary>Their sum.</summary>
    Sum,

    /// <summary>The lowest.</summary>
    Min,

    /// <summary>The highest.</summary>
    Max,

    /// <summary>Their number. Each counts with the weight of its key.</summary>
    Count,
}

/// <summary>A key that is combined with others.</summary>
/// <param name="Items">A sorted set or a set.</param>
/// <param name="Weight">The factor for its scores.</param>
internal readonly record struct Source(Collection Items, double Weight);

/// <summary>The members of a result, by their ranks.</summary>
internal readonly struct CombinedMembers(CopiedValues names, ChunkedList<double> scores, Weighed[] order)
{
    /// <summary>The number of members.</summary>
    public int Count => order.Length;

    /// <summary>Returns the name of a member.</summary>
    public ReadOnlySpan<byte> NameAt(int rank) => names[order[rank].Index];

    /// <summary>Returns the score of a member.</summary>
    public double ScoreAt(int rank) => scores[order[rank].Index];
}

/// <summary>Computes a union, an intersection or a difference. The result is incomplete if the command is refused.</summary>
/// <param name="keys">Counts the work.</param>
/// <param name="sources">The keys, in the order of the command.</param>
/// <param name="aggregate">Combines the scores of one member.</param>
internal sealed class Combination(DatabaseKeys keys, List<Source> sources, Aggregate aggregate)
{
    /// <summary>Takes one member with its weighted score. Returns false to get no more.</summary>
    private delegate bool Visitor(ReadOnlySpan<byte> name, double score);

    /// <summary>Returns the members of the result in their order.</summary>
    public CombinedMembers Compute(Combining operation)
    {
        ChunkedList<double> scores = new();
        CopiedValues names = operation == Combining.Union ? Unite(BySize(), scores) : new(keys.Stored);
        bool Keep(ReadOnlySpan<byte> name, double score)
        {
            names.Add(name);
            scores.Add(score);
            return true;
        }

        if (operation == Combining.Intersection) Intersect(Keep);
        else if (operation == Combining.Difference) Subtract(Keep);
        return new(names, scores, MergeSort.Sort(keys.Stored, scores.Count, i => Scores.ToOrdered(scores[i]), names.Compare));
    }

    /// <summary>Turns a source into the union, without reading all its members. Returns false, and does nothing, if it cannot.</summary>
    /// <remarks>Its own members must keep their scores. It must be the largest source, whose scores are added last.</remarks>
    public bool TryUniteInto(SortedSetItems target)
    {
        if (BySize() is not [.. var others, { Weight: 1 } last] || last.Items != target.Items || aggregate == Aggregate.Count) return false;
        if (others.Sum(static source => source.Items.Count) > target.Count) return false;
        ChunkedList<double> scores = new();
        CopiedValues names = Unite(others, scores);
        Span<byte> buffer = stackalloc byte[SortedSetItems.KeyBytes];
        for (int i = 0; i < scores.Count && !keys.IsRefused; i++)
        {
            MemberPlace member = target.Find(names[i], buffer);
            double score = member.Score is { } old ? Combine(scores[i], old) : scores[i];
            if (score != member.Score) target.Put(member, score);
        }

        return true;
    }

    /// <summary>Counts the members that all keys have, up to a limit of at least 1.</summary>
    public long CountIntersection(long limit)
    {
        long count = 0;
        Intersect((_, _) => ++count < limit);
        return count;
    }

    /// <summary>Zero times an infinity, and the sum of opposite infinities, count as zero.</summary>
    private static double OrZero(double score) => double.IsNaN(score) ? 0 : score;

    private CopiedValues Unite(Source[] bySize, ChunkedList<double> scores)
    {
        var names = new DistinctValues(keys.Stored);
        bool Add(ReadOnlySpan<byte> name, double score)
        {
            if (names.Add(name)) scores.Add(score);
            else if (names.TryFind(name, out int index)) scores[index] = Combine(scores[index], score);
            return true;
        }

        foreach (Source source in bySize) Visit(source, Add);
        return names.Values;
    }

    private void Intersect(Visitor found)
    {
        Source[] bySize = BySize();
        SetItems.ExpectMembersOf(bySize[0].Items, [.. bySize.Skip(1).Select(static source => source.Items)]);
        Visit(bySize[0], (name, score) =>
        {
            for (int i = 1; i < bySize.Length; i++)
            {
                if (keys.IsRefused || ScoreIn(bySize[i], name) is not { } other) return true;
                score = Combine(score, Weigh(other, bySize[i]));
            }

            return found(name, score);
        });
    }

    private void Subtract(Visitor found)
    {
        Source[] others = [.. sources.Skip(1).Where(static source => source.Items.Exists)];
        SetItems.ExpectMembersOf(sources[0].Items, [.. others.Select(static source => source.Items)]);
        Visit(sources[0], (name, score) =>
        {
            foreach (Source other in others)
                if (keys.IsRefused || ScoreIn(other, name) is not null) return true;

            return found(name, score);
        });
    }

    /// <summary>Returns the smallest source first. Redis adds scores in this order, and rounding depends on it.</summary>
    private Source[] BySize() => [.. sources.OrderBy(static source => source.Items.Count)];

    /// <summary>Lists a large source in the order of its members' checksums, which all large sets and sorted sets share.</summary>
    private void Visit(Source source, Visitor visit)
    {
        if (source.Items.Kind == ValueKind.Set)
        {
            foreach (Item item in source.Items.Pass())
            {
                keys.Spend(2L * item.Value.Length); // a long member is copied
                if (!visit(SetItems.MemberOf(item), source.Weight)) return;
            }
        }
        else if (source.Items.Compact is null)
        {
            var set = new SortedSetItems(keys, source.Items);
            foreach (Item item in source.Items.Pass(source.Items.RankOf(SortedSetItems.MemberPrefix), set.Count))
                if (!visit(set.NameOf(item), OrZero(Weigh(SortedSetItems.ScoreIn(item.Value), source)))) return;
        }
        else
        {
            foreach (ScoredMember member in new SortedSetItems(keys, source.Items).ReadStored())
                if (!visit(member.Name, OrZero(Weigh(member.Score, source)))) return;
        }
    }

    private double? ScoreIn(Source source, ReadOnlySpan<byte> name)
    {
        if (source.Items.Kind == ValueKind.SortedSet) return new SortedSetItems(keys, source.Items).ScoreOf(name);
        keys.Spend(4L * name.Length);
        return SetItems.Contains(source.Items, name) ? 1 : null;
    }

    private double Weigh(double score, Source source) => aggregate == Aggregate.Count ? source.Weight : score * source.Weight;

    private double Combine(double score, double other) => aggregate switch
    {
        Aggregate.Sum or Aggregate.Count => OrZero(score + other),
        Aggregate.Min => other < score ? other : score,
        _ => other > score ? other : score,
    };
}
