using Gache.Search.Indexing;

namespace Gache.Search.Matching;

/// <summary>
/// A condition that is bound to an index, for one search. It can list its documents, or test one by its record.
/// An intersection lists only its cheapest part and tests the others, so its time depends on that part alone.
/// </summary>
internal abstract class Matcher(MatchContext context)
{
    public double Weight { get; set; } = 1;

    /// <summary>Gets about how many documents <see cref="Collect"/> visits.</summary>
    public long Cost { get; protected init; } = context.Index.DocumentCount;

    protected MatchContext Context => context;

    public abstract bool Matches(Record record);

    /// <summary>Returns the ids of all matches, each once, in any order. By default, it tests every document.</summary>
    public virtual List<int> Collect()
    {
        var ids = new List<int>(context.Index.DocumentCount);
        for (int id = 0; id < context.Index.IdLimit; id++)
        {
            if (context.Index.Has(id)) ids.Add(id);
        }

        return Keep(ids, this);
    }

    /// <summary>Returns the score of a document that matches. Only text has one.</summary>
    public double Score(Record record) => Weight * UnweightedScore(record);

    protected virtual double UnweightedScore(Record record) => 0;

    /// <summary>Removes the documents that fail a test.</summary>
    protected List<int> Keep(List<int> ids, Matcher test)
    {
        if (test is EveryMatcher) return ids;
        ids.RemoveAll(id => !context.Test(test, context.Index.RecordOf(id)));
        return ids;
    }

    /// <summary>Removes repeated ids, in a time that depends only on their number.</summary>
    protected List<int> Distinct(List<int> ids)
    {
        if (ids.Count < context.Index.IdLimit / 256)
        {
            var seen = new HashSet<int>(ids.Count);
            ids.RemoveAll(id => !seen.Add(id));
            return ids;
        }

        ulong[] bits = new ulong[(context.Index.IdLimit / 64) + 1];
        foreach (int id in ids) bits[id / 64] |= 1UL << (id % 64);
        ids.Clear();
        for (int word = 0; word < bits.Length; word++)
        {
            for (ulong rest = bits[word]; rest != 0; rest &= rest - 1) ids.Add((word * 64) + (int)ulong.TrailingZeroCount(rest));
        }

        return ids;
    }
}

/// <summary>Matches all documents. An optional part adds to the score of those that match it.</summary>
internal sealed class EveryMatcher(MatchContext context, Matcher? optional) : Matcher(context)
{
    public override bool Matches(Record record) => true;

    protected override double UnweightedScore(Record record) =>
        optional is not null && Context.Test(optional, record) ? optional.Score(record) : 0;
}

internal sealed class NotMatcher(MatchContext context, Matcher part) : Matcher(context)
{
    public override bool Matches(Record record) => !Context.Test(part, record);
}

internal sealed class AndMatcher : Matcher
{
    /// <summary>Scores are added in the order of the query, because costs differ between replicas and rounding would, too.</summary>
    private readonly List<Matcher> parts;
    private readonly Matcher[] byCost;

    public AndMatcher(MatchContext context, List<Matcher> parts) : base(context)
    {
        this.parts = parts;
        byCost = [.. parts];
        Array.Sort(byCost, (a, b) => a.Cost.CompareTo(b.Cost));
        Cost = byCost[0].Cost;
    }

    public override bool Matches(Record record)
    {
        foreach (Matcher part in byCost)
        {
            if (!Context.Test(part, record)) return false;
        }

        return true;
    }

    public override List<int> Collect()
    {
        List<int> ids = byCost[0].Collect();
        foreach (Matcher part in byCost.AsSpan(1)) Keep(ids, part);
        return ids;
    }

    protected override double UnweightedScore(Record record)
    {
        double score = 0;
        foreach (Matcher part in parts) score += part.Score(record);
        return score;
    }
}

internal sealed class OrMatcher : Matcher
{
    private readonly List<Matcher> parts;

    public OrMatcher(MatchContext context, List<Matcher> parts) : base(context)
    {
        this.parts = parts;
        Cost = parts.Sum(part => part.Cost);
    }

    public override bool Matches(Record record)
    {
        foreach (Matcher part in parts)
        {
            if (Context.Test(part, record)) return true;
        }

        return false;
    }

    public override List<int> Collect()
    {
        List<int> ids = [];
        foreach (Matcher part in parts)
        {
            List<int> more = part.Collect();
            Context.Meter.SpendOnBytes(more.Count * sizeof(int) * 8);
            ids.AddRange(more);
            if (ids.Count > 2L * Context.Index.DocumentCount) Distinct(ids);
        }

        return Distinct(ids);
    }

    protected override double UnweightedScore(Record record)
    {
        double score = 0;
        foreach (Matcher part in parts)
        {
            if (Context.Test(part, record)) score += part.Score(record);
        }

        return score;
    }
}
