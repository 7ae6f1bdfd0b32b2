using System.Buffers;
using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Store;

namespace Gache.Server.Http;

/// <summary>The key in a raw path: what follows <c>/key/</c>, percent-decoded exactly once.</summary>
internal readonly ref struct KeyPath
{
    /// <summary>The longest key, in bytes after decoding.</summary>
    public const int MaxKeyBytes = StoreLimits.MaxKeyBytes;

    /// <summary>The key with the rights (<see cref="ReservedKeys.Access"/>), as nodes write it in a path.</summary>
    public const string RawAccess = AccessKeeper.RawKey;

    // Only these characters can make a key malformed or change its length by decoding. A key without them is taken as it is.
    private static readonly SearchValues<char> Suspicious = SearchValues.Create("%.");

    private readonly ReadOnlySpan<char> raw;
    private readonly ReadOnlySpan<byte> prefix;

    private KeyPath(ReadOnlySpan<char> raw, int length, ReadOnlySpan<byte> prefix = default)
    {
        this.raw = raw;
        this.prefix = prefix;
        Length = length;
    }

    /// <summary>The key with the rights. Clients cannot name it.</summary>
    public static KeyPath Access => new(RawAccess, ReservedKeys.Access.Length);

    /// <summary>The key's length in bytes.</summary>
    public int Length { get; }

    /// <summary>Checks the raw text that follows <c>/key/</c>.</summary>
    /// <returns>Null if the text is a key, else the problem.</returns>
    public static Problem? Check(ReadOnlySpan<char> raw, out KeyPath key)
    {
        key = default;
        if (raw.IsEmpty) return ProblemTable.KeyEmpty;

        int length = PercentDecoding.Length(raw);
        if (length < 0) return ProblemTable.KeyMalformed;
        if (raw.ContainsAny(Suspicious) && (HasZeroByte(raw) || HasDotSegment(raw))) return ProblemTable.KeyMalformed;
        if (length > MaxKeyBytes) return ProblemTable.KeyTooLong;

        key = new KeyPath(raw, length);
        return null;
    }

    /// <summary>Returns the key that the store has for this name in a database.</summary>
    public KeyPath In(int database)
    {
        ReadOnlySpan<byte> hidden = Databases.PrefixOf(database);
        return new KeyPath(raw, hidden.Length + Length, hidden);
    }

    /// <summary>Writes the bytes of the key. <paramref name="destination"/> must be exactly <see cref="Length"/> long.</summary>
    public void CopyTo(Span<byte> destination)
    {
        prefix.CopyTo(destination);
        PercentDecoding.Decode(raw, destination[prefix.Length..]);
    }

    /// <summary>Returns the key in a new array.</summary>
    public byte[] ToArray()
    {
        byte[] bytes = GC.AllocateUninitializedArray<byte>(Length);
        CopyTo(bytes);
        return bytes;
    }

    private static bool HasZeroByte(ReadOnlySpan<char> raw) => raw.Contains("%00", StringComparison.Ordinal);

    /// <summary>Returns true if a segment is <c>.</c> or <c>..</c>, also if it is escaped. HTTP clients resolve such segments, so the same command would reach
    /// different keys.</summary>
    private static bool HasDotSegment(ReadOnlySpan<char> raw)
    {
        foreach (Range segment in raw.Split('/'))
            if (IsDots(raw[segment])) return true;

        return false;
    }

    private static bool IsDots(ReadOnlySpan<char> segment)
    {
        int dots = 0;
        while (!segment.IsEmpty)
        {
            int step = segment[0] == '.' ? 1 : segment.StartsWith("%2e", StringComparison.OrdinalIgnoreCase) ? 3 : 0;
            if (step == 0 || ++dots > 2) return false;
            segment = segment[step..];
        }

        return dots > 0;
    }
}
