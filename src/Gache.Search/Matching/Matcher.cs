using Gache.Search.Collections;
using Gache.Search.Indexing;
using Gache.Search.Parsing;

namespace Gache.Search.Matching;

/// <summary>The documents that a matcher has listed.</summary>
internal sealed class Candidates
{
    public IdSet Ids { get; } = new();

    /// <summary>Gets or sets whether some of them may not match.</summary>
    public bool NeedTest { get; set; }
}

/// <summary>
/// A condition that is bound to an index, for one search. It can list its documents, or test one by its record.
/// The index may change at each pause. A list is then still right for the unchanged documents, and the search ignores the others.
/// </summary>
internal abstract class Matcher(MatchContext context)
{
    public double Weight { get; set; } = 1;

    /// <summary>Gets about how many documents <see cref="Collect"/> visits.</summary>
    public long Cost { get; protected init; } = context.Index.DocumentCount;

    protected MatchContext Context => context;

    public abstract bool Matches(Record record);

    /// <summary>Gets whether <see cref="Collect"/> is much cheaper for each document than a test.</summary>
    public virtual bool HasPostings => false;

    /// <summary>Adds all matches to a list. By default, it adds every document, to be tested.</summary>
    public virtual IEnumerable<Pause> Collect(Candidates found)
    {
        found.NeedTest |= this is not EveryMatcher;
        found.Ids.UnionWith(context.Index.Ids);
        if (context.SpendOnSet()) yield return default;
    }

    /// <summary>Returns the score of a document that matches. Only text has one.</summary>
    public double Score(Record record, Formula formula) => Weight * UnweightedScore(record, formula);

    /// <summary>Lists the words of the query by which a document matches, in their order. The document must match.</summary>
    public virtual IEnumerable<TermMatcher> WordsIn(Record record) => [];

    protected virtual double UnweightedScore(Record record, Formula formula) => 0;
}

/// <summary>Matches all documents. An optional part adds to the score of those that match it.</summary>
internal sealed class EveryMatcher(MatchContext context, Matcher? optional) : Matcher(context)
{
    public override bool Matches(Record record) => true;

    public override IEnumerable<TermMatcher> WordsIn(Record record) =>
        optional is not null && Context.Test(optional, record) ? optional.WordsIn(record) : [];

    protected override double UnweightedScore(Record record, Formula formula) =>
        optional is not null && Context.Test(optional, record) ? optional.Score(record, formula) : 0;
}

internal sealed class NotMatcher(MatchContext context, Matcher part) : Matcher(context)
{
    public override bool Matches(Record record) => !Context.Test(part, record);

    public override bool HasPostings => part.HasPostings;

    public override IEnumerable<Pause> Collect(Candidates found)
    {
        var excluded = new Candidates { NeedTest = !HasPostings };
        Context.Meter.Hold(Context.SetBytes);
        foreach (Pause pause in HasPostings ? part.Collect(excluded) : []) yield return pause;
        var rest = new IdSet();
        rest.UnionWith(Context.Index.Ids);
        if (!excluded.NeedTest) rest.ExceptWith(excluded.Ids);
        found.Ids.UnionWith(rest);
        found.NeedTest |= excluded.NeedTest;
        Context.Meter.Hold(-Context.SetBytes);
        if (Context.SpendOnSet()) yield return default;
    }
}

internal sealed class AndMatcher : Matcher
{
    /// <summary>A test of a record takes as long as listing this many postings.</summary>
    private const int PostingsOfTest = 16;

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

    public override bool HasPostings => parts.TrueForAll(part => part.HasPostings);

    public override IEnumerable<TermMatcher> WordsIn(Record record) => parts.SelectMany(part => part.WordsIn(record));

    /// <summary>Lists the cheapest part. A part with far more documents is left to the test, so the time depends on the cheapest.</summary>
    public override IEnumerable<Pause> Collect(Candidates found)
    {
        var common = new Candidates();
        Context.Meter.Hold(2 * Context.SetBytes);
        foreach (Pause pause in byCost[0].Collect(common)) yield return pause;
        long maxCost = (long)common.Ids.Count() * PostingsOfTest;
        foreach (Matcher part in byCost.Skip(1).Where(part => part is not EveryMatcher))
        {
            var other = new Candidates { NeedTest = part.Cost > maxCost || !part.HasPostings };
            if (!other.NeedTest)
            {
                foreach (Pause pause in part.Collect(other)) yield return pause;
                common.Ids.IntersectWith(other.Ids);
                if (Context.SpendOnSet()) yield return default;
            }

            common.NeedTest |= other.NeedTest;
        }

        found.Ids.UnionWith(common.Ids);
        found.NeedTest |= common.NeedTest;
        Context.Meter.Hold(-2 * Context.SetBytes);
        if (Context.SpendOnSet()) yield return default;
    }

    protected override double UnweightedScore(Record record, Formula formula)
    {
        double score = 0;
        foreach (Matcher part in parts) score += part.Score(record, formula);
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

    public override bool HasPostings => parts.TrueForAll(part => part.HasPostings);

    public override IEnumerable<Pause> Collect(Candidates found) => parts.SelectMany(part => part.Collect(found));

    public override IEnumerable<TermMatcher> WordsIn(Record record) =>
        parts.Where(part => Context.Test(part, record)).SelectMany(part => part.WordsIn(record));

    protected override double UnweightedScore(Record record, Formula formula)
    {
        double score = 0;
        foreach (Matcher part in parts)
        {
            if (Context.Test(part, record)) score = Scoring.Either(score, part.Score(record, formula), formula);
        }

        return score;
    }
}
