using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Gache.Tests;

namespace Gache.EndToEnd.Harness;

/// <summary>A small client of the Redis protocol that needs no package. Replies are text: <c>OK</c>, <c>:1</c>, <c>"value"</c>, <c>nil</c>, <c>[:1 "a"]</c>, <c>{"key" :1}</c>, and errors begin with <c>-</c>.</summary>
internal sealed class RespClient : IDisposable
{
    private readonly TcpClient tcp;
    private readonly Stream stream;
    private readonly byte[] buffer = new byte[64 * 1024];
    private int at;
    private int end;

    private RespClient(TcpClient tcp, Stream stream) => (this.tcp, this.stream) = (tcp, stream);

    /// <summary>The time after which a reply counts as missing.</summary>
    public TimeSpan Patience { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>True if a reply that reports a timeout throws <see cref="TimeLimitException"/>.</summary>
    public bool ThrowsTimeouts { get; set; }

    /// <summary>Returns true if the reply is an error that says that a node has waited in vain, as for a leader.</summary>
    public static bool IsTimeout(string reply) => reply.StartsWith('-') && NamesTimeout(reply);

    /// <summary>Returns true if the text contains such an error.</summary>
    public static bool NamesTimeout(string text)
    {
        // At the end of its wait a node gives its last reason with TRYAGAIN. A refusal for memory comes without a wait.
        return Has("CLUSTERDOWN") || Has("outcome unknown") || (Has("TRYAGAIN") && !Has("too many"));

        bool Has(string words) => text.Contains(words, StringComparison.Ordinal);
    }

    /// <summary>Opens a client with <see cref="ThrowsTimeouts"/>, for the rounds of <see cref="StallMeter"/>.</summary>
    public static Task<RespClient> OpenTimedAsync(int port) => OpenTimedAsync(new IPEndPoint(IPAddress.Loopback, port));

    /// <inheritdoc cref="OpenTimedAsync(int)"/>
    public static async Task<RespClient> OpenTimedAsync(IPEndPoint to)
    {
        RespClient client = await OpenAsync(to);
        client.ThrowsTimeouts = true;
        return client;
    }

    public static Task<RespClient> OpenAsync(int port) => OpenAsync(new IPEndPoint(IPAddress.Loopback, port));

    public static async Task<RespClient> OpenAsync(IPEndPoint to, Func<Stream, Task<Stream>>? secure = null, IPAddress? from = null)
    {
        var tcp = new TcpClient { NoDelay = true };
        if (from is not null) tcp.Client.Bind(new IPEndPoint(from, 0));
        await tcp.ConnectAsync(to);
        Stream stream = tcp.GetStream();
        return new RespClient(tcp, secure is null ? stream : await secure(stream));
    }

    /// <summary>Encodes a command. Its words are Latin-1, so that a test can send any byte.</summary>
    public static byte[] Encode(params string[] words) => Encoding.Latin1.GetBytes(
        string.Concat([$"*{words.Length}\r\n", .. words.SelectMany(static word => (string[])[$"${word.Length}\r\n", word, "\r\n"])]));

    /// <summary>Sends a command and returns its reply.</summary>
    public async Task<string> AskAsync(params string[] words)
    {
        await SendAsync(Encode(words));
        return await ReadAsync();
    }

    /// <summary>Sends a command whose words have no spaces.</summary>
    public Task<string> AskLineAsync(string line) => AskAsync(line.Split(' '));

    public async Task SendAsync(ReadOnlyMemory<byte> bytes) => await stream.WriteAsync(bytes);

    /// <summary>Sends several commands at once.</summary>
    public Task SendAllAsync(params byte[][] commands) => SendAsync(commands.SelectMany(static one => one).ToArray());

    /// <summary>Sends commands whose words have no spaces as one pipeline, and returns their replies.</summary>
    public async Task<string[]> AskLinesAsync(params string[] lines)
    {
        await SendAllAsync([.. lines.Select(static line => Encode(line.Split(' ')))]);
        string[] replies = new string[lines.Length];
        for (int i = 0; i < replies.Length; i++) replies[i] = await ReadAsync();
        return replies;
    }

    /// <summary>Reads one reply.</summary>
    public async Task<string> ReadAsync()
    {
        using var late = new CancellationTokenSource(Patience);
        string reply = await NextAsync(late.Token);
        TimeLimitException.ThrowIf(ThrowsTimeouts && IsTimeout(reply), reply);
        return reply;
    }

    /// <summary>Closes the sending side. Replies can still be read.</summary>
    public void EndSending() => tcp.Client.Shutdown(SocketShutdown.Send);

    /// <summary>Returns true if the server closes the connection without sending anything more.</summary>
    public async Task<bool> IsClosedAsync()
    {
        using var late = new CancellationTokenSource(Patience);
        try
        {
            return at == end && await stream.ReadAsync(buffer, late.Token) == 0;
        }
        catch (IOException)
        {
            return true; // a reset also closes the connection
        }
    }

    /// <summary>Sends the last bytes, and closes the sending side. The server may close the connection before it has them all.</summary>
    public async Task TrySendLastAsync(ReadOnlyMemory<byte> bytes)
    {
        using var late = new CancellationTokenSource(Patience);
        try
        {
            await stream.WriteAsync(bytes, late.Token);
            EndSending();
        }
        catch (Exception fault) when (fault is IOException or SocketException)
        {
            // The reader sees that the connection is closed.
        }
    }

    /// <summary>Drops all replies. Returns true if the server closes the connection in time.</summary>
    public async Task<bool> SkipUntilClosedAsync()
    {
        using var late = new CancellationTokenSource(Patience);
        try
        {
            await stream.CopyToAsync(Stream.Null, late.Token);
            return true;
        }
        catch (Exception fault) when (fault is IOException or OperationCanceledException)
        {
            return fault is IOException; // a reset also closes the connection
        }
    }

    public void Dispose()
    {
        stream.Dispose();
        tcp.Dispose();
    }

    private async Task<string> NextAsync(CancellationToken late)
    {
        string line = await LineAsync(late);
        string rest = line[1..];
        switch (line[0])
        {
            case '+': return rest;
            case '-': return line;
            case ':' or ',': return line;
            case '_': return "nil";
            case '$':
                int length = int.Parse(rest, CultureInfo.InvariantCulture);
                if (length < 0) return "nil";
                byte[] value = new byte[length + 2];
                int buffered = Math.Min(value.Length, end - at);
                buffer.AsSpan(at, buffered).CopyTo(value);
                at += buffered;
                if (buffered < value.Length) await stream.ReadExactlyAsync(value.AsMemory(buffered), late);
                return $"\"{Encoding.Latin1.GetString(value, 0, length)}\"";
            case '*' or '%' or '~' or '>':
                int count = int.Parse(rest, CultureInfo.InvariantCulture);
                if (count < 0) return "nil";
                string[] items = new string[line[0] == '%' ? 2 * count : count];
                for (int i = 0; i < items.Length; i++) items[i] = await NextAsync(late);
                return line[0] == '%' ? $"{{{string.Join(' ', items)}}}" : $"[{string.Join(' ', items)}]";
            default: throw new InvalidDataException($"no reply begins so: {line}");
        }
    }

    private async Task<string> LineAsync(CancellationToken late)
    {
        var line = new List<byte>();
        while (line.Count < 2 || line[^1] != '\n' || line[^2] != '\r') line.Add(await ByteAsync(late));
        return Encoding.UTF8.GetString([.. line[..^2]]);
    }

    private ValueTask<byte> ByteAsync(CancellationToken late) => at < end ? new(buffer[at++]) : FillAsync(late);

    private async ValueTask<byte> FillAsync(CancellationToken late)
    {
        (at, end) = (0, await stream.ReadAsync(buffer, late));
        return end > 0 ? buffer[at++] : throw new EndOfStreamException("the server closed the connection");
    }
}
