using System.Buffers.Binary;
using System.Globalization;

namespace Gache.Rdb.Reading;

/// <summary>Reads the numbers and strings of a file or a payload. Each method may throw an <see cref="RdbException"/>.</summary>
internal sealed class RdbInput
{
    /// <summary>The longest string that is held as a whole. A server with default settings has no longer one.</summary>
    private const int MaxStringBytes = 512 << 20;

    /// <summary>The most memory that a length in a file can claim before its bytes have come.</summary>
    private const int MaxWholeBytes = 8 << 20;
    private const int PieceBytes = 256 * 1024;

    /// <summary>The cost of a number or a string beside its bytes.</summary>
    private const int BytesPerValue = 32;

    private const byte Int8 = 0xC0, Int16 = 0xC1, Int32 = 0xC2, Compressed = 0xC3;

    private readonly Stream? stream;
    private readonly Func<long, bool>? mayUse;
    private readonly byte[] buffer;
    private int next;
    private int end;
    private long offsetOfBuffer;
    private ulong checksumBeforeBuffer;

    /// <summary>Reads a file.</summary>
    public RdbInput(Stream stream) => (this.stream, buffer) = (stream, new byte[64 * 1024]);

    /// <summary>Reads a payload. <see cref="RdbPayload.Read"/> describes the function.</summary>
    public RdbInput(ArraySegment<byte> bytes, Func<long, bool>? mayUse) =>
        (buffer, next, end, offsetOfBuffer, this.mayUse) = (bytes.Array!, bytes.Offset, bytes.Offset + bytes.Count, -bytes.Offset, mayUse);

    /// <summary>The number of bytes that were read.</summary>
    public long Offset => offsetOfBuffer + next;

    /// <summary>The checksum of the bytes that were read from a file.</summary>
    public ulong Checksum => RdbChecksum.Of(buffer.AsSpan(0, next), checksumBeforeBuffer);

    /// <summary>Returns a number as text.</summary>
    public static byte[] Digits(long number)
    {
        Span<byte> text = stackalloc byte[20];
        number.TryFormat(text, out int length, default, CultureInfo.InvariantCulture);
        return text[..length].ToArray();
    }

    /// <summary>Returns the exception for a fault at the present offset.</summary>
    public RdbException Fault(string reason) => new(Offset, reason);

    /// <summary>Returns the exception for bytes that no server writes.</summary>
    public RdbException Damaged(string part) => Fault($"{part} is damaged");

    /// <summary>Asks the caller before a value is decoded.</summary>
    public void Use(long bytes)
    {
        if (mayUse?.Invoke(bytes + BytesPerValue) is false) throw Fault("decoding takes too much time or memory");
    }

    /// <summary>Returns true if another byte follows.</summary>
    public bool HasMore() => next < end || TryFill();

    /// <summary>Reads one byte.</summary>
    public byte ReadByte() => HasMore() ? buffer[next++] : throw CutOff();

    /// <summary>Reads up to 255 bytes. They are valid until the next read.</summary>
    public ReadOnlySpan<byte> Take(int count)
    {
        while (end - next < count)
            if (!TryFill()) throw CutOff();

        next += count;
        return buffer.AsSpan(next - count, count);
    }

    /// <summary>Fills a buffer.</summary>
    public void Read(Span<byte> target)
    {
        while (!target.IsEmpty)
        {
            int count = HasMore() ? Math.Min(target.Length, end - next) : throw CutOff();
            buffer.AsSpan(next, count).CopyTo(target);
            next += count;
            target = target[count..];
        }
    }

    /// <summary>Reads eight bytes, little-endian.</summary>
    public long ReadInt64() => BinaryPrimitives.ReadInt64LittleEndian(Take(sizeof(long)));

    /// <summary>Reads a number in the encoding of lengths.</summary>
    public ulong ReadNumber()
    {
        Use(0);
        return NumberFrom(ReadByte());
    }

    /// <summary>Reads a number that is below 2^63.</summary>
    public long ReadCount() => (long)ReadNumber() is >= 0 and long count ? count : throw Damaged("a count");

    /// <summary>Passes over numbers.</summary>
    public void SkipNumbers(int count)
    {
        for (; count > 0; count--) ReadNumber();
    }

    /// <summary>Reads a string in any encoding.</summary>
    public byte[] ReadString()
    {
        if (next < end && buffer[next] is < 0x40 and byte count && count < end - next) // most strings are short, and in the buffer
        {
            Use(count);
            next += 1 + count;
            return buffer.AsSpan(next - count, count).ToArray();
        }

        if (BeginString(out long length, out Lzf? lzf) is { } whole) return whole;
        if (length > MaxStringBytes) throw Fault($"an item has a declared length of {length} bytes, but the limit is {MaxStringBytes}");
        if (stream is null) return ReadPiece((int)length, lzf);
        List<byte[]> pieces = [.. ReadPieces(length, lzf)];
        whole = new byte[length];
        for (int i = 0; i < pieces.Count; i++) pieces[i].CopyTo(whole, i * PieceBytes);
        return whole;
    }

    /// <summary>Reads a string of any length, a long one in pieces.</summary>
    public IEnumerable<byte[]> ReadPieces() => BeginString(out long length, out Lzf? lzf) is { } whole ? [whole] : ReadPieces(length, lzf);

    /// <summary>Passes over a string of any length.</summary>
    public void SkipString() => _ = ReadPieces().Last();

    private RdbException CutOff() => new(offsetOfBuffer + end, "the data ends too early");

    private ulong NumberFrom(byte first) => first switch
    {
        < 0x40 => first,
        < 0x80 => (ulong)(((first & 0x3F) << 8) | ReadByte()),
        0x80 => BinaryPrimitives.ReadUInt32BigEndian(Take(sizeof(uint))),
        0x81 => BinaryPrimitives.ReadUInt64BigEndian(Take(sizeof(ulong))),
        _ => throw Damaged("a length"),
    };

    /// <summary>Reads a short string. For a long one it reads only the lengths, and returns null.</summary>
    private byte[]? BeginString(out long length, out Lzf? lzf)
    {
        (length, lzf) = (0, null);
        byte first = ReadByte();
        if (first is Int8 or Int16 or Int32)
        {
            Use(0);
            return Digits(PackedList.Signed(Take(1 << (first - Int8))));
        }

        long stored = first == Compressed ? ReadCount() : (long)NumberFrom(first);
        length = first == Compressed ? ReadCount() : stored;
        if (stored < 0) throw Damaged("a length");
        if (stream is null && stored > end - next) throw CutOff();
        if (first == Compressed) lzf = new Lzf(this, stored, length);
        return length <= MaxWholeBytes ? ReadPiece((int)length, lzf) : null;
    }

    private IEnumerable<byte[]> ReadPieces(long length, Lzf? lzf)
    {
        for (; length > 0; length -= PieceBytes) yield return ReadPiece((int)Math.Min(length, PieceBytes), lzf);
    }

    private byte[] ReadPiece(int length, Lzf? lzf)
    {
        Use(length);
        byte[] piece = new byte[length];
        if (lzf is null) Read(piece);
        else lzf.Fill(piece);
        return piece;
    }

    private bool TryFill()
    {
        if (stream is null) return false;
        (checksumBeforeBuffer, offsetOfBuffer) = (Checksum, Offset);
        buffer.AsSpan(next, end - next).CopyTo(buffer);
        (next, end) = (0, end - next);
        int count = stream.Read(buffer, end, buffer.Length - end);
        end += count;
        return count > 0;
    }
}
