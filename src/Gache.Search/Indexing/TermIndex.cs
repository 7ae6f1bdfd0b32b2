using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Gache.Search.Collections;
using Gache.Search.Schema;
using Gache.Search.Text;

namespace Gache.Search.Indexing;

/// <summary>
/// Indexes a TEXT or TAG field. A section has a hash of the values, and then the sequence of term ids as in the text.
/// Values with the same hash are not tokenized again. The hash has 63 bits, and a secret of the process.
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

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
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

        int start = draft.Length;
        if (values.IsPresent) AddSequence(values, draft);
        ReadOnlySpan<int> oldSequence = SequenceIn(old), sequence = SequenceIn(draft.From(start));
        bool compares = Math.Max(sequence.Length, oldSequence.Length) <= MaxComparedTerms;
        foreach (int term in oldSequence)
        {
            if (term != Gap && !(compares && sequence.Contains(term))) Postings.Remove(term, document);
        }

        foreach (int term in sequence)
        {
            if (term != Gap && !(compares && oldSequence.Contains(term))) Postings.Add(term, document);
        }
    }

    public override void Flush()
    {
        Postings.Flush();

        // Unused terms go last, because a later change may name a term that an earlier one has left.
        foreach (int term in Postings.Emptied.Span)
        {
            if (Vocabulary.Terms.Has(term) && CountOf(term) == 0) Vocabulary.Remove(term);
        }

        Postings.Emptied.Clear();
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool IsUnchanged(ReadOnlySpan<int> old, FieldValues values) => definition.Has(FieldFlags.NoIndex)
        || (values.IsPresent && !old.IsEmpty && MemoryMarshal.Cast<int, ulong>(old)[0] == values.Hash);

    private void AddSequence(FieldValues values, Scratch<int> draft)
    {
        Record.AddUInt64(values.Hash, draft);
        for (int i = 0; i < values.Count; i++)
        {
            ReadOnlySpan<byte> value = values[i];
            if (i > 0 && definition.Type == FieldType.Text) draft.Add(Gap);
            if (definition.Type == FieldType.Text && !value.IsEmpty) AddWords(value, draft);
            else if (definition.Separator == 0) AddWhole(value, draft);
            else AddTags(value, draft);
        }

        lowerCase.Clear();
    }

    private void AddWords(ReadOnlySpan<byte> text, Scratch<int> draft)
    {
        Span<byte> lowered = Characters.ToLower(text, lowerCase);
        NameTable terms = Vocabulary.Terms;
        Span<(int Start, int Length, ulong Hash)> words = stackalloc (int, int, ulong)[NameTable.MaxPrefetched];
        Span<ulong> longHashes = stackalloc ulong[NameTable.MaxPrefetched];
        var tokenizer = new Tokenizer(lowered);
        for (int count = words.Length; count == words.Length;)
        {
            int longCount = 0;
            for (count = 0; count < words.Length && tokenizer.MoveNext(); count++)
            {
                ulong hash = BytesComparer.Hash(tokenizer.Current);
                words[count] = (tokenizer.Start, tokenizer.Length, hash);
                if (tokenizer.Length <= BytesComparer.MaxExactBytes) terms.Prefetch(hash);
                else longHashes[longCount++] = hash;
            }

            if (longCount > 0) terms.Prefetch(longHashes[..longCount]);
            foreach ((int start, int length, ulong hash) in words[..count])
            {
                // No stop word ever becomes a term, so only an unknown word needs that test.
                ReadOnlySpan<byte> word = lowered.Slice(start, length);
                if (terms.Find(word, hash) is >= 0 and int id) draft.Add(id);
                else if (!stopWords.Contains(word, hash)) draft.Add(Vocabulary.Add(word));
            }
        }
    }

    private void AddTags(ReadOnlySpan<byte> text, Scratch<int> draft)
    {
        foreach (Range tag in text.Split(definition.Separator)) AddWhole(text[tag].Trim(Characters.Blanks), draft);
    }

    private void AddWhole(ReadOnlySpan<byte> term, Scratch<int> draft)
    {
        if (term.IsEmpty && !definition.Has(FieldFlags.IndexEmpty)) return;
        if (!definition.Has(FieldFlags.CaseSensitive)) term = Characters.InLowerCase(term, lowerCase);
        draft.Add(Vocabulary.Terms.Find(term) is >= 0 and int id ? id : Vocabulary.Add(term));
    }
}
