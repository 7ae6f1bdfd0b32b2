using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;
using Gache.Commands;

namespace Gache.Server.Resp;

/// <summary>The result of a <see cref="RespReader"/>.</summary>
internal enum RespFound
{
    /// <summary>The command is not complete.</summary>
    Incomplete,

    /// <summary>A whole command.</summary>
    Command,

    /// <summary>A command that is larger than allowed. <see cref="RespReader.Skip"/> skips the rest of it.</summary>
    TooLarge,

    /// <summary>Bytes that are not a command. <see cref="RespReader.Error"/> says why. The connection must end.</summary>
    Malformed,
}

/// <summary>
/// Finds commands in received bytes: <c>*2 $3 GET $1 k</c> with each part on a line of its own, or an <see cref="InlineCommand"/>.
/// Lengths are checked before anything is allocated for them (P10).
/// </summary>
/// <remarks>
/// When more bytes have arrived, it continues where it stopped. So a command costs no more if it comes byte by byte.
/// </remarks>
/// <param name="maxBytes">The largest command in bytes.</param>
/// <param name="maxWords">The most words of a command.</param>
internal sealed class RespReader(int maxBytes, int maxWords)
{
    /// <summary>The longest word that Redis takes, in bytes. A longer one is a protocol error.</summary>
    public const long LongestWord = 512L * 1024 * 1024;

    /// <summary>The memory for the place of one argument, in bytes.</summary>
    public const int BytesOfPlace = 2 * sizeof(int);

    private const int LongestHead = 16; // '*' or '$', a number, and the line end

    private const string WrongLength = "invalid bulk length";
    private const string WrongCount = "invalid multibulk length";

    private ArgPlace[] places = new ArgPlace[16];
    private int first; // the index of the present command's first place
    private int found;
    private int expected = -1; // the number of words; -1 before the head was read
    private int at; // the next byte to read, from the beginning of the command
    private int lastHead;
    private int skippedWords;
    private long skippedBytes;
    private int searched; // the bytes of a plain line in which its end was not found

    /// <summary>The length that the present command has at least, in bytes, as far as it is known.</summary>
    public int Needed { get; private set; }

    /// <summary>The memory for the places of the present command's arguments so far, in bytes.</summary>
    public long PlacesBytes => (long)found * BytesOfPlace;

    /// <summary>The reply to bytes that are <see cref="RespFound.Malformed"/>.</summary>
    public string Error { get; private set; } = "";

    /// <summary>Returns true if an incomplete command is a WATCH, or if its name is still to come.</summary>
    public static bool IsWatch(ReadOnlySpan<byte> beginning)
    {
        bool isLine = beginning is not [(byte)'*', ..];
        ReadOnlySpan<byte> name = isLine ? "WATCH"u8 : "$5\r\nWATCH"u8;
        ReadOnlySpan<byte> words = isLine ? beginning.TrimStart("\"'"u8) : beginning[(beginning.IndexOf((byte)'\n') + 1)..];
        int known = Math.Min(words.Length, name.Length);
        return Ascii.EqualsIgnoreCase(words[..known], name[..known]);
    }

    /// <summary>
    /// Returns the number of bytes before the next command that mean nothing: blanks, byte order marks and arrays without elements.
    /// Call it before <see cref="Next"/>.
    /// </summary>
    public int CountIgnored(ReadOnlySpan<byte> bytes)
    {
        if (expected >= 0 || bytes is [] or [(byte)'*', > (byte)'0', ..]) return 0;
        ReadOnlySpan<byte> rest = InlineCommand.TrimStart(bytes);
        for (; rest is [(byte)'*', ..] && ReadHead(rest, (byte)'*', out long words) == RespFound.Command && words <= 0; at = 0)
            rest = InlineCommand.TrimStart(rest[at..]);

        at = 0;
        if (rest.Length < bytes.Length) searched = 0; // it was the beginning of a byte order mark
        return bytes.Length - rest.Length;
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
            if (all is [not (byte)'*', ..]) return NextLine(bytes, out args);
            RespFound head = ReadHead(all, (byte)'*', out long words);
            if (head != RespFound.Command) return head;
            if (words is < 1 or > int.MaxValue) return Fail(WrongCount);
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
            if (at + length + 2 > maxBytes)
            {
                (skippedBytes, skippedWords, found) = (length + 2, expected - found - 1, 0);
                return RespFound.TooLarge;
            }

            int end = at + (int)length + 2;
            Needed = end;
            if (all.Length < end)
            {
                at = lastHead;
                return RespFound.Incomplete;
            }

            if (all[end - 2] != '\r' || all[end - 1] != '\n') return Fail("expected a line end after a bulk string");
            if (first + found == places.Length) Array.Resize(ref places, places.Length * 2);
            places[first + found++] = new ArgPlace(at, (int)length);
            at = end;
        }

