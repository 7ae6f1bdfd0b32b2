using System.Buffers.Binary;

namespace Gache.Search.Results;

/// <summary>Writes parts and stored catalogs. Counts are LEB128, doubles are little-endian, and bytes follow their count.</summary>
internal sealed class PartWriter
{
    private byte[] buffer = new byte[256];
    private int length;

    public ReadOnlySpan<byte> Written => buffer.AsSpan(0, length);

    public void Byte(byte value) => Extend(1)[0] = value;

    public void Count(long value)
    {
        for (; value >= 0x80; value >>= 7) Byte((byte)(value | 0x80));
        Byte((byte)value);
    }

    public void Number(double value) => BinaryPrimitives.WriteDoubleLittleEndian(Extend(sizeof(double)), value);

    public void Bytes(ReadOnlySpan<byte> value)
    {
        Count(value.Length);
        Raw(value);
    }

    public void Raw(ReadOnlySpan<byte> value) => value.CopyTo(Extend(value.Length));

    /// <summary>Makes the buffer end exactly after so many more bytes.</summary>
    public void Reserve(long count) => Resize(length + count, spare: 0);

    public void Clear() => length = 0;

    /// <summary>Returns the bytes, without a copy if they fill the buffer. The writer must not be used afterwards.</summary>
    public byte[] End() => length == buffer.Length ? buffer : ToArray();

    public byte[] ToArray() => Written.ToArray();

    /// <summary>Flips all bits from a position on, which reverses the order of those bytes.</summary>
    public void InvertFrom(int start)
    {
        foreach (ref byte one in buffer.AsSpan(start..length)) one = (byte)~one;
    }

    /// <summary>Appends so many bytes, which the caller must fill.</summary>
    public Span<byte> Extend(int count)
    {
        if (count > buffer.Length - length) Resize((long)length + count, spare: (long)length + count);
        length += count;
        return buffer.AsSpan(length - count, count);
    }

    private void Resize(long needed, long spare)
    {
        Limits.Check(needed, Limits.PartBytes, Limits.OfPartBytes);
        Array.Resize(ref buffer, (int)Math.Min(needed + spare, Limits.PartBytes));
    }
}

/// <summary>Reads what <see cref="PartWriter"/> wrote.</summary>
internal sealed class PartReader(ReadOnlyMemory<byte> bytes)
{
    private int at;

    public bool HasMore => at < bytes.Length;

    public int Position => at;

    /// <summary>Begins to read other bytes, which spares a new reader for each row.</summary>
    public PartReader Reset(ReadOnlyMemory<byte> other)
    {
        (bytes, at) = (other, 0);
        return this;
    }

    /// <summary>Returns another reader of the remaining bytes.</summary>
    public PartReader Copy() => CopyAt(at);

    /// <summary>Returns another reader that begins at an earlier <see cref="Position"/>.</summary>
    public PartReader CopyAt(int position) => new(bytes[position..]);

    public byte Byte() => at < bytes.Length ? bytes.Span[at++] : throw EndsEarly();

    public long Count()
    {
        long value = 0;
        for (int shift = 0; ; shift += 7)
        {
            byte next = Byte();
            value |= (long)(next & 0x7F) << shift;
            if (next < 0x80) return value;
        }
    }

    public double Number() => BinaryPrimitives.ReadDoubleLittleEndian(Take(sizeof(double)).Span);

    public ReadOnlyMemory<byte> Bytes() => Take(Count());

    /// <summary>Reads the count of a list whose items have at least one byte.</summary>
    public int Length() => Checked(Count());

    public T[] List<T>(Func<T> readItem)
    {
        var items = new T[Length()];
        for (int i = 0; i < items.Length; i++) items[i] = readItem();
        return items;
    }

    private static InvalidDataException EndsEarly() => new("Encoded search data ends too early.");

    private int Checked(long length) => (ulong)length <= (ulong)(bytes.Length - at) ? (int)length : throw EndsEarly();

    private ReadOnlyMemory<byte> Take(long length)
    {
        ReadOnlyMemory<byte> taken = bytes.Slice(at, Checked(length));
        at += taken.Length;
        return taken;
    }
}
