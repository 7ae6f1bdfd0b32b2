using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace Gache.Json;

/// <summary>Finds the ends of values in valid, minified text. It checks nothing, so it can pass 16 bytes at a time.</summary>
internal static class ValueEnds
{
    private const int ChunkBytes = 16;

    /// <summary>A square bracket differs from its curly one only in this bit.</summary>
    private const byte CurlyBit = 0x20;

    public static bool IsOpening(byte one) => (one | CurlyBit) == '{';

    public static bool IsClosing(byte one) => (one | CurlyBit) == '}';

    /// <summary>Returns the index behind the value that begins at an index.</summary>
    public static int Of(ReadOnlySpan<byte> text, int at)
    {
        if (at == 0) return text.Length;
        if (text[at] == '"') return OfString(text, at);
        if (IsOpening(text[at])) return OfContainer(text, at);
        while (text[at] != ',' && !IsClosing(text[at])) at++;
        return at;
    }

    /// <summary>Returns the index behind the string that begins at an index.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int OfString(ReadOnlySpan<byte> text, int at)
    {
        at = OfPlainBytes(text, at + 1);
        while (text[at] != '"') at = OfPlainBytes(text, at + 2);
        return at + 1;
    }

    /// <summary>Returns the index of the next quote, backslash or control character, or the length of the text.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int OfPlainBytes(ReadOnlySpan<byte> text, int at)
    {
        for (; at <= text.Length - ChunkBytes; at += ChunkBytes)
        {
            Vector128<byte> chunk = Vector128.Create(text.Slice(at, ChunkBytes));
            uint controls = Vector128.LessThan(chunk, Vector128.Create((byte)' ')).ExtractMostSignificantBits();
            uint found = BitsOf(chunk, '"') | BitsOf(chunk, '\\') | controls;
            if (found != 0) return at + BitOperations.TrailingZeroCount(found);
        }

        while (at < text.Length && text[at] is not ((byte)'"' or (byte)'\\' or < (byte)' ')) at++;
        return at;
    }

    private static int OfContainer(ReadOnlySpan<byte> text, int at)
    {
        int depth = 0;
        bool isInString = false;
        while (true)
        {
            for (; at <= text.Length - ChunkBytes; at += ChunkBytes)
            {
                Vector128<byte> chunk = Vector128.Create(text.Slice(at, ChunkBytes));
                if (BitsOf(chunk, '\\') != 0) break;

                // A byte is inside a string if an odd number of quotes stands before it.
                uint inside = BitsOf(chunk, '"') ^ (isInString ? 1u : 0);
                inside ^= inside << 1;
                inside ^= inside << 2;
                inside ^= inside << 4;
                inside ^= inside << 8;
                isInString = (inside & (1 << (ChunkBytes - 1))) != 0;

                chunk |= Vector128.Create(CurlyBit);
                for (uint brackets = (BitsOf(chunk, '{') | BitsOf(chunk, '}')) & ~inside; brackets != 0; brackets &= brackets - 1)
                {
                    int bracket = at + BitOperations.TrailingZeroCount(brackets);
                    depth += IsOpening(text[bracket]) ? 1 : -1;
                    if (depth == 0) return bracket + 1;
                }
            }

            // The last chunk, and each with an escape, is read byte by byte.
            for (int end = at + ChunkBytes; at < end; at++)
            {
                byte one = text[at];
                if (one == '\\') at++;
                else if (one == '"') isInString = !isInString;
                else if (!isInString && IsOpening(one)) depth++;
                else if (!isInString && IsClosing(one) && --depth == 0) return at + 1;
            }
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint BitsOf(Vector128<byte> chunk, char wanted) =>
        Vector128.Equals(chunk, Vector128.Create((byte)wanted)).ExtractMostSignificantBits();
}
