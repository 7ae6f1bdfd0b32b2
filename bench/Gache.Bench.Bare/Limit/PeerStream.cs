using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace Gache.Bench.Bare.Limit;

/// <summary>A blocking connection of a limit server.</summary>
internal sealed class PeerStream : NetworkStream
{
    private static readonly TimeSpan DialInterval = TimeSpan.FromMilliseconds(20);

    private PeerStream(Socket socket)
        : base(socket, ownsSocket: true) => socket.NoDelay = true;

    /// <summary>Reads a PEM file with a certificate and its key. Returns null for -.</summary>
    public static X509Certificate2? ReadCertificate(string file) => file == "-" ? null : X509Certificate2.CreateFromPemFile(file);

    /// <summary>Waits until a process listens at an address, and connects to it. It uses TLS if it gets a certificate.</summary>
    public static Stream Dial(IPEndPoint address, X509Certificate2? certificate)
    {
        var stream = new PeerStream(Connect(address));
        if (certificate is null) return stream;
        var tls = new SslStream(stream, leaveInnerStreamOpen: false, (_, shown, _, _) => certificate.Equals(shown));
        tls.AuthenticateAsClient("follower");
        return tls;
    }

    /// <summary>Returns a socket that listens at an address.</summary>
    public static Socket Listen(IPEndPoint address)
    {
        var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(address);
        listener.Listen();
        return listener;
    }

    /// <summary>Waits for the next connection.</summary>
    public static Stream Accept(Socket listener, X509Certificate2? certificate)
    {
        var stream = new PeerStream(listener.Accept());
        if (certificate is null) return stream;
        var tls = new SslStream(stream);
        tls.AuthenticateAsServer(certificate);
        return tls;
    }

    /// <inheritdoc/>
    /// <remarks><see cref="SslStream"/> reads no bytes before each record, which would double the system calls.</remarks>
    public override int Read(Span<byte> buffer) => buffer.IsEmpty ? 0 : Socket.Receive(buffer);

    /// <inheritdoc/>
    public override void Write(ReadOnlySpan<byte> buffer) => Socket.Send(buffer);

    /// <summary>Waits until a process listens at an address, and connects to it.</summary>
    public static Socket Connect(IPEndPoint address)
    {
        while (true)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                socket.Connect(address);
                return socket;
            }
            catch (SocketException)
            {
                socket.Dispose();
                Thread.Sleep(DialInterval); // retries until the follower listens
            }
        }
    }
}
