using System.Buffers.Binary;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace Gache.Rdb;

/// <summary>The CRC-64 of files and payloads. Bytes that end with their own checksum have the checksum 0.</summary>
public static class RdbChecksum
{
    private const ulong ReflectedPolynomial = 0x95AC9329AC4BC9B5;
    private const int BlockBytes = 16;

    /// <summary>Eight tables of 256 values, so that one round takes eight bytes.</summary>
    private static readonly ulong[] Tables = CreateTables();

    /// <summary>A carry-less product with these factors moves the two halves of a block past the next block.</summary>
    private static readonly Vector128<ulong> PastNextBlock = Vector128.Create(PowerOfX(191), PowerOfX(127));

    /// <summary>Returns the checksum of bytes that follow others with the checksum <paramref name="crc"/>.</summary>
    public static ulong Of(ReadOnlySpan<byte> bytes, ulong crc = 0)
    {
        if (Pclmulqdq.IsSupported && bytes.Length >= 4 * BlockBytes)
        {
            int whole = bytes.Length / BlockBytes * BlockBytes;
            crc = OfBlocks(bytes[..whole], crc);
            bytes = bytes[whole..];
        }

        ReadOnlySpan<ulong> tables = Tables.AsSpan(0, 8 * 256);
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
        {
            crc ^= BinaryPrimitives.ReadUInt64LittleEndian(bytes);
            crc = tables[0x700 + (byte)crc] ^ tables[0x600 + (byte)(crc >> 8)]
                ^ tables[0x500 + (byte)(crc >> 16)] ^ tables[0x400 + (byte)(crc >> 24)]
                ^ tables[0x300 + (byte)(crc >> 32)] ^ tables[0x200 + (byte)(crc >> 40)]
                ^ tables[0x100 + (byte)(crc >> 48)] ^ tables[(byte)(crc >> 56)];
        }

        foreach (byte one in bytes) crc = tables[(byte)crc ^ one] ^ (crc >> 8);
        return crc;
    }

    /// <summary>Reads a stream to its end, and returns its checksum.</summary>
    public static ulong Of(Stream stream)
    {
        byte[] buffer = new byte[64 * 1024];
        ulong crc = 0;
        for (int count; (count = stream.Read(buffer, 0, buffer.Length)) > 0;) crc = Of(buffer.AsSpan(0, count), crc);
        return crc;
    }

    /// <summary>Folds whole blocks into one that has the same checksum. The class library has only another CRC-64.</summary>
    private static ulong OfBlocks(ReadOnlySpan<byte> bytes, ulong crc)
    {
        Vector128<ulong> factors = PastNextBlock, folded = Vector128.Create(bytes).AsUInt64() ^ Vector128.CreateScalar(crc);
        for (bytes = bytes[BlockBytes..]; !bytes.IsEmpty; bytes = bytes[BlockBytes..])
        {
            folded = Pclmulqdq.CarrylessMultiply(folded, factors, 0x00) ^ Vector128.Create(bytes).AsUInt64()
                ^ Pclmulqdq.CarrylessMultiply(folded, factors, 0x11);
        }

        Span<byte> last = stackalloc byte[BlockBytes];
        folded.AsByte().CopyTo(last);
        return Of(last);
    }

    /// <summary>Returns a power of x modulo the polynomial, with reflected bits.</summary>
    private static ulong PowerOfX(int exponent)
    {
        ulong power = 1UL << 63;
        while (exponent-- > 0) power = TimesX(power);
        return power;
    }

    private static ulong TimesX(ulong crc) => (crc >> 1) ^ ((crc & 1) * ReflectedPolynomial);

    private static ulong[] CreateTables()
    {
        ulong[] tables = new ulong[8 * 256];
        for (int i = 0; i < tables.Length; i++)
        {
            ulong crc = i < 256 ? (ulong)i : tables[i - 256];
            for (int bit = 0; bit < 8; bit++) crc = TimesX(crc);
            tables[i] = crc;
        }

        return tables;
    }
}
