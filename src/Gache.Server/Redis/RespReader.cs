using System.Text;

namespace Gache.Server.Redis;

/// <summary>The result of a <see cref="RespReader"/>.</summary>
internal enum RespFound
{
    /// <summary>The command is not complete.</summary>
    Incomplete,

    /// <summary>A whole command.</summary>
    Command,

    /// <summary>A command that is larger than allowed. <see cref="RespReader.Skip"/> skips the rest of it.</summary>
    TooLarge,

    /// <summary>Bytes that are not a command. The beginning of the next command is unknown.</summary>
    Malformed,
}

/// <summary>Finds commands in received bytes: <c>*2 $3 GET $1 k</c>, each part on a line of its own, or the plain line <c>PING</c>. Lengths are checked before anything is allocated for them (P10).</summary>
/// <remarks>
/// When more bytes have arrived, it continues where it stopped. So a command that comes byte by byte costs no more than one that comes at once.
/// </remarks>
/// <param name="maxBytes">The largest command in bytes.</param>
/// <param name="maxWords">The most words of a command.</param>
internal sealed class RespReader(int maxBytes, int maxWords)
{
    /// <summary>The longest word that Redis takes, in bytes. A longer one is a protocol error.</summary>
    public const long LongestWord = 512L * 1024 * 1024;

    private const int LongestHead = 16; // '*' or '$', a number, and the line end

    private const int LongestLine = 64;

    private WordPlace[] places = new WordPlace[16];
    private int first; // the index of the present command's first place
    private int found;
    private int expected = -1; // the number of words; -1 before the head was read
    private int at; // the next byte to read, from the beginning of the command
    private int lastHead;
    private int skippedWords;
    private long skippedBytes;

    /// <summary>The length that the present command has at least, in bytes, as far as it is known.</summary>
    public int Needed { get; private set; }

    /// <summary>Returns the number of bytes before the next command that are only line ends. Some clients send an empty line between commands.</summary>
    public int EmptyLines(ReadOnlySpan<byte> bytes)
    {
        if (expected >= 0) return 0; // in the middle of a command
        int length = bytes.IndexOfAnyExcept((byte)'\r', (byte)'\n');
        return length < 0 ? bytes.Length : length;
    }

    /// <summary>Returns true if an incomplete command is a WATCH, or if its name is still to come.</summary>
    public static bool IsWatch(ReadOnlySpan<byte> beginning)
    {
        ReadOnlySpan<byte> name = "$5\r\nWATCH"u8, words = beginning[(beginning.IndexOf((byte)'\n') + 1)..];
        int known = Math.Min(words.Length, name.Length);
        return Ascii.EqualsIgnoreCase(words[..known], name[..known]);
    }

    /// <summary>Looks for the next command.</summary>
    /// <param name="bytes">The received bytes, from the beginning of the command.</param>
    /// <param name="args">The command.</param>
    public RespFound Next(ReadOnlyMemory<byte> bytes, out RespArgs args)
    {
        args = default;
        ReadOnlySpan<byte> all = bytes.Span;
        if (expected < 0)
        {
            RespFound head = ReadHead(all, (byte)'*', out long words);
            if (head == RespFound.Malformed && all[0] != '*') return NextLine(bytes, out args);
            if (head != RespFound.Command) return head;
            if (words is < 1 or > int.MaxValue) return RespFound.Malformed;
            expected = (int)words;
            if (expected > maxWords)
            {
                Abandon();
                return RespFound.TooLarge;
            }
        }

        while (found < expected)
        {
            RespFound head = ReadHead(all, (byte)'$', out long length);
            if (head != RespFound.Command) return head;
            if (length > LongestWord) return RespFound.Malformed;
            if (at + length + 2 > maxBytes)
            {
                (skippedBytes, skippedWords) = (length + 2, expected - found - 1);
                return RespFound.TooLarge;
            }

            int end = at + (int)length + 2;
            Needed = end;
            if (all.Length < end)
            {
                at = lastHead;
                return RespFound.Incomplete;
            }

            if (all[end - 2] != '\r' || all[end - 1] != '\n') return RespFound.Malformed;
            if (first + found == places.Length) Array.Resize(ref places, places.Length * 2);
            places[first + found++] = new WordPlace(at, (int)length);
            at = end;
        }

        args = new RespArgs(bytes[..at], places, first, found);
        (first, found, expected, at, Needed) = (first + found, 0, -1, 0, 0);
        return RespFound.Command;
    }

