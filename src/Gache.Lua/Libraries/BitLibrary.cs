using System.Buffers.Binary;

namespace Gache.Lua.Libraries;

/// <summary>The table <c>bit</c>: operations on signed integers of 32 bits.</summary>
internal static class BitLibrary
{
    /// <summary>Adding 2^52 + 2^51 rounds a number, and leaves the integer in the low bits of the sum.</summary>
    private const double Rounder = 6755399441055744.0;

    public static LuaTable Create()
    {
        var library = new LuaTable();
        library.Define("tobit", call => call.Return(Bits(call, 0)));
        library.Define("bnot", call => call.Return(~Bits(call, 0)));
        library.Define("band", call => Combine(call, (a, b) => a & b));
        library.Define("bor", call => Combine(call, (a, b) => a | b));
        library.Define("bxor", call => Combine(call, (a, b) => a ^ b));
        library.Define("lshift", call => call.Return(Bits(call, 0) << Bits(call, 1)));
        library.Define("rshift", call => call.Return(Bits(call, 0) >>> Bits(call, 1)));
        library.Define("arshift", call => call.Return(Bits(call, 0) >> Bits(call, 1)));
        library.Define("rol", call => call.Return(int.RotateLeft(Bits(call, 0), Bits(call, 1))));
        library.Define("ror", call => call.Return(int.RotateRight(Bits(call, 0), Bits(call, 1))));
        library.Define("bswap", call => call.Return(BinaryPrimitives.ReverseEndianness(Bits(call, 0))));
        library.Define("tohex", ToHex);
        return library;
    }

    private static int Bits(LuaCall call, int index) => (int)BitConverter.DoubleToInt64Bits(call.Number(index) + Rounder);

    private static void Combine(LuaCall call, Func<int, int, int> operation)
    {
        call.Run.Budget.Charge((long)call.Count * Cost.Instruction);
        int result = Bits(call, 0);
        for (int i = 1; i < call.Count; i++) result = operation(result, Bits(call, i));
        call.Return(result);
    }

    private static void ToHex(LuaCall call)
    {
        int bits = Bits(call, 0), count = call.Count < 2 ? 8 : Math.Clamp(Bits(call, 1), -8, 8);
        ReadOnlySpan<byte> symbols = count < 0 ? "0123456789ABCDEF"u8 : "0123456789abcdef"u8;
        Span<byte> digits = stackalloc byte[Math.Abs(count)];
        for (int i = digits.Length - 1; i >= 0; i--, bits >>= 4) digits[i] = symbols[bits & 15];
        call.Return(call.Run.NewString(digits));
    }
}
