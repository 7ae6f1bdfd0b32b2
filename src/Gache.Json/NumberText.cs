using System.Globalization;
using System.Text.Unicode;

namespace Gache.Json;

/// <summary>Spells numbers as RedisJSON does: <c>1.0</c>, <c>0.00001</c>, <c>1e-6</c>, <c>1.5e16</c>.</summary>
internal static class NumberText
{
    /// <summary>The size of a buffer that takes any number.</summary>
    public const int MaxBytes = 32;

    /// <summary>Returns the text of an integer.</summary>
    public static ReadOnlySpan<byte> Of(long number, Span<byte> buffer) =>
        number.TryFormat(buffer, out int length, provider: CultureInfo.InvariantCulture) ? buffer[..length] : default;

    /// <summary>Returns the text with the fewest digits that reads back as the same finite double.</summary>
    public static ReadOnlySpan<byte> Of(double number, Span<byte> buffer)
    {
        ReadOnlySpan<byte> digits = DigitsOf(Math.Abs(number), stackalloc byte[MaxBytes], out int point);
        ReadOnlySpan<byte> zeros = "0000000000000000"u8;
        ReadOnlySpan<byte> sign = double.IsNegative(number) ? "-"u8 : default;
        ReadOnlySpan<byte> dot = digits.Length > 1 ? "."u8 : default;
        CultureInfo culture = CultureInfo.InvariantCulture;
        int length;
        if (point is > 16 or < -4) Utf8.TryWrite(buffer, culture, $"{sign}{digits[..1]}{dot}{digits[1..]}e{point - 1}", out length);
        else if (point <= 0) Utf8.TryWrite(buffer, culture, $"{sign}0.{zeros[..-point]}{digits}", out length);
        else if (point < digits.Length) Utf8.TryWrite(buffer, culture, $"{sign}{digits[..point]}.{digits[point..]}", out length);
        else Utf8.TryWrite(buffer, culture, $"{sign}{digits}{zeros[digits.Length..point]}.0", out length);
        return buffer[..length];
    }

    /// <summary>Returns the significant digits, and how many digits stand before the point. That number is negative below 0.1.</summary>
    private static ReadOnlySpan<byte> DigitsOf(double number, Span<byte> buffer, out int point)
    {
        point = 0;
        if (number == 0) return "0"u8;
        number.TryFormat(buffer, out int length, provider: CultureInfo.InvariantCulture);
        if (buffer[..length].IndexOf((byte)'E') is >= 0 and int exponent)
            (point, length) = (int.Parse(buffer[(exponent + 1)..length], CultureInfo.InvariantCulture), exponent);

        int dot = buffer[..length].IndexOf((byte)'.');
        if (dot >= 0) buffer[(dot + 1)..length--].CopyTo(buffer[dot..]);
        int leadingZeros = buffer.IndexOfAnyExcept((byte)'0');
        point += (dot >= 0 ? dot : length) - leadingZeros;
        return buffer[leadingZeros..length].TrimEnd((byte)'0');
    }
}
