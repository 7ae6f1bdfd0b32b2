using System.Buffers.Binary;

namespace Gache.Rdb;

/// <summary>The CRC-64 of files and payloads. Bytes that end with their own checksum have the checksum 0.</summary>
public static class RdbChecksum
{
    private const ulong ReflectedPolynomial = 0x95AC9329AC4BC9B5;

    /// <summary>Eight tables of 256 values, so that one round takes eight bytes.</summary>
    private static readonly ulong[] Tables = CreateTables();

    /// <summary>Returns the checksum of bytes that follow others with the checksum <paramref name="crc"/>.</summary>
    public static ulong Of(ReadOnlySpan<byte> bytes, ulong crc = 0)
    {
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

    private static ulong[] CreateTables()
    {
        ulong[] tables = new ulong[8 * 256];
        for (int i = 0; i < tables.Length; i++)
        {
            ulong crc = i < 256 ? (ulong)i : tables[i - 256];
            for (int bit = 0; bit < 8; bit++) crc = (crc >> 1) ^ ((crc & 1) * ReflectedPolynomial);
            tables[i] = crc;
        }

        return tables;
    }
}
