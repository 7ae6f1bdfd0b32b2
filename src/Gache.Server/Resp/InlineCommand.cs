using System.Buffers;
using System.Globalization;
using System.Text;
using Gache.Commands;

namespace Gache.Server.Resp;

/// <summary>Splits a command that is a plain line, such as <c>SET greeting "hello world"</c>, into its arguments.</summary>
/// <remarks>
/// Between double quotes, <c>\n</c>, <c>\r</c>, <c>\t</c>, <c>\b</c>, <c>\a</c> and <c>\xHH</c> are escapes, and any other byte after a
/// backslash stands for itself. Between single quotes only <c>\'</c> is an escape. A closing quote must end its argument.
/// </remarks>
internal static class InlineCommand
{
    /// <summary>The longest line in bytes, with its end. Redis has the same limit.</summary>
    public const int MaxBytes = 64 * 1024;

    private static readonly SearchValues<byte> BlanksAndQuotes = SearchValues.Create(" \t\r\n\"'"u8);

    /// <summary>The bytes between arguments and between lines.</summary>
    public static ReadOnlySpan<byte> Blanks => " \t\r\n"u8;

    /// <summary>The mark with which some editors begin a file.</summary>
    public static ReadOnlySpan<byte> ByteOrderMark => [0xEF, 0xBB, 0xBF];

    /// <summary>Returns the bytes from the first one on that is neither a blank nor part of a byte order mark.</summary>
    public static ReadOnlySpan<byte> TrimStart(ReadOnlySpan<byte> bytes)
    {
        while ((bytes = bytes.TrimStart(Blanks)).StartsWith(ByteOrderMark)) bytes = bytes[ByteOrderMark.Length..];
        return bytes;
    }

    /// <summary>Splits a line.</summary>
    /// <param name="line">The line. It begins with its first argument, and ends with its line end.</param>
    /// <param name="places">Gets the places of the arguments. It is replaced if it is too short.</param>
    /// <param name="first">The index for the first place.</param>
    /// <param name="args">The command. Its length is that of the line.</param>
    /// <returns>What is wrong with the line, or null.</returns>
    public static string? Split(ReadOnlyMemory<byte> line, ref ArgPlace[] places, int first, out RespArgs args)
    {
        args = default;
        ReadOnlySpan<byte> all = line.Span, rest = all;
        byte[]? unquoted = all.ContainsAny((byte)'"', (byte)'\'') ? all.ToArray() : null; // no argument grows when it loses its quotes
        int count = 0;
        while (!(rest = rest.TrimStart(Blanks)).IsEmpty)
        {
            int begin = all.Length - rest.Length, length = rest.IndexOfAny(BlanksAndQuotes);
            rest = rest[length..];
            if (rest[0] is (byte)'"' or (byte)'\'')
            {
                if (!TryUnquote(ref rest, unquoted.AsSpan(begin + length), out int written)) return "unbalanced quotes in request";
                length += written;
            }

            if (first + count == places.Length) Array.Resize(ref places, places.Length * 2);
            places[first + count++] = new ArgPlace(begin, length);
        }

        args = new RespArgs(unquoted ?? line, places, first, count);
        return ErrorOfName(args.Span(0));
    }

    /// <summary>Finds the signs of other protocols. The connection must end there, because their later lines could be commands.</summary>
    private static string? ErrorOfName(ReadOnlySpan<byte> name) =>
        name.ContainsAnyExceptInRange((byte)' ', (byte)'~') ? "the name of an inline command must be ASCII text"
        : Ascii.EqualsIgnoreCase(name, "POST"u8) || Ascii.EqualsIgnoreCase(name, "Host:"u8)
            ? "an HTTP request cannot follow Redis commands on the same connection"
        : null;

    /// <summary>Takes a quoted text from the beginning of the rest of a line. Returns false if it does not end properly.</summary>
    private static bool TryUnquote(ref ReadOnlySpan<byte> rest, Span<byte> text, out int written)
    {
        byte quote = rest[0];
        written = 0;
        for (rest = rest[1..]; rest.Length > 1;) // the last byte is the line end
        {
            if (rest[0] == quote)
            {
                rest = rest[1..];
                return Blanks.Contains(rest[0]);
            }

            (text[written++], int length) = rest[0] == '\\' ? Unescape(rest, quote) : (rest[0], 1);
            rest = rest[length..];
        }

        return false;
    }

    private static (byte Value, int Length) Unescape(ReadOnlySpan<byte> escape, byte quote)
    {
        if (quote == '\'') return escape[1] == quote ? (quote, 2) : (escape[0], 1);
        if (escape is [_, (byte)'x', _, _, ..]
            && byte.TryParse(escape[2..4], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out byte value))
        {
            return (value, 4);
        }

        int named = "nrtba"u8.IndexOf(escape[1]);
        return (named < 0 ? escape[1] : "\n\r\t\b\a"u8[named], 2);
    }
}
