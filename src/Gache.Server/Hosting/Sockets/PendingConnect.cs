using System.Net.Sockets;

namespace Gache.Server.Hosting.Sockets;

/// <summary>Lets a loop wait for the end of a connect.</summary>
internal sealed class PendingConnect : ILoopSocket
{
    private readonly SocketSignal changed = new();

    /// <summary>Waits until the socket is connected. It continues on the thread pool, and the loop has forgotten the socket then.</summary>
    /// <param name="socket">A socket that does not block, and has begun to connect.</param>
    /// <param name="loop">Reports its events meanwhile.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="SocketException">The connection was not made.</exception>
    public static async Task WaitAsync(Socket socket, SocketLoop loop, CancellationToken cancel)
    {
        (PendingConnect connect, int file) = (new(), (int)socket.Handle);
        using CancellationTokenRegistration cancelling = cancel.Register(connect.changed.Signal);
        try
        {
            loop.Add(file, connect);
            do
            {
                await connect.changed;
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); // a TLS handshake may follow
                cancel.ThrowIfCancellationRequested();
                var error = (SocketError)(int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
                if (error != SocketError.Success) throw new SocketException((int)error);
            }
            while (!socket.Poll(0, SelectMode.SelectWrite)); // the event may have been that of a closed socket with the same number
        }
        catch (IOException e)
        {
            throw new SocketException((int)SocketError.NoBufferSpaceAvailable, e.Message);
        }
        finally
        {
            loop.Release(file);
        }
    }

    /// <inheritdoc/>
    public void Handle(SocketEvents events) => changed.Signal();
}
