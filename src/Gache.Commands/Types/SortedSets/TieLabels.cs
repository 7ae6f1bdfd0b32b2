using System.Buffers.Binary;

namespace Gache.Commands.Types.SortedSets;

/// <summary>The labels that order the members of a <see cref="Tie"/>. Between two labels there is always a third one.</summary>
/// <remarks>
/// Format: digits of 8 bytes, big-endian. Each holds twice a number below 2^62, plus 1 if another digit follows. The last number is not 0.
/// So no label begins with another one, and the bytes behind it in a key do not affect the order. The places of a list lack that property.
/// </remarks>
internal static class TieLabels
{
    /// <summary>The bytes of one digit.</summary>
    public const int DigitBytes = sizeof(ulong);

    /// <summary>The most bytes of a stored label.</summary>
    public const int MaxBytes = 16 * DigitBytes;

    private const ulong Limit = 1UL << 62;

    /// <summary>The distance of labels in a row. It leaves space for 2^31 of them, and for 30 halvings between two.</summary>
    private const ulong Stride = 1UL << 30;

    /// <summary>Writes a label for members that come in their order. Returns the written part of the buffer.</summary>
    /// <param name="prefix">Digits that another digit must follow, or none.</param>
    /// <param name="index">The number of earlier members.</param>
    /// <param name="buffer">Takes the label.</param>
    public static Span<byte> InRow(scoped ReadOnlySpan<byte> prefix, int index, Span<byte> buffer)
    {
        prefix.CopyTo(buffer);
        return Finish(buffer, prefix.Length, (Limit / 2) + ((ulong)index * Stride));
    }

    /// <summary>Writes a label between two others. It has at most one digit more than they have. An empty label is no bound.</summary>
    /// <remarks>Beside an open end, a label keeps a fixed distance. So a rising or falling series adds one digit.</remarks>
    public static Span<byte> Between(scoped ReadOnlySpan<byte> before, scoped ReadOnlySpan<byte> after, Span<byte> buffer)
    {
        for (int at = 0; ; at += DigitBytes)
        {
            (bool hasLow, bool hasHigh) = (at < before.Length, at < after.Length);
            (ulong low, ulong high) = (hasLow ? NumberAt(before, at) : 0, hasHigh ? NumberAt(after, at) : Limit);
            ulong step = hasLow == hasHigh ? (high - low) / 2 : Math.Min((high - low) / 2, Stride);
            if (step > 0) return Finish(buffer, at, hasLow ? low + step : high - step);
            BinaryPrimitives.WriteUInt64BigEndian(buffer[at..], (2 * low) + 1);
            if (low < high) after = default;
        }
    }

    private static ulong NumberAt(ReadOnlySpan<byte> label, int at) => BinaryPrimitives.ReadUInt64BigEndian(label[at..]) / 2;

    private static Span<byte> Finish(Span<byte> buffer, int at, ulong number)
    {
        BinaryPrimitives.WriteUInt64BigEndian(buffer[at..], 2 * number);
        return buffer[..(at + DigitBytes)];
    }
}
