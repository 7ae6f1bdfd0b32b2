using System.Buffers;

namespace Gache.Store.Scans;

/// <summary>The rule by which reports group keys, so that an operator learns whose keys take the memory.</summary>
public static class KeyPrefixes
{
    /// <summary>A shorter word with a digit is taken for a name, such as <c>v2</c> or <c>k8s</c>.</summary>
    private const int ShortestId = 4;

    private static readonly SearchValues<byte> WordEnds = SearchValues.Create(":/-_."u8);

    /// <summary>Returns the length of a name's first prefix; 0 if it has none.</summary>
    /// <remarks>
    /// A prefix ends with the first colon or slash. It ends earlier with a <c>-</c>, <c>_</c> or <c>.</c> that an id follows, as in
    /// <c>celery-task-meta-</c>. Without either, it has the first two words, as <c>laravel_cache_</c> has.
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

    private static bool IsId(ReadOnlySpan<byte> word) => word.ContainsAnyInRange((byte)'0', (byte)'9')
        && (word.Length >= ShortestId || !word.ContainsAnyExceptInRange((byte)'0', (byte)'9'));
}
