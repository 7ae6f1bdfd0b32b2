using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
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

    /// <summary>The whole value.</summary>
    public ReadOnlySpan<byte> Bytes => bytes;

    /// <summary>True for the dense form.</summary>
    public bool IsDense => bytes[FormAt] == 0;

    /// <summary>The count that Redis has left in the value; null if it is stale.</summary>
    public long? CachedCount => BinaryPrimitives.ReadInt64LittleEndian(bytes[CountAt..]) is >= 0 and var count ? count : null;

    /// <summary>Returns a register of the dense form.</summary>
    public byte DenseAt(int index) => (byte)((FourAt(index / 4) >> (6 * (index % 4))) & 63);

    /// <summary>Returns a register of the sparse form; null if the value is damaged.</summary>
    public byte? SparseAt(int index)
    {
        (int end, byte found) = (0, 0);
        for (int at = HeadBytes; at < bytes.Length && end <= Registers;)
        {
            int length = ReadRun(ref at, out byte value);
            if (end <= index) found = value;
            end += length;
        }

        return end == Registers ? found : null;
    }

    /// <summary>Raises each register to the one of this value. Returns false if the value is damaged.</summary>
    public bool TryMergeInto(Span<byte> registers)
    {
        if (IsDense)
        {
            // Twelve bytes hold sixteen registers. Each load begins four bytes earlier, so that the last one ends with the value.
            var spread = Vector128.Create((byte)4, 5, 6, 6, 7, 8, 9, 9, 10, 11, 12, 12, 13, 14, 15, 15);
            ref byte first = ref MemoryMarshal.GetReference(bytes[(HeadBytes - 4)..DenseBytes]);
            Span<Vector128<byte>> merged = MemoryMarshal.Cast<byte, Vector128<byte>>(registers[..Registers]);
            for (int i = 0; i < merged.Length; i++)
            {
                Vector128<uint> fours = Vector128.Shuffle(Vector128.LoadUnsafe(ref first, 12 * (uint)i), spread).AsUInt32();
                Vector128<uint> own = SixBits(fours, 0) | SixBits(fours << 2, 8) | SixBits(fours << 4, 16) | SixBits(fours << 6, 24);
                merged[i] = Vector128.Max(own.AsByte(), merged[i]);
            }

            return true;
        }

        int index = 0;
        for (int at = HeadBytes; at < bytes.Length;)
        {
            int end = index + ReadRun(ref at, out byte value);
            if (end > Registers) return false;
            for (; value > 0 && index < end; index++) registers[index] = Math.Max(registers[index], value);
            index = end;
        }

        return index == Registers;
    }

    /// <summary>Estimates the number of elements of the sparse form, from its runs. Returns null if the value is damaged.</summary>
    public long? EstimateSparse()
    {
        Span<int> counts = stackalloc int[Values];
        counts.Clear();
        int index = 0;
        for (int at = HeadBytes; at < bytes.Length;)
        {
            int length = ReadRun(ref at, out byte value);
            if ((index += length) > Registers) return null;
            counts[value] += length;
        }

        return index == Registers ? Estimate(counts) : null;
    }

    /// <summary>Writes the value that replaces this one, with a stale count. It is sparse if it may be, and if that form fits.</summary>
    public void WriteNext(ReadOnlySpan<byte> registers, bool mayBeSparse, ByteWriter to)
    {
        if (mayBeSparse && !IsDense && TryWriteRuns(registers, to)) return;
        WriteStaleHead(isDense: true, to);
        Span<byte> dense = to.GetSpan(DenseBytes - HeadBytes + 4); // each store has four spare bytes
        var gather = Vector128.Create((byte)0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14, 15, 15, 15, 15);
        for (int i = 0, at = 0; i < Registers; i += 16, at += 12)
        {
            Vector128<uint> own = Vector128.Create(registers.Slice(i, 16)).AsUInt32();
            Vector128<uint> fours = SixBits(own, 0) | SixBits(own >> 2, 6) | SixBits(own >> 4, 12) | SixBits(own >> 6, 18);
            Vector128.Shuffle(fours.AsByte(), gather).CopyTo(dense[at..]);
        }

        to.Advance(DenseBytes - HeadBytes);
    }

    /// <summary>Writes an intact sparse value with one register raised. Returns false if the result must be dense.</summary>
    public bool TryWriteRaised(int index, byte raised, ByteWriter to)
    {
        WriteStaleHead(isDense: false, to);
        (byte Value, int Length) open = default; // equal neighbours become one run
        for (int at = HeadBytes, first = 0, length; at < bytes.Length; first += length)
        {
            length = ReadRun(ref at, out byte value);
            if ((uint)(index - first) < length)
            {
                Add(value, index - first);
                Add(raised, 1);
                Add(value, first + length - index - 1);
            }
            else Add(value, length);
        }

        WriteRun(open.Value, open.Length, to);
        return raised <= MaxSparseValue && to.Length <= MaxSparseBytes;

        void Add(byte value, int length)
        {
            if (length == 0) return;
            if (value != open.Value) WriteRun(open.Value, open.Length, to);
            open = (value, value == open.Value ? open.Length + length : length);
        }
    }

    /// <summary>Keeps six bits of each number, from this bit on.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<uint> SixBits(Vector128<uint> numbers, int first) => numbers & Vector128.Create(63u << first);

    private static void WriteRun(byte value, int length, ByteWriter to)
    {
        if (value == 0 && length > MaxShortZeroRun) to.WriteByte((byte)(0x40 | ((length - 1) >> 8)));
        if (value == 0 && length > 0) to.WriteByte((byte)(length - 1));
        for (; value > 0 && length > 0; length -= MaxValueRun)
            to.WriteByte((byte)(0x80 | ((value - 1) << 2) | (Math.Min(length, MaxValueRun) - 1)));
    }

    /// <summary>Replaces the content of a writer by the head of this value, in a form and with a stale count.</summary>
    private void WriteStaleHead(bool isDense, ByteWriter to)
    {
        to.Clear();
        Span<byte> head = to.GetSpan(HeadBytes)[..HeadBytes];
        bytes[..HeadBytes].CopyTo(head);
        head[FormAt] = isDense ? (byte)0 : (byte)1;
        head[^1] |= 0x80;
        to.Advance(HeadBytes);
    }

    private bool TryWriteRuns(ReadOnlySpan<byte> registers, ByteWriter to)
    {
        WriteStaleHead(isDense: false, to);
        while (!registers.IsEmpty && registers[0] <= MaxSparseValue && to.Length <= MaxSparseBytes)
        {
            int run = registers.IndexOfAnyExcept(registers[0]) is > 0 and var other ? other : registers.Length;
            WriteRun(registers[0], run, to);
            registers = registers[run..];
        }

        return registers.IsEmpty && to.Length <= MaxSparseBytes;
    }

    /// <summary>Reads a run of the sparse form, and returns its length. One that is cut off is longer than all registers.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int ReadRun(ref int at, out byte value)
    {
        int code = bytes[at++];
        value = (byte)(code >= 0x80 ? 1 + ((code >> 2) & 31) : 0);
        return 1 + (code >= 0x80 ? code & 3 : code < 0x40 ? code : at < bytes.Length ? ((code & 63) << 8) | bytes[at++] : Registers);
    }

    /// <summary>Returns the three bytes that hold four registers of the dense form.</summary>
    private int FourAt(int group) =>
        BinaryPrimitives.ReadUInt16LittleEndian(bytes[(HeadBytes + (3 * group))..]) | (bytes[HeadBytes + (3 * group) + 2] << 16);
}
