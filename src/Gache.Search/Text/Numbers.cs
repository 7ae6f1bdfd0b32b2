using System.Globalization;
using System.Text;

namespace Gache.Search.Text;

/// <summary>Reads and writes numbers as RediSearch does.</summary>
internal static class Numbers
{
    private const NumberStyles Style = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;
    private const ulong SignBit = 1UL << 63;
    private const int MaxDigitsOfLong = 18;

    public static bool TryParseCount(ReadOnlySpan<byte> text, out long count) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out count);

    /// <summary>Reads a decimal number or an infinity, but not NaN.</summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out double number)
    {
        // Most numbers are short integers, which take the library five times as long.
        long whole = 0;
        int digits = 0;
        for (; digits < text.Length && char.IsAsciiDigit((char)text[digits]); digits++) whole = (10 * whole) + (text[digits] - '0');
        if (digits == text.Length && digits is > 0 and <= MaxDigitsOfLong)
        {
            number = whole;
            return true;
        }

        if (double.TryParse(text, Style, CultureInfo.InvariantCulture, out number)) return !double.IsNaN(number);
        number = text is [(byte)'-', ..] ? double.NegativeInfinity : double.PositiveInfinity;
        return Ascii.EqualsIgnoreCase(text is [(byte)'-' or (byte)'+', ..] ? text[1..] : text, "inf"u8);
    }

    /// <summary>Writes an integer in full, and another number in a format such as "g12".</summary>
    public static string Format(double number, string format)
    {
        if (double.IsNaN(number)) return "nan";
        if (double.IsInfinity(number)) return number > 0 ? "inf" : "-inf";
        return double.IsInteger(number) && Math.Abs(number) < long.MaxValue
            ? ((long)number).ToString(CultureInfo.InvariantCulture)
            : number.ToString(format, CultureInfo.InvariantCulture);
    }

    /// <summary>Maps numbers to integers of the same order. Both zeros get the same key.</summary>
    public static ulong ToKey(double number)
    {
        ulong bits = BitConverter.DoubleToUInt64Bits(number);
        return number < 0 ? ~bits : bits | SignBit;
    }

    public static double FromKey(ulong key) => BitConverter.UInt64BitsToDouble(key >= SignBit ? key ^ SignBit : ~key);
}