        args = new RespArgs(bytes[..at], places, first, found);
        (first, found, expected, at, Needed) = (first + found, 0, -1, 0, 0);
        return RespFound.Command;
    }

    /// <summary>Gives up an incomplete command. Call <see cref="Skip"/> to skip its remaining bytes.</summary>
    public void Abandon() => (skippedBytes, skippedWords, found) = (0, expected - found, 0);

    /// <summary>Skips the rest of a command that is too large.</summary>
    /// <param name="bytes">The received bytes.</param>
    /// <param name="passed">The number of bytes that were skipped.</param>
    /// <returns><see cref="RespFound.Command"/> at the end of the command.</returns>
    public RespFound Skip(ReadOnlySpan<byte> bytes, out int passed)
    {
        if (expected < 0) return SkipLine(bytes, out passed);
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
                (expected, Needed) = (-1, 0);
                return RespFound.Command;
            }

            RespFound head = ReadHead(bytes[passed..], (byte)'$', out long length);
            if (head != RespFound.Command) return head;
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
        if (places.Length > 1_024 && found < places.Length / 4) Array.Resize(ref places, Math.Max(16, 2 * found));
    }

    /// <summary>Reads a command that is a plain line.</summary>
    private RespFound NextLine(ReadOnlyMemory<byte> bytes, out RespArgs args)
    {
        args = default;
        int most = Math.Min(InlineCommand.MaxBytes, maxBytes);
        ReadOnlySpan<byte> line = bytes.Span[..Math.Min(bytes.Length, most)];
        int more = line[searched..].IndexOfAny((byte)'\n', (byte)0);
        if (more < 0)
        {
            searched = line.Length;
            return line.Length < most ? RespFound.Incomplete : Fail("too big inline request");
        }

        int end = searched + more;
        searched = 0;
        if (line[end] == 0) return Fail("a zero byte in an inline request"); // binary protocols have one before any text of a web page
        if (InlineCommand.Split(bytes[..(end + 1)], ref places, first, out args) is { } wrong) return Fail(wrong);
        if (args.Count > maxWords) return RespFound.TooLarge;
        first += args.Count;
        return RespFound.Command;
    }

    private RespFound SkipLine(ReadOnlySpan<byte> bytes, out int passed)
    {
        int end = bytes.IndexOf((byte)'\n');
        (passed, searched) = (end < 0 ? bytes.Length : end + 1, 0);
        return end < 0 ? RespFound.Incomplete : RespFound.Command;
    }

    private RespFound Fail(string why)
    {
        Error = $"ERR Protocol error: {why}";
        return RespFound.Malformed;
    }

    /// <summary>Reads a line with a number. Only the number of words may be negative.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private RespFound ReadHead(ReadOnlySpan<byte> all, byte kind, out long number)
    {
        lastHead = at;
        if (all.Length - at < sizeof(ulong)) return ReadAnyHead(all, kind, out number);

        // Nearly all numbers have few digits, so the whole line is in one word.
        ulong line = BinaryPrimitives.ReadUInt64LittleEndian(all[at..]), rest = line >> 8;
        (int digits, number) = (0, 0);
        for (uint digit; (digit = (uint)(byte)rest - '0') <= 9; rest >>= 8) (digits, number) = (digits + 1, (number * 10) + digit);
        if ((byte)line != kind || digits == 0 || (ushort)rest != ('\r' | ('\n' << 8))) return ReadAnyHead(all, kind, out number);
        at += digits + 3;
        return RespFound.Command;
    }

    private RespFound ReadAnyHead(ReadOnlySpan<byte> all, byte kind, out long number)
    {
        number = 0;
        ReadOnlySpan<byte> rest = all[Math.Min(at, all.Length)..];
        if (rest.IsEmpty) return RespFound.Incomplete;
        if (rest[0] != kind) return FailAt(rest[0]);
        string wrong = kind == '*' ? WrongCount : WrongLength;
        int firstDigit = rest is [(byte)'*', (byte)'-', ..] ? 2 : 1, digits = firstDigit;
        while (digits < rest.Length && rest[digits] is >= (byte)'0' and <= (byte)'9')
        {
            if (digits == LongestHead - 2) return Fail(wrong);
            number = (number * 10) + (rest[digits++] - '0');
        }

        if (digits == rest.Length) return RespFound.Incomplete;
        if (digits == firstDigit || rest[digits] != '\r') return Fail(wrong);
        if (digits + 1 == rest.Length) return RespFound.Incomplete;
        if (rest[digits + 1] != '\n' || (kind == '$' && number > LongestWord)) return Fail(wrong);
        if (firstDigit == 2) number = -number;
        at += digits + 2;
        return RespFound.Command;
    }

    private RespFound FailAt(byte got) => Fail($"expected '$', got '{(got is >= (byte)' ' and <= (byte)'~' ? (char)got : ' ')}'");
}
