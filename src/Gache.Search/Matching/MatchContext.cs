using System.Diagnostics;
using Gache.Search.Collections;
using Gache.Search.Indexing;
using Gache.Search.Parsing;
using Gache.Search.Schema;
using Gache.Search.Text;

namespace Gache.Search.Matching;

/// <summary>Binds conditions to an index, and holds what the matchers of one search share. Nothing here changes the index.</summary>
/// <param name="index">The index.</param>
/// <param name="meter">Counts the work.</param>
/// <param name="scan">Has distances that were computed in advance.</param>
/// <param name="slowTerms">Keeps the scans of patterns that outlast the slice. Bind again once they are complete.</param>
internal sealed class MatchContext(
    SearchIndex index, WorkMeter meter, VectorScan? scan, Dictionary<(int Field, TermPattern Pattern), TermScan> slowTerms)
{
    public const string ExpandedTerms = "words and tags in the expanded query";

    private long expansions;

    public SearchIndex Index => index;

    public WorkMeter Meter => meter;

    /// <summary>Gets the average at the search's start. All scores of a search must use the same statistics.</summary>
    public double AverageWordCount { get; } = index.AverageWordCount;

    /// <summary>Gets about the memory of a large <see cref="IdSet"/>.</summary>
    public int SetBytes { get; } = index.IdLimit / 8;

    /// <summary>Counts an operation on a whole <see cref="IdSet"/>. Returns true if the slice is over.</summary>
    public bool SpendOnSet()
    {
        meter.Spend(1 + (index.IdLimit / IdSet.PageIds));
        return meter.IsDue;
    }

    public Matcher Bind(Condition condition)
    {
        Matcher matcher = condition switch
        {
            EveryCondition => new EveryMatcher(this, null),
            OptionalCondition optional => new EveryMatcher(this, Bind(optional.Part)),
            NotCondition negation => new NotMatcher(this, Bind(negation.Part)),
            AndCondition intersection => new AndMatcher(this, intersection.Parts.ConvertAll(Bind)),
            OrCondition union => new OrMatcher(this, union.Parts.ConvertAll(Bind)),
            TagCondition tags => new TermMatcher(this, [Expand(tags.Field, [.. tags.Patterns])], []),
            WordCondition word => BindWord(word),
            PhraseCondition phrase => BindPhrase(phrase),
            NumberCondition range => new NumberMatcher(this, range),
            CircleCondition circle => new CircleMatcher(this, circle),
            MissingCondition missing => new MissingMatcher(this, missing.Field),
            KeysCondition keys => new KeysMatcher(this, keys.Keys),
            VectorCondition vector => BindVector(vector.Clause),
            _ => throw new UnreachableException(),
        };
        matcher.Weight = condition.Weight;
        return matcher;
    }

    public VectorMatcher BindVector(VectorClause clause) => new(this, clause, scan?.DistancesOf(clause));

    /// <summary>Tests a document, and counts that work.</summary>
    public bool Test(Matcher matcher, Record record)
    {
        meter.Spend(1);
        return matcher.Matches(record);
    }

    private TermMatcher BindWord(WordCondition word)
    {
        FieldTerms[] fields = Array.ConvertAll(word.Fields ?? index.Definition.TextFields, field =>
        {
            // Without a field in the query, RediSearch also looks for the bare stem in NOSTEM fields.
            bool isExact = word is { Fields: not null, Pattern.Kind: PatternKind.Stemmed } && field.Has(FieldFlags.NoStem);
            return Expand(field, [isExact ? word.Pattern with { Kind = PatternKind.Exact } : word.Pattern]);
        });
        return new TermMatcher(this, fields, ScoredTerm.Of(this, word.Pattern, fields));
    }

    private PhraseMatcher BindPhrase(PhraseCondition phrase) =>
        new(this, phrase.Words.ConvertAll(word => BindWord(new WordCondition(phrase.Fields, new TermPattern(PatternKind.Exact, word)))));

    private FieldTerms Expand(Field field, ReadOnlySpan<TermPattern> patterns)
    {
        TermIndex terms = index.IndexOf<TermIndex>(field);
        List<int> ids = [];
        foreach (TermPattern pattern in patterns)
        {
            int before = ids.Count;
            meter.SpendOnBytes(pattern.Text.Length);
            if (pattern.Kind is PatternKind.Exact or PatternKind.Stemmed) terms.Vocabulary.Find(pattern, ids);
            else ids.AddRange(Scan(field, terms.Vocabulary, pattern).Terms);
            expansions += Math.Max(1, ids.Count - before);
            Limits.Check(expansions, Limits.Expansions, ExpandedTerms);
        }

        return new FieldTerms(field, terms, ids);
    }

    private TermScan Scan(Field field, Vocabulary vocabulary, TermPattern pattern)
    {
        if (slowTerms.TryGetValue((field.Number, pattern), out TermScan? known)) return known;
        var terms = new TermScan(vocabulary, pattern, meter);
        if (!terms.Continue()) vocabulary.Follow(slowTerms[(field.Number, pattern)] = terms);
        return terms;
    }
}
