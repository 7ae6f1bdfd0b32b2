using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Gache.Server.Hosting;

/// <summary>Sets the kernel's keepalive probes on accepted connections. A waiting request is silent for minutes, and only the probes notice that the other machine
/// is gone. Otherwise a client that no longer exists could get a lock.</summary>
internal static class Keepalive
{
    /// <summary>Ends a connection after 11 s of silence.</summary>
    public const int FewProbes = 3;

    /// <summary>Ends a connection after 259 s of silence. Linux allows no more.</summary>
    public const int ManyProbes = 127;

    private const int AfterSeconds = 5;
    private const int EverySeconds = 2;
    private const int TcpLevel = 6;
    private const int TcpInfo = 11; // from Linux; .NET has no names for these two
    private const int TcpUserTimeout = 18;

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

    /// <summary>Returns true while the other machine owes the answer to a probe or to repeated data. Only Linux can tell.</summary>
    public static bool IsUnanswered(Socket socket)
    {
        if (!OperatingSystem.IsLinux() || socket.AddressFamily == AddressFamily.Unix) return false;
        try
        {
            Span<byte> info = stackalloc byte[4]; // struct tcp_info begins with state, ca_state, retransmits and probes
            socket.GetRawSocketOption(TcpLevel, TcpInfo, info);
            return info[2] > 0 || info[3] > 0;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return false; // the connection is closed, and its reader learns that
        }
    }

    /// <summary>Ends a connection whose client acknowledges none of the sent data for this long. Without this limit a host that vanished keeps its connections for a
    /// quarter of an hour: the kernel does not probe a connection while data is on its way.</summary>
    public static void LimitSilence(IFeatureCollection connection, TimeSpan limit)
    {
        if (!OperatingSystem.IsLinux() || connection.Get<IConnectionSocketFeature>()?.Socket is not { } socket) return;
        try
        {
            socket.SetRawSocketOption(TcpLevel, TcpUserTimeout, BitConverter.GetBytes((int)limit.TotalMilliseconds));
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection is closed already.
        }
    }
}
