using Gache.Search.Indexing;
using Gache.Search.Parsing;

namespace Gache.Search.Matching;

/// <summary>Matches a VECTOR_RANGE, and finds the neighbors of a KNN. A document is as near as its nearest vector.</summary>
internal sealed class VectorMatcher(MatchContext context, VectorClause clause, DistanceCache? cache) : Matcher(context)
{
    /// <summary>A known distance is cheap.</summary>
    private const int LookupsOfUnit = 16;

    private int lookups;
    private readonly VectorIndex vectors = context.Index.IndexOf<VectorIndex>(clause.Field);

    public override bool Matches(Record record) => DistanceOf(record) is not null;

    /// <summary>Returns null if the document has no vector within the radius.</summary>
    public double? DistanceOf(Record record) =>
        NearestOf(record) is { Slot: >= 0, Distance: double distance } && distance <= clause.Radius ? distance : null;

    public override IEnumerable<Pause> Collect(Candidates found) => VisitWithin(() => clause.Radius, id => found.Ids.Add(id));

    /// <summary>Returns whether the distances of all vectors cost less than listing the matches of a filter.</summary>
    public bool IsCheaperThan(Matcher filter) =>
        filter is EveryMatcher || (cache is { HasAllSlots: true } && filter.Cost > vectors.Count / 16);

    /// <summary>Visits the document of each vector within a radius, which may shrink meanwhile. A document may come twice.</summary>
    public IEnumerable<Pause> VisitWithin(Func<double> radius, Action<int> visit)
    {
        // A removal moves the last vector to a lower slot. So this way misses no vector of an unchanged document.
        for (int end = vectors.Count; (end = VisitBelow(Math.Min(end, vectors.Count), radius, visit)) > 0;) yield return default;
    }

    private int VisitBelow(int end, Func<double> radius, Action<int> visit)
    {
        for (double farthest = radius(); end > 0 && !Context.Meter.IsDue;)
        {
            if (DistanceAt(--end) <= farthest)
            {
                visit(vectors.StampAt(end).Document);
                farthest = radius();
            }
        }

        return end;
    }

    private (int Slot, double Distance) NearestOf(Record record)
    {
        (int Slot, double Distance) nearest = (-1, 0);
        foreach (int slot in VectorIndex.SlotsIn(record.Section(clause.Field.Number)))
        {
            double distance = DistanceAt(slot);
            if (nearest.Slot < 0 || distance < nearest.Distance) nearest = (slot, distance);
        }

        return nearest;
    }

    private double DistanceAt(int slot)
    {
        if (++lookups % LookupsOfUnit == 0) Context.Meter.Spend(1);
        if (cache is not null && cache.TryGet(slot, out double distance)) return distance;
        ReadOnlySpan<byte> vector = vectors.VectorAt(slot);
        Context.Meter.SpendOnBytes(vector.Length);
        return clause.DistanceTo(vector);
    }
}
