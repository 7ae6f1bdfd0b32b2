using Gache.Search.Collections;
using Gache.Search.Schema;
using Gache.Search.Text;

namespace Gache.Search.Indexing;

/// <summary>
/// Indexes a TEXT or TAG field. The postings of a term form a doubly linked list, so that each is added and removed in constant time.
/// A section has the length of the sequence, the sequence of term ids as in the text, and the ids of the document's postings.
/// </summary>
internal sealed class TermIndex(Field definition, StopWords stopWords) : FieldIndex
{
    /// <summary>Stands in the sequence between two texts of an array, so that no phrase spans them.</summary>
    private const int Gap = -1;

    private readonly Pool<Posting> postings = new();
    private readonly Scratch<byte> lowerCase = new();

    public Vocabulary Vocabulary { get; } = new(definition.Type == FieldType.Text && !definition.Has(FieldFlags.NoStem));

    public int PostingCount => postings.Count;

    public override long Bytes => postings.Bytes + Vocabulary.Bytes;

    public static ReadOnlySpan<int> SequenceIn(ReadOnlySpan<int> section) => section.IsEmpty ? [] : section.Slice(1, section[0]);

    public int CountOf(int term) => Vocabulary.Terms[term].Count;

    /// <summary>Appends the documents that have a term.</summary>
    public void Collect(int term, List<int> documents, WorkMeter meter)
    {
        for (int at = Vocabulary.Terms[term].Head; at >= 0; at = postings[at].Next)
        {
            meter.Spend(1);
            documents.Add(postings[at].Document);
        }
    }

    public override void Replace(int document, Span<int> old, FieldValues values, Scratch<int> draft)
    {
        if (definition.Has(FieldFlags.NoIndex)) return;
        int start = draft.Length;
        if (values.IsPresent) AddSequence(values, draft);
        ReadOnlySpan<int> sequence = SequenceIn(draft.Span[start..]);
        ReadOnlySpan<int> oldSequence = SequenceIn(old);
        ReadOnlySpan<int> oldPostings = old.IsEmpty ? [] : old[(1 + oldSequence.Length)..];
        if (sequence.SequenceEqual(oldSequence))
        {
            draft.Add(oldPostings);
            return;
        }

        foreach (int posting in oldPostings) Unlink(posting);
        foreach (int term in sequence)
        {
            if (term != Gap) Link(term, document, draft);
        }

        // Unused terms go last, because the new sequence may name a term that only the old one had.
        foreach (int term in oldSequence)
        {
            if (Vocabulary.Terms.Has(term) && CountOf(term) == 0) Vocabulary.Remove(term);
        }
    }

    private void AddSequence(FieldValues values, Scratch<int> draft)
    {
        int start = draft.Length;
        draft.Add(0);
        for (int i = 0; i < values.Count; i++)
        {
            if (i > 0 && definition.Type == FieldType.Text) draft.Add(Gap);
            if (definition.Type == FieldType.Text && !values[i].IsEmpty) AddWords(values[i], draft);
            else if (definition.Separator == 0) AddWhole(values[i], draft);
            else AddTags(values[i], draft);
        }

        draft.Span[start] = draft.Length - start - 1;
        lowerCase.Clear();
    }

    private void AddWords(ReadOnlySpan<byte> text, Scratch<int> draft)
    {
        foreach (ReadOnlySpan<byte> word in new Tokenizer(Characters.ToLower(text, lowerCase)))
        {
            if (!stopWords.Contains(word)) draft.Add(Vocabulary.GetOrAdd(word));
        }
    }

    private void AddTags(ReadOnlySpan<byte> text, Scratch<int> draft)
    {
        foreach (Range tag in text.Split(definition.Separator)) AddWhole(text[tag].Trim(Characters.Blanks), draft);
    }

    private void AddWhole(ReadOnlySpan<byte> term, Scratch<int> draft)
    {
        if (term.IsEmpty && !definition.Has(FieldFlags.IndexEmpty)) return;
        draft.Add(Vocabulary.GetOrAdd(definition.Has(FieldFlags.CaseSensitive) ? term : Characters.ToLower(term, lowerCase)));
    }

    private void Link(int term, int document, Scratch<int> draft)
    {
        ref NameTable.Entry entry = ref Vocabulary.Terms[term];

        // New postings go to the head, so a repeated word finds its own document there.
        if (entry.Head >= 0 && postings[entry.Head].Document == document) return;
        int id = postings.Add(new Posting(document, term, Previous: -1, entry.Head));
        if (entry.Head >= 0) postings[entry.Head].Previous = id;
        entry.Head = id;
        entry.Count++;
        draft.Add(id);
    }

    private void Unlink(int id)
    {
        Posting posting = postings[id];
        ref NameTable.Entry entry = ref Vocabulary.Terms[posting.Term];
        if (posting.Previous >= 0) postings[posting.Previous].Next = posting.Next;
        else entry.Head = posting.Next;
        if (posting.Next >= 0) postings[posting.Next].Previous = posting.Previous;
        entry.Count--;
        postings.Remove(id);
    }

    private record struct Posting(int Document, int Term, int Previous, int Next);
}
