using System.Buffers.Text;
using System.Text;

namespace Gache.Commands;

/// <summary>Reads replies that a <see cref="RespWriter"/> wrote, so that a node can put them together.</summary>
public static class Replies
{
    /// <summary>Returns the text of a reply that is an error; null for any other reply.</summary>
    public static string? ErrorOf(ReadOnlySpan<byte> reply) =>
        reply is [(byte)'-', .. var text, _, _] ? Encoding.UTF8.GetString(text) : null;

    /// <summary>Encodes an error as a reply.</summary>
    public static ReadOnlyMemory<byte> Error(string text)
    {
        var bytes = new Primitives.ByteWriter();
        new RespWriter(bytes).Error(text);
        return bytes.WrittenMemory;
    }

    /// <summary>Takes the first line of a reply, and returns its number: a value, a length or a count. Returns 0 if it has none.</summary>
    public static long TakeHead(scoped ref ReadOnlySpan<byte> replies)
    {
        const int MostSafeDigits = 18;
        (long number, int end) = (0, 1);
        for (; end <= MostSafeDigits && char.IsAsciiDigit((char)replies[end]); end++) number = (number * 10) + (replies[end] - '0');
        if (replies[end] != '\r') // most heads have only digits, and a search costs more than reading them
        {
            end = replies.IndexOf((byte)'\r');
            number = Utf8Parser.TryParse(replies[1..end], out long parsed, out _) ? parsed : 0;
        }

        replies = replies[(end + 2)..];
        return number;
    }

    /// <summary>Takes the first of several replies.</summary>
    public static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> replies)
    {
        ReadOnlySpan<byte> all = replies;
        for (long left = 1; left > 0; left--)
        {
            byte kind = replies[0];
            long number = TakeHead(ref replies);
            if (kind is (byte)'$' or (byte)'=' && number >= 0) replies = replies[((int)number + 2)..];
            else if (kind is (byte)'*' or (byte)'~' or (byte)'%' or (byte)'>' && number > 0) left += kind == '%' ? 2 * number : number;
        }

        return all[..^replies.Length];
    }

    /// <summary>Returns true if a reply begins with a null, in either version of the protocol.</summary>
    public static bool IsNull(ReadOnlySpan<byte> reply) => reply is [(byte)'_', ..] or [(byte)'$' or (byte)'*', (byte)'-', ..];

    /// <summary>Returns the reply that there is no array.</summary>
    public static ReadOnlyMemory<byte> NullArray(bool isVersion3) => (isVersion3 ? "_\r\n"u8 : "*-1\r\n"u8).ToArray();

    /// <summary>Reads an array of strings as a command.</summary>
    public static RespArgs ToArgs(ReadOnlyMemory<byte> reply)
    {
        ReadOnlySpan<byte> rest = reply.Span;
        var places = new ArgPlace[TakeHead(ref rest)];
        for (int i = 0; i < places.Length; i++)
        {
            int length = (int)TakeHead(ref rest);
            places[i] = new ArgPlace(reply.Length - rest.Length, length);
            rest = rest[(length + 2)..];
        }

        return new RespArgs(reply, places, 0, places.Length);
    }
}
