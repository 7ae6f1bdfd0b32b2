using System.Buffers.Binary;
using System.Numerics;

namespace Gache.Commands.Types.Lists;

/// <summary>The keys of a list's items. A place is a number with a fraction, and byte order is the order of these numbers.</summary>
/// <remarks>
/// Format: the whole part, then the fraction. The whole part is one byte for sign and length, and its last 0 to 8 bytes, big-endian. That
/// byte is 0x80 plus the length, or 0x7F minus the length if the number is negative. The fraction has digits of two bytes, big-endian, and
/// its last digit is not zero. Pushes take the next whole number, so a million items have places of four bytes.
/// </remarks>
internal static class ListPlaces
{
    /// <summary>The most bytes of a place without a fraction.</summary>
    public const int MaxWholeBytes = 1 + sizeof(long);

    /// <summary>The bits behind the point. With them a place has at most 255 bytes.</summary>
    public const int FractionBits = 8 * FractionBytes;

    private const int FractionBytes = 246;
    private const int DigitBytes = 2;
    private const int DigitBits = 8 * DigitBytes;
    private const int Zero = 0x80;

    /// <summary>Writes a place without a fraction, and returns the written part of the buffer.</summary>
    public static Span<byte> Write(long whole, Span<byte> buffer)
    {
        int length = sizeof(long) - (BitOperations.LeadingZeroCount((ulong)(whole < 0 ? ~whole : whole)) / 8);
        buffer[0] = (byte)(whole < 0 ? Zero - 1 - length : Zero + length);
        BinaryPrimitives.WriteInt64BigEndian(buffer[1..], whole << (8 * (sizeof(long) - length)));
        return buffer[..(1 + length)];
    }

    /// <summary>Returns the largest whole number that is not behind a place.</summary>
    public static long WholeOf(ReadOnlySpan<byte> place)
    {
        long whole = place[0] < Zero ? -1 : 0;
        foreach (byte digit in place[1..WholeBytesOf(place)]) whole = (whole << 8) | digit;
        return whole;
    }

    /// <summary>Returns a place as a number with <see cref="FractionBits"/> bits behind the point.</summary>
    public static BigInteger NumberOf(ReadOnlySpan<byte> place)
    {
        ReadOnlySpan<byte> fraction = place[WholeBytesOf(place)..];
        BigInteger digits = ((BigInteger)WholeOf(place) << (8 * fraction.Length)) + new BigInteger(fraction, true, isBigEndian: true);
        return digits << (FractionBits - (8 * fraction.Length));
    }

    /// <summary>Returns the place that <see cref="NumberOf"/> reads as this number.</summary>
    public static byte[] Of(BigInteger number)
    {
        BigInteger whole = number >> FractionBits, rest = number - (whole << FractionBits);
        Span<byte> fraction = stackalloc byte[FractionBytes];
        fraction.Clear();
        rest.TryWriteBytes(fraction[^rest.GetByteCount(isUnsigned: true)..], out _, isUnsigned: true, isBigEndian: true);
        int digits = (fraction.LastIndexOfAnyExcept((byte)0) + DigitBytes) / DigitBytes;
        return [.. Write((long)whole, stackalloc byte[MaxWholeBytes]), .. fraction[..(digits * DigitBytes)]];
    }

    /// <summary>Returns a place between two others; null if it would be too long.</summary>
    /// <remarks>
    /// The longer neighbour is probably the newer one, and the new place is right beside it. So a series of insertions in one direction
    /// needs one more digit for each 32,767 items.
    /// </remarks>
    public static byte[]? Between(ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        (int bitsBefore, int bitsAfter) = (FractionBitsOf(before), FractionBitsOf(after));
        int unusedBits = FractionBits - Math.Max(bitsBefore, bitsAfter);
        (BigInteger low, BigInteger high) = (NumberOf(before) >> unusedBits, NumberOf(after) >> unusedBits);
        if (high - low == 1) return unusedBits < DigitBits ? null : Of((low + high) << (unusedBits - 1));
        return Of((bitsBefore > bitsAfter ? low + 1 : bitsBefore < bitsAfter ? high - 1 : (low + high) >> 1) << unusedBits);
    }

    private static int WholeBytesOf(ReadOnlySpan<byte> place) => 1 + (place[0] < Zero ? Zero - 1 - place[0] : place[0] - Zero);

    private static int FractionBitsOf(ReadOnlySpan<byte> place) => 8 * (place.Length - WholeBytesOf(place));
}
