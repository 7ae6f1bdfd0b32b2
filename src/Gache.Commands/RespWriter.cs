using System.Buffers;
using System.Buffers.Text;
using System.Runtime.CompilerServices;
using System.Text;
using Gache.Store;

namespace Gache.Commands;

/// <summary>Writes replies, in version 2 or 3 of the protocol.</summary>
/// <param name="output">Takes the replies.</param>
public sealed class RespWriter(IBufferWriter<byte> output)
{
    private const int MostErrorChars = 1_000;
    private const int MostLineBytes = 4 * MostErrorChars;
    private const int LongestNumber = 24; // kind, sign, digits and the line end
    private const int Short = 512;

    private Memory<byte> space; // taken from the output
    private IBufferWriter<byte>? unmuted; // the real output, while the writer is muted
    private DroppingWriter? dropping;
    private int filled;
    private bool isGathering;
    private bool isBeforeFirst; // no reply was sent since the last commands arrived

    /// <summary>True while all that is written is dropped.</summary>
    public bool IsMuted
    {
        get => unmuted is not null;
        set
        {
            if (value == IsMuted) return;
            HandOver();
            if (value) (unmuted, output) = (output, dropping ??= new DroppingWriter());
            else (unmuted, output) = (null, unmuted!);
        }
    }

    /// <summary>True if the client asked for version 3 (HELLO 3).</summary>
    public bool IsVersion3 { get; set; }

    /// <summary>Returns true if a command after the first of those that arrived together may change keys.</summary>
    public Func<bool>? MayLaterCommandsChange { get; init; }

    /// <summary>The number of bytes that were written since <see cref="Flushed"/>.</summary>
    public int Unflushed { get; private set; }

    /// <summary>The number of errors that were written.</summary>
    public int Errors { get; private set; }

    /// <summary>The last error; null if there was none.</summary>
    public RespError? LastError { get; internal set; }

    /// <summary>True if the last error says that its command may have had an effect.</summary>
    public bool IsOutcomeUnknown { get; private set; }

    /// <summary>Records that commands have arrived. The next reply may be the first one of a pipeline.</summary>
    public void BeginPipeline() => isBeforeFirst = true;

    /// <summary>Begins to gather short replies. Nobody else may write to the output before <see cref="EndMany"/>.</summary>
    public void BeginMany() => isGathering = true;

    /// <summary>Hands the replies to the output.</summary>
    public void EndMany()
    {
        isGathering = false;
        HandOver();
    }

    /// <summary>Records that the written bytes are about to be sent to the client.</summary>
    public void Flushed()
    {
        HandOver();
        isBeforeFirst &= Unflushed == 0;
        Unflushed = 0;
    }

    /// <summary>Writes all further replies to another output.</summary>
    public void Redirect(IBufferWriter<byte> other)
    {
        HandOver();
        if (IsMuted) unmuted = other;
        else output = other;
    }

    /// <summary>Lets the output grow at once for so many bytes. One that doubles would take three times their memory.</summary>
    public void EnsureCapacity(int bytes) => Reserve(bytes + MostLineBytes);

    /// <summary>Writes <c>OK</c>.</summary>
    public void Ok() => Raw("+OK\r\n"u8);

    /// <summary>Writes a short status.</summary>
    public void Status(ReadOnlySpan<byte> text) => Line((byte)'+', text);

    /// <summary>Writes an error. Its first word is the code that clients look at.</summary>
    public void Error(RespError error, bool isOutcomeUnknown = false)
    {
        Errors++;
        if (error.Text.Length > MostErrorChars) error = error with { Text = error.Text[..MostErrorChars] }; // it may quote any argument
        (LastError, IsOutcomeUnknown) = (error, isOutcomeUnknown);
        string text = error.Text;

        // Some clients send a whole pipeline again if its first reply tells them to repeat. They do so after a script's error, too.
        if (isBeforeFirst && Unflushed == 0 && RespError.AsksToRepeat(RespError.CodeOf(text)) && MayLaterCommandsChange?.Invoke() is true)
            text = CommandErrors.BeforeUnrepeatable + text;

        Line((byte)'-', Encoding.UTF8.GetBytes(text));
    }

