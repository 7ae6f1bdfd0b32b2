using System.Buffers.Binary;
using Gache.Rdb.Reading;

namespace Gache.Rdb.Writing;

/// <summary>Packs values into one string. Only streams have no plainer encoding.</summary>
internal sealed class ListpackWriter
{
    private const int HeadBytes = sizeof(int) + sizeof(ushort);

    private readonly RdbOutput values = new();
    private int count;

    /// <summary>True if a value had a length on whose encoding servers disagree. It was written as Redis 5 to 8.6 do.</summary>
    public bool HasDisputedLength { get; private set; }

    /// <summary>Adds a number.</summary>
    public void Add(long number)
    {
        int bytes = number is >= 0 and < 0x80 ? 0 : number == (short)number ? 2 : number == (int)number ? 4 : 8;
        values.WriteByte(bytes == 0 ? number : bytes == 2 ? 0xF1 : bytes == 4 ? 0xF3 : 0xF4);
        for (int i = 0; i < bytes; i++) values.WriteByte(number >> (8 * i));
        End(1 + bytes);
    }

    /// <summary>Adds a string.</summary>
    public void Add(ReadOnlySpan<byte> text)
    {
        int start = values.Written.Length;
        values.WriteByte(text.Length < 0x40 ? 0x80 | text.Length : text.Length < 0x1000 ? 0xE0 | (text.Length >> 8) : 0xF0);
        if (text.Length >= 0x1000) BinaryPrimitives.WriteInt32LittleEndian(values.Reserve(sizeof(int)), text.Length);
        else if (text.Length >= 0x40) values.WriteByte(text.Length);
        values.Write(text);
        End(values.Written.Length - start);
    }

    /// <summary>Writes the listpack as a string, and begins the next one.</summary>
    public void MoveTo(RdbOutput output)
    {
        int length = HeadBytes + values.Written.Length + 1;
        output.WriteNumber(length);
        BinaryPrimitives.WriteInt32LittleEndian(output.Reserve(sizeof(int)), length);
        BinaryPrimitives.WriteUInt16LittleEndian(output.Reserve(sizeof(ushort)), (ushort)Math.Min(count, ushort.MaxValue));
        output.Write(values.Written);
        output.WriteByte(PackedList.EndMark);
        values.Clear();
        count = 0;
    }

    /// <summary>Appends the length of a value, seven bits in a byte. The top bit says that another byte precedes.</summary>
    private void End(int length)
    {
        int last = PackedList.BackLengthBytes(length) - 1;
        for (int i = last; i >= 0; i--) values.WriteByte((length >> (7 * i)) | (i == last ? 0 : 0x80));
        HasDisputedLength |= PackedList.IsDisputed(length);
        count++;
    }
}
