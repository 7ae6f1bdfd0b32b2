using Gache.Search.Indexing;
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

/// <summary>Matches any of some terms. For BM25, all forms of a word in all fields count as one term.</summary>
internal sealed class TermMatcher : Matcher
{
    /// <summary>BM25's k1 and b, with their usual values.</summary>
    private const double Saturation = 1.2;
    private const double LengthShare = 0.75;

    private readonly double rarity;

    public TermMatcher(MatchContext context, FieldTerms[] fields) : base(context)
    {
        Fields = fields;
        Cost = 0;
        foreach (FieldTerms field in fields)
        {
            foreach (int id in field.Ids) Cost += field.Index.CountOf(id);
        }

        double having = Math.Min(Cost, context.Index.DocumentCount);
        rarity = Math.Log(1 + ((context.Index.DocumentCount - having + 0.5) / (having + 0.5)));
    }

    public FieldTerms[] Fields { get; }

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

    protected override double UnweightedScore(Record record)
    {
        double frequency = 0;
        foreach (FieldTerms field in Fields)
        {
            if (field.Field.Type == FieldType.Text) frequency += field.Field.Weight * field.CountIn(record, Context.Meter);
        }

        double length = 1 - LengthShare + (LengthShare * record.WordCount / Context.AverageWordCount);
        return rarity * frequency * (Saturation + 1) / (frequency + (Saturation * length));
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

    protected override double UnweightedScore(Record record) => allWords.Score(record);
}
