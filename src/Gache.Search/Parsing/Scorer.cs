namespace Gache.Search.Parsing;

internal enum Formula
{
    Bm25,
    Bm25Tanh,

    /// <summary>RediSearch's first BM25, which ignores the length of the document.</summary>
    LegacyBm25,

    /// <summary>TF-IDF, divided by the count of the document's most frequent word.</summary>
    TfIdf,

    /// <summary>TF-IDF, divided by the length of the document.</summary>
    TfIdfByLength,
    DisMax,
    DocumentScore,

    /// <summary>Compares payloads. It is 0 without them, and no document has one.</summary>
    Hamming,
}

/// <summary>The SCORER of a query.</summary>
internal readonly record struct Scorer(Formula Formula, long TanhFactor = 1)
{
    public static readonly Scorer Default = new(Formula.Bm25);

    /// <summary>Gets whether the merge divides each score by the highest one.</summary>
    public bool IsNormalized { get; init; }

    public static Scorer Named(string name, long tanhFactor) => name switch
    {
        "BM25STD" => Default,
        "BM25STD.TANH" => new(Formula.Bm25Tanh, tanhFactor),
        "BM25" => new(Formula.LegacyBm25),
        "TFIDF" => new(Formula.TfIdf),
        "TFIDF.DOCNORM" => new(Formula.TfIdfByLength),
        "DISMAX" => new(Formula.DisMax),
        "DOCSCORE" => new(Formula.DocumentScore),
        "HAMMING" => new(Formula.Hamming),
        "BM25STD.NORM" => Default with { IsNormalized = true },
        _ => throw new RefusedException($"No such scorer {name}"),
    };
}