    /// <summary>Reads a command that is a plain line. Only those that health checks send are taken.</summary>
    private static RespFound NextLine(ReadOnlyMemory<byte> bytes, out RespArgs args)
    {
        args = default;
        ReadOnlySpan<byte> line = bytes.Span[..Math.Min(bytes.Length, LongestLine)];
        int end = line.IndexOf((byte)'\n');
        if (end < 0) return line.Length < LongestLine ? RespFound.Incomplete : RespFound.Malformed;
        line = line[..end].TrimEnd((byte)'\r');
        var words = new List<WordPlace>();
        foreach (Range word in line.Split((byte)' '))
        {
            (int from, int length) = word.GetOffsetAndLength(line.Length);
            if (length > 0) words.Add(new WordPlace(from, length));
        }

        args = new RespArgs(bytes[..(end + 1)], [.. words], 0, words.Count);
        return words.Count > 0 && (args.Is(0, "PING"u8) || args.Is(0, "INFO"u8) || args.Is(0, "QUIT"u8)) ? RespFound.Command : RespFound.Malformed;
    }

    /// <summary>Gives up an incomplete command. Call <see cref="Skip"/> to skip its remaining bytes.</summary>
    public void Abandon() => (skippedBytes, skippedWords) = (0, expected - found);

    /// <summary>Skips the rest of a command that is too large.</summary>
    /// <param name="bytes">The received bytes.</param>
    /// <param name="passed">The number of bytes that were skipped.</param>
    /// <returns><see cref="RespFound.Command"/> at the end of the command.</returns>
    public RespFound Skip(ReadOnlySpan<byte> bytes, out int passed)
    {
        passed = at; // the heads that were read before
        at = 0;
        while (true)
        {
            int now = (int)Math.Min(skippedBytes, bytes.Length - passed);
            passed += now;
            skippedBytes -= now;
            if (skippedBytes > 0) return RespFound.Incomplete;
            if (skippedWords == 0)
            {
                (found, expected, Needed) = (0, -1, 0);
                return RespFound.Command;
            }

            RespFound head = ReadHead(bytes[passed..], (byte)'$', out long length);
            if (head != RespFound.Command || length > LongestWord)
            {
                at = 0;
                return head == RespFound.Incomplete ? head : RespFound.Malformed;
            }

            passed += at;
            at = 0;
            (skippedBytes, skippedWords) = (length + 2, skippedWords - 1);
        }
    }

    /// <summary>Forgets the commands that were found. Their words are not valid any more.</summary>
    public void Release()
    {
        if (found > 0) places.AsSpan(first, found).CopyTo(places);
        first = 0;
        if (places.Length > 1_024 && found < 16) Array.Resize(ref places, 16);
    }

    /// <summary>Reads a line with a number.</summary>
    private RespFound ReadHead(ReadOnlySpan<byte> all, byte kind, out long number)
    {
        number = 0;
        lastHead = at;
        ReadOnlySpan<byte> rest = all[Math.Min(at, all.Length)..];
        if (rest.IsEmpty) return RespFound.Incomplete;
        if (rest[0] != kind) return RespFound.Malformed;
        int digits = 1;
        while (digits < rest.Length && rest[digits] is >= (byte)'0' and <= (byte)'9')
        {
            if (digits == LongestHead - 2) return RespFound.Malformed;
            number = (number * 10) + (rest[digits++] - '0');
        }

        if (digits == rest.Length) return RespFound.Incomplete;
        if (digits == 1 || rest[digits] != '\r') return RespFound.Malformed;
        if (digits + 1 == rest.Length) return RespFound.Incomplete;
        if (rest[digits + 1] != '\n') return RespFound.Malformed;
        at += digits + 2;
        return RespFound.Command;
    }
}
