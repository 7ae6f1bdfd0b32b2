using System.Buffers.Text;
using Gache.Store;

namespace Gache.Commands;

/// <summary>Reads numbers as Redis does: digits with an optional minus, without spaces, plus signs or leading zeros.</summary>
public static class Numbers
{
    /// <summary>The most bytes that <see cref="Format"/> writes.</summary>
    public const int MaxRealBytes = 32;

    private static ReadOnlySpan<byte> Zeros => "0000000"u8;

    /// <summary>Writes a short text that reads back as the same number, as Redis 7.2 does. Returns its length.</summary>
    public static int Format(double number, Span<byte> to)
    {
        if (double.IsNaN(number)) return Append(to, 0, "nan"u8);
        int at = double.IsNegative(number) ? Append(to, 0, "-"u8) : 0;
        number = Math.Abs(number);
        if (double.IsInfinity(number)) return Append(to, at, "inf"u8);
        if (double.IsInteger(number) && number <= long.MaxValue / 2) return Append(to, at, (ulong)number);

        (ulong shortest, int exponent) = ShortestDigits.Of(number);
        Span<byte> digits = stackalloc byte[MaxRealBytes];
        digits = digits[..Append(digits, 0, shortest)];
        int whole = digits.Length + exponent; // the digits before the point
        if (exponent is >= 0 and < 8) return Append(to, Append(to, at, digits), Zeros[..exponent]);
        if (exponent < 0 && (exponent > -7 || Math.Abs(whole - 1) < 4))
        {
            at = Append(to, Append(to, at, whole > 0 ? digits[..whole] : Zeros[..1]), "."u8);
            return Append(to, Append(to, at, Zeros[..Math.Max(0, -whole)]), digits[Math.Max(0, whole)..]);
        }

        at = Append(to, at, digits[..1]);
        if (digits.Length > 1) at = Append(to, Append(to, at, "."u8), digits[1..]);
        return Append(to, Append(to, at, whole > 0 ? "e+"u8 : "e-"u8), (ulong)Math.Abs(whole - 1));
    }

    /// <summary>Writes the same text as <see cref="Format"/>, but faster. It takes most numbers with up to three decimals.</summary>
    /// <param name="number">The number.</param>
    /// <param name="buffer">At least <see cref="MaxRealBytes"/> bytes.</param>
    /// <param name="text">The part of the buffer that has the text.</param>
    public static bool TryFormatThousandths(double number, Span<byte> buffer, out ReadOnlySpan<byte> text)
    {
        const long LeadingBit = 1L << 52;
        text = default;
        long bits = BitConverter.DoubleToInt64Bits(number);
        int point = 1_075 - (int)((bits >> 52) & 0x7FF); // the bits behind the binary point
        if (point is < 12 or > 59) return false; // above 2^41, doubles are nearly a thousandth apart

        // The neighbours of the number are 1,000 away here, so a decimal within 500 reads back as this number.
        // Grisu2 rounds its bounds inwards by less than 2. It may miss a decimal at the very edge, so we leave those to it.
        ulong scaled = (ulong)((bits & (LeadingBit - 1)) | LeadingBit) * 1_000;
        ulong thousandths = (scaled + (1UL << (point - 1))) >> point;
        if (Math.Abs(unchecked((long)(scaled - (thousandths << point)))) > 490) return false;

        (ulong whole, ulong rest) = Math.DivRem(thousandths, 1_000);
        int end = DecimalText.MaxBytes, start = end - DecimalText.Format((long)whole, buffer).Length;
        if (bits < 0) buffer[--start] = (byte)'-';
        if (rest != 0) buffer[end++] = (byte)'.';
        for (; rest != 0; rest = rest % 100 * 10) buffer[end++] = (byte)('0' + (rest / 100));
        text = buffer[start..end];
        return true;
    }

    /// <summary>Reads a number. Returns false if the bytes are not a number, or if it needs more than 64 bits.</summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out long number) =>
        DecimalText.TryParse(text, out number) && text is not ([(byte)'0', _, ..] or [(byte)'-', (byte)'0', ..]);

    private static int Append(Span<byte> to, int at, ReadOnlySpan<byte> text)
    {
        text.CopyTo(to[at..]);
        return at + text.Length;
    }

    private static int Append(Span<byte> to, int at, ulong number)
    {
        Utf8Formatter.TryFormat(number, to[at..], out int length);
        return at + length;
    }
}
