using Gache.Search.Collections;
using Gache.Search.Indexing;
using Gache.Search.Parsing;

namespace Gache.Search.Matching;

/// <summary>Matches a VECTOR_RANGE, and finds the neighbors of a KNN. A document is as near as its nearest vector.</summary>
internal sealed class VectorMatcher(MatchContext context, VectorClause clause, DistanceCache? cache) : Matcher(context)
{
    /// <summary>A known distance is cheap. At full cost, a large scan would be repeated as a large command.</summary>
    private const int LookupsOfUnit = 16;

    private int lookups;
    private readonly VectorIndex vectors = context.Index.IndexOf<VectorIndex>(clause.Field);

    public override bool Matches(Record record) => DistanceOf(record) is not null;

    /// <summary>Returns null if the document has no vector within the radius.</summary>
    public double? DistanceOf(Record record) =>
        NearestOf(record) is { Slot: >= 0, Distance: double distance } && distance <= clause.Radius ? distance : null;

    public override List<int> Collect()
    {
        List<int> ids = [];
        for (int slot = NextWithin(0, clause.Radius); slot >= 0; slot = NextWithin(slot + 1, clause.Radius))
        {
            ids.Add(vectors.StampAt(slot).Document);
        }

        return Distinct(ids);
    }

    /// <summary>Returns the nearest documents that pass a filter. Keys decide between equal distances.</summary>
    public List<int> Neighbors(Matcher filter)
    {
        if (clause.Neighbors is not (> 0 and int count)) return [];
        SearchIndex index = Context.Index;
        var nearest = new Top<(double Distance, int Id)>(count, (a, b) =>
            a.Distance != b.Distance ? a.Distance.CompareTo(b.Distance) : index.KeyOf(a.Id).SequenceCompareTo(index.KeyOf(b.Id)));
        if (filter is EveryMatcher || (cache is { HasAllSlots: true } && filter.Cost > vectors.Count / 16))
        {
            // Distances cost less than the filter here, so only a document that is near enough is tested.
            double farthest = double.PositiveInfinity;
            for (int slot = NextWithin(0, farthest); slot >= 0; slot = NextWithin(slot + 1, farthest))
            {
                int id = vectors.StampAt(slot).Document;
                Record record = index.RecordOf(id);
                if (!Context.Test(filter, record)) continue;
                (int bestSlot, double distance) = NearestOf(record);
                if (bestSlot == slot) nearest.Offer((distance, id));
                if (nearest.IsFull) farthest = nearest.Last.Distance;
            }
        }
        else
        {
            foreach (int id in filter.Collect())
            {
                if (DistanceOf(index.RecordOf(id)) is { } distance) nearest.Offer((distance, id));
            }
        }

        return [.. nearest.Finish(0, Context.Meter).Select(neighbor => neighbor.Id)];
    }

    private int NextWithin(int slot, double radius)
    {
        for (; slot < vectors.Count; slot++)
        {
            if (DistanceAt(slot) <= radius) return slot;
        }

        return -1;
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
