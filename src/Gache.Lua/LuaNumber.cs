using System.Globalization;
using System.Numerics;

namespace Gache.Lua;

/// <summary>Converts between numbers and text as C does, on which Lua relies.</summary>
public static class LuaNumber
{
    /// <summary>The most bytes that <see cref="Format"/> writes with up to 17 digits.</summary>
    public const int MaxLength = 32;

    /// <summary>The significant digits of <c>tostring</c>.</summary>
    public const int Digits = 14;

    internal static ReadOnlySpan<byte> Spaces => " \t\n\v\f\r"u8;

    /// <summary>Writes a number like <c>%.14g</c>, or with other significant digits, and returns the length.</summary>
    public static int Format(double number, Span<byte> target, int digits = Digits)
    {
        if (IsShortInteger(number, digits) && ((long)number).TryFormat(target, out int length, default, CultureInfo.InvariantCulture))
            return length;
        length = ShortDecimal.Format(number, target, digits);
        return length > 0 ? length : FormatGeneral(number, target, digits, keepsZeros: false);
    }

    /// <summary>Returns the units of work that <see cref="Format"/> takes at most.</summary>
    public static int WorkToFormat(double number, int digits = Digits) =>
        IsShortInteger(number, digits) ? 60 : WorkForDigits(number, digits);

    /// <summary>Reads a number like <c>tonumber</c>: decimal or hexadecimal, with white space around it.</summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out double number)
    {
        if (ShortDecimal.ParsePrefix(text, out number) == text.Length) return !text.IsEmpty;

        // C ends a string at its first zero.
        if (text.IndexOf((byte)0) is >= 0 and int zero) text = text[..zero];
        text = text.Trim(Spaces);
        return ParsePrefix(text, out number) == text.Length && text.Length > 0;
    }

    internal static LuaString ToText(double number)
    {
        Span<byte> text = stackalloc byte[MaxLength];
        return new LuaString(text[..Format(number, text)].ToArray());
    }

    /// <summary>The runtime may have to compute each digit with integers that are as long as the exponent says.</summary>
    internal static int WorkForDigits(double number, int digits) =>
        1000 + (double.IsFinite(number) && number != 0 ? digits * (60 + (Math.Abs(Math.ILogB(number)) / 2)) : 0);

    /// <summary>A number with an exponent or with many digits may need arithmetic with long integers, for up to 800 digits.</summary>
    public static long WorkToParse(ReadOnlySpan<byte> text) => text.Length > 19 || text.ContainsAny((byte)'e', (byte)'E')
        ? 2500 + (Math.Min(text.Length, 800) * 60) + ((long)text.Length * Cost.ScannedByte * 2)
        : WorkToParseShort(text.Length);

    internal static int WorkToParseShort(int length) => 150 + (length * 25);

    /// <summary>Converts as a cast does in C on x64, where a number out of range gives the smallest integer.</summary>
    internal static long ToInt64(double number) => Math.Abs(number) < 9223372036854775808.0 ? (long)number : long.MinValue;

    internal static ulong ToUInt64(double number) =>
        number >= 18446744073709551616.0 ? 0 : number >= 9223372036854775808.0 ? (ulong)number : (ulong)ToInt64(number);

    /// <summary>Reads the longest number at the start like <c>strtod</c>, and returns its length or 0.</summary>
    public static int ParsePrefix(ReadOnlySpan<byte> text, out double number)
    {
        int sign = text is [(byte)'-' or (byte)'+', ..] ? 1 : 0;
        int length = ParseUnsigned(text[sign..], out number);
        if (sign == 1 && text[0] == '-') number = -number;
        return length == 0 ? 0 : sign + length;
    }

    /// <summary>Writes a number like <c>%g</c>, or like <c>%#g</c> if it keeps zeros.</summary>
    internal static int FormatGeneral(double number, Span<byte> target, int digits, bool keepsZeros)
    {
        int length = FormatRounded(number, target, 'e', digits - 1);
        if (!double.IsFinite(number)) return length;
        int end = target[..length].IndexOf((byte)'e');
        int exponent = int.Parse(target[(end + 1)..length], CultureInfo.InvariantCulture);
        if (exponent >= -4 && exponent < digits) end = length = FormatRounded(number, target, 'f', digits - 1 - exponent);
        if (keepsZeros || !target[..end].Contains((byte)'.')) return length;
        int kept = target[..end].TrimEnd((byte)'0').TrimEnd((byte)'.').Length;
        target[end..length].CopyTo(target[kept..]);
        return kept + length - end;
    }

