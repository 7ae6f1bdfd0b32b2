namespace Gache.Search.Text;

/// <summary>
/// Splits a text into words, at blanks and punctuation marks without a backslash. It overwrites the text.
/// As in RediSearch, a control character such as a line break is dropped, and does not end a word.
/// </summary>
internal ref struct Tokenizer(Span<byte> text)
{
    private readonly Span<byte> text = text;
    private int at;

    public ReadOnlySpan<byte> Current { get; private set; }

    /// <summary>Gets where the current word stands now. Later words do not overwrite it.</summary>
    public Range Place { get; private set; }

    /// <summary>Gets where the current word stood in the text, with its backslashes.</summary>
    public Range Source { get; private set; }

    public readonly Tokenizer GetEnumerator() => this;

    public bool MoveNext()
    {
        int start = at;
        int end = at;
        int sourceStart = at;
        int sourceEnd = at;
        while (at < text.Length)
        {
            if (end == start) sourceStart = at;
            byte c = text[at++];
            if (Characters.IsWordPart(c))
            {
                text[end++] = c;
                sourceEnd = at;
            }
            else if (c == '\\')
            {
                if (at < text.Length && !Characters.IsControl(text[at])) text[end++] = text[at++];
                sourceEnd = at;
            }
            else if (end > start && Characters.EndsWord(c))
            {
                break;
            }
        }

        Current = text[start..end];
        Place = start..end;
        Source = sourceStart..sourceEnd;
        return end > start;
    }
}
