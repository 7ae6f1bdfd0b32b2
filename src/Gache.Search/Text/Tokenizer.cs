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

    public readonly Tokenizer GetEnumerator() => this;

    public bool MoveNext()
    {
        int start = at;
        int end = at;
        while (at < text.Length)
        {
            byte c = text[at++];
            if (Characters.IsWordPart(c))
            {
                text[end++] = c;
            }
            else if (c == '\\')
            {
                if (at < text.Length && !Characters.IsControl(text[at])) text[end++] = text[at++];
            }
            else if (end > start && (c == '\t' || !Characters.IsControl(c)))
            {
                break;
            }
        }

        Current = text[start..end];
        return end > start;
    }
}
