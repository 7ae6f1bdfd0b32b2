using Gache.Search.Indexing;
using Gache.Search.Parsing;
using Gache.Search.Schema;
using Gache.Search.Text;

namespace Gache.Search.Matching;

/// <summary>Terms of some fields that count as one for a score. It keeps the statistics of the search's start.</summary>
internal sealed class ScoredTerm
{
    /// <summary>BM25's k1 and b, with their usual values.</summary>
    private const double Saturation = 1.2;
    private const double LengthShare = 0.75;

    private readonly MatchContext context;
    private readonly FieldTerms[] fields;
    private readonly double bm25Rarity;

    private ScoredTerm(MatchContext context, FieldTerms[] fields)
    {
        (this.context, this.fields) = (context, fields);
        double all = context.Index.DocumentCount;
        double having = Math.Min(all, fields.Sum(field => field.Ids.Sum(id => (long)field.Index.CountOf(id))));
        bm25Rarity = Math.Log(1 + ((all - having + 0.5) / (having + 0.5)));
        Rarity = Math.ILogB(1 + ((all + 1) / Math.Max(1, having)));
    }

    /// <summary>Gets the inverse document frequency of TF-IDF, which RediSearch rounds down.</summary>
    public double Rarity { get; }

    /// <summary>
    /// Divides the terms of a word as RediSearch does: the word itself, all longer forms of its stem, and the bare stem.
    /// The word is usually one of those forms too, so it scores twice. All terms of another pattern count as one.
    /// </summary>
    public static ScoredTerm[] Of(MatchContext context, TermPattern pattern, FieldTerms[] fields)
    {
        if (pattern.Kind != PatternKind.Stemmed) return [new ScoredTerm(context, fields)];
        byte[] word = pattern.Text;
        byte[] stem = EnglishStemmer.Stem(word, stackalloc byte[EnglishStemmer.MaxWordBytes]).ToArray();
        bool isForm = word.Length >= Vocabulary.MinStemmedBytes && !word.SequenceEqual(stem);
        FieldTerms[][] groups =
        [
            Choose((_, term) => term.SequenceEqual(word)),
            Choose((field, term) => term.SequenceEqual(word) ? isForm && !field.Has(FieldFlags.NoStem) : !term.SequenceEqual(stem)),
            Choose((_, term) => term.SequenceEqual(stem) && !term.SequenceEqual(word)),
        ];
        return [.. groups.Where(group => group.Length > 0).Select(group => new ScoredTerm(context, group))];

        FieldTerms[] Choose(Func<Field, ReadOnlySpan<byte>, bool> accepts)
        {
            List<FieldTerms> chosen = [];
            foreach (FieldTerms field in fields)
            {
                List<int> ids = field.Ids.FindAll(id => accepts(field.Field, field.Index.Vocabulary.Terms.NameOf(id)));
                context.Meter.Spend(1 + field.Ids.Count);
                if (ids.Count > 0) chosen.Add(new FieldTerms(field.Field, field.Index, ids));
            }

            return [.. chosen];
        }
    }

    public double Score(Record record, Formula formula)
    {
        double frequency = 0;
        foreach (FieldTerms field in fields) frequency += field.Field.Weight * field.CountIn(record, context.Meter);
        double length = 1 - LengthShare + (LengthShare * record.WordCount / context.AverageWordCount);
        return formula switch
        {
            Formula.DisMax => frequency,
            Formula.TfIdf or Formula.TfIdfByLength => Rarity * frequency,

            // RediSearch has k1 as a float here, and libraries compare all digits.
            Formula.LegacyBm25 => Rarity * frequency / (frequency + ((float)Saturation * (1 + context.AverageWordCount) / 2)),
            _ => bm25Rarity * frequency * (Saturation + 1) / (frequency + (Saturation * length)),
        };
    }
}
