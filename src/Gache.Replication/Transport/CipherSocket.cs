using System.Net.Sockets;
using Gache.Primitives;

namespace Gache.Replication.Transport;

/// <summary>The encrypted side of a TLS connection. It reads from the socket. Once the handshake is over, it only keeps what is written, so that encrypting never
/// waits for the network.</summary>
internal sealed class CipherSocket(Socket socket) : SequentialStream(FileAccess.ReadWrite)
{
    /// <summary>The encrypted bytes that the owner of the connection must send.</summary>
    public ByteWriter Waiting { get; } = new(4 * 1024);

    /// <summary>The time by which bytes must arrive; null for the socket's own limit.</summary>
    public Deadline? Deadline { get; set; }

    /// <summary>True after the handshake.</summary>
    public bool IsEstablished { get; set; }

    /// <inheritdoc/>
    public override int Read(Span<byte> buffer)
    {
        if (buffer.IsEmpty) return 0; // SslStream reads no bytes before each record, which would double the system calls
        while (true)
        {
            if (Deadline is { } deadline && !PeerSocket.Await(socket, SelectMode.SelectRead, deadline)) throw Failed(SocketError.TimedOut);
            int count = socket.Receive(buffer, SocketFlags.None, out SocketError error);
            if (error == SocketError.Success) return count;
            if (error != SocketError.WouldBlock || Deadline is null) throw Failed(error);
        }
    }

    /// <inheritdoc/>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (IsEstablished) Waiting.WriteBytes(buffer);
        else if (!PeerSocket.TrySendAll(socket, buffer)) throw Failed(SocketError.ConnectionReset); // a handshake fits into an empty send buffer
    }

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => new(Read(buffer.Span));

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Write(buffer.Span);
        return default;
    }

    private static IOException Failed(SocketError error) => new("the connection ended", new SocketException((int)error));
}
