using Gache.Lua.Libraries;

namespace Gache.Lua.Codecs;

/// <summary><c>cmsgpack.pack</c>.</summary>
internal readonly struct MessagePackWriter(LuaBudget budget, TextBuilder output)
{
    /// <summary>A table at this depth is written as nil, as in Redis. That also ends cycles.</summary>
    private const int MaxDepth = 16;

    public static void Pack(LuaCall call)
    {
        if (call.Count == 0) throw call.BadArgument(-1, "MessagePack pack needs input.");
        var output = new TextBuilder(call.Run.Budget);
        foreach (LuaValue value in call.Arguments) new MessagePackWriter(call.Run.Budget, output).Write(value, 0);
        call.Return(output.ToText());
    }

    private void Write(LuaValue value, int depth)
    {
        budget.Charge(Cost.CodecValue);
        if (value.IsNumber) WriteNumber(value.Number);
        else if (value.Text is { } text)
        {
            if (text.Length < 32) output.Append(0xa0 | text.Length);
            else WriteShortest(0xd9, (ulong)text.Length);
            output.Append(text.Bytes);
        }
        else if (value.Table is { } table && depth < MaxDepth) WriteTable(table, depth + 1);
        else output.Append(value.Kind != LuaKind.Boolean ? 0xc0 : value.IsTrue ? 0xc3 : 0xc2);
    }

    private void WriteNumber(double number)
    {
        long integer = LuaNumber.ToInt64(number);
        if (integer != number)
        {
            if ((float)number == number) WriteTagged(0xca, BitConverter.SingleToUInt32Bits((float)number), 4);
            else WriteTagged(0xcb, BitConverter.DoubleToUInt64Bits(number), 8);
        }
        else if (integer is >= -32 and < 128) output.Append((byte)integer);
        else if (integer > 0) WriteShortest(0xcc, (ulong)integer);
        else
        {
            int size = integer >= sbyte.MinValue ? 0 : integer >= short.MinValue ? 1 : integer >= int.MinValue ? 2 : 3;
            WriteTagged(0xd0 + size, (ulong)integer, 1 << size);
        }
    }

    private void WriteTable(LuaTable table, int depth)
    {
        int count = 0;
        double largest = 0;
        for (int position = 0; table.Next(ref position, out LuaValue key, out _, budget); count++)
            largest = key.Number >= 1 && double.IsInteger(key.Number) ? Math.Max(largest, key.Number) : double.PositiveInfinity;
        bool isArray = largest == count;
        if (count < 16) output.Append((isArray ? 0x90 : 0x80) | count);
        else if (count <= ushort.MaxValue) WriteTagged(isArray ? 0xdc : 0xde, (ulong)count, 2);
        else WriteTagged(isArray ? 0xdd : 0xdf, (ulong)count, 4);
        for (int index = 1; isArray && index <= count; index++) Write(table.Get(index, budget), depth);
        for (int position = 0; !isArray && table.Next(ref position, out LuaValue key, out LuaValue value, budget);)
        {
            Write(key, depth);
            Write(value, depth);
        }
    }

    /// <summary>Writes a number with 1, 2, 4 or 8 bytes, whose tags follow each other.</summary>
    private void WriteShortest(int firstTag, ulong number)
    {
        int size = number <= byte.MaxValue ? 0 : number <= ushort.MaxValue ? 1 : number <= uint.MaxValue ? 2 : 3;
        WriteTagged(firstTag + size, number, 1 << size);
    }

    private void WriteTagged(int tag, ulong number, int length)
    {
        Span<byte> bytes = output.Extend(1 + length);
        bytes[0] = (byte)tag;
        for (int i = length; i > 0; i--, number >>= 8) bytes[i] = (byte)number;
    }
}
