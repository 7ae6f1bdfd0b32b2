using Gache.Search.Collections;
using Gache.Search.Indexing;
using Gache.Search.Matching;
using Gache.Search.Parsing;
using Gache.Search.Schema;
using Gache.Search.Text;

namespace Gache.Search.Results;

/// <summary>
/// Applies HIGHLIGHT and SUMMARIZE to TEXT fields. The index has no offsets, so it tokenizes each returned text again.
/// Fragments have the bounds that RediSearch gives them, because libraries compare the texts.
/// </summary>
internal sealed class Highlighter(Markup markup, MatchContext context, Matcher filter)
{
    /// <summary>A match belongs to the previous fragment if it is at most so many words after it.</summary>
    private const int MaxFragmentGap = 8;

    /// <summary>Turns a length in words into one in bytes.</summary>
    private const int BytesOfWord = 6;

    private readonly Scratch<byte> lowerCase = new();

    public Value Apply(int id, Column column, Value value)
    {
        Field? field = column.Field ?? FieldAt(column.Identifier);
        if (value.Kind != ValueKind.Text || field?.Type != FieldType.Text) return value;
        return Apply(id, column.Name, field, value.Text.Span) is { } changed ? Value.Of(changed) : value;
    }

    public byte[] Apply(int id, byte[] hashField, byte[] text) =>
        FieldAt(hashField) is { } field ? Apply(id, hashField, field, text) ?? text : text;

    /// <summary>Returns the start of a text that has no match, up to its last separator.</summary>
    private static byte[] Head(ReadOnlySpan<byte> text, Summary summary)
    {
        int length = (int)Math.Min(text.Length, BytesOfWord * (((long)summary.Words * summary.Fragments) + 1));
        while (length > 0 && length < text.Length && (text[length] & 0xC0) == 0x80) length--; // not inside a character
        ReadOnlySpan<byte> head = WithSingleBlanks(text[..length].ToArray());
        int end = head.Length;
        while (end > 0 && !Characters.EndsWord(head[end - 1])) end--;
        return (end > 0 ? head[..end] : head).TrimEnd(Characters.Blanks).ToArray();
    }

    private static Span<byte> WithSingleBlanks(Span<byte> text)
    {
        int length = 0;
        foreach (byte c in text)
        {
            if (!Characters.Blanks.Contains(c)) text[length++] = c;
            else if (length == 0 || text[length - 1] != ' ') text[length++] = (byte)' ';
        }

        return text[..length];
    }

    /// <summary>Returns a fragment with whole words around it, within two bounds.</summary>
    private static Range WithContext(ReadOnlySpan<byte> text, Fragment fragment, int words, int min, int max)
    {
        if (words <= fragment.OtherWords) return fragment.Start..fragment.End;
        int bytes = (words - fragment.OtherWords) / 2 * BytesOfWord;
        int start = Math.Max(min, fragment.Start - bytes);
        while (start < fragment.Start && !Characters.EndsWord(text[start])) start++;
        while (start < fragment.Start && Characters.EndsWord(text[start])) start++;
        int last = Math.Min(max, fragment.End + bytes);
        while (last > fragment.End && !Characters.EndsWord(text[last])) last--;
        while (last > fragment.End && Characters.EndsWord(text[last])) last--;
        return start..(last + 1);
    }

    private static byte[] WithTags(ReadOnlySpan<byte> text, Range range, IEnumerable<Range> matches, Highlight? highlight)
    {
        if (highlight is null) return text[range].ToArray();
        var marked = new PartWriter();
        Index next = range.Start;
        foreach (Range match in matches)
        {
            marked.Raw(text[next..match.Start]);
            marked.Raw(highlight.Open);
            marked.Raw(text[match]);
            marked.Raw(highlight.Close);
            next = match.End;
        }

        marked.Raw(text[next..range.End]);
        return marked.ToArray();
    }

    private Field? FieldAt(byte[] identifier)
    {
        context.Meter.Spend(1 + (context.Index.Definition.TextFields.Length / 16));
        return Array.Find(context.Index.Definition.TextFields, field => field.Identifier.SequenceEqual(identifier));
    }

    /// <summary>Returns null if the text stays as it is.</summary>
    private byte[]? Apply(int id, byte[] name, Field field, ReadOnlySpan<byte> text)
    {
        (Highlight? highlight, Summary? summary) = markup.Of(name, field);
        if (highlight is null && summary is null) return null;
        List<Fragment> fragments = FindFragments(id, field, text);
        if (fragments.Count == 0) return highlight is null ? Head(text, summary!) : null;
        if (summary is null) return WithTags(text, .., fragments.SelectMany(fragment => fragment.Matches), highlight);

        Fragment[] best = [.. fragments.OrderByDescending(f => f.Score).Take(summary.Fragments).OrderBy(f => f.Start)];
        var result = new PartWriter();
        for (int i = 0; i < best.Length; i++)
        {
            int min = i > 0 ? best[i - 1].End : 0;
            int max = i + 1 < best.Length ? best[i + 1].Start : text.Length - 1;
            Range range = WithContext(text, best[i], summary.Words, min, max);
            result.Raw(WithSingleBlanks(WithTags(text, range, best[i].Matches, highlight)));
            result.Raw(summary.Separator);
        }

        return result.ToArray();
    }

    private List<Fragment> FindFragments(int id, Field field, ReadOnlySpan<byte> text)
    {
        List<Fragment> fragments = [];
        Dictionary<int, TermMatcher> words = WordsByTerm(context.Index.RecordOf(id), field);
        if (words.Count == 0) return fragments;
        NameTable terms = context.Index.IndexOf<TermIndex>(field).Vocabulary.Terms;
        int position = 0;
        for (var tokens = new Tokenizer(text.ToArray()); tokens.MoveNext();)
        {
            ReadOnlySpan<byte> token = Characters.ToLower(tokens.Current, lowerCase);
            context.Meter.Spend(2 + (token.Length / 16));
            if (context.Index.Definition.StopWords.Contains(token)) continue;
            position++;
            if (!words.TryGetValue(terms.Find(token), out TermMatcher? word)) continue;
            if (fragments.Count == 0 || position - fragments[^1].LastPosition > MaxFragmentGap) fragments.Add(new Fragment(position));
            fragments[^1].Add(tokens.Source, position, word);
        }

        return fragments;
    }

    /// <summary>Finds the terms of a document's field that match, each with a word of the query.</summary>
    private Dictionary<int, TermMatcher> WordsByTerm(Record record, Field field)
    {
        Dictionary<int, TermMatcher> words = [];
        foreach (TermMatcher word in filter.WordsIn(record))
        {
            if (word.TermsOf(field) is not { } terms) continue;
            ReadOnlySpan<int> sequence = TermIndex.SequenceIn(record.Section(field.Number));
            context.Meter.Spend(1 + (sequence.Length / 8));
            foreach (int term in sequence)
            {
                if (terms.Has(term)) words.TryAdd(term, word);
            }
        }

        return words;
    }

    /// <summary>Matches that stand close together. Each word of the query adds to the score once.</summary>
    private sealed class Fragment(int firstPosition)
    {
        private readonly HashSet<TermMatcher> words = [];

        public List<Range> Matches { get; } = [];

        public int LastPosition { get; private set; }

        public double Score { get; private set; }

        public int Start => Matches[0].Start.Value;

        public int End => Matches[^1].End.Value;

        public int OtherWords => LastPosition - firstPosition + 1 - Matches.Count;

        public void Add(Range match, int position, TermMatcher word)
        {
            Matches.Add(match);
            LastPosition = position;
            if (words.Add(word)) Score += word.Rarity;
        }
    }
}
