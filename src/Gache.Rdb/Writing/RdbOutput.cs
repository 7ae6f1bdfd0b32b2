using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Gache.Rdb.Writing;

/// <summary>Collects numbers and strings in memory. It does not compress.</summary>
/// <param name="first">The memory to use until more is needed.</param>
internal sealed class RdbOutput(byte[]? first = null)
{
    private const int OneByteNumbers = 0x40;

    private byte[] buffer = first ?? [];
    private int length;

    /// <summary>The bytes so far.</summary>
    public Span<byte> Written => buffer.AsSpan(0, length);

    /// <summary>Forgets the bytes.</summary>
    public void Clear() => length = 0;

    /// <summary>Appends bytes, which the caller must fill.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<byte> Reserve(int count)
    {
        if (count > buffer.Length - length) Array.Resize(ref buffer, checked(length + Math.Max(count, length / 2) + 160));
        length += count;
        return buffer.AsSpan(length - count, count);
    }

    /// <summary>Appends the lowest byte of a number.</summary>
    public void WriteByte(long number) => Reserve(1)[0] = (byte)number;

    /// <summary>Appends the first byte of a record.</summary>
    public void Write(RdbCode code) => WriteByte((byte)code);

    /// <summary>Appends bytes without their length.</summary>
    public void Write(ReadOnlySpan<byte> bytes) => bytes.CopyTo(Reserve(bytes.Length));

    /// <summary>Appends eight bytes, little-endian.</summary>
    public void WriteInt64(long number) => BinaryPrimitives.WriteInt64LittleEndian(Reserve(sizeof(long)), number);

    /// <summary>Appends 64 bits in the encoding of lengths.</summary>
    public void WriteNumber(long number)
    {
        (long lead, int more) = (ulong)number switch
        {
            < OneByteNumbers => (number, 0),
            < 0x4000 => (0x40 | (number >> 8), 1),
            <= uint.MaxValue => (0x80, 4),
            _ => (0x81, 8),
        };
        WriteByte(lead);
        while (more-- > 0) WriteByte(number >> (8 * more));
    }

    /// <summary>Appends bytes behind their length.</summary>
    public void WriteString(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < OneByteNumbers) WriteByte(bytes.Length);
        else WriteNumber(bytes.Length);
        Write(bytes);
    }
}
