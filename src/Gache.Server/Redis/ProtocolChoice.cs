using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Gache.Server.Redis;

/// <summary>
/// Chooses between the two protocols of the API port by the first bytes of a connection. No HTTP method in use begins with <c>*</c>, and no line of
/// HTTP ends after <c>PING</c>. Clients of both may send empty lines first.
/// </summary>
internal static class ProtocolChoice
{
    /// <summary>Serves a connection.</summary>
    /// <param name="connection">The connection. No byte of it is consumed here.</param>
    /// <param name="redis">Serves clients of the Redis protocol.</param>
    /// <param name="http">Serves all others.</param>
    /// <remarks>
    /// A client may stay silent as long as it likes, because pools open connections before they need them. Keepalive probes find a client
    /// that is gone.
    /// </remarks>
    public static Task ServeAsync(ConnectionContext connection, ConnectionDelegate redis, ConnectionDelegate http)
    {
        PipeReader input = connection.Transport.Input;
        return input.TryRead(out ReadResult first) && !first.Buffer.IsEmpty
            ? Choose(connection, first, redis, http)
            : WaitAsync(connection, first, redis, http);
    }

    private static async Task WaitAsync(ConnectionContext connection, ReadResult nothing, ConnectionDelegate redis, ConnectionDelegate http)
    {
        PipeReader input = connection.Transport.Input;
        ReadResult first;
        CancellationToken stopping = connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default;
        try
        {
            if (nothing.IsCompleted || nothing.IsCanceled) input.AdvanceTo(nothing.Buffer.Start);
            first = await input.ReadAsync(stopping).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            return; // the client sent nothing
        }

        await Choose(connection, first, redis, http).ConfigureAwait(false);
    }

    private static Task Choose(ConnectionContext connection, ReadResult first, ConnectionDelegate redis, ConnectionDelegate http)
    {
        ReadOnlySpan<byte> bytes = first.Buffer.FirstSpan;
        ReadOnlySpan<byte> line = bytes.TrimStart("\r\n"u8);
        bool isRedis = line is [(byte)'*', ..] || (line.IsEmpty && !bytes.IsEmpty) || (bytes is [_, _, _, _, (byte)'\r' or (byte)'\n', ..] && Ascii.EqualsIgnoreCase(bytes[..4], "PING"u8));
        connection.Transport.Input.AdvanceTo(first.Buffer.Start);
        return isRedis ? redis(connection) : http(connection);
    }
}
