using System.Numerics;
using System.Numerics.Tensors;
using System.Runtime.InteropServices;

namespace Gache.Commands.Types;

/// <summary>Reads and changes the bits of a string. Bit 0 is the highest bit of the first byte.</summary>
internal static class Bits
{
    /// <summary>The error for an offset that <see cref="TryParseOffset"/> does not take.</summary>
    public const string WrongOffset = "ERR bit offset is not an integer or out of range";

    /// <summary>The last bit of the longest string.</summary>
    private const long MaxOffset = uint.MaxValue;

    /// <summary>Reads an offset that counts in units of some bits, and returns it in bits.</summary>
    public static bool TryParseOffset(ReadOnlySpan<byte> text, int unitBits, out long offset)
    {
        bool isValid = Numbers.TryParse(text, out offset) && offset >= 0 && offset <= MaxOffset / unitBits;
        offset = isValid ? offset * unitBits : 0;
        return isValid;
    }

    /// <summary>Returns the length of a string that ends with a field.</summary>
    public static long BytesFor(long offset, int width) => (offset + width + 7) / 8;

    /// <summary>Returns a field of 1 to 64 bits. The bits behind the string are 0.</summary>
    public static ulong Get(ReadOnlySpan<byte> bytes, long offset, int width = 1)
    {
        ulong field = 0;
        for (long at = offset; at < offset + width; at++)
            field = (field << 1) | (at / 8 < bytes.Length && (bytes[(int)(at / 8)] & MaskOf(at)) != 0 ? 1ul : 0);

        return field;
    }

    /// <summary>Sets a field of 1 to 64 bits within the string to the lowest bits of a number.</summary>
    public static void Set(Span<byte> bytes, long offset, int width, ulong field)
    {
        for (long at = offset + width - 1; at >= offset; at--, field >>= 1)
        {
            ref byte changed = ref bytes[(int)(at / 8)];
            changed = (byte)((field & 1) != 0 ? changed | MaskOf(at) : changed & ~MaskOf(at));
        }
    }

    /// <summary>Counts the bits that are 1, from a start up to, but without, an end.</summary>
    public static int Count(ReadOnlySpan<byte> bytes, int start, int end)
    {
        if (start >= end) return 0;
        bytes = bytes[(start / 8)..((end + 7) / 8)];
        int count = -BitOperations.PopCount((uint)bytes[0] >> (8 - (start % 8))); // the bits of both edges that are outside
        count -= BitOperations.PopCount(bytes[^1] & ((1u << (-end & 7)) - 1));
        foreach (ulong word in MemoryMarshal.Cast<byte, ulong>(bytes)) count += BitOperations.PopCount(word);
        foreach (byte rest in bytes[^(bytes.Length % sizeof(ulong))..]) count += BitOperations.PopCount(rest);
        return count;
    }

    /// <summary>Finds the first bit with a value, from a start up to, but without, an end. Returns -1 if there is none.</summary>
    public static int Find(ReadOnlySpan<byte> bytes, int start, int end, ulong bit)
    {
        for (int at = start; at < end; at++)
        {
            if (at % 8 == 0)
            {
                int skipped = bytes[(at / 8)..((end + 7) / 8)].IndexOfAnyExcept(bit == 0 ? byte.MaxValue : byte.MinValue);
                if (skipped < 0) break;
                at += 8 * skipped;
            }

            if (Get(bytes, at) == bit) return at;
        }

        return -1;
    }

    /// <summary>Combines a string with another one of the same length.</summary>
    public static void Combine(Span<byte> target, ReadOnlySpan<byte> source, BitOperator how)
    {
        if (how == BitOperator.Copy) source.CopyTo(target);
        if (how is BitOperator.Or or BitOperator.AndNot) TensorPrimitives.BitwiseOr(target, source, target);
        if (how is BitOperator.Xor or BitOperator.AndNot) TensorPrimitives.Xor(target, source, target); // (a | b) ^ b is a & ~b
        if (how == BitOperator.And) TensorPrimitives.BitwiseAnd(target, source, target);
        if (how == BitOperator.Not) TensorPrimitives.OnesComplement(source, target);
    }

    private static int MaskOf(long offset) => 0x80 >> (int)(offset % 8);
}

/// <summary>The ways to combine two bits.</summary>
internal enum BitOperator
{
    /// <summary>Gives 1 if both are 1.</summary>
    And,

    /// <summary>Gives 1 if any is 1.</summary>
    Or,

    /// <summary>Gives 1 if they differ.</summary>
    Xor,

    /// <summary>Gives 1 if only the first is 1.</summary>
    AndNot,

    /// <summary>Gives the second bit.</summary>
    Copy,

    /// <summary>Gives the opposite of the second bit.</summary>
    Not,
}
