using Gache.Search.Indexing;
using Gache.Search.Matching;
using Gache.Search.Parsing;

namespace Gache.Search;

/// <summary>
/// Computes the distances of a query in advance, while the index goes on changing. One thread at a time may run it.
/// It is only a cache: the search gives the same result if the scan is out of date.
/// </summary>
public sealed class VectorScan
{
    /// <summary>If a filter has more documents, listing them is not quick, and the scan takes all vectors.</summary>
    private const int MaxCandidates = 4096;

    private readonly List<DistanceCache> caches;

    private VectorScan(List<DistanceCache> caches) => this.caches = caches;

    /// <summary>Gets whether all distances are computed.</summary>
    public bool IsDone => caches.TrueForAll(cache => cache.IsDone);

    /// <summary>Computes distances for about 0.2 ms. Returns whether more remain.</summary>
    public bool RunSlice()
    {
        caches.Find(cache => !cache.IsDone)?.RunSlice();
        return !IsDone;
    }

    internal static VectorScan? Prepare(ParsedQuery query, SearchIndex index)
    {
        if (query.Vectors.Count == 0 || IsQuick(query.Vectors.Sum(clause => (long)VectorsOf(clause).Count * DistanceCache.CostOf(clause))))
        {
            return null;
        }

        List<int>? candidates = FewCandidates(query.Filter, index);
        List<DistanceCache> caches = [];
        long bytes = 0;
        foreach (VectorClause clause in query.Vectors)
        {
            List<int>? slots = candidates is null ? null : SlotsOf(candidates, clause, index);
            bytes += (long)(slots?.Count ?? VectorsOf(clause).Count) * DistanceCache.CostOf(clause);
            caches.Add(new DistanceCache(clause, VectorsOf(clause), slots));
        }

        return IsQuick(bytes) ? null : new VectorScan(caches);

        VectorIndex VectorsOf(VectorClause clause) => index.IndexOf<VectorIndex>(clause.Field);

        static bool IsQuick(long bytes) => bytes <= DistanceCache.SliceBytes * 3 / 2;
    }

    internal DistanceCache? DistancesOf(VectorClause clause) => caches.Find(cache => cache.Clause == clause);

    private static List<int> SlotsOf(List<int> documents, VectorClause clause, SearchIndex index)
    {
        List<int> slots = [];
        foreach (int id in documents) slots.AddRange(VectorIndex.SlotsIn(index.RecordOf(id).Section(clause.Field.Number)));
        slots.Sort();
        return slots;
    }

    /// <summary>Lists the documents that pass a filter apart from its vector ranges. Returns null if that is not quick.</summary>
    private static List<int>? FewCandidates(Condition filter, SearchIndex index)
    {
        var meter = new WorkMeter(static work => Limits.Check(work.Spent, 3 * MaxCandidates, "candidates"));
        try
        {
            Matcher matcher = new MatchContext(index, meter, null, []).Bind(WithoutRanges(filter));
            if (matcher.Cost > Math.Min(MaxCandidates, index.DocumentCount / 2)) return null;
            var found = new Candidates();
            _ = matcher.Collect(found).Count(); // this meter is never due
            List<int> ids = [];
            for (int id = found.Ids.NextFrom(0); id >= 0; id = found.Ids.NextFrom(id + 1))
            {
                meter.Spend(1);
                if (!found.NeedTest || matcher.Matches(index.RecordOf(id))) ids.Add(id);
            }

            return ids;
        }
        catch (RefusedException)
        {
            return null;
        }
    }

    private static Condition WithoutRanges(Condition condition) => condition switch
    {
        AndCondition intersection => new AndCondition(intersection.Parts.ConvertAll(WithoutRanges)),
        OrCondition union => new OrCondition(union.Parts.ConvertAll(WithoutRanges)),
        VectorCondition or NotCondition => Condition.Everything,
        _ => condition,
    };
}