    /// <summary>Writes a number like <c>%e</c> or <c>%f</c>.</summary>
    internal static int FormatRounded(double number, Span<byte> target, char style, int decimals)
    {
        if (!double.IsFinite(number))
        {
            ReadOnlySpan<byte> name = (double.IsNaN(number) ? "-nan"u8 : "-inf"u8)[(double.IsNegative(number) ? 0 : 1)..];
            name.CopyTo(target);
            return name.Length;
        }

        int length = FormatByRuntime(number, target, style, decimals);
        int end = style == 'e' ? target[..length].IndexOf((byte)'e') : length;
        int exponent = style == 'e' ? int.Parse(target[(end + 1)..length], CultureInfo.InvariantCulture) : 0;
        if (IsTie(number, exponent - decimals) && target[end - 1] % 2 == 1)
        {
            // The runtime has rounded away from zero. C rounds to the even digit.
            target[end - 1]--;
        }

        if (style != 'e' || target[end + 2] != '0') return length;
        target[(end + 3)..length].CopyTo(target[(end + 2)..]);
        return length - 1;
    }

    private static bool IsShortInteger(double number, int digits) =>
        digits >= Digits && Math.Abs(number) < 1e14 && number == double.ConvertToIntegerNative<long>(number)
        && (number != 0 || !double.IsNegative(number));

    private static int FormatByRuntime(double number, Span<byte> target, char style, int decimals)
    {
        static char Digit(int value) => (char)('0' + (value % 10));
        ReadOnlySpan<char> format = [style, Digit(decimals / 100), Digit(decimals / 10), Digit(decimals)];
        return number.TryFormat(target, out int length, format, CultureInfo.InvariantCulture)
            ? length
            : throw new ArgumentException("The number does not fit.", nameof(target));
    }

    /// <summary>Tells whether a number lies exactly between two multiples of a power of ten.</summary>
    private static bool IsTie(double number, int power)
    {
        if (!double.IsNormal(number) || power > 22) return false;
        long mantissa = (BitConverter.DoubleToInt64Bits(number) & ((1L << 52) - 1)) | (1L << 52);
        int lowestBit = Math.ILogB(number) - 52 + BitOperations.TrailingZeroCount(mantissa);
        return lowestBit == power - 1 && (power <= 0 || mantissa % (long)Math.Pow(5, power) == 0);
    }

    private static int ParseUnsigned(ReadOnlySpan<byte> text, out double number)
    {
        if (text is not [(byte)'-', ..] && ShortDecimal.ParsePrefix(text, out number) is > 0 and int length) return length;
        if (text is [(byte)'0', (byte)'x' or (byte)'X', ..] && ParseHexadecimal(text[2..], out number) is > 0 and int hex) return hex + 2;
        int whole = CountDigits(text), end = whole;
        if (end < text.Length && text[end] == '.') end += 1 + CountDigits(text[(end + 1)..]);
        if (whole == 0 && end <= 1) return ParseName(text, out number);
        end += ExponentLength(text[end..], 'e');
        number = double.Parse(text[..end], NumberStyles.Float, CultureInfo.InvariantCulture);
        return end;
    }

    private static int ParseName(ReadOnlySpan<byte> text, out double number)
    {
        number = double.PositiveInfinity;
        if (text.Length >= 8 && System.Text.Ascii.EqualsIgnoreCase(text[..8], "infinity"u8)) return 8;
        if (text.Length >= 3 && System.Text.Ascii.EqualsIgnoreCase(text[..3], "inf"u8)) return 3;
        number = double.CopySign(double.NaN, 1);
        return text.Length >= 3 && System.Text.Ascii.EqualsIgnoreCase(text[..3], "nan"u8) ? 3 : 0;
    }

    private static int ParseHexadecimal(ReadOnlySpan<byte> text, out double number)
    {
        ulong mantissa = 0;
        long exponent = 0;
        int end = 0;
        bool hasPoint = false;
        for (; end < text.Length; end++)
        {
            if (text[end] == '.' && !hasPoint) hasPoint = true;
            else if (!char.IsAsciiHexDigit((char)text[end])) break;
            else
            {
                uint digit = (uint)(text[end] <= '9' ? text[end] - '0' : (text[end] | 32) - 'a' + 10);
                bool isFull = mantissa >> 59 != 0;
                mantissa = isFull ? mantissa | Math.Min(digit, 1) : (mantissa << 4) | digit;
                exponent += (isFull ? 4 : 0) - (hasPoint ? 4 : 0);
            }
        }

        number = 0;
        if (end == (hasPoint ? 1 : 0)) return 0;
        int suffix = ExponentLength(text[end..], 'p');
        double written = suffix == 0 ? 0 : double.Parse(text.Slice(end + 1, suffix - 1), CultureInfo.InvariantCulture);
        number = Math.ScaleB(mantissa, (int)Math.Clamp(exponent + written, -5000, 5000));
        return end + suffix;
    }

    private static int ExponentLength(ReadOnlySpan<byte> text, char letter)
    {
        if (text.Length < 2 || (text[0] | 32) != letter) return 0;
        int start = text[1] is (byte)'-' or (byte)'+' ? 2 : 1;
        return CountDigits(text[start..]) is > 0 and int digits ? start + digits : 0;
    }

    private static int CountDigits(ReadOnlySpan<byte> text) =>
        text.IndexOfAnyExceptInRange((byte)'0', (byte)'9') is >= 0 and int count ? count : text.Length;
}
