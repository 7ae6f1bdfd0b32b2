using System.Runtime.InteropServices;
using Gache.Search.Collections;
using Gache.Search.Schema;
using Gache.Search.Text;

namespace Gache.Search.Indexing;

/// <summary>
/// Indexes a TEXT or TAG field. A section has a hash of the values, and then the sequence of term ids as in the text.
/// Values with the same hash are not tokenized again. The hash has 64 bits, and a secret of the process.
/// </summary>
internal sealed class TermIndex : FieldIndex
{
    /// <summary>Stands in the sequence between two texts of an array, so that no phrase spans them.</summary>
    public const int Gap = -1;

    private const int HashInts = sizeof(ulong) / sizeof(int);
    private const int WorkOfTextByte = 128;

    /// <summary>Up to this length, a search in the other sequence is faster than removing a posting and adding it again.</summary>
    private const int MaxComparedTerms = 512;

    private readonly Field definition;
    private readonly StopWords stopWords;
    private readonly Scratch<byte> lowerCase = new();

    public TermIndex(Field definition, StopWords stopWords, NameTable records)
    {
        (this.definition, this.stopWords) = (definition, stopWords);
        Vocabulary = new Vocabulary(definition.Type == FieldType.Text && !definition.Has(FieldFlags.NoStem));
        Postings = new Postings(Vocabulary.Terms, records);
    }

    public Vocabulary Vocabulary { get; }

    public Postings Postings { get; }

    public override long Bytes => Postings.Bytes + Vocabulary.Bytes;

    public static ReadOnlySpan<int> SequenceIn(ReadOnlySpan<int> section) => section.IsEmpty ? [] : section[HashInts..];

    public int CountOf(int term) => Vocabulary.Terms[term].Count;

    public override long WorkOf(ReadOnlySpan<int> old, FieldValues values) =>
        IsUnchanged(old, values) ? 0 : base.WorkOf(old, values) + ((long)values.Bytes * WorkOfTextByte);

    public override void Replace(int document, Span<int> old, FieldValues values, Scratch<int> draft)
    {
        if (IsUnchanged(old, values))
        {
            draft.Add(old);
            return;
        }

        ReadOnlySpan<int> oldSequence = SequenceIn(old);
        Postings.Prefetch(oldSequence, document);
        int start = draft.Length;
        if (values.IsPresent) AddSequence(values, draft);
        ReadOnlySpan<int> sequence = SequenceIn(draft.Span[start..]);
        Postings.Prefetch(sequence, document);
        bool compares = Math.Max(sequence.Length, oldSequence.Length) <= MaxComparedTerms;
        bool hasUnused = false;
        foreach (int term in oldSequence)
        {
            if (term == Gap || (compares && sequence.Contains(term))) continue;
            Postings.Remove(term, document);
            hasUnused |= CountOf(term) == 0;
        }

        foreach (int term in sequence)
        {
            if (term != Gap && !(compares && oldSequence.Contains(term))) Postings.Add(term, document);
        }

        // Unused terms go last, because the new sequence may name a term that only the old one had.
        foreach (int term in hasUnused ? oldSequence : [])
        {
            if (Vocabulary.Terms.Has(term) && CountOf(term) == 0) Vocabulary.Remove(term);
        }
    }

    private bool IsUnchanged(ReadOnlySpan<int> old, FieldValues values) => definition.Has(FieldFlags.NoIndex)
        || (values.IsPresent && !old.IsEmpty && MemoryMarshal.Cast<int, ulong>(old)[0] == values.Hash);

    private void AddSequence(FieldValues values, Scratch<int> draft)
    {
        MemoryMarshal.Cast<int, ulong>(draft.Extend(HashInts))[0] = values.Hash;
        for (int i = 0; i < values.Count; i++)
        {
            if (i > 0 && definition.Type == FieldType.Text) draft.Add(Gap);
            if (definition.Type == FieldType.Text && !values[i].IsEmpty) AddWords(values[i], draft);
            else if (definition.Separator == 0) AddWhole(values[i], draft);
            else AddTags(values[i], draft);
        }

        lowerCase.Clear();
    }

    private void AddWords(ReadOnlySpan<byte> text, Scratch<int> draft)
    {
        Span<byte> lowered = Characters.ToLower(text, lowerCase);
        Span<Range> words = stackalloc Range[NameTable.MaxPrefetched];
        Span<uint> hashes = stackalloc uint[NameTable.MaxPrefetched];
        var tokenizer = new Tokenizer(lowered);
        for (int count = words.Length; count == words.Length;)
        {
            for (count = 0; count < words.Length && tokenizer.MoveNext();)
            {
                (words[count], hashes[count]) = (tokenizer.Place, NameTable.HashOf(tokenizer.Current));
                if (!stopWords.Contains(tokenizer.Current, hashes[count])) count++;
            }

            Vocabulary.Terms.Prefetch(hashes[..count]);
            for (int i = 0; i < count; i++) draft.Add(Vocabulary.GetOrAdd(lowered[words[i]], hashes[i]));
        }
    }

    private void AddTags(ReadOnlySpan<byte> text, Scratch<int> draft)
    {
        foreach (Range tag in text.Split(definition.Separator)) AddWhole(text[tag].Trim(Characters.Blanks), draft);
    }

    private void AddWhole(ReadOnlySpan<byte> term, Scratch<int> draft)
    {
        if (term.IsEmpty && !definition.Has(FieldFlags.IndexEmpty)) return;
        if (!definition.Has(FieldFlags.CaseSensitive)) term = Characters.ToLower(term, lowerCase);
        draft.Add(Vocabulary.GetOrAdd(term, NameTable.HashOf(term)));
    }
}
