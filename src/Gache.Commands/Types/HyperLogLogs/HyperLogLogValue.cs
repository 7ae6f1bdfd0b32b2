using System.Buffers.Binary;
using Gache.Primitives;
using static Gache.Commands.Types.HyperLogLogs.HyperLogLog;

namespace Gache.Commands.Types.HyperLogLogs;

/// <summary>Reads and writes the string in which Redis keeps the registers of a HyperLogLog.</summary>
/// <remarks>
/// Format: <c>HYLL</c>, the form (1 byte), 3 unused bytes, and a cached count (8, little-endian) whose highest bit says that it is stale.
/// The dense form (0) has 6 bits for each register, lowest bits first. The sparse form (1) has runs, whose lengths and values are stored
/// less one: <c>00llllll</c> and <c>01llllll llllllll</c> for zeros, and <c>1vvvvvll</c> for another value.
/// </remarks>
internal readonly ref struct HyperLogLogValue
{
    private const int FormAt = 4, CountAt = 8, HeadBytes = 16;
    private const int DenseBytes = HeadBytes + (Registers * 6 / 8);
    private const int MaxSparseBytes = 3_000; // the default of Redis
    private const int MaxSparseValue = 32, MaxValueRun = 4, MaxShortZeroRun = 64;

    private readonly ReadOnlySpan<byte> bytes;

    /// <summary>Takes the value of a key, which may be any string.</summary>
    public HyperLogLogValue(ReadOnlySpan<byte> bytes) => this.bytes = bytes;

    /// <summary>A value without elements.</summary>
    public static HyperLogLogValue Empty =>
        new([(byte)'H', (byte)'Y', (byte)'L', (byte)'L', 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x7F, 0xFF]);

    /// <summary>True if the head is right. The other members need that. The runs of a sparse value may still be damaged.</summary>
    public bool IsValid =>
        bytes.Length >= HeadBytes && bytes.StartsWith("HYLL"u8) && (IsDense ? bytes.Length == DenseBytes : bytes[FormAt] == 1);

    /// <summary>True for the dense form.</summary>
    public bool IsDense => bytes[FormAt] == 0;

    /// <summary>The count that Redis has left in the value; null if it is stale.</summary>
    public long? CachedCount => BinaryPrimitives.ReadInt64LittleEndian(bytes[CountAt..]) is >= 0 and var count ? count : null;

    /// <summary>Returns a register of the dense form.</summary>
    public byte DenseAt(int index) => (byte)((FourAt(index / 4) >> (6 * (index % 4))) & 63);

    /// <summary>Raises each register to the one of this value. Returns false if the value is damaged.</summary>
    public bool TryMergeInto(Span<byte> registers)
    {
        if (IsDense)
        {
            for (int i = 0, four = 0; i < Registers; i++, four >>= 6)
            {
                if (i % 4 == 0) four = FourAt(i / 4);
                registers[i] = Math.Max(registers[i], (byte)(four & 63));
            }

            return true;
        }

        int index = 0;
        for (int at = HeadBytes; at < bytes.Length; at++)
        {
            int code = bytes[at];
            if (code is >= 0x40 and < 0x80 && ++at == bytes.Length) return false;
            int end = index + 1 + (code >= 0x80 ? code & 3 : code >= 0x40 ? ((code & 63) << 8) | bytes[at] : code);
            if (end > Registers) return false;
            for (; code >= 0x80 && index < end; index++) registers[index] = Math.Max(registers[index], (byte)(1 + ((code >> 2) & 31)));
            index = end;
        }

        return index == Registers;
    }

    /// <summary>Writes the value that replaces this one, with a stale count. It is sparse if it may be, and if that form fits.</summary>
    public void WriteNext(ReadOnlySpan<byte> registers, bool mayBeSparse, ByteWriter to)
    {
        Span<byte> head = stackalloc byte[HeadBytes];
        bytes[..HeadBytes].CopyTo(head);
        head[^1] |= 0x80;
        to.WriteBytes(head);
        if (mayBeSparse && !IsDense && TryWriteRuns(registers, to)) return;
        head[FormAt] = 0;
        to.Clear();
        to.WriteBytes(head);
        for (int i = 0; i < Registers; i += 4)
        {
            int four = registers[i] | (registers[i + 1] << 6) | (registers[i + 2] << 12) | (registers[i + 3] << 18);
            to.WriteUInt16((ushort)four);
            to.WriteByte((byte)(four >> 16));
        }
    }

    private static bool TryWriteRuns(ReadOnlySpan<byte> registers, ByteWriter to)
    {
        while (!registers.IsEmpty && registers[0] <= MaxSparseValue && to.Length <= MaxSparseBytes)
        {
            byte value = registers[0];
            ReadOnlySpan<byte> most = value == 0 ? registers : registers[..Math.Min(MaxValueRun, registers.Length)];
            int run = most.IndexOfAnyExcept(value) is > 0 and var other ? other : most.Length;
            if (run > MaxShortZeroRun) to.WriteByte((byte)(0x40 | ((run - 1) >> 8)));
            to.WriteByte((byte)(value == 0 ? run - 1 : 0x80 | ((value - 1) << 2) | (run - 1)));
            registers = registers[run..];
        }

        return registers.IsEmpty && to.Length <= MaxSparseBytes;
    }

    /// <summary>Returns the three bytes that hold four registers of the dense form.</summary>
    private int FourAt(int group) =>
        BinaryPrimitives.ReadUInt16LittleEndian(bytes[(HeadBytes + (3 * group))..]) | (bytes[HeadBytes + (3 * group) + 2] << 16);
}
