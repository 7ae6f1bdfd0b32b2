using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Gache.Primitives;

namespace Gache.Client.Transport;

/// <summary>Opens connections. If a name has several addresses, it stays with one until a connection to it ends.</summary>
/// <remarks>A paused node still accepts connections. The client closes one after a timeout, and so comes to the next address.</remarks>
/// <param name="resolve">Returns the addresses of a host.</param>
internal sealed class NodeDialler(Func<string, CancellationToken, Task<IPAddress[]>> resolve)
{
    private readonly ConcurrentDictionary<(string Host, int Port), IPAddress> preferred = new(); // only names with several addresses

    /// <summary>Returns true if a new connection may reach another node than the present one.</summary>
    public bool HasSeveralAddresses(Uri uri) => preferred.ContainsKey((uri.IdnHost, uri.Port));

    /// <summary>Connects with TCP keep-alive. A waiting request is silent for minutes, and only the probes notice a lost machine.</summary>
    public async ValueTask<Stream> ConnectAsync(DnsEndPoint endPoint, CancellationToken cancel)
    {
        (string, int) name = (endPoint.Host, endPoint.Port);
        IPAddress[] all = await resolve(endPoint.Host, cancel).ConfigureAwait(false);
        int first = preferred.TryGetValue(name, out IPAddress? known) ? Math.Max(0, Array.IndexOf(all, known)) : 0;
        (Socket socket, IPAddress address) =
            await AddressRace.ConnectAsync([.. all[first..], .. all[..first]], endPoint.Port, cancel).ConfigureAwait(false);
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 5);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 2);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 3);
            if (all.Length == 1) return new NetworkStream(socket, ownsSocket: true);
            preferred[name] = address;
            IPAddress next = all[(Array.IndexOf(all, address) + 1) % all.Length];
            return new ReportingStream(socket, () => preferred.TryUpdate(name, next, address));
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private sealed class ReportingStream(Socket socket, Action closed) : NetworkStream(socket, ownsSocket: true)
    {
        private Action? closed = closed;

        protected override void Dispose(bool disposing)
        {
            if (disposing) Interlocked.Exchange(ref closed, null)?.Invoke();
            base.Dispose(disposing);
        }
    }
}
