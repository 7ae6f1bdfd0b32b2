using System.Numerics;

namespace Gache.Commands;

/// <summary>Finds few decimal digits that read back as the same number, with Loitsch's algorithm Grisu2.</summary>
/// <remarks>Redis uses it, too. The runtime's digits differ for some numbers, and its time grows with the exponent.</remarks>
internal static class ShortestDigits
{
    private const int FractionBits = 52;
    private const int FirstPower = -348;
    private const int PowerStep = 8;

    /// <summary>Every eighth power of ten, rounded to 64 bits. Each is computed when it is first needed.</summary>
    private static readonly Power?[] Powers = new Power?[87];

    /// <summary>Returns the digits of a finite number above zero, and the power of ten by which they must be multiplied.</summary>
    public static (ulong Digits, int Exponent) Of(double number)
    {
        ulong bits = BitConverter.DoubleToUInt64Bits(number), fraction = bits & ((1UL << FractionBits) - 1);
        int biased = (int)(bits >> FractionBits);
        ulong mantissa = biased == 0 ? fraction : fraction | (1UL << FractionBits);

        // All numbers between the two midpoints read back as this one. Below a power of two the neighbour is twice as near.
        int shift = BitOperations.LeadingZeroCount(mantissa), exponent = Math.Max(biased, 1) - 1075 - shift;
        ulong middle = mantissa << shift, halfGap = 1UL << (shift - 1);
        Power power = PowerFor(exponent);
        ulong high = power.Scale(middle + halfGap) - 1;
        ulong low = power.Scale(middle - (biased > 0 && fraction == 0 ? halfGap / 2 : halfGap)) + 1;
        (ulong digits, int place) = Shorten(high, high - low, high - power.Scale(middle), point: -(exponent + power.OfTwo + 64));
        return (digits, place - power.OfTen);
    }

    /// <summary>Takes digits of the upper bound until the rest fits into the interval. Then moves the last towards the number.</summary>
    /// <param name="high">The upper bound.</param>
    /// <param name="width">Its distance from the lower bound.</param>
    /// <param name="distance">Its distance from the number.</param>
    /// <param name="point">The bits behind the binary point in these three: 32 to 60.</param>
    private static (ulong Digits, int Place) Shorten(ulong high, ulong width, ulong distance, int point)
    {
        ulong whole = high >> point, size = 1_000_000_000;
        int place = 9;
        for (; place > 0 && high - ((whole / size * size) << point) > width; place--) size /= 10;
        ulong digits = whole / size, unit = size << point, rest = high - ((digits * size) << point);
        for (; place == 0 ? rest > width : place < 0 && rest >= width; place--)
        {
            (rest, width, distance) = (rest * 10, width * 10, distance * 10);
            (digits, rest) = ((digits * 10) + (rest >> point), rest & (unit - 1));
        }

        while (rest < distance && width - rest >= unit && (rest + unit < distance || distance - rest > rest + unit - distance))
            (digits, rest) = (digits - 1, rest + unit);

        return (digits, place);
    }

    /// <summary>Returns a power that leaves 32 to 60 bits behind the binary point of a number with this exponent.</summary>
    private static Power PowerFor(int exponent)
    {
        int index = ((int)(-(exponent + Powers.Length) * 0.30102999566398114) - FirstPower) / PowerStep;
        while (true)
        {
            Power power = Powers[index] ??= Compute(FirstPower + (index * PowerStep));
            int point = -(exponent + power.OfTwo + 64);
            if (point is >= 32 and <= 60) return power;
            index += point > 60 ? 1 : -1;
        }
    }

    private static Power Compute(int ofTen)
    {
        const int SpareBits = 1_280; // more than the smallest power has zeros behind its point
        BigInteger one = BigInteger.One << SpareBits, factor = BigInteger.Pow(10, Math.Abs(ofTen));
        BigInteger exact = ofTen >= 0 ? one * factor : one / factor;
        int dropped = (int)exact.GetBitLength() - 64;
        return new Power(ofTen, (ulong)(((exact >> (dropped - 1)) + 1) >> 1), dropped - SpareBits);
    }

    /// <summary>Ten to the power of <paramref name="OfTen"/> is about the mantissa times two to the power of the last number.</summary>
    private sealed record Power(int OfTen, ulong Mantissa, int OfTwo)
    {
        /// <summary>Returns the upper half of a product, rounded.</summary>
        public ulong Scale(ulong number) => Math.BigMul(number, Mantissa, out ulong lower) + (lower >> 63);
    }
}
