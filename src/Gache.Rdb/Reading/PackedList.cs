using System.Buffers.Binary;
using System.Globalization;

namespace Gache.Rdb.Reading;

/// <summary>The ways in which servers pack several values into one string.</summary>
internal enum PackedForm
{
    Listpack,
    Ziplist,
    Zipmap,
    Intset,
}

/// <summary>Reads the values that are packed into one string, from the first to the last.</summary>
internal sealed class PackedList
{
    /// <summary>The byte behind the last value.</summary>
    public const byte EndMark = 0xFF;

    /// <summary>In a ziplist or a zipmap, four bytes with the length follow this byte.</summary>
    private const byte LongLength = 0xFE;

    private readonly RdbInput input;
    private readonly PackedForm form;
    private readonly byte[] bytes;
    private readonly int end;
    private readonly int integerBytes;
    private readonly long? announced; // null if the head is too small for the count
    private int at;
    private int count;

    /// <summary>Reads the next string of the input, and checks its head.</summary>
    public PackedList(RdbInput input, PackedForm form)
    {
        (this.input, this.form, bytes) = (input, form, input.ReadString());
        end = form == PackedForm.Intset ? bytes.Length : bytes is [.., EndMark] ? bytes.Length - 1 : throw Damaged();
        if (form == PackedForm.Intset)
        {
            (integerBytes, announced) = (TakeInt32(), TakeInt32());
            if (integerBytes is not (2 or 4 or 8)) throw Damaged();
        }
        else if (form == PackedForm.Zipmap)
        {
            announced = TakeByte() is < LongLength and byte pairs ? 2 * pairs : null;
        }
        else
        {
            if (TakeInt32() != bytes.Length) throw Damaged();
            if (form == PackedForm.Ziplist) TakeInt32(); // the offset of the last value
            announced = BinaryPrimitives.ReadUInt16LittleEndian(Take(2)) is < ushort.MaxValue and ushort values ? values : null;
        }
    }

    /// <summary>Returns the number in 1 to 8 bytes, little-endian and with a sign.</summary>
    public static long Signed(ReadOnlySpan<byte> bytes)
    {
        long number = (sbyte)bytes[^1];
        for (int i = bytes.Length - 2; i >= 0; i--) number = (number << 8) | bytes[i];
        return number;
    }

    /// <summary>Returns the size of the length that follows a listpack's value of so many bytes. It serves to walk backwards.</summary>
    public static int BackLengthBytes(int length) =>
        length <= 127 ? 1 : length < 16_383 ? 2 : length < 2_097_151 ? 3 : length < 268_435_455 ? 4 : 5;

    /// <summary>Returns true if that length begins with a byte 0, which Redis 8.8 and Valkey 9.1 leave out.</summary>
    public static bool IsDisputed(int length) => length is 16_383 or 2_097_151 or 268_435_455;

    /// <summary>Returns true if another value follows. At the end it checks their number.</summary>
    public bool HasMore() => at < end || ((announced ?? count) == count ? false : throw Damaged());

    /// <summary>Reads a value. A number comes as text.</summary>
    public byte[] ReadBytes() => Read(out ReadOnlySpan<byte> text) is { } number ? RdbInput.Digits(number) : text.ToArray();

    /// <summary>Reads a value that must be a whole number.</summary>
    public long ReadInteger() => Read(out ReadOnlySpan<byte> text)
        ?? (long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number) ? number : throw Damaged());

    /// <summary>Reads a value as a score. Returns NaN if it is none.</summary>
    public double ReadScore() => Read(out ReadOnlySpan<byte> text) ?? ValueDecoder.ParseScore(text);

    private long? Read(out ReadOnlySpan<byte> text)
    {
        text = default;
        long? number = null;
        if (form == PackedForm.Listpack) number = ReadOfListpack(out text);
        else if (form == PackedForm.Ziplist) number = ReadOfZiplist(out text);
        else if (form == PackedForm.Intset) number = Signed(Take(integerBytes));
        else text = ReadOfZipmap();
        count++;
        input.Use(text.Length);
        return number;
    }

    private long? ReadOfListpack(out ReadOnlySpan<byte> text)
    {
        int start = at, first = TakeByte();
        long? number = first switch
        {
            < 0x80 => first,
            >= 0xC0 and < 0xE0 => ((first << 27) >> 19) | TakeByte(), // 13 bits with a sign
            0xF1 or 0xF2 or 0xF3 => Signed(Take(first - 0xF1 + 2)),
            0xF4 => Signed(Take(8)),
            > 0xF4 => throw Damaged(),
            _ => null,
        };
        text = number is not null ? default
            : Take(first < 0xC0 ? first & 0x3F : first < 0xF0 ? ((first & 0x0F) << 8) | TakeByte() : TakeInt32());

        int length = at - start;
        bool isShort = IsDisputed(length) && bytes[at] != 0;
        Take(BackLengthBytes(length) - (isShort ? 1 : 0));
        return number;
    }

    private long? ReadOfZiplist(out ReadOnlySpan<byte> text)
    {
        TakeZipLength(); // of the value before
        int first = TakeByte();
        text = first switch
        {
            < 0x40 => Take(first),
            < 0x80 => Take(((first & 0x3F) << 8) | TakeByte()),
            < 0xC0 => Take(BinaryPrimitives.ReadInt32BigEndian(Take(4))),
            _ => default,
        };
        return first switch
        {
            < 0xC0 => null,
            0xFE => Signed(Take(1)),
            0xC0 => Signed(Take(2)),
            0xF0 => Signed(Take(3)),
            0xD0 => Signed(Take(4)),
            0xE0 => Signed(Take(8)),
            >= 0xF1 and <= 0xFD => first - 0xF1,
            _ => throw Damaged(),
        };
    }

    private ReadOnlySpan<byte> ReadOfZipmap()
    {
        int length = TakeZipLength(), unused = count % 2 == 1 ? TakeByte() : 0;
        ReadOnlySpan<byte> text = Take(length);
        Take(unused);
        return text;
    }

    private int TakeZipLength() => TakeByte() switch
    {
        EndMark => throw Damaged(),
        LongLength => TakeInt32(),
        var length => length,
    };

    private byte TakeByte() => at < end ? bytes[at++] : throw Damaged();

    private int TakeInt32() => BinaryPrimitives.ReadInt32LittleEndian(Take(sizeof(int)));

    private ReadOnlySpan<byte> Take(int length)
    {
        if (length < 0 || length > end - at) throw Damaged();
        at += length;
        return bytes.AsSpan(at - length, length);
    }

    private RdbException Damaged() => input.Damaged($"the preceding {form.ToString().ToLowerInvariant()}");
}
