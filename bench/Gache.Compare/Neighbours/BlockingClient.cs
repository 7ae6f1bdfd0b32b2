using System.Buffers.Text;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Gache.Compare.Wires;

namespace Gache.Compare.Neighbours;

/// <summary>A connection that blocks its thread, and counts error replies instead of ending the comparison.</summary>
/// <remarks>It allocates nothing for a reply, so no garbage collection of this process delays the bystander.</remarks>
internal sealed class BlockingClient : IDisposable
{
    private const int TimeoutMilliseconds = 90_000;

    private readonly Socket socket = new(SocketType.Stream, ProtocolType.Tcp)
    {
        NoDelay = true,
        ReceiveTimeout = TimeoutMilliseconds,
        SendTimeout = TimeoutMilliseconds,
    };

    private readonly byte[] buffer = new byte[64 * 1024];
    private int start;
    private int end;

    public BlockingClient(string address) => socket.Connect(IPEndPoint.Parse(address));

    /// <summary>The number of replies that were errors.</summary>
    public long Errors { get; private set; }

    /// <summary>The text of the first error, or null.</summary>
    public string? FirstError { get; private set; }

    public static byte[] Encode(params IEnumerable<string[]> commands) =>
        Encoding.ASCII.GetBytes(string.Concat(commands.Select(static command => RespConnection.Encode(command))));

    /// <summary>Runs blocking code on a thread of its own.</summary>
    /// <exception cref="CompareException">A connection failed.</exception>
    public static async Task<T> OnThreadAsync<T>(Func<T> run)
    {
        try
        {
            return await Task.Factory.StartNew(run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .ConfigureAwait(false);
        }
        catch (SocketException fault)
        {
            throw new CompareException($"a connection failed: {fault.Message}");
        }
    }

    public void Send(byte[] commands) => socket.Send(commands);

    /// <summary>Reads and drops one reply of RESP2.</summary>
    /// <returns>The number in its first line: an integer, a length, or -1 for nil. Null for a status or an error.</returns>
    public long? ReadReply()
    {
        ReadOnlySpan<byte> line = ReadLine();
        byte type = line[0];
        if (type == '-')
        {
            Errors++;
            FirstError ??= Encoding.UTF8.GetString(line[1..]);
        }

        if (type is (byte)'-' or (byte)'+' || !Utf8Parser.TryParse(line[1..], out long number, out _)) return null;
        if (type == '$' && number >= 0) Skip(number + 2);
        for (long item = 0; type == '*' && item < number; item++) ReadReply();
        return number;
    }

    public void Dispose() => socket.Dispose();

    private ReadOnlySpan<byte> ReadLine()
    {
        int length;
        while ((length = buffer.AsSpan(start..end).IndexOf("\r\n"u8)) < 0) Receive();
        start += length + 2;
        return buffer.AsSpan(start - length - 2, length);
    }

    private void Skip(long bytes)
    {
        while (bytes > end - start)
        {
            bytes -= end - start;
            start = end;
            Receive();
        }

        start += (int)bytes;
    }

    private void Receive()
    {
        buffer.AsSpan(start..end).CopyTo(buffer);
        (start, end) = (0, end - start);
        int length = socket.Receive(buffer.AsSpan(end));
        end += length > 0 ? length : throw new CompareException($"{socket.RemoteEndPoint} has closed a connection");
    }
}
