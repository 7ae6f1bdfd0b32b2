using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Gache.Replication.Transport;

/// <summary>Notices within about a second that the network drops the packets of one connection, while its peer can be reached.</summary>
/// <remarks>
/// A firewall that has lost its state does that. The kernel would give up only after <see cref="TransportTimes.Unacknowledged"/>.
/// The watch asks the kernel for the retransmissions, so a peer that is busy or does not read never counts. It needs Linux.
/// A connection stays if a new one fails, too. Its calls may still be answered when the network is back.
/// </remarks>
/// <param name="socket">A connected socket.</param>
/// <param name="time">The source of delays.</param>
/// <param name="close">Closes the connection for a reason.</param>
internal sealed class DropWatch(Socket socket, TimeProvider time, Action<string> close)
{
    /// <summary>The kernel doubles its timeout, from 200 ms or more. Two timeouts in a row take at least 600 ms.</summary>
    private const int TimeoutsOfDropped = 2;

    // linux/tcp.h: TCP_INFO, and the offsets in its struct tcp_info.
    private const int TcpInfoOption = 11;
    private const int RetransmitsAt = 2;
    private const int ProbesAt = 3;
    private const int UnackedAt = 24;
    private const int NotSentBytesAt = 144;

    private static readonly TimeSpan CheckEvery = TimeSpan.FromMilliseconds(200);

    private bool isWatching;

    private enum Delivery
    {
        Done,
        Pending,
        Stuck,
    }

    /// <summary>Records that bytes were given to the socket. The watch runs until all are acknowledged. Any thread may call this.</summary>
    public void Sent()
    {
        if (OperatingSystem.IsLinux() && !Volatile.Read(ref isWatching) && !Interlocked.Exchange(ref isWatching, true)) _ = WatchAsync();
    }

    private async Task WatchAsync()
    {
        do
        {
            await Task.Delay(CheckEvery, time).ConfigureAwait(false);
            if (Check() == Delivery.Stuck && await CanConnectAsync().ConfigureAwait(false) && Check() == Delivery.Stuck)
                close("the network drops the packets of this connection, but lets a new one through");

            Interlocked.Exchange(ref isWatching, false); // before the check, so that a later send starts a new watch
        }
        while (Check() != Delivery.Done && !Interlocked.Exchange(ref isWatching, true));
    }

    private Delivery Check()
    {
        Span<byte> info = stackalloc byte[NotSentBytesAt + sizeof(uint)];
        try
        {
            socket.GetRawSocketOption((int)SocketOptionLevel.Tcp, TcpInfoOption, info);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return Delivery.Done;
        }

        // If this machine's own firewall drops a packet, the kernel counts it as not sent, and counts probes.
        uint waiting = BinaryPrimitives.ReadUInt32LittleEndian(info[UnackedAt..])
            | BinaryPrimitives.ReadUInt32LittleEndian(info[NotSentBytesAt..]);
        if (waiting == 0) return Delivery.Done;
        return Math.Max(info[RetransmitsAt], info[ProbesAt]) >= TimeoutsOfDropped ? Delivery.Stuck : Delivery.Pending;
    }

    private async Task<bool> CanConnectAsync()
    {
        try
        {
            EndPoint peer = socket.RemoteEndPoint!;
            using var probe = new Socket(peer.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            using var deadline = new CancellationTokenSource(TransportTimes.Connect, time);
            await probe.ConnectAsync(peer, deadline.Token).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException or OperationCanceledException)
        {
            return false;
        }
    }
}
