using System.Buffers.Binary;

namespace Gache.Simulation.Workload;

/// <summary>
/// Encodes the values of a workload. Each has a number, and a filler that follows from the number, so that a mixed or cut value is noticed.
/// </summary>
public static class ValueCodec
{
    /// <summary>The longest filler in bytes.</summary>
    public const int MaxFiller = 600;

    /// <summary>Returns the bytes of a value.</summary>
    public static byte[] Encode(long number)
    {
        byte[] bytes = new byte[sizeof(long) + FillerLength(number)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, number);
        bytes.AsSpan(sizeof(long)).Fill(Filler(number));
        return bytes;
    }

    /// <summary>Returns the number of a value, or <see cref="ClientOperation.ForeignValue"/> if no client wrote these bytes.</summary>
    public static long Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < sizeof(long)) return ClientOperation.ForeignValue;
        long number = BinaryPrimitives.ReadInt64LittleEndian(bytes);
        ReadOnlySpan<byte> filler = bytes[sizeof(long)..];
        return number > 0 && filler.Length == FillerLength(number) && !filler.ContainsAnyExcept(Filler(number))
            ? number
            : ClientOperation.ForeignValue;
    }

    // Most fillers are short, so that many entries share a page, and a torn write can split any of them. Every 16th is long.
    private static int FillerLength(long number) => number % 16 == 0 ? MaxFiller - (int)(number % 100) : (int)(number % 24);

    private static byte Filler(long number) => (byte)(number * 37);
}
