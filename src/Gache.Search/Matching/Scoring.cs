using System.Runtime.InteropServices;
using Gache.Search.Collections;
using Gache.Search.Indexing;
using Gache.Search.Parsing;
using Gache.Search.Schema;

namespace Gache.Search.Matching;

/// <summary>Computes the score of a matching document from the scores of its words, as the query's scorer demands.</summary>
internal sealed class Scoring(Plan plan, MatchContext context, Matcher filter)
{
    /// <summary>RediSearch puts so many positions between two texts of an array.</summary>
    private const int GapPositions = 100;

    private readonly IndexDefinition definition = context.Index.Definition;

    /// <summary>Joins the scores of two alternatives.</summary>
    public static double Either(double first, double second, Formula formula) =>
        formula == Formula.DisMax ? Math.Max(first, second) : first + second;

    public double Of(Record record)
    {
        Formula formula = plan.Scorer.Formula;
        if (formula == Formula.Hamming) return 0;
        if (formula == Formula.DocumentScore) return definition.Score;
        double words = plan.Query.HasText ? filter.Score(record, formula) : 1;
        double score = definition.Score * words;
        return formula switch
        {
            Formula.DisMax => words,
            Formula.Bm25Tanh => Math.Tanh(score / plan.Scorer.TanhFactor),
            _ when score == 0 => 0,
            Formula.LegacyBm25 => score / Slop(record),
            Formula.TfIdf => Share(score, HighestFrequency(record)) / Slop(record),
            Formula.TfIdfByLength => Share(score, WeightedLength(record)) / Slop(record),
            _ => score,
        };
    }

    private static double Share(double score, double words) => words == 0 ? 0 : score / words;

    private static ReadOnlySpan<int> TermsIn(Record record, Field field) => TermIndex.SequenceIn(record.Section(field.Number));

    private double WeightedLength(Record record) => definition.TextFields.Sum(field => field.Weight * TermsIn(record, field).Length);

    /// <summary>Returns the weighted count of the most frequent word. Ids differ between fields, so a hash stands for each word.</summary>
    private double HighestFrequency(Record record)
    {
        var frequencies = new Dictionary<ulong, double>();
        double highest = 0;
        foreach (Field field in definition.TextFields)
        {
            NameTable terms = context.Index.IndexOf<TermIndex>(field).Vocabulary.Terms;
            foreach (int id in TermsIn(record, field))
            {
                if (id == TermIndex.Gap) continue;
                ulong word = BytesComparer.Hash(terms.NameOf(id));
                highest = Math.Max(highest, CollectionsMarshal.GetValueRefOrAddDefault(frequencies, word, out _) += field.Weight);
            }
        }

        context.Meter.Spend(record.WordCount);
        return highest;
    }

    /// <summary>Returns how far apart the query's words stand: the root of the summed squares of the distances between neighbors.</summary>
    private double Slop(Record record)
    {
        double squares = 0;
        TermMatcher? previous = null;
        foreach (TermMatcher word in filter.WordsIn(record))
        {
            if (previous is not null) squares += Math.Pow(LeastDistance(record, previous, word), 2);
            previous = word;
        }

        return Math.Max(1, Math.Floor(Math.Sqrt(squares)));
    }

    private long LeastDistance(Record record, TermMatcher first, TermMatcher second)
    {
        long least = int.MaxValue;
        long position = 0;
        long firstAt = int.MinValue;
        long secondAt = int.MinValue;
        foreach (Field field in definition.TextFields)
        {
            (FieldTerms? firstTerms, FieldTerms? secondTerms) = (first.TermsOf(field), second.TermsOf(field));
            foreach (int id in TermsIn(record, field))
            {
                position += id == TermIndex.Gap ? GapPositions : 1;
                if (firstTerms?.Has(id) == true) firstAt = position;
                if (secondTerms?.Has(id) == true) secondAt = position;
                if (firstAt > 0 && secondAt > 0) least = Math.Min(least, Math.Abs(firstAt - secondAt));
            }
        }

        context.Meter.Spend(definition.TextFields.Length + (record.WordCount / 8));
        return least;
    }
}
