using System.Text;

namespace Gache.Search.Text;

internal enum PatternKind
{
    Exact,
    Stemmed,
    Prefix,
    Suffix,
    Infix,
    Wildcard,
    Fuzzy,
}

/// <summary>Describes the words or tags that one part of a query stands for.</summary>
internal readonly record struct TermPattern(PatternKind Kind, byte[] Text)
{
    /// <summary>Gets how many characters a fuzzy match may insert, delete or replace.</summary>
    public int Edits { get; init; }

    /// <summary>Gets whether the pattern matches nothing, because RediSearch expands no affix of one byte.</summary>
    public bool IsTooShort => Text.Length < 2 && Kind is PatternKind.Prefix or PatternKind.Suffix or PatternKind.Infix;

    /// <summary>Gets the bytes with which every match of an affix or wildcard begins.</summary>
    public ReadOnlySpan<byte> Start => Kind switch
    {
        PatternKind.Prefix => Text,
        PatternKind.Wildcard => Text.IndexOfAny("*?\\"u8) is >= 0 and int end ? Text.AsSpan(0, end) : Text,
        _ => [],
    };

    /// <summary>Compares a term with an affix, a wildcard or a fuzzy word.</summary>
    public bool Matches(ReadOnlySpan<byte> term, WorkMeter meter) => Kind switch
    {
        PatternKind.Prefix => term.StartsWith(Text),
        PatternKind.Suffix => term.EndsWith(Text),
        PatternKind.Infix => term.IndexOf(Text) >= 0,
        PatternKind.Fuzzy => !term.IsEmpty && EditDistance.IsWithin(Text, term, Edits, meter),
        _ => MatchesWildcard(term, meter),
    };

    private bool MatchesWildcard(ReadOnlySpan<byte> term, WorkMeter meter)
    {
        // After a mismatch, only the last star needs to take one more character.
        int afterStar = -1;
        int starEnd = 0;
        int next = 0;
        for (int at = 0; at < term.Length;)
        {
            int symbol = next < Text.Length ? Text[next++] : -1;
            if (symbol == '*') (afterStar, starEnd) = (next, at);
            else if (symbol == '?') at += CharacterLength(term[at..]);
            else if (term[at] == (symbol == '\\' && next < Text.Length ? Text[next++] : symbol)) at++;
            else if (afterStar < 0) return false;
            else
            {
                meter.SpendOnBytes(at - starEnd);
                starEnd += CharacterLength(term[starEnd..]);
                (next, at) = (afterStar, starEnd);
            }
        }

        return !Text.AsSpan(next).ContainsAnyExcept((byte)'*');
    }

    private static int CharacterLength(ReadOnlySpan<byte> text)
    {
        Rune.DecodeFromUtf8(text, out _, out int length);
        return length;
    }
}
