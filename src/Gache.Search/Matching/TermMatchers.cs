using Gache.Search.Indexing;
using Gache.Search.Parsing;
using Gache.Search.Schema;

namespace Gache.Search.Matching;

/// <summary>The terms of one field that a word or a list of tags stands for.</summary>
internal sealed class FieldTerms
{
    /// <summary>For up to this many terms, a vectorized search for each is faster than a lookup of every word.</summary>
    private const int MaxSearchedTerms = 8;

    private readonly HashSet<int>? set;

    public FieldTerms(Field field, TermIndex index, List<int> ids)
    {
        Field = field;
        Index = index;
        set = ids.Count > 1 ? [.. ids] : null;
        Ids = set is null ? ids : [.. set];
    }

    public Field Field { get; }

    public TermIndex Index { get; }

    public List<int> Ids { get; }

    public bool Has(int id) => set?.Contains(id) ?? (Ids.Count > 0 && Ids[0] == id);

    /// <summary>Counts how often a document has the terms.</summary>
    public int CountIn(Record record, WorkMeter meter)
    {
        ReadOnlySpan<int> sequence = TermIndex.SequenceIn(record.Section(Field.Number));
        meter.Spend(sequence.Length / 64);
        int count = 0;
        if (Ids.Count <= MaxSearchedTerms)
        {
            foreach (int id in Ids) count += sequence.Count(id);
        }
        else
        {
            foreach (int id in sequence) count += set!.Contains(id) ? 1 : 0;
        }

        return count;
    }
}

/// <summary>Matches any of some terms. Tags have no score.</summary>
internal sealed class TermMatcher : Matcher
{
    private readonly ScoredTerm[] scored;

    public TermMatcher(MatchContext context, FieldTerms[] fields, ScoredTerm[] scored) : base(context)
    {
        this.scored = scored;
        Fields = fields;
        Cost = 0;
        foreach (FieldTerms field in fields)
        {
            foreach (int id in field.Ids) Cost += field.Index.CountOf(id);
        }
    }

    public FieldTerms[] Fields { get; }

    /// <summary>Gets the inverse document frequency of the word's first form.</summary>
    public double Rarity => scored is [ScoredTerm first, ..] ? first.Rarity : 0;

    public FieldTerms? TermsOf(Field field)
    {
        Context.Meter.Spend(Fields.Length / 16);
        return Array.Find(Fields, terms => terms.Field.Number == field.Number);
    }

    public override IEnumerable<TermMatcher> WordsIn(Record record) => scored.Length > 0 ? [this] : [];

    public override bool Matches(Record record)
    {
        foreach (FieldTerms field in Fields)
        {
            if (field.CountIn(record, Context.Meter) > 0) return true;
        }

        return false;
    }

    public override bool HasPostings => true;

    public override IEnumerable<Pause> Collect(Candidates found)
    {
        foreach (FieldTerms field in Fields)
        {
            foreach (int term in field.Ids)
            {
                // A term that is gone, or whose id serves another word, has only documents that have changed.
                if (field.Index.Vocabulary.Terms.Has(term)) Context.Meter.Spend(field.Index.Postings.CopyTo(term, found.Ids));
                if (Context.Meter.IsDue) yield return default;
            }
        }
    }

    protected override double UnweightedScore(Record record, Formula formula)
    {
        double score = 0;
        foreach (ScoredTerm term in scored) score = Scoring.Either(score, term.Score(record, formula), formula);
        return score;
    }
}

/// <summary>Matches words that follow each other in one text.</summary>
internal sealed class PhraseMatcher : Matcher
{
    private readonly AndMatcher allWords;
    private readonly List<(int Field, int[] Terms)> phrases = [];

    public PhraseMatcher(MatchContext context, List<TermMatcher> words) : base(context)
    {
        allWords = new AndMatcher(context, [.. words]);
        Cost = allWords.Cost;
        for (int i = 0; i < words[0].Fields.Length; i++)
        {
            int[] terms = [.. words.SelectMany(word => word.Fields[i].Ids)];
            if (terms.Length == words.Count) phrases.Add((words[0].Fields[i].Field.Number, terms));
        }
    }

    public override bool Matches(Record record)
    {
        foreach ((int field, int[] terms) in phrases)
        {
            ReadOnlySpan<int> rest = TermIndex.SequenceIn(record.Section(field));
            for (int at = rest.IndexOf(terms[0]); at >= 0; at = rest.IndexOf(terms[0]))
            {
                Context.Meter.SpendOnBytes(at + terms.Length);
                if (rest[at..].StartsWith(terms)) return true;
                rest = rest[(at + 1)..];
            }
        }

        return false;
    }

    public override IEnumerable<Pause> Collect(Candidates found)
    {
        found.NeedTest = true;
        return allWords.Collect(found);
    }

    public override IEnumerable<TermMatcher> WordsIn(Record record) => allWords.WordsIn(record);

    protected override double UnweightedScore(Record record, Formula formula) => allWords.Score(record, formula);
}
