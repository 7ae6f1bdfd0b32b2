using System.Numerics;

namespace Gache.Lua;

/// <summary>Converts everyday numbers exactly, with integers. <see cref="LuaNumber"/> leaves the others to the slower runtime.</summary>
internal static class ShortDecimal
{
    private const int MaxParsedBytes = 18;
    private const int FractionBits = 52;

    private static ReadOnlySpan<long> PowersOfTen =>
    [
        1, 10, 100, 1000, (long)1e4, (long)1e5, (long)1e6, (long)1e7, (long)1e8, (long)1e9, (long)1e10,
        (long)1e11, (long)1e12, (long)1e13, (long)1e14, (long)1e15, (long)1e16, (long)1e17, (long)1e18,
    ];

    /// <summary>Reads a number like <c>-12.5</c> at the start, and returns its length. Returns 0 for a long one or another form.</summary>
    public static int ParsePrefix(ReadOnlySpan<byte> text, out double number)
    {
        number = 0;
        int start = text is [(byte)'-', ..] ? 1 : 0, end = start, point = 0;
        long digits = 0;
        for (; end < text.Length; end++)
        {
            int c = text[end];
            if ((uint)(c - '0') <= 9) digits = (digits * 10) + c - '0';
            else if (c == '.' && point == 0 && end > start) point = end;
            else if (c is 'e' or 'E' or 'x' or 'X') return 0;
            else break;
            if (end == MaxParsedBytes) return 0;
        }

        if (end == start || digits > 2L << FractionBits) return 0;

        // A double holds both operands exactly, so the division is the only rounding.
        double magnitude = point == 0 ? digits : digits / (double)PowersOfTen[end - point - 1];
        number = start == 0 ? magnitude : -magnitude;
        return end;
    }

    /// <summary>Writes a number like <c>%g</c>, and returns the length. Returns 0 if it may need an exponent or many digits.</summary>
    public static int Format(double number, Span<byte> target, int digits)
    {
        double magnitude = Math.Abs(number);
        if (digits > LuaNumber.Digits || !(magnitude >= 1e-4 && magnitude < PowersOfTen[digits] - 1)) return 0;
        (ulong scaled, int decimals) = Round(magnitude, digits);
        for (; decimals >= 4 && scaled % 10_000 == 0; decimals -= 4) scaled /= 10_000;
        for (; decimals > 0 && scaled % 10 == 0; decimals--) scaled /= 10;

        int count = decimals + 1, sign = number < 0 ? 1 : 0;
        while (scaled >= (ulong)PowersOfTen[count]) count++;
        int length = sign + count + (decimals > 0 ? 1 : 0), point = sign + count - decimals;
        if (number < 0) target[0] = (byte)'-';
        for (int at = length - 1; at >= sign; at--)
        {
            if (at == point) target[at--] = (byte)'.';
            (scaled, ulong digit) = Math.DivRem(scaled, 10);
            target[at] = (byte)('0' + digit);
        }

        return length;
    }

    /// <summary>Returns the significant digits, and how many places they reach behind the point. A tie goes to the even digit.</summary>
    private static (ulong Scaled, int Decimals) Round(double magnitude, int digits)
    {
        ulong bits = BitConverter.DoubleToUInt64Bits(magnitude);
        ulong mantissa = (bits & ((1UL << FractionBits) - 1)) | (1UL << FractionBits);
        int exponent = (int)(bits >> FractionBits) - 1023, shift = FractionBits - exponent;

        // 1233 / 4096 is about log10(2). The first guess has at most one digit too many.
        for (int decimals = digits - 1 - ((exponent * 1233) >> 12); ; decimals--)
        {
            UInt128 product = Math.BigMul(mantissa, (ulong)PowersOfTen[decimals]);
            ulong halves = (ulong)(product >> (shift - 1)), scaled = halves / 2;
            if (scaled >= (ulong)PowersOfTen[digits]) continue;
            bool isTie = BitOperations.TrailingZeroCount(mantissa) + decimals == shift - 1;
            return (scaled + ((isTie ? scaled : halves) & 1), decimals);
        }
    }
}
