using System.Buffers.Binary;
using Gache.Search.Collections;
using Gache.Search.Text;

namespace Gache.Search.Indexing;

/// <summary>Holds the words or tags of one field, and finds those that a pattern stands for.</summary>
internal sealed class Vocabulary(bool hasStems)
{
    /// <summary>RediSearch indexes no stem for a shorter word.</summary>
    private const int MinStemmedBytes = 4;

    /// <summary>The terms by their first eight bytes.</summary>
    private readonly SortedPairs byStart = new();

    /// <summary>The terms that differ from their stem, by a hash of that stem.</summary>
    private readonly SortedPairs byStem = new();

    public NameTable Terms { get; } = new();

    public long Bytes => Terms.Bytes + byStart.Bytes + byStem.Bytes;

    public int GetOrAdd(ReadOnlySpan<byte> term)
    {
        int id = Terms.Find(term);
        if (id >= 0) return id;
        id = Terms.Add(term);
        byStart.Add(new Pair(StartOf(term, 0), id));
        if (StemKeyOf(term) is { } key) byStem.Add(new Pair(key, id));
        return id;
    }

    public void Remove(int id)
    {
        ReadOnlySpan<byte> term = Terms.NameOf(id);
        byStart.Remove(new Pair(StartOf(term, 0), id));
        if (StemKeyOf(term) is { } key) byStem.Remove(new Pair(key, id));
        Terms.Remove(id);
    }

    /// <summary>Appends the ids of all terms that match. An id may come twice.</summary>
    public void Expand(TermPattern pattern, List<int> ids, WorkMeter meter)
    {
        meter.SpendOnBytes(pattern.Text.Length);
        if (pattern.Kind is PatternKind.Exact or PatternKind.Stemmed)
        {
            if (Terms.Find(pattern.Text) is >= 0 and int id) ids.Add(id);
            if (pattern.Kind == PatternKind.Stemmed) ExpandStem(pattern.Text, ids);
            return;
        }

        if (pattern.IsTooShort) return;
        foreach (Pair pair in byStart.Between(StartOf(pattern.Start, 0), StartOf(pattern.Start, byte.MaxValue)))
        {
            ReadOnlySpan<byte> term = Terms.NameOf(pair.Id);
            meter.SpendOnBytes(term.Length);
            if (pattern.Matches(term, meter)) ids.Add(pair.Id);
        }
    }

    private static ulong StartOf(ReadOnlySpan<byte> term, byte padding)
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
        foreach (Pair pair in byStem.Between(key, key))
        {
            if (EnglishStemmer.Stem(Terms.NameOf(pair.Id), buffer).SequenceEqual(stem)) ids.Add(pair.Id);
        }
    }

    private ulong? StemKeyOf(ReadOnlySpan<byte> term)
    {
        if (!hasStems || term.Length < MinStemmedBytes) return null;
        ReadOnlySpan<byte> stem = EnglishStemmer.Stem(term, stackalloc byte[EnglishStemmer.MaxWordBytes]);
        return stem.SequenceEqual(term) ? null : (uint)BytesComparer.Hash(stem);
    }
}
