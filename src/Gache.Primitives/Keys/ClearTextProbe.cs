using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;

namespace Gache.Primitives.Keys;

/// <summary>Asks a node whether it takes clear text, before a password goes there.</summary>
/// <remarks>This guards against a forgotten option. Only TLS guards against somebody who can change the traffic.</remarks>
public static class ClearTextProbe
{
    private const int MaxAnswerBytes = 4096;

    private static ReadOnlySpan<byte> Forbidden => "HTTP/1.1 403"u8;

    /// <summary>Asks on a connection of its own, because the first request of a connection fixes its protocol.</summary>
    /// <param name="connection">The connection that would carry the password. It is closed after any failure.</param>
    /// <param name="remedy">Tells the user how to turn TLS on.</param>
    /// <param name="cancel">Ends the attempt.</param>
    /// <exception cref="AuthenticationException">The node takes only TLS.</exception>
    public static async Task CheckAsync(NetworkStream connection, string remedy, CancellationToken cancel)
    {
        ArgumentNullException.ThrowIfNull(connection);
        try
        {
            if (await RefusesAsync(connection.Socket.RemoteEndPoint!, cancel).ConfigureAwait(false))
                throw ConnectFaults.CreateRefusal($"{ConnectFaults.NeedsTls}: {remedy}");
        }
        catch
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private static async Task<bool> RefusesAsync(EndPoint node, CancellationToken cancel)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(node, cancel).ConfigureAwait(false);
        using var stream = new NetworkStream(socket);
        byte[] request = Encoding.ASCII.GetBytes("GET /access/me HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
        await stream.WriteAsync(request, cancel).ConfigureAwait(false);
        byte[] answer = new byte[MaxAnswerBytes];
        int length = await stream.ReadAtLeastAsync(answer, Forbidden.Length, throwOnEndOfStream: false, cancel).ConfigureAwait(false);
        if (length == 0) throw new SocketException((int)SocketError.ConnectionReset);
        if (!answer.AsSpan().StartsWith(Forbidden)) return false;
        Memory<byte> rest = answer.AsMemory(length);
        length += await stream.ReadAtLeastAsync(rest, rest.Length, throwOnEndOfStream: false, cancel).ConfigureAwait(false);
        return answer.AsSpan(0, length).IndexOf("urn:gache:problem:clear-text"u8) >= 0;
    }
}
