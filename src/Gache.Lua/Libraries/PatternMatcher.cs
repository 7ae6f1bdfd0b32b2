using System.Runtime.CompilerServices;

namespace Gache.Lua.Libraries;

/// <summary>Matches one of Lua's patterns by backtracking, and charges for each step. Places count from 0, and -1 means no match.</summary>
internal ref struct PatternMatcher
{
    private const int MaxCaptures = 32;
    private const int MaxDepth = 200;
    private const int Unfinished = -1, PositionOnly = -2;

    private readonly LuaRun run;
    private readonly LuaString text;
    private readonly ReadOnlySpan<byte> subject;
    private readonly ReadOnlySpan<byte> pattern;
    private CaptureList captures;
    private int count;

    public PatternMatcher(LuaRun owner, LuaString target, ReadOnlySpan<byte> source)
    {
        owner.Budget.Charge(Cost.Call + source.Length);
        (run, text) = (owner, target);
        subject = target.Bytes;
        pattern = source.IndexOf((byte)0) is >= 0 and int zero ? source[..zero] : source;
    }

    /// <summary>Gets the number of captures of the last match.</summary>
    public readonly int Captures => count;

    /// <summary>Returns the end of the match that begins at a place.</summary>
    public int MatchAt(int place)
    {
        count = 0;
        return Match(place, 0, 0);
    }

    /// <summary>Returns a capture of the last match. Without captures, capture 0 is the whole match.</summary>
    public readonly LuaValue Capture(int index, int start, int end)
    {
        if (index >= count) return index == 0 ? run.Slice(text, start, end - start) : throw Error("invalid capture index", 0);
        (int from, int length) = captures[index];
        if (length == Unfinished) throw Error("unfinished capture", 0);
        return length == PositionOnly ? from + 1 : run.Slice(text, from, length);
    }

    private static bool IsInClass(byte c, byte name)
    {
        char character = (char)c;
        bool? isMember = (name | 32) switch
        {
            'a' => char.IsAsciiLetter(character),
            'c' => c is < 32 or 127,
            'd' => char.IsAsciiDigit(character),
            'l' => char.IsAsciiLetterLower(character),
            'p' => c is > 32 and < 127 && !char.IsAsciiLetterOrDigit(character),
            's' => c is 32 or (>= 9 and <= 13),
            'u' => char.IsAsciiLetterUpper(character),
            'w' => char.IsAsciiLetterOrDigit(character),
            'x' => char.IsAsciiHexDigit(character),
            'z' => c == 0,
            _ => null,
        };
        return isMember is null ? c == name : isMember == name >= 'a';
    }

    /// <summary>Tells whether a byte is in a set, which is given with its brackets.</summary>
    private static bool IsInSet(byte c, ReadOnlySpan<byte> set)
    {
        bool isNegated = set[1] == '^';
        for (int i = isNegated ? 2 : 1; i < set.Length - 1; i++)
        {
            bool isMember = set[i] == '%' ? IsInClass(c, set[++i])
                : set[i + 1] == '-' && i + 3 < set.Length ? set[i] <= c & c <= set[i += 2]
                : set[i] == c;
            if (isMember) return !isNegated;
        }

        return isNegated;
    }

    private readonly LuaErrorException Error(string message, int depth)
    {
        run.Budget.Charge((long)depth * Cost.UnwoundCall / 2);
        return run.Error(message);
    }

    private readonly int At(int place) => place < pattern.Length ? pattern[place] : 0;

    /// <summary>Matches the pattern from an item on. Each choice that may have to be taken back is a level of recursion.</summary>
    private int Match(int place, int item, int depth)
    {
        if (depth > MaxDepth || (depth % 16 == 15 && !RuntimeHelpers.TryEnsureSufficientExecutionStack()))
            throw Error("pattern too complex", depth);
        while (place >= 0)
        {
            run.Budget.Charge(Cost.PatternStep);
            switch (At(item))
            {
                case 0: return place;
                case '(': return OpenCapture(place, item + 1, depth);
                case ')': return CloseCapture(place, item + 1, depth);
                case '$' when item + 1 == pattern.Length: return place == subject.Length ? place : -1;
                case '%' when At(item + 1) == 'b':
                    place = MatchBalanced(place, item + 2, depth);
                    item += 4;
                    continue;
                case '%' when At(item + 1) == 'f':
                    if (At(item += 2) != '[') throw Error("missing '[' after '%f' in pattern", depth);
                    ReadOnlySpan<byte> set = ReadClass(ref item, depth);
                    run.Budget.Charge(2L * set.Length * Cost.ScannedByte);
                    if (IsInSet(place > 0 ? subject[place - 1] : default, set)) return -1;
                    if (!IsInSet(place < subject.Length ? subject[place] : default, set)) return -1;
                    continue;
                case '%' when At(item + 1) is >= '0' and <= '9':
                    place = MatchCaptured(place, At(item + 1) - '1', depth);
                    item += 2;
                    continue;
            }

            ReadOnlySpan<byte> single = ReadClass(ref item, depth);
            int suffix = At(item);
            if (suffix == '-') return MatchFewest(place, single, item + 1, depth);
            if (suffix is '*' or '+' or '?')
            {
                int least = suffix == '+' ? place + 1 : place, end = place;
                while ((suffix != '?' || end == place) && Accepts(end, single)) end++;
                for (item++; end > least; end--)
                {
                    if (Match(end, item, depth + 1) is >= 0 and int found) return found;
                }

                place = end == least ? end : -1;
            }
            else place = Accepts(place, single) ? place + 1 : -1;
        }

        return -1;
    }

    /// <summary>Reads an item that matches one byte: a character, a class or a set.</summary>
    private readonly ReadOnlySpan<byte> ReadClass(scoped ref int item, int depth)
    {
        int start = item++;
        if (pattern[start] == '%' && At(item++) == 0) throw Error("malformed pattern (ends with '%')", depth);
        if (pattern[start] != '[') return pattern[start..item];
        if (At(item) == '^') item++;
        do item += At(item) == '%' ? 2 : 1;
        while (At(item) is not (0 or ']'));
        run.Budget.Charge((long)(item - start) * Cost.ScannedByte);
        return At(item++) == 0 ? throw Error("malformed pattern (missing ']')", depth) : pattern[start..item];
    }

    private readonly bool Accepts(int place, ReadOnlySpan<byte> single)
    {
        run.Budget.Charge((long)single.Length * Cost.ScannedByte);
        if (place >= subject.Length) return false;
        byte c = subject[place];
        return single.Length == 1 ? single[0] == '.' || single[0] == c : single[0] == '%' ? IsInClass(c, single[1]) : IsInSet(c, single);
    }

    private int MatchFewest(int place, ReadOnlySpan<byte> single, int rest, int depth)
    {
        do
        {
            if (Match(place, rest, depth + 1) is >= 0 and int found) return found;
        }
        while (Accepts(place++, single));
        return -1;
    }

    private int OpenCapture(int place, int rest, int depth)
    {
        if (count == MaxCaptures) throw Error("too many captures", depth);
        bool isPosition = At(rest) == ')';
        captures[count++] = (place, isPosition ? PositionOnly : Unfinished);
        int found = Match(place, isPosition ? rest + 1 : rest, depth + 1);
        if (found < 0) count--;
        return found;
    }

    private int CloseCapture(int place, int rest, int depth)
    {
        int index = count - 1;
        while (index >= 0 && captures[index].Length != Unfinished) index--;
        if (index < 0) throw Error("invalid pattern capture", depth);
        captures[index].Length = place - captures[index].Start;
        int found = Match(place, rest, depth + 1);
        if (found < 0) captures[index].Length = Unfinished;
        return found;
    }

    private readonly int MatchBalanced(int place, int pair, int depth)
    {
        if (pair + 1 >= pattern.Length) throw Error("unbalanced pattern", depth);
        if (place >= subject.Length || subject[place] != pattern[pair]) return -1;
        for (int open = 1; ++place < subject.Length;)
        {
            run.Budget.Charge(Cost.ScannedByte);
            open += subject[place] == pattern[pair + 1] ? -1 : subject[place] == pattern[pair] ? 1 : 0;
            if (open == 0) return place + 1;
        }

        return -1;
    }

    private readonly int MatchCaptured(int place, int index, int depth)
    {
        if (index < 0 || index >= count || captures[index].Length == Unfinished) throw Error("invalid capture index", depth);
        (int start, int length) = captures[index];
        if (length == PositionOnly) return -1;
        run.Budget.Charge(length);
        return subject[place..].StartsWith(subject.Slice(start, length)) ? place + length : -1;
    }

    [InlineArray(MaxCaptures)]
    private struct CaptureList
    {
        private (int Start, int Length) first;
    }
}
