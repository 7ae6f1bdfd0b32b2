namespace Gache.Search.Text;

/// <summary>
/// Splits a text into words, at blanks and punctuation marks without a backslash. It overwrites the text.
/// As in RediSearch, a control character such as a line break is dropped, and does not end a word.
/// </summary>
internal ref struct Tokenizer(Span<byte> text)
{
    private readonly Span<byte> text = text;
    private int next;
    private int sourceEnd;

    public readonly ReadOnlySpan<byte> Current => text.Slice(Start, Length);

    /// <summary>Gets where the current word begins. Later words do not overwrite it.</summary>
    public int Start { get; private set; }

    public int Length { get; private set; }

    /// <summary>Gets where the current word stood in the text, with its backslashes.</summary>
    public readonly Range Source => Start..sourceEnd;

    public readonly Tokenizer GetEnumerator() => this;

    public bool MoveNext()
    {
        Span<byte> all = text;
        int at = next, start = at, end = at;
        while (at < all.Length)
        {
            if (end == start) start = end = at;
            Span<byte> rest = all[at..];
            int run = rest.IndexOfAny(Characters.NoWordParts) is >= 0 and int found ? found : rest.Length;
            if (run > 0)
            {
                if (end < at) rest[..run].CopyTo(all[end..]);
                end += run;
                sourceEnd = at += run;
                if (at == all.Length) break;
            }

            byte c = all[at++];
            if (c == '\\')
            {
                if (at < all.Length && !Characters.IsControl(all[at])) all[end++] = all[at++];
                sourceEnd = at;
            }
            else if (end > start && Characters.EndsWord(c))
            {
                break;
            }
        }

        (next, Start, Length) = (at, start, end - start);
        return end > start;
    }
}
