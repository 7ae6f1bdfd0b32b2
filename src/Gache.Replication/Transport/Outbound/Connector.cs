using System.Net;
using System.Net.Sockets;

namespace Gache.Replication.Transport.Outbound;

/// <summary>Opens a TCP connection to a peer that may be far away, or behind a cut that is about to heal.</summary>
/// <remarks>
/// The kernel repeats a lost greeting only after a second. So a further socket tries every <see cref="TransportTimes.Redial"/>, while the
/// earlier ones go on waiting for a distant peer.
/// </remarks>
internal sealed class Connector : IDisposable
{
    private readonly List<Socket> attempts = [];

    /// <summary>Returns a non-blocking socket that is connected, or null and the reason. The caller owns the socket.</summary>
    /// <exception cref="SocketException">The system refuses a socket, or knows no way to the address.</exception>
    /// <exception cref="ObjectDisposedException">The attempt was cancelled.</exception>
    public static Socket? Connect(IPEndPoint endPoint, TimeProvider time, out string? fault, CancellationToken cancel)
    {
        using var connector = new Connector();
        using CancellationTokenRegistration giveUp = cancel.Register(connector.Dispose);
        for (Deadline end = Deadline.In(time, TransportTimes.Connect); end.Remaining > TimeSpan.Zero && !cancel.IsCancellationRequested;)
        {
            List<Socket> ended = connector.Begin(endPoint);
            Socket.Select(null, ended, null, TransportTimes.Redial);
            if (ended is not [var socket, ..]) continue;
            var error = (SocketError)(int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
            fault = error == SocketError.Success ? null : new SocketException((int)error).Message;
            return fault is null ? connector.Take(socket) : null;
        }

        fault = $"could not connect within {TransportTimes.Connect.TotalMilliseconds} ms";
        return null;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (attempts) attempts.ForEach(static socket => socket.Dispose());
    }

    /// <summary>Begins one more attempt, and returns all of them.</summary>
    private List<Socket> Begin(IPEndPoint endPoint)
    {
        var socket = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { Blocking = false };
        lock (attempts) attempts.Add(socket);
        PeerSocket.Configure(socket);
        try
        {
            socket.Connect(endPoint);
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
        {
            // This is expected of a non-blocking socket.
        }

        return [.. attempts];
    }

    private Socket Take(Socket socket)
    {
        lock (attempts) attempts.Remove(socket);
        return socket;
    }
}
