using System.Buffers.Text;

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

    /// <summary>Reads a number. Returns false if the bytes are not a number, or if it needs more than 64 bits.</summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out long number) =>
        Utf8Parser.TryParse(text, out number, out int used) && used == text.Length
        && text[0] != '+' && (text[0] != '0' || text.Length == 1) && !text.StartsWith("-0"u8);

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
