using System.Buffers;

namespace Gache.Store.Scans;

/// <summary>The rule by which reports group keys, so that an operator learns whose keys take the memory.</summary>
public static class KeyPrefixes
{
    /// <summary>A shorter word with a digit is taken for a name, such as <c>v2</c> or <c>k8s</c>.</summary>
    private const int ShortestId = 4;

    /// <summary>A word of this many hexadecimal digits is an id, even if all are letters.</summary>
    private const int ShortestHexId = 8;

    /// <summary>A word of this length is a random token, even without a digit.</summary>
    private const int ShortestToken = 20;

    private static readonly SearchValues<byte> WordEnds = SearchValues.Create(":/-_."u8);
    private static readonly SearchValues<byte> GroupWordEnds = SearchValues.Create(":/-_.{}|#=@ "u8);
    private static readonly SearchValues<byte> HexDigits = SearchValues.Create("0123456789abcdefABCDEF"u8);

    /// <summary>Returns the length of the part before a name's first id, such as <c>shop:cart:</c>; 0 if there is no such part.</summary>
    /// <remarks>Keys of one type that agree in this part are one group. The braces of a hash tag only separate words.</remarks>
    public static int GroupLengthIn(ReadOnlySpan<byte> name)
    {
        name = name[..Math.Min(name.Length, StoreLimits.MaxKeyBytes)];
        for (int start = 0; start < name.Length;)
        {
            ReadOnlySpan<byte> rest = name[start..];
            int length = rest.IndexOfAny(GroupWordEnds) is >= 0 and int end ? end : rest.Length;
            if (IsId(rest[..length]) || (start > 0 && name[start - 1] == ':' && IsToken(rest))) return start;
            start += length + 1;
        }

        return 0;
    }

    /// <summary>Returns the length of a name's first prefix; 0 if it has none.</summary>
    /// <remarks>
    /// A prefix ends with the first colon or slash. It ends earlier with a <c>-</c>, <c>_</c> or <c>.</c> that an id follows, as in
    /// <c>user-session-data-</c>. Without either, it has the first two words, as <c>laravel_cache_</c> has.
    /// </remarks>
    public static int LengthIn(ReadOnlySpan<byte> name)
    {
        int twoWords = 0;
        for (int start = 0, words = 1; ; words++)
        {
            int length = name[start..].IndexOfAny(WordEnds);
            if (start > 0 && IsId(length < 0 ? name[start..] : name.Slice(start, length))) return start;
            if (length < 0) return twoWords;
            start += length + 1;
            if (name[start - 1] is (byte)':' or (byte)'/') return start;
            if (words == 2) twoWords = start;
        }
    }

    /// <summary>A name may end with a small number, as <c>queue1</c> does.</summary>
    private static bool IsId(ReadOnlySpan<byte> word)
    {
        int digit = word.IndexOfAnyInRange((byte)'0', (byte)'9');
        if (word.Length >= ShortestToken || (word.Length >= ShortestHexId && !word.ContainsAnyExcept(HexDigits))) return true;
        if (digit < 0) return false;
        bool endsWithNumber = !word[digit..].ContainsAnyExceptInRange((byte)'0', (byte)'9');
        return endsWithNumber ? digit == 0 || word.Length - digit > 2 : word.Length >= ShortestId;
    }

    /// <summary>Returns true for the end of a name in Base64. Its dashes do not separate words.</summary>
    private static bool IsToken(ReadOnlySpan<byte> rest)
    {
        if (rest.Length < ShortestToken || rest.Contains((byte)':')) return false;
        int capitals = 0;
        foreach (byte one in rest[..ShortestToken]) capitals += char.IsAsciiLetterUpper((char)one) ? 1 : 0;
        return capitals >= ShortestToken / 5;
    }
}