    /// <summary>Writes a number.</summary>
    public void Number(long number) => Head((byte)':', number);

    /// <summary>Writes bytes.</summary>
    public void Bulk(ReadOnlySpan<byte> bytes)
    {
        if (output is ReplyBuffer buffer && buffer.TryAddShortBulk(bytes) is > 0 and int added) Unflushed += added;
        else AnyBulk(bytes);
    }

    /// <summary>Writes text as bytes.</summary>
    public void Bulk(string text) => Bulk(Encoding.UTF8.GetBytes(text));

    /// <summary>Writes an entry of a map whose value is a text.</summary>
    public void Field(string name, string value)
    {
        Bulk(name);
        Bulk(value);
    }

    /// <summary>Writes an entry of a map whose value is a number.</summary>
    public void Field(string name, long value)
    {
        Bulk(name);
        Number(value);
    }

    /// <summary>Writes the error, or OK if there is none.</summary>
    public void OkOr(RespError? error)
    {
        if (error is null) Ok();
        else Error(error);
    }

    /// <summary>Writes that there is no value.</summary>
    public void Null() => Raw(IsVersion3 ? "_\r\n"u8 : "$-1\r\n"u8);

    /// <summary>Writes that there is no array.</summary>
    public void NullArray() => Raw(IsVersion3 ? "_\r\n"u8 : "*-1\r\n"u8);

    /// <summary>Begins an array. Its elements follow.</summary>
    public void Array(int count) => Head((byte)'*', count);

    /// <summary>Begins a map. Its keys and values follow. In version 2 it is an array of both.</summary>
    public void Map(int count) => Head(IsVersion3 ? (byte)'%' : (byte)'*', IsVersion3 ? count : 2 * count);

    /// <summary>Begins a set. Its elements follow. In version 2 it is an array.</summary>
    public void Set(int count) => Head(IsVersion3 ? (byte)'~' : (byte)'*', count);

    /// <summary>Begins a message that the client has not asked for. Its elements follow. In version 2 it is an array.</summary>
    public void Push(int count) => Head(IsVersion3 ? (byte)'>' : (byte)'*', count);

    /// <summary>Writes true or false. In version 2 it is 1 or 0.</summary>
    public void Boolean(bool value) =>
        Line(IsVersion3 ? (byte)'#' : (byte)':', IsVersion3 ? value ? "t"u8 : "f"u8 : value ? "1"u8 : "0"u8);

    /// <summary>Writes a floating-point number. In version 2 it is text.</summary>
    [SkipLocalsInit]
    public void Real(double number)
    {
        Span<byte> text = stackalloc byte[Numbers.MaxRealBytes];
        long whole = double.ConvertToIntegerNative<long>(number);
        bool isCounter = whole is > 0 and < 1L << 53 && whole == number;
        Real(isCounter ? DecimalText.Format(whole, text)
            : Numbers.TryFormatThousandths(number, text, out ReadOnlySpan<byte> written) ? written
            : text[..Numbers.Format(number, text)]);
    }

    /// <summary>Writes a floating-point number that is formatted already.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Real(ReadOnlySpan<byte> text)
    {
        if (!IsVersion3) Bulk(text);
        else if (text.Length <= Numbers.MaxRealBytes) Line((byte)',', text);
        else LongReal(text);
    }

    /// <summary>Writes the digits of an integer of any size. In version 2 they are text.</summary>
    public void BigNumber(ReadOnlySpan<byte> digits)
    {
        if (IsVersion3) Line((byte)'(', digits);
        else Bulk(digits);
    }

    /// <summary>Writes text with the three letters of its format. In version 2 it is only the text.</summary>
    public void Verbatim(ReadOnlySpan<byte> format, ReadOnlySpan<byte> text)
    {
        Head(IsVersion3 ? (byte)'=' : (byte)'$', text.Length + (IsVersion3 ? 4 : 0));
        Span<byte> head = [(byte)' ', (byte)' ', (byte)' ', (byte)':'];
        format[..Math.Min(3, format.Length)].CopyTo(head);
        if (IsVersion3) Raw(head);
        Raw(text);
        Raw("\r\n"u8);
    }

