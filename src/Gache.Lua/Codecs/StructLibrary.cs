using Gache.Lua.Execution;
using Gache.Lua.Libraries;

namespace Gache.Lua.Codecs;

/// <summary>The table <c>struct</c>, with the sizes of C on a 64-bit machine with little-endian bytes.</summary>
internal static class StructLibrary
{
    private const int MaxIntegerBytes = 32;
    private const int NativeAlignment = 8;

    public static LuaTable Create()
    {
        var library = new LuaTable();
        library.Define("pack", Pack);
        library.Define("unpack", Unpack);
        library.Define("size", Size);
        return library;
    }

    private static void Pack(LuaCall call)
    {
        var output = new TextBuilder(call.Run.Budget);
        int argument = 1;
        for (var format = new FieldReader(call); format.MoveNext();)
        {
            output.Extend(format.Padding(output.Length));
            if (format.Letter == 'x') output.Append(0);
            else if (format.Letter is 'c' or 's')
            {
                ReadOnlySpan<byte> text = call.Text(argument++).Bytes;
                if (text.Length < format.Size) throw call.BadArgument(argument, "string too short");
                output.Append(format.Size == 0 ? text : text[..format.Size]);
                if (format.Letter == 's') output.Append(0);
            }
            else
            {
                double number = call.Number(argument++);
                ulong bits = format.Letter switch
                {
                    'f' => BitConverter.SingleToUInt32Bits((float)number),
                    'd' => BitConverter.DoubleToUInt64Bits(number),
                    _ => LuaNumber.ToUInt64(number),
                };
                Span<byte> field = output.Extend(format.Size);
                for (int i = 0; i < field.Length; i++, bits >>= 8) field[format.IsBigEndian ? ^(i + 1) : i] = (byte)bits;
            }
        }

        call.Return(output.ToText());
    }

    private static void Unpack(LuaCall call)
    {
        var format = new FieldReader(call);
        (LuaString data, ValueStack stack) = (call.Text(1), call.Run.Stack);
        long position = call.Integer(2, 1);
        if (position-- < 1) throw call.BadArgument(2, "offset must be 1 or greater");
        if (position < 0 || position > data.Length) throw call.BadArgument(1, "data string too short");
        for (int first = stack.Top; format.MoveNext();)
        {
            position += format.Padding(position);
            double size = format.Size;
            if (format is { Letter: 'c', Size: 0 } && (stack.Top == first || !call.Run.TryAsNumber(stack.Values[--stack.Top], out size)))
                throw call.Run.Error("format 'c0' needs a previous size");
            if (!(size >= 0 && Math.Floor(size) <= data.Length - position)) throw call.BadArgument(1, "data string too short");
            if (stack.Top - first >= ValueStack.MaxResults) throw call.Run.Error("stack overflow (too many results)");
            int start = (int)position, length = format.Letter == 's' ? data.Bytes[start..].IndexOf((byte)0) : (int)size;
            if (format.Letter == 's') call.Run.Budget.Charge(length < 0 ? data.Length - start : length);
            if (length < 0) throw call.Run.Error("unfinished string in data");
            if (format.Letter is 'c' or 's') call.Return(call.Run.Slice(data, start, length));
            else if (format.Letter != 'x') call.Return(ReadNumber(data.Bytes.Slice(start, length), format.Letter, format.IsBigEndian));
            position += format.Letter == 's' ? length + 1 : length;
        }

        call.Return(position + 1);
    }

    private static double ReadNumber(ReadOnlySpan<byte> field, char letter, bool isBigEndian)
    {
        ulong bits = 0;
        for (int i = 0; i < field.Length; i++) bits = (bits << 8) | field[isBigEndian ? i : ^(i + 1)];
        int unused = 64 - (8 * Math.Min(field.Length, 8));
        if (letter == 'f') return BitConverter.UInt32BitsToSingle((uint)bits);
        if (letter == 'd') return BitConverter.UInt64BitsToDouble(bits);
        return char.IsAsciiLetterLower(letter) ? (long)bits << unused >> unused : (double)bits;
    }

    private static void Size(LuaCall call)
    {
        long size = 0;
        for (var format = new FieldReader(call, skipsUnknown: true); format.MoveNext(); size += format.Padding(size) + (long)format.Size)
        {
            if (format is { Letter: 's' or 'c', Size: 0 })
                throw call.BadArgument(0, $"option '{(format.Letter == 's' ? "s" : "c0")}' has no fixed size");
        }

        call.Return(size);
    }

    /// <summary>Reads the fields of a format, and the options between them.</summary>
    private ref struct FieldReader(LuaCall call, bool skipsUnknown = false)
    {
        private readonly LuaCall call = call;
        private ReadOnlySpan<byte> rest = call.Text(0).Bytes;
        private int alignment = 1;

        public char Letter { get; private set; }

        /// <summary>Gets the bytes of the field. They are 0 if the value decides.</summary>
        public int Size { get; private set; }

        public bool IsBigEndian { get; private set; }

        public readonly int Padding(long offset) => Size == 0 || Letter == 'c' ? 0 : Remainder(offset, Math.Min(Size, alignment));

        public bool MoveNext()
        {
            while (rest is [not 0, ..])
            {
                call.Run.Budget.Charge(Cost.CodecValue);
                Letter = (char)rest[0];
                rest = rest[1..];
                if (Letter is '<' or '>') IsBigEndian = Letter == '>';
                else if (Letter == '!' && !int.IsPow2(alignment = ReadCount(NativeAlignment)))
                    throw call.Run.Error($"alignment {alignment} is not a power of 2");
                else if (Letter is not ('!' or ' '))
                {
                    Size = ReadSize();
                    return true;
                }
            }

            return false;
        }

        private static int Remainder(long offset, int unit) => (int)(unit - (offset & (unit - 1))) & (unit - 1);

        private int ReadSize() => Letter switch
        {
            's' => 0,
            'b' or 'B' or 'x' => 1,
            'h' or 'H' => 2,
            'f' => 4,
            'l' or 'L' or 'T' or 'd' => 8,
            'c' => ReadCount(1),
            'i' or 'I' => ReadCount(4) is var size && size <= MaxIntegerBytes
                ? size
                : throw call.Run.Error($"integral size {size} is larger than limit of {MaxIntegerBytes}"),
            _ when skipsUnknown && char.IsAsciiLetterOrDigit(Letter) => 0,
            _ => throw call.BadArgument(0, $"invalid format option '{Letter}'"),
        };

        private int ReadCount(int fallback)
        {
            long? count = null;
            for (; rest is [>= (byte)'0' and <= (byte)'9', ..]; rest = rest[1..])
            {
                call.Run.Budget.Charge(Cost.ScannedByte);
                if ((count = ((count ?? 0) * 10) + rest[0] - '0') > int.MaxValue) throw call.Run.Error("integral size overflow");
            }

            return (int)(count ?? fallback);
        }
    }
}
