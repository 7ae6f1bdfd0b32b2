using System.Buffers.Binary;
using Gache.Search.Collections;
using Gache.Search.Text;

namespace Gache.Search.Indexing;

/// <summary>Holds the words or tags of one field, and finds those that a pattern stands for.</summary>
internal sealed class Vocabulary(bool hasStems)
{
    /// <summary>RediSearch indexes no stem for a shorter word.</summary>
    public const int MinStemmedBytes = 4;

    /// <summary>The terms that differ from their stem, by a hash of that stem.</summary>
    private readonly SortedPairs byStem = new();
    private readonly List<TermScan> scans = [];

    public NameTable Terms { get; } = new();

    /// <summary>Gets the terms by their first eight bytes.</summary>
    public SortedPairs ByStart { get; } = new();

    /// <summary>Gets the memory without the <see cref="Postings"/>, which lie behind the terms.</summary>
    public long Bytes => Terms.BytesOfNames + ByStart.Bytes + byStem.Bytes;

    /// <summary>Adds a term that the field lacks, and returns its id.</summary>
    public int Add(ReadOnlySpan<byte> term)
    {
        int id = Terms.Add(term);
        ByStart.Add(new Pair(StartOf(term, 0), id));
        if (StemKeyOf(term) is { } key) byStem.Add(new Pair(key, id));
        if (scans.Count > 0) scans.RemoveAll(static scan => scan.HasEnded);
        foreach (TermScan scan in scans) scan.Test(id);
        return id;
    }

    public void Remove(int id)
    {
        ReadOnlySpan<byte> term = Terms.NameOf(id);
        ByStart.Remove(new Pair(StartOf(term, 0), id));
        if (StemKeyOf(term) is { } key) byStem.Remove(new Pair(key, id));
        Terms.Remove(id);
    }

    /// <summary>Shows all later terms to a scan, until it ends.</summary>
    public void Follow(TermScan scan)
    {
        if (scans.Count == scans.Capacity) scans.RemoveAll(static other => other.HasEnded);
        scans.Add(scan);
    }

    /// <summary>Appends the ids of the terms that an exact or stemmed pattern matches. An id may come twice.</summary>
    public void Find(TermPattern pattern, List<int> ids)
    {
        if (Terms.Find(pattern.Text) is >= 0 and int id) ids.Add(id);
        if (pattern.Kind == PatternKind.Stemmed) ExpandStem(pattern.Text, ids);
    }

    /// <summary>Returns a key of <see cref="ByStart"/>.</summary>
    public static ulong StartOf(ReadOnlySpan<byte> term, byte padding)
    {
        Span<byte> start = stackalloc byte[sizeof(ulong)];
        start.Fill(padding);
        term[..Math.Min(term.Length, start.Length)].CopyTo(start);
        return BinaryPrimitives.ReadUInt64BigEndian(start);
    }

    private void ExpandStem(ReadOnlySpan<byte> word, List<int> ids)
    {
        ReadOnlySpan<byte> stem = EnglishStemmer.Stem(word, stackalloc byte[EnglishStemmer.MaxWordBytes]);
        if (!stem.SequenceEqual(word) && Terms.Find(stem) is >= 0 and int id) ids.Add(id);
        Span<byte> buffer = stackalloc byte[EnglishStemmer.MaxWordBytes];
        ulong key = (uint)BytesComparer.Hash(stem);
        for (ReadOnlySpan<Pair> pairs = byStem.After(Pair.Below(key), key); !pairs.IsEmpty; pairs = byStem.After(pairs[^1], key))
        {
            foreach (Pair pair in pairs)
            {
                if (EnglishStemmer.Stem(Terms.NameOf(pair.Id), buffer).SequenceEqual(stem)) ids.Add(pair.Id);
            }
        }
    }

    private ulong? StemKeyOf(ReadOnlySpan<byte> term)
    {
        if (!hasStems || term.Length < MinStemmedBytes) return null;
        ReadOnlySpan<byte> stem = EnglishStemmer.Stem(term, stackalloc byte[EnglishStemmer.MaxWordBytes]);
        return stem.SequenceEqual(term) ? null : (uint)BytesComparer.Hash(stem);
    }
}