    /// <summary>Begins a value that is written in several parts. The bytes and a line end follow.</summary>
    public void BeginBulk(int length) => Head((byte)'$', length);

    /// <summary>Writes bytes as they are.</summary>
    public void Raw(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length <= Short)
        {
            bytes.CopyTo(Reserve(bytes.Length));
            Advance(bytes.Length);
            return;
        }

        HandOver();
        output.Write(bytes);
        Unflushed += bytes.Length;
    }

    private void AnyBulk(ReadOnlySpan<byte> bytes)
    {
        int most = bytes.Length + LongestNumber + 2;
        if (bytes.Length <= Short)
        {
            Span<byte> to = Reserve(most);
            int at = HeadTo(to, (byte)'$', bytes.Length);
            bytes.CopyTo(to[at..]);
            at += bytes.Length;
            to[at++] = (byte)'\r';
            to[at++] = (byte)'\n';
            Advance(at);
            return;
        }

        Head((byte)'$', bytes.Length);
        Raw(bytes);
        Raw("\r\n"u8);
    }

    /// <summary>Writes a reply of one line. The text may be a client's, so its line ends become blanks.</summary>
    private void Line(byte kind, ReadOnlySpan<byte> text)
    {
        if (text.Length > MostLineBytes) text = text[..MostLineBytes];
        Span<byte> to = Reserve(text.Length + 3);
        to[0] = kind;
        text.Replace(to[1..], (byte)'\r', (byte)' ');
        to.Slice(1, text.Length).Replace((byte)'\n', (byte)' ');
        to[text.Length + 1] = (byte)'\r';
        to[text.Length + 2] = (byte)'\n';
        Advance(text.Length + 3);
    }

    /// <summary>A long double may have more digits than a line.</summary>
    private void LongReal(ReadOnlySpan<byte> text) => Raw([(byte)',', .. text, .. "\r\n"u8]);

    private void Head(byte kind, long number) => Advance(HeadTo(Reserve(LongestNumber), kind, number));

    private static int HeadTo(Span<byte> to, byte kind, long number)
    {
        to[0] = kind;
        int digits;
        if (number is >= 0 and < 10) (digits, to[1]) = (1, (byte)('0' + number));
        else if (number is >= 0 and < 100) (digits, to[1], to[2]) = (2, (byte)('0' + (number / 10)), (byte)('0' + (number % 10)));
        else if (number is >= 0 and < 1_000)
        {
            (uint tens, uint ones) = Math.DivRem((uint)number, 10);
            (digits, to[1], to[2], to[3]) = (3, (byte)('0' + (tens / 10)), (byte)('0' + (tens % 10)), (byte)('0' + ones));
        }
        else Utf8Formatter.TryFormat(number, to[1..], out digits);
        to[digits + 1] = (byte)'\r';
        to[digits + 2] = (byte)'\n';
        return digits + 3;
    }

    private Span<byte> Reserve(int most)
    {
        if (output is ReplyBuffer buffer) return buffer.GetSpan(most); // a call through the interface costs as much as an item
        if (space.Length - filled < most)
        {
            HandOver();
            space = output.GetMemory(most);
        }

        return space.Span[filled..];
    }

    private void Advance(int count)
    {
        Unflushed += count;
        if (output is ReplyBuffer buffer)
        {
            buffer.Advance(count);
            return;
        }

        filled += count;
        if (!isGathering) HandOver();
    }

    private void HandOver()
    {
        if (filled > 0) output.Advance(filled);
        (space, filled) = (default, 0);
    }

    private sealed class DroppingWriter : IBufferWriter<byte>
    {
        private readonly byte[] scratch = new byte[2 * Short];

        public void Advance(int count)
        {
        }

        public Memory<byte> GetMemory(int sizeHint = 0) => sizeHint <= scratch.Length ? scratch : new byte[sizeHint];

        public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;
    }
}
