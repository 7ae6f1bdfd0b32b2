using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Replication.Transport.Wire;

namespace Gache.Replication.Transport;

/// <summary>The bytes of one connection with a peer: a socket, and TLS over it if both ends have the cluster's key.</summary>
/// <param name="socket">The connected socket. Its owner closes it.</param>
internal sealed class PeerWire(Socket socket) : IDisposable
{
    private CipherSocket? cipher;
    private SslStream? tls;
    private long encryptedBytes;

    /// <summary>The connected socket.</summary>
    public Socket Socket { get; } = socket;

    /// <summary>The pair of the cluster's key that signed the peer's certificate; null in clear text.</summary>
    public string? Pair { get; private set; }

    /// <summary>How many bytes were encrypted on this connection.</summary>
    public long EncryptedBytes => Volatile.Read(ref encryptedBytes);

    /// <summary>Encrypted bytes that are not sent yet; null without TLS.</summary>
    public ByteWriter? Ciphertext => cipher?.Waiting;

    /// <summary>Speaks TLS from here on, as the end that dialled. Returns why that failed, or null.</summary>
    public string? SecureAsDialler(ClusterKey key, Deadline deadline)
    {
        var handshake = new PeerHandshake(key);
        return Secure(handshake, deadline, stream => stream.AuthenticateAsClient(handshake.ForDialler()));
    }

    /// <summary>Speaks TLS from here on, as the end that was dialled. Returns why that failed, or null.</summary>
    public string? SecureAsAcceptor(ClusterKey key, Deadline deadline)
    {
        var handshake = new PeerHandshake(key);
        return Secure(handshake, deadline, stream => stream.AuthenticateAsServerAsync((_, hello, _, _) => new(handshake.ForAcceptor(hello.ServerName)), null)
            .GetAwaiter().GetResult()); // this does not wait: CipherSocket completes all its work before it returns
    }

    /// <summary>Fills the buffer. Returns false if the connection closed or the deadline passed before it was full.</summary>
    public bool TryReceiveAll(Span<byte> buffer, Deadline deadline)
    {
        if (tls is null) return PeerSocket.TryReceiveAll(Socket, buffer, deadline);
        cipher!.Deadline = deadline;
        try
        {
            tls.ReadExactly(buffer);
            return true;
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            return false;
        }
        finally
        {
            cipher.Deadline = null;
        }
    }

    /// <summary>Receives what there is, and waits for at least one byte. Returns 0 if the other end closed the connection or an error is set.</summary>
    /// <exception cref="ObjectDisposedException">This node closed the connection.</exception>
    public int Receive(Span<byte> buffer, out SocketError error)
    {
        if (tls is null) return Socket.Receive(buffer, SocketFlags.None, out error);
        error = SocketError.Success;
        try
        {
            return tls.Read(buffer);
        }
        catch (IOException failure)
        {
            error = failure.InnerException is SocketException { SocketErrorCode: var code } ? code : SocketError.ConnectionReset;
            return 0;
        }
    }

    /// <summary>Sends a preamble, an answer or the confirmation. These always fit into an empty send buffer, so this never waits.</summary>
    /// <returns>False if either end closed the connection.</returns>
    public bool TrySendAll(ReadOnlySpan<byte> bytes)
    {
        if (tls is null) return PeerSocket.TrySendAll(Socket, bytes);
        Encrypt(bytes);
        bool isSent = PeerSocket.TrySendAll(Socket, cipher!.Waiting.Written);
        cipher.Waiting.Clear();
        return isSent;
    }

    /// <summary>Adds the bytes to <see cref="Ciphertext"/>. Only one thread may do this at a time.</summary>
    public void Encrypt(ReadOnlySpan<byte> bytes)
    {
        try
        {
            tls!.Write(bytes);
            Volatile.Write(ref encryptedBytes, encryptedBytes + bytes.Length);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            // The connection has ended. The next use of the socket finds that out.
        }
    }

    /// <summary>Receives the body of a preamble or its answer. Returns null and a reason if something else came.</summary>
    public byte[]? ReceiveEnvelope(uint magic, Deadline deadline, out string fault)
    {
        Span<byte> header = stackalloc byte[PreambleEnvelope.HeaderLength];
        fault = "the peer did not identify itself in time";
        if (!TryReceiveAll(header, deadline))
        {
            // A socket's timeout may end a little early.
            if (deadline.Remaining > TimeSpan.FromMilliseconds(50)) fault = PreambleEnvelope.ClosedEarly;
            return null;
        }

        if (!PreambleEnvelope.TryReadHeader(header, magic, out int length, out uint crc))
        {
            fault = TlsGreeting.Is(header)
                ? "the peer uses TLS, but this node was started without --cluster-key"
                : "the other end does not speak gache's peer protocol";
            return null;
        }

        byte[] body = new byte[length];
        if (!TryReceiveAll(body, deadline)) return null;
        if (Crc32C.Compute(body) == crc) return body;
        fault = "the peer's handshake has a wrong checksum";
        return null;
    }

    /// <summary>Frees the memory of TLS. Call this when no thread uses the connection any more.</summary>
    public void Dispose() => tls?.Dispose();

    private string? Secure(PeerHandshake handshake, Deadline deadline, Action<SslStream> shake)
    {
        cipher = new CipherSocket(Socket) { Deadline = deadline };
        var stream = new SslStream(cipher);
        try
        {
            shake(stream);
        }
        catch (Exception e) when (e is AuthenticationException or IOException or ObjectDisposedException or InvalidOperationException)
        {
            stream.Dispose();
            return handshake.Explain(e);
        }

        Pair = handshake.Pair;
        cipher.IsEstablished = true;
        cipher.Deadline = null;
        tls = stream;
        return null;
    }
}
