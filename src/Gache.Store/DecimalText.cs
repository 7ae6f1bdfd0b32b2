using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace Gache.Store;

/// <summary>Reads and writes the decimal numbers of counters: an optional minus sign and digits, within 64 bits.</summary>
/// <remarks>This code does not use the class library, because replicas of all versions must read the same bytes alike (P5).</remarks>
public static class DecimalText
{
    /// <summary>The longest number, in bytes.</summary>
    public const int MaxBytes = 20;

    private const ulong Zeros = 0x3030_3030_3030_3030;

    /// <summary>Reads a number. Returns false if the bytes are not a number or if it needs more than 64 bits.</summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out long number)
    {
        number = 0;
        bool isNegative = text.Length > 0 && text[0] == '-';
        if (isNegative) text = text[1..];
        if (text.Length is 0 or >= MaxBytes) return false;

        ulong magnitude = 0; // 19 digits always fit
        foreach (byte digit in text)
        {
            if (digit is < (byte)'0' or > (byte)'9') return false;
            magnitude = magnitude * 10 + (uint)(digit - '0');
        }

        if (magnitude > long.MaxValue + (isNegative ? 1ul : 0)) return false;
        number = unchecked(isNegative ? -(long)magnitude : (long)magnitude);
        return true;
    }

    /// <summary>Writes a number.</summary>
    /// <param name="number">The number.</param>
    /// <param name="buffer">At least <see cref="MaxBytes"/> bytes.</param>
    public static ReadOnlySpan<byte> Format(long number, Span<byte> buffer)
    {
        int at = MaxBytes;
        ulong magnitude = number < 0 ? unchecked((ulong)-number) : (ulong)number;
        if (magnitude >= 100_000_000)
        {
            (magnitude, ulong low) = Math.DivRem(magnitude, 100_000_000);
            at -= 8;
            BinaryPrimitives.WriteUInt64LittleEndian(buffer[at..], EightDigitsOf((uint)low) | Zeros);
        }

        for (; magnitude >= 100_000_000; magnitude /= 10) buffer[--at] = (byte)('0' + (magnitude % 10));
        ulong digits = EightDigitsOf((uint)magnitude);
        BinaryPrimitives.WriteUInt64LittleEndian(buffer[(at - 8)..], digits | Zeros);
        at -= 8 - Math.Min(7, BitOperations.TrailingZeroCount(digits) / 8); // without leading zeros
        if (number < 0) buffer[--at] = (byte)'-';
        return buffer[at..MaxBytes];
    }

    /// <summary>Returns a digit in each byte, the first in the lowest. Each product divides all groups at once, by 100 or by 10.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong EightDigitsOf(uint number)
    {
        ulong fours = (number / 10_000) | ((ulong)(number % 10_000) << 32);
        ulong hundreds = ((fours * 10_486) >> 20) & 0x0000_007F_0000_007F;
        ulong twos = hundreds | ((fours - (100 * hundreds)) << 16);
        ulong tens = ((twos * 103) >> 10) & 0x000F_000F_000F_000F;
        return tens | ((twos - (10 * tens)) << 8);
    }
}
