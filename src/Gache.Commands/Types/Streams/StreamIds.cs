using System.Buffers.Binary;
using System.Buffers.Text;
using System.Globalization;

namespace Gache.Commands.Types.Streams;

/// <summary>Reads and writes the ids of entries. An id is one number: milliseconds in its upper half, a sequence in the lower.</summary>
internal static class StreamIds
{
    /// <summary>The length of a stored id.</summary>
    public const int Bytes = 16;

    /// <summary>The error for an argument that is no id.</summary>
    public const string Invalid = "ERR Invalid stream ID specified as stream command argument";

    /// <summary>The longest text of an id.</summary>
    private const int MaxTextBytes = 41;

    /// <summary>Redis takes no longer argument as an id, whatever zeros it begins with.</summary>
    private const int MaxArgumentBytes = 127;

    /// <summary>Returns the upper half of an id.</summary>
    public static ulong MillisecondsOf(UInt128 id) => (ulong)(id >> 64);

    /// <summary>Returns the id with which the key of an item ends.</summary>
    public static UInt128 AtEndOf(ReadOnlySpan<byte> key) => BinaryPrimitives.ReadUInt128BigEndian(key[^Bytes..]);

    /// <summary>Reads <c>ms-seq</c>, or <c>ms</c> with the given sequence.</summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out UInt128 id, ulong missingSequence = 0)
    {
        int dash = text.IndexOf((byte)'-');
        ulong milliseconds = 0, sequence = missingSequence;
        bool isId = text.Length <= MaxArgumentBytes
            && TryParseHalf(dash < 0 ? text : text[..dash], out milliseconds)
            && (dash < 0 || TryParseHalf(text[(dash + 1)..], out sequence));

        id = new UInt128(milliseconds, sequence);
        return isId;
    }

    /// <summary>Reads an id, or <c>-</c> for the least and <c>+</c> for the greatest one.</summary>
    public static bool TryParseOrEdge(ReadOnlySpan<byte> text, out UInt128 id, ulong missingSequence = 0)
    {
        id = text is [(byte)'+'] ? UInt128.MaxValue : 0;
        return text is [(byte)'-' or (byte)'+'] || TryParse(text, out id, missingSequence);
    }

    /// <summary>Returns true if all arguments from an index on are ids.</summary>
    public static bool AreAll(in RespArgs args, int from)
    {
        for (int i = from; i < args.Count; i++)
            if (!TryParse(args.Span(i), out _)) return false;

        return true;
    }

    /// <summary>Reads the first or last id of a range. A <c>(</c> excludes the id that follows it.</summary>
    /// <returns>The error, or null.</returns>
    public static string? ReadBound(ReadOnlySpan<byte> text, bool isEnd, out UInt128 id)
    {
        ulong missingSequence = isEnd ? ulong.MaxValue : 0;
        if (text is not [(byte)'(', _, ..]) return TryParseOrEdge(text, out id, missingSequence) ? null : Invalid;
        if (!TryParse(text[1..], out id, missingSequence)) return Invalid;
        if (id == (isEnd ? 0 : UInt128.MaxValue)) return $"ERR invalid {(isEnd ? "end" : "start")} ID for the interval";
        id = isEnd ? id - 1 : id + 1;
        return null;
    }

    /// <summary>Reads both ends of a range.</summary>
    /// <returns>The error, or null.</returns>
    public static string? ReadRange(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, out UInt128 first, out UInt128 last)
    {
        last = 0;
        return ReadBound(start, isEnd: false, out first) ?? ReadBound(end, isEnd: true, out last);
    }

    /// <summary>Writes an id as a reply.</summary>
    public static void Id(this RespWriter reply, UInt128 id)
    {
        Span<byte> text = stackalloc byte[MaxTextBytes];
        Utf8Formatter.TryFormat(MillisecondsOf(id), text, out int dash);
        text[dash] = (byte)'-';
        Utf8Formatter.TryFormat((ulong)id, text[(dash + 1)..], out int digits);
        reply.Bulk(text[..(dash + 1 + digits)]);
    }

    private static bool TryParseHalf(ReadOnlySpan<byte> text, out ulong half) =>
        ulong.TryParse(text, NumberStyles.AllowLeadingWhite | NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out half);
}
