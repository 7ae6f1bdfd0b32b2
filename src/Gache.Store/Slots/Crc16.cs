namespace Gache.Store.Slots;

/// <summary>CRC-16/XMODEM: polynomial 0x1021, initial value 0, not reflected.</summary>
internal static class Crc16
{
    private const int Polynomial = 0x1021;
    private const int Step = 8;

    private static readonly ushort[] Tables = MakeTables(); // one after another: for the last byte of a step, for the one before it, and so on

    /// <summary>Returns the checksum of some bytes. <paramref name="crc"/> is that of the bytes before them.</summary>
    public static int Compute(ReadOnlySpan<byte> bytes, int crc = 0)
    {
        // Each step waits for the one before, so few steps of many bytes take less time than many of one byte.
        ReadOnlySpan<ushort> tables = Tables.AsSpan(0, Step * 256); // with a known length, no index needs a check
        for (; bytes.Length >= Step; bytes = bytes[Step..])
        {
            crc = tables[(7 * 256) + (byte)((crc >> 8) ^ bytes[0])] ^ tables[(6 * 256) + (byte)(crc ^ bytes[1])]
                ^ tables[(5 * 256) + bytes[2]] ^ tables[(4 * 256) + bytes[3]] ^ tables[(3 * 256) + bytes[4]]
                ^ tables[(2 * 256) + bytes[5]] ^ tables[256 + bytes[6]] ^ tables[bytes[7]];
        }

        for (; bytes.Length >= 2; bytes = bytes[2..]) crc = tables[256 + (byte)((crc >> 8) ^ bytes[0])] ^ tables[(byte)(crc ^ bytes[1])];
        foreach (byte one in bytes) crc = ((crc << 8) ^ tables[(byte)((crc >> 8) ^ one)]) & 0xFFFF;
        return crc;
    }

    private static ushort[] MakeTables()
    {
        var tables = new ushort[Step * 256];
        for (int i = 0; i < 256; i++)
        {
            int crc = i << 8;
            for (int bit = 0; bit < 8; bit++) crc = (crc & 0x8000) != 0 ? (crc << 1) ^ Polynomial : crc << 1;
            tables[i] = (ushort)crc;
        }

        for (int i = 256; i < tables.Length; i++)
        {
            int later = tables[i - 256];
            tables[i] = (ushort)((later << 8) ^ tables[later >> 8]);
        }

        return tables;
    }
}
