using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Gache.Server.Hosting;

/// <summary>Sets the kernel's keepalive probes on accepted connections. A waiting request is silent for minutes, and only the probes notice that the other machine
/// is gone. Otherwise a client that no longer exists could get a lock.</summary>
internal static class Keepalive
{
    /// <summary>Ends a connection after 11 s of silence.</summary>
    public const int FewProbes = 3;

    /// <summary>Ends a connection after 259 s of silence. Linux allows no more.</summary>
    public const int ManyProbes = 127;

    /// <summary>Linux's own longest pause between two retransmissions, or two probes to a full receiver.</summary>
    public static readonly TimeSpan DefaultLongestPause = TimeSpan.FromMinutes(2);

    private const int RtoMaxOption = 44; // linux/tcp.h, TCP_RTO_MAX_MS
    private const int AfterSeconds = 5;
    private const int EverySeconds = 2;

    /// <summary>Sets the probes. Does nothing if the connection has no TCP socket.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="probes">The connection ends after this many unanswered probes in a row.</param>
    public static void Set(ConnectionContext connection, int probes = FewProbes)
    {
        if (connection.Features.Get<IConnectionSocketFeature>()?.Socket is { AddressFamily: not AddressFamily.Unix } socket)
            Set(socket, probes);
    }

    /// <summary>Sets the probes of a TCP socket.</summary>
    public static void Set(Socket socket, int probes)
    {
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, AfterSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, EverySeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, probes);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection is closed already.
        }
    }

    /// <summary>Sets the longest pause between two retransmissions or probes to a full receiver. Does nothing before Linux 6.15.</summary>
    public static void SetLongestPause(Socket socket, TimeSpan pause)
    {
        try
        {
            socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, RtoMaxOption, BitConverter.GetBytes((int)pause.TotalMilliseconds));
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The kernel lacks the option, or the connection is closed already.
        }
    }
}
