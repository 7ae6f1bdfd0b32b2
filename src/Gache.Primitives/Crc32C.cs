using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;

namespace Gache.Primitives;

/// <summary>Computes CRC-32C checksums (Castagnoli, RFC 3720 appendix B.4) with the processor's own instruction.</summary>
public static class Crc32C
{
    private const int LaneWords = 256;
    private const int BlockBytes = 3 * LaneWords * sizeof(ulong);

    /// <summary>For each bit of a checksum, what a lane of zeros makes of it.</summary>
    private static readonly uint[] AfterLane = ComputeAfterLane();

    /// <summary>Returns the checksum of <paramref name="bytes"/>. To continue an earlier checksum, give it as <paramref name="seed"/>.</summary>
    public static uint Compute(ReadOnlySpan<byte> bytes, uint seed = 0)
    {
        uint crc = ~seed;
        for (; bytes.Length >= BlockBytes; bytes = bytes[BlockBytes..]) crc = AddBlock(crc, bytes);
        while (bytes.Length >= sizeof(ulong))
        {
            crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt64LittleEndian(bytes));
            bytes = bytes[sizeof(ulong)..];
        }

        if (bytes.Length >= sizeof(uint))
        {
            crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt32LittleEndian(bytes));
            bytes = bytes[sizeof(uint)..];
        }

        foreach (byte b in bytes) crc = BitOperations.Crc32C(crc, b);
        return ~crc;
    }

    /// <summary>Sums three lanes at once: the instruction takes three cycles, but a new one can begin in each.</summary>
    private static uint AddBlock(uint first, ReadOnlySpan<byte> bytes)
    {
        ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(bytes)[..(3 * LaneWords)];
        (uint second, uint third) = (0, 0);
        for (int i = 0; i < LaneWords; i++)
        {
            first = AddWord(first, words[i]);
            second = AddWord(second, words[i + LaneWords]);
            third = AddWord(third, words[i + (2 * LaneWords)]);
        }

        return SkipLane(SkipLane(first) ^ second) ^ third; // a CRC is linear
    }

    private static uint AddWord(uint crc, ulong word) =>
        BitOperations.Crc32C(crc, BitConverter.IsLittleEndian ? word : BinaryPrimitives.ReverseEndianness(word));

    private static uint SkipLane(uint crc)
    {
        uint after = 0;
        for (; crc != 0; crc &= crc - 1) after ^= AfterLane[BitOperations.TrailingZeroCount(crc)];
        return after;
    }

    private static uint[] ComputeAfterLane()
    {
        uint[] after = new uint[32];
        for (int bit = 0; bit < after.Length; bit++)
        {
            after[bit] = 1u << bit;
            for (int i = 0; i < LaneWords; i++) after[bit] = AddWord(after[bit], 0);
        }

        return after;
    }
}
