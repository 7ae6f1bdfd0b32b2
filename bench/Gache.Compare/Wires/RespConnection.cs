using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Gache.Compare.Wires;

/// <summary>A connection to a Redis server that waits for each reply. An error ends the comparison.</summary>
internal sealed class RespConnection(Socket socket) : IDisposable
{
    private const int SetsAtOnce = 500;

    private readonly byte[] buffer = new byte[64 * 1024];

    public static string Encode(params IReadOnlyCollection<string> args) =>
        $"*{args.Count}\r\n{string.Concat(args.Select(static arg => $"${arg.Length}\r\n{arg}\r\n"))}";

    public static async Task<RespConnection> OpenAsync(string address, CancellationToken stop, string? password = null)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPEndPoint.Parse(address), stop).ConfigureAwait(false);
        var connection = new RespConnection(socket);
        if (password is not null) await connection.AskAsync(["AUTH", password], stop).ConfigureAwait(false);
        return connection;
    }

    /// <summary>Opens several connections, and logs them in.</summary>
    public static Task<RespConnection[]> OpenManyAsync(int count, string address, string password, CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(0, count).Select(_ => OpenAsync(address, stop, password)));

    /// <summary>Receives and drops this many bytes.</summary>
    public async Task SkipAsync(long bytes, CancellationToken stop)
    {
        while (bytes > 0)
        {
            int length = await socket.ReceiveAsync(buffer, stop).ConfigureAwait(false);
            bytes -= length > 0 ? length : throw new CompareException($"{socket.RemoteEndPoint} has closed a connection");
        }
    }

    public ValueTask<int> SendAsync(byte[] command, CancellationToken stop) => socket.SendAsync(command, stop);

    /// <summary>Waits for a reply that comes in one piece, as a short one does.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> ReceiveAsync(CancellationToken stop)
    {
        int length = await socket.ReceiveAsync(buffer, stop).ConfigureAwait(false);
        if (length > 0 && buffer[0] != '-' && buffer[length - 1] == '\n') return buffer.AsMemory(0, length);
        throw new CompareException($"{socket.RemoteEndPoint} answers: {Encoding.UTF8.GetString(buffer, 0, length)}");
    }

    public async Task<string> AskAsync(IReadOnlyCollection<string> args, CancellationToken stop)
    {
        await SendAsync(Encoding.ASCII.GetBytes(Encode(args)), stop).ConfigureAwait(false);
        return Encoding.UTF8.GetString((await ReceiveAsync(stop).ConfigureAwait(false)).Span);
    }

    /// <summary>Sends commands, and waits for exactly these replies.</summary>
    public async ValueTask ExpectAsync(ReadOnlyMemory<byte> commands, ReadOnlyMemory<byte> replies, CancellationToken stop)
    {
        await socket.SendAsync(commands, stop).ConfigureAwait(false);
        while (!replies.IsEmpty)
        {
            int length = await socket.ReceiveAsync(buffer, stop).ConfigureAwait(false);
            if (length == 0 || !replies.Span.StartsWith(buffer.AsSpan(0, length)))
                throw new CompareException($"{socket.RemoteEndPoint} answers: {Encoding.UTF8.GetString(buffer, 0, length)}");

            replies = replies[length..];
        }
    }

    /// <summary>Sets the keys with the numbers below <paramref name="count"/>, by pipelines of <c>SET</c>.</summary>
    public async Task SetAsync(int count, Func<int, (string Key, string Value)> pairOf, CancellationToken stop)
    {
        foreach (int[] numbers in Enumerable.Range(0, count).Chunk(SetsAtOnce))
        {
            string commands = string.Concat(numbers.Select(pairOf).Select(static pair => Encode("SET", pair.Key, pair.Value)));
            string replies = string.Concat(Enumerable.Repeat("+OK\r\n", numbers.Length));
            await ExpectAsync(Encoding.ASCII.GetBytes(commands), Encoding.ASCII.GetBytes(replies), stop).ConfigureAwait(false);
        }
    }

    /// <summary>Sends commands in pipelines. Their replies must be short, and no errors.</summary>
    public async Task RunAllAsync(IEnumerable<string[]> commands, CancellationToken stop)
    {
        const int PipelineBytes = 32 * 1024;
        var pipeline = new StringBuilder();
        using IEnumerator<string[]> next = commands.GetEnumerator();
        for (bool hasMore = true; hasMore; pipeline.Clear())
        {
            while (pipeline.Length < PipelineBytes && (hasMore = next.MoveNext())) pipeline.Append(Encode(next.Current));
            await SendAsync(Encoding.ASCII.GetBytes(pipeline.Append(Encode("PING")).ToString()), stop).ConfigureAwait(false);
            for (int length = 0; !buffer.AsSpan(0, length).EndsWith("+PONG\r\n"u8);)
            {
                int received = await socket.ReceiveAsync(buffer.AsMemory(length), stop).ConfigureAwait(false);
                length += received;
                if (received == 0 || buffer[0] == '-' || buffer.AsSpan(0, length).IndexOf("\n-"u8) >= 0)
                    throw new CompareException($"{socket.RemoteEndPoint} answers: {Encoding.UTF8.GetString(buffer, 0, length)}");
            }
        }
    }

    /// <summary>Returns a number from a section of <c>INFO</c>.</summary>
    public async Task<long> ReadInfoAsync(string section, string name, CancellationToken stop)
    {
        string[] lines = (await AskAsync(["INFO", section], stop).ConfigureAwait(false)).Split("\r\n");
        string found = lines.Single(line => line.StartsWith($"{name}:", StringComparison.Ordinal));
        return long.Parse(found[(name.Length + 1)..], CultureInfo.InvariantCulture);
    }

    public void Dispose() => socket.Dispose();
}
