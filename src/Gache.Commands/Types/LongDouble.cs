using System.Globalization;
using System.Numerics;
using System.Text;
using Gache.Store.Effects;

namespace Gache.Commands.Types;

/// <summary>A floating-point number with 64 bits of precision, like the <c>long double</c> in which Redis computes on x86.</summary>
/// <remarks>A <see cref="double"/> would give other sums: 0.1 and 0.2 must make 0.3. Each operation is exact, and then rounded.</remarks>
/// <param name="Mantissa">The number is this times two to the power of the exponent.</param>
/// <param name="Exponent">The exponent.</param>
internal readonly record struct LongDouble(BigInteger Mantissa, int Exponent)
{
    private const int Precision = 64;
    private const int MinExponent = -16_445;
    private const int MaxBits = 16_384; // before the point
    private const int MaxTextBytes = 5 * 1024 - 1;
    private const int Decimals = 17;

    /// <summary>With a larger exponent in its text, no number is in range, whatever its digits are.</summary>
    private const int MaxWrittenExponent = 40_000;

    /// <summary>The work of reading, adding and printing a short number (see <see cref="Keyspace.Spend"/>).</summary>
    private const int WorkOfNumber = 4_096;

    private static readonly LongDouble Infinity = new(1, MaxBits);
    private static readonly BigInteger Scale = BigInteger.Pow(10, Decimals);

    /// <summary>The greatest finite number.</summary>
    public static LongDouble MaxValue { get; } = new(ulong.MaxValue, MaxBits - Precision);

    /// <summary>True if the number is infinite, with either sign.</summary>
    public bool IsInfinite => BigInteger.Abs(Mantissa).GetBitLength() + Exponent > MaxBits;

    /// <summary>Reads a decimal or hexadecimal number with an optional exponent, or <c>inf</c>.</summary>
    /// <param name="text">The text, without spaces.</param>
    /// <param name="keys">Counts the work, also that of adding and printing the number.</param>
    /// <returns>Null if the text is no number, or if the number is too large or too close to zero.</returns>
    public static LongDouble? Parse(ReadOnlySpan<byte> text, DatabaseKeys keys)
    {
        if (text.Length > MaxTextBytes) return null;
        int sign = TakeSign(ref text);
        if (Ascii.EqualsIgnoreCase(text, "inf"u8) || Ascii.EqualsIgnoreCase(text, "infinity"u8)) return new(sign, MaxBits);
        bool isHex = text.StartsWith("0x"u8) || text.StartsWith("0X"u8);
        if (isHex) text = text[2..];
        int mark = text.IndexOfAny(isHex ? "pP"u8 : "eE"u8), exponent = 0;
        if (mark >= 0 && !TryParseExponent(text[(mark + 1)..], out exponent)) return null;
        if (mark >= 0) text = text[..mark];

        int point = text.IndexOf((byte)'.');
        string digits = Encoding.Latin1.GetString(text);
        if (point >= 0) (digits, exponent) = (digits.Remove(point, 1), exponent - ((text.Length - point - 1) * (isHex ? 4 : 1)));
        long size = digits.Length + Math.Abs(exponent);
        keys.Spend(WorkOfNumber + (size * (64 + (size / 16))));
        if (digits.Length == 0 || !digits.All(isHex ? char.IsAsciiHexDigit : char.IsAsciiDigit)) return null;

        NumberStyles style = isHex ? NumberStyles.AllowHexSpecifier : NumberStyles.None;
        BigInteger whole = ulong.TryParse(digits, style, CultureInfo.InvariantCulture, out ulong few)
            ? few
            : BigInteger.Parse("0" + digits, style, CultureInfo.InvariantCulture);
        if (whole.IsZero) return default(LongDouble);
        LongDouble number = isHex ? Round(whole, exponent) : FromDecimal(whole, exponent);
        return number.IsInfinite || number.Mantissa.IsZero ? null : sign < 0 ? number.Negate() : number;
    }

    /// <summary>Returns the sum. It is infinite if one of the numbers is.</summary>
    public LongDouble Add(LongDouble other)
    {
        if (IsInfinite || other.IsInfinite) return Infinity;
        int exponent = Math.Min(Exponent, other.Exponent);
        return Round((Mantissa << (Exponent - exponent)) + (other.Mantissa << (other.Exponent - exponent)), exponent);
    }

    /// <summary>Returns the number with the other sign.</summary>
    public LongDouble Negate() => new(-Mantissa, Exponent);

    /// <summary>Returns true if this number is greater than another one.</summary>
    public bool IsAbove(LongDouble other)
    {
        int exponent = Math.Min(Exponent, other.Exponent);
        return Mantissa << (Exponent - exponent) > other.Mantissa << (other.Exponent - exponent);
    }

    /// <summary>Prints the number without an exponent, rounded to 17 decimals, and without zeros at their end.</summary>
    public override string ToString()
    {
        BigInteger scaled = DropBits(BigInteger.Abs(Mantissa) * Scale, -Exponent);
        string digits = scaled.ToString(CultureInfo.InvariantCulture).PadLeft(Decimals + 1, '0');
        string sign = Mantissa.Sign < 0 && !scaled.IsZero ? "-" : "";
        return $"{sign}{digits[..^Decimals]}.{digits[^Decimals..]}".TrimEnd('0').TrimEnd('.');
    }

    private static int TakeSign(ref ReadOnlySpan<byte> text)
    {
        int sign = text is [(byte)'-', ..] ? -1 : 1;
        if (text is [(byte)'-' or (byte)'+', ..]) text = text[1..];
        return sign;
    }

    private static bool TryParseExponent(ReadOnlySpan<byte> text, out int exponent)
    {
        exponent = 0;
        int sign = TakeSign(ref text);
        if (text.IsEmpty || text.ContainsAnyExceptInRange((byte)'0', (byte)'9')) return false;
        foreach (byte digit in text) exponent = Math.Min((exponent * 10) + (digit - '0'), MaxWrittenExponent);
        exponent *= sign;
        return true;
    }

    /// <summary>Returns the number that is nearest to a positive whole number times a power of ten.</summary>
    private static LongDouble FromDecimal(BigInteger whole, int exponent)
    {
        var power = BigInteger.Pow(5, Math.Abs(exponent));
        if (exponent >= 0) return Round(whole * power, exponent);

        // The quotient gets more bits than are kept. Its lowest one tells of a remainder, so that rounding sees no false tie.
        int shift = (int)power.GetBitLength() + Precision + 2;
        (BigInteger quotient, BigInteger remainder) = BigInteger.DivRem(whole << shift, power);
        return Round(quotient.IsEven && !remainder.IsZero ? quotient + 1 : quotient, exponent - shift);
    }

    private static LongDouble Round(BigInteger mantissa, int exponent)
    {
        var size = BigInteger.Abs(mantissa);
        int dropped = Math.Max((int)size.GetBitLength() - Precision, MinExponent - exponent);
        if (size.IsZero) return default;
        BigInteger kept = DropBits(size, dropped);
        return new LongDouble(mantissa.Sign < 0 ? -kept : kept, exponent + dropped);
    }

    /// <summary>Divides by a power of two, which may be negative. A tie is rounded to the even number.</summary>
    private static BigInteger DropBits(BigInteger size, int bits)
    {
        if (bits <= 0) return size << -bits;
        BigInteger halves = size >> (bits - 1), kept = halves >> 1;
        bool roundsUp = !halves.IsEven && (!kept.IsEven || BigInteger.TrailingZeroCount(size) < bits - 1);
        return roundsUp ? kept + 1 : kept;
    }
}
