using System.Buffers.Binary;
using Gache.Lua;

namespace Gache.Commands.Types.SortedSets;

/// <summary>Reads the scores that clients give, and converts scores to and from their stored forms.</summary>
internal static class Scores
{
    /// <summary>The error for a score that is no number.</summary>
    public const string NotAScore = "ERR value is not a valid float";

    private const ulong SignBit = 1UL << 63;

    private static ReadOnlySpan<byte> Spaces => " \t\n\v\f\r"u8;

    /// <summary>Reads a score or a weight. A number that is too large or too close to zero for a double is wrong.</summary>
    public static bool TryParse(DatabaseKeys keys, ReadOnlySpan<byte> text, out double score)
    {
        if (!TryParseAll(keys, text, out score)) return false;
        if (double.IsInfinity(score)) return !text.ContainsAnyInRange((byte)'0', (byte)'9');
        if (score != 0) return true;
        int exponentAt = text.IndexOfAny(text.ContainsAny("xX"u8) ? "pP"u8 : "eE"u8);
        return (exponentAt < 0 ? text : text[..exponentAt]).Trim("+-0.xX"u8).IsEmpty;
    }

    /// <summary>Reads one end of a range. Redis is more lenient here: spaces may precede the number, and an empty text is zero.</summary>
    public static bool TryParseBound(DatabaseKeys keys, ReadOnlySpan<byte> text, out double score, out bool isExclusive)
    {
        isExclusive = text is [(byte)'(', ..];
        if (isExclusive) text = text[1..];
        if (text.IndexOf((byte)0) is >= 0 and int end) text = text[..end];
        ReadOnlySpan<byte> number = text.TrimStart(Spaces);
        keys.Spend(2L * (text.Length - number.Length));
        score = 0;
        return text.IsEmpty || TryParseAll(keys, number, out score);
    }

    /// <summary>Returns an integer that has the order of the scores. Both zeros get the same one.</summary>
    public static ulong ToOrdered(double score)
    {
        ulong bits = score == 0 ? 0 : BitConverter.DoubleToUInt64Bits(score);
        return bits < SignBit ? bits | SignBit : ~bits;
    }

    /// <summary>Returns the score for a result of <see cref="ToOrdered"/>.</summary>
    public static double FromOrdered(ulong ordered) => BitConverter.UInt64BitsToDouble(ordered >= SignBit ? ordered ^ SignBit : ~ordered);

    /// <summary>Writes a score big-endian, without the zero bytes at its end. Returns the written part of 8 bytes.</summary>
    public static ReadOnlySpan<byte> Pack(double score, Span<byte> buffer)
    {
        BinaryPrimitives.WriteDoubleBigEndian(buffer, score == 0 ? 0 : score);
        return buffer.TrimEnd((byte)0);
    }

    /// <summary>Reads the result of <see cref="Pack"/>.</summary>
    public static double Unpack(ReadOnlySpan<byte> packed)
    {
        ulong bits = 0;
        for (int i = 0; i < packed.Length; i++) bits |= (ulong)packed[i] << (56 - (8 * i));
        return BitConverter.UInt64BitsToDouble(bits);
    }

    private static bool TryParseAll(DatabaseKeys keys, ReadOnlySpan<byte> text, out double score)
    {
        score = 0;
        keys.Spend(LuaNumber.WorkToParse(text));
        return !keys.IsRefused && !text.IsEmpty && LuaNumber.ParsePrefix(text, out score) == text.Length && !double.IsNaN(score);
    }
}
