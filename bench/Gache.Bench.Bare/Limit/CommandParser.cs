using System.Buffers.Text;

namespace Gache.Bench.Bare.Limit;

/// <summary>Splits the commands of a Redis client into their arguments. It checks nothing.</summary>
internal static class CommandParser
{
    /// <summary>Removes the first command from the arrived bytes. Returns false if it is not complete yet.</summary>
    /// <param name="arrived">The bytes.</param>
    /// <param name="args">Gets the name and the arguments.</param>
    public static bool TryTake(ref ReadOnlyMemory<byte> arrived, List<ReadOnlyMemory<byte>> args)
    {
        int at = 0;
        ReadOnlySpan<byte> bytes = arrived.Span;
        if (!TryNumber(bytes, ref at, out int count)) return false;
        for (args.Clear(); args.Count < count; at += args[^1].Length + 2)
        {
            if (!TryNumber(bytes, ref at, out int length) || at + length + 2 > bytes.Length) return false;
            args.Add(arrived.Slice(at, length));
        }

        arrived = arrived[at..];
        return true;
    }

    private static bool TryNumber(ReadOnlySpan<byte> arrived, ref int at, out int number)
    {
        number = 0;
        if (at >= arrived.Length || !Utf8Parser.TryParse(arrived[(at + 1)..], out number, out int digits)) return false;
        at += 1 + digits + 2;
        return at <= arrived.Length;
    }
}
