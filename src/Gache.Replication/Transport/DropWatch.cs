using System.Net;
using System.Net.Sockets;
using Gache.Primitives;

namespace Gache.Replication.Transport;

/// <summary>Notices within about a second that the network drops the packets of one connection, while its peer can be reached.</summary>
/// <remarks>
/// A firewall that has lost its state does that. The kernel would give up only after <see cref="TransportTimes.Unacknowledged"/>.
/// The watch asks the kernel for the retransmissions, so a peer that is busy or does not read never counts. It needs Linux.
/// It closes the connection only if a retransmission is lost between two new connections that succeed. So a short outage closes none.
/// </remarks>
/// <param name="socket">A connected socket.</param>
/// <param name="time">The source of delays.</param>
/// <param name="close">Closes the connection for a reason.</param>
internal sealed class DropWatch(Socket socket, TimeProvider time, Action<string> close)
{
    private static readonly TimeSpan CheckEvery = TimeSpan.FromMilliseconds(200);

    private bool isWatching;

    /// <summary>Records that bytes were given to the socket. The watch runs until all are acknowledged. Any thread may call this.</summary>
    public void Sent()
    {
        if (OperatingSystem.IsLinux() && !Volatile.Read(ref isWatching) && !Interlocked.Exchange(ref isWatching, true)) _ = WatchAsync();
    }

    private async Task WatchAsync()
    {
        int? timeoutsWhenReached = null; // when the peer was first reached, if it has been reached ever since
        do
        {
            await Task.Delay(CheckEvery, time).ConfigureAwait(false);
            int? before = CountTimeouts();
            int? after = before > 0 && await CanConnectAsync().ConfigureAwait(false) ? CountTimeouts() : null;
            if (after > 0 && before > timeoutsWhenReached)
                close("the network drops the packets of this connection, but lets a new one through");

            timeoutsWhenReached = after > 0 ? timeoutsWhenReached ?? after : null;
            Interlocked.Exchange(ref isWatching, false); // before the check, so that a later send starts a new watch
        }
        while (CountTimeouts() is not null && !Interlocked.Exchange(ref isWatching, true));
    }

    /// <summary>Returns the kernel's timeouts since the peer has last acknowledged anything; null if no byte waits for that.</summary>
    private int? CountTimeouts() => TcpState.Of(socket) is { HasWaitingData: true } state ? state.Timeouts : null;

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
