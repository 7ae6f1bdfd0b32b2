using System.Buffers;
using Gache.Store.Effects;
using Gache.Store.Scans;

namespace Gache.Commands;

/// <summary>Patterns of keys and channels: <c>*</c>, <c>?</c>, <c>[a-c]</c>, <c>[^a]</c>, and a backslash to escape these.</summary>
public static class Glob
{
    /// <summary>The work that one step of a match costs a command.</summary>
    internal const int WorkOfStep = 8;

    private const int StepsPerCheck = 4_096;

    private static readonly SearchValues<byte> Special = SearchValues.Create("*?[\\"u8);

    /// <summary>Returns true if a text matches the pattern. The time is at most proportional to the product of both lengths.</summary>
    public static bool IsMatch(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> text, bool ignoresCase = false)
    {
        if (pattern is [(byte)'*']) return true;

        // Most patterns are a prefix, a star and a suffix.
        int star = pattern.IndexOfAny(Special);
        if (ignoresCase || star < 0 || pattern[star] != '*' || pattern[(star + 1)..].ContainsAny(Special))
            return IsMatch(pattern, text, ignoresCase, keys: null, long.MaxValue, out _);

        return text.StartsWith(pattern[..star]) && text[star..].EndsWith(pattern[(star + 1)..]);
    }

    /// <summary>Returns true if a text matches the pattern, and counts the work for the running command.</summary>
    public static bool IsMatch(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> text, Keyspace keys)
    {
        if (keys.IsRefused) return false;
        bool isMatch = IsMatch(pattern, text, ignoresCase: false, keys, long.MaxValue, out long steps);
        keys.Spend((steps + 4) * WorkOfStep);
        return isMatch;
    }

    /// <summary>Returns true if a text is found to match within a number of steps. The steps that it took are subtracted.</summary>
    internal static bool IsMatchWithin(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> text, ref long stepsLeft)
    {
        if (text.Length > stepsLeft) return false;
        bool isMatch = IsMatch(pattern, text, ignoresCase: false, keys: null, stepsLeft, out long steps);
        stepsLeft -= steps;
        return isMatch;
    }

    /// <summary>Returns a part that all matching texts have: the plain bytes before the last wildcards, or at the end.</summary>
    /// <remarks>The part is short, so that the search for it takes linear time.</remarks>
    public static KeyPart PartOf(ReadOnlyMemory<byte> pattern)
    {
        const int MaxBytes = 16;
        ReadOnlySpan<byte> bytes = pattern.Span;
        (int first, int end) = (0, 0);
        for (int at = 0, next; at < bytes.Length; at = next)
        {
            MatchesOne(bytes, at, one: 0, ignoresCase: false, out next);
            if (!Special.Contains(bytes[at])) (first, end) = (end == at ? first : at, next);
        }

        return new KeyPart(pattern[Math.Max(first, end - MaxBytes)..end], IsEnd: end == bytes.Length);
    }

    /// <summary>Returns true if the pattern ends with a star that is neither escaped nor in a set.</summary>
    internal static bool EndsWithStar(ReadOnlySpan<byte> pattern)
    {
        int at = 0;
        while (at < pattern.Length - 1) MatchesOne(pattern, at, one: 0, ignoresCase: false, out at);
        return at < pattern.Length && pattern[at] == '*';
    }

    private static bool IsMatch(
        ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> text, bool ignoresCase, Keyspace? keys, long maxSteps, out long steps)
    {
        steps = pattern.Length;
        int at = 0;
        int next = 0;
        int star = -1;
        int starText = 0;
        while (next < text.Length)
        {
            steps++;
            if (at < pattern.Length && pattern[at] == '*')
            {
                star = at++;
                starText = next;
            }
            else if (at < pattern.Length && MatchesOne(pattern, at, text[next], ignoresCase, out int end))
            {
                at = end;
                next++;
            }
            else if (star >= 0)
            {
                steps += (at < pattern.Length && pattern[at] == '[' ? pattern.Length : at) - star;
                at = star + 1;
                next = ++starText;
                if (steps > maxSteps) return false;
                if (keys is null || steps < StepsPerCheck) continue;
                keys.Spend(steps * WorkOfStep);
                steps = 0;
                if (keys.IsRefused) return false;
            }
            else
            {
                return false;
            }
        }

        while (at < pattern.Length && pattern[at] == '*') at++;
        return at == pattern.Length;
    }

    /// <summary>Returns the prefix that all matches have.</summary>
    public static byte[] BeginningOf(ReadOnlySpan<byte> pattern)
    {
        var beginning = new List<byte>();
        for (int i = 0; i < pattern.Length && pattern[i] is not ((byte)'*' or (byte)'?' or (byte)'['); i++)
        {
            if (pattern[i] == '\\' && i + 1 < pattern.Length) i++;
            beginning.Add(pattern[i]);
        }

        return [.. beginning];
    }

    private static bool MatchesOne(ReadOnlySpan<byte> pattern, int at, byte one, bool ignoresCase, out int end)
    {
        end = at + 1;
        switch (pattern[at])
        {
            case (byte)'?':
                return true;
            case (byte)'[':
                return MatchesSet(pattern, at + 1, one, ignoresCase, out end);
            case (byte)'\\' when at + 1 < pattern.Length:
                end = at + 2;
                return Fold(pattern[at + 1], ignoresCase) == Fold(one, ignoresCase);
            default:
                return Fold(pattern[at], ignoresCase) == Fold(one, ignoresCase);
        }
    }

    private static bool MatchesSet(ReadOnlySpan<byte> pattern, int at, byte one, bool ignoresCase, out int end)
    {
        bool isNot = at < pattern.Length && pattern[at] == '^';
        if (isNot) at++;
        bool matches = false;
        byte folded = Fold(one, ignoresCase);
        for (; at < pattern.Length && pattern[at] != ']'; at++)
        {
            if (pattern[at] == '\\' && at + 1 < pattern.Length)
            {
                at++;
                matches |= pattern[at] == one;
            }
            else if (at + 2 < pattern.Length && pattern[at + 1] == '-')
            {
                (byte low, byte high) = (Fold(pattern[at], ignoresCase), Fold(pattern[at + 2], ignoresCase));
                if (low > high) (low, high) = (high, low);
                matches |= folded >= low && folded <= high;
                at += 2;
            }
            else
            {
                matches |= Fold(pattern[at], ignoresCase) == folded;
            }
        }

        end = Math.Min(at + 1, pattern.Length);
        return matches != isNot;
    }

    private static byte Fold(byte one, bool ignoresCase) =>
        ignoresCase && one is >= (byte)'A' and <= (byte)'Z' ? (byte)(one + 32) : one;
}
