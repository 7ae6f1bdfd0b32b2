using System.Globalization;
using System.Text;

namespace Gache.Transfer.Resp;

/// <summary>One connection in version 2 of Redis's protocol. All calls block, and throw <see cref="IOException"/> if it fails.</summary>
/// <param name="stream">The connection. It is closed with this object.</param>
internal sealed class RespLink(Stream stream) : IDisposable
{
    /// <summary>The most bytes that are kept of the replies to one pipeline. Further ones are <see cref="RespValue.TooLarge"/>.</summary>
    public const int MaxReplyBytes = 24 << 20;

    private const int BufferBytes = 64 * 1024;
    private const int BytesPerValue = 48;
    private const int MaxDepth = 16;

    private readonly byte[] input = new byte[BufferBytes];
    private readonly BufferedStream output = new(stream, BufferBytes);
    private int start;
    private int end;
    private long freeBytes;
    private long receivedBytes;

    /// <summary>The number of bytes that the calls have read.</summary>
    public long ReadBytes => receivedBytes - (end - start);

    /// <summary>The database that the connection has selected.</summary>
    public int Database { get; set; }

    /// <summary>Adds a command to the pipeline.</summary>
    public void Write(params ReadOnlySpan<RespArgument> arguments)
    {
        WriteHead('*', arguments.Length);
        foreach (RespArgument argument in arguments)
        {
            WriteHead('$', argument.Bytes.Length);
            output.Write(argument.Bytes);
            output.Write("\r\n"u8);
        }
    }

    /// <summary>Sends the pipeline.</summary>
    public void Flush()
    {
        output.Flush();
        freeBytes = MaxReplyBytes;
    }

    /// <summary>Sends one command, and returns its reply.</summary>
    public RespValue Ask(params ReadOnlySpan<RespArgument> arguments)
    {
        Write(arguments);
        Flush();
        return Read();
    }

    /// <summary>Reads the next reply.</summary>
    public RespValue Read()
    {
        long before = freeBytes;
        RespValue reply = ReadValue(0);
        if (freeBytes >= 0) return reply;
        freeBytes = before;
        return new RespValue(RespValue.TooLarge);
    }

    /// <summary>Reads a value that the server has sent by itself. A larger one is <see cref="RespValue.TooLarge"/>.</summary>
    public RespValue ReadUnasked(long maxBytes)
    {
        freeBytes = maxBytes;
        return Read();
    }

    /// <summary>Returns the next byte, and leaves it unread.</summary>
    public byte Peek()
    {
        if (start == end) Fill();
        return input[start];
    }

    /// <summary>Reads a line, without the bare line feeds with which a primary shows its replica that it lives.</summary>
    public string ReadTextLine()
    {
        while (start == end || input[start] == '\n')
        {
            if (start == end) Fill();
            else start++;
        }

        return Encoding.Latin1.GetString(ReadLine());
    }

    /// <summary>Reads 1 to <paramref name="maxBytes"/> bytes. They are valid until the next read.</summary>
    public ReadOnlySpan<byte> ReadRaw(long maxBytes = long.MaxValue)
    {
        if (start == end) Fill();
        int count = (int)Math.Min(maxBytes, end - start);
        start += count;
        return input.AsSpan(start - count, count);
    }

    /// <summary>Reads some of the bytes before a mark. They are valid until the next read.</summary>
    /// <param name="mark">The mark.</param>
    /// <param name="hasEnded">True if the mark has followed, and was read, too.</param>
    public ReadOnlySpan<byte> ReadRawUntil(byte[] mark, out bool hasEnded)
    {
        while (end - start < mark.Length) Fill();
        ReadOnlySpan<byte> unread = input.AsSpan(start, end - start);
        int at = unread.IndexOf(mark);
        hasEnded = at >= 0;
        int count = hasEnded ? at : unread.Length - mark.Length + 1;
        start += hasEnded ? count + mark.Length : count;
        return unread[..count];
    }

    /// <inheritdoc/>
    public void Dispose() => stream.Dispose(); // not the buffer, which would try to send its rest

    private static IOException NotResp() => new("the server does not speak Redis's protocol");

    private void WriteHead(char type, int count)
    {
        Span<byte> head = stackalloc byte[16];
        head[0] = (byte)type;
        count.TryFormat(head[1..], out int digits, default, CultureInfo.InvariantCulture);
        "\r\n"u8.CopyTo(head[(digits + 1)..]);
        output.Write(head[..(digits + 3)]);
    }

    private RespValue ReadValue(int depth)
    {
        if (start == end) Fill();
        byte type = input[start++];
        if (!"+-:$*"u8.Contains(type) || depth > MaxDepth) throw NotResp();
        ReadOnlySpan<byte> line = ReadLine();
        if (type == '+') return new RespValue(line.ToArray());
        if (type == '-') return new RespValue(Encoding.UTF8.GetString(line));
        if (!long.TryParse(line, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)) throw NotResp();
        if (type == ':') return new RespValue(number);
        if (number < 0) return default;
        if (number > uint.MaxValue) throw NotResp();
        freeBytes -= type == '$' ? number : number * BytesPerValue;
        if (type == '$') return ReadBulk(number);
        RespValue[]? items = freeBytes < 0 ? null : new RespValue[number];
        for (long i = 0; i < number; i++)
        {
            RespValue item = ReadValue(depth + 1);
            items?[i] = item;
        }

        return new RespValue(items ?? []);
    }

    private RespValue ReadBulk(long length)
    {
        byte[]? bytes = freeBytes < 0 ? null : new byte[length];
        for (long done = 0; done < length;)
        {
            if (start == end) Fill();
            int count = (int)Math.Min(length - done, end - start);
            if (bytes is not null) input.AsSpan(start, count).CopyTo(bytes.AsSpan((int)done));
            (start, done) = (start + count, done + count);
        }

        return ReadLine().IsEmpty ? new RespValue(bytes ?? []) : throw NotResp();
    }

    private ReadOnlySpan<byte> ReadLine()
    {
        int length;
        while ((length = input.AsSpan(start, end - start).IndexOf("\r\n"u8)) < 0) Fill();
        start += length + 2;
        return input.AsSpan(start - length - 2, length);
    }

    private void Fill()
    {
        input.AsSpan(start, end - start).CopyTo(input);
        (start, end) = (0, end - start);
        if (end == input.Length) throw NotResp();
        int count = stream.Read(input, end, input.Length - end);
        receivedBytes += count;
        end += count > 0 ? count : throw new EndOfStreamException("the server closed the connection");
    }
}
