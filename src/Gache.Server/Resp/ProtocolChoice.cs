using System.Buffers;
using System.Collections.Concurrent;
using System.IO.Pipelines;
using Gache.Redis;
using Gache.Replication.Transport.Wire;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Gache.Server.Resp;

/// <summary>The protocols of the API port.</summary>
internal enum ApiProtocol
{
    /// <summary>More bytes are needed to tell.</summary>
    Unknown,

    /// <summary>HTTP, or something that a web page could have sent.</summary>
    Http,

    /// <summary>The Redis protocol.</summary>
    Redis,
}

/// <summary>
/// Chooses between the two protocols of the API port by the first line of a connection. No request of a web page may run as a command:
/// see DESIGN.md, "The Redis protocol".
/// </summary>
/// <param name="redis">Serves clients of the Redis protocol.</param>
/// <param name="http">Serves all others.</param>
/// <param name="lineTimeout">How long the first line may take, from its first byte on.</param>
internal sealed class ProtocolChoice(ConnectionDelegate redis, ConnectionDelegate http, TimeSpan lineTimeout)
{
    /// <summary>The most bytes that are looked at (P10).</summary>
    public const int MaxBytes = 16 * 1024;

    private static readonly SearchValues<byte> OfMethods =
        SearchValues.Create("!#$%&'*+-.^_`|~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"u8);

    /// <summary>Lists the connections that have sent no line yet, for <see cref="IdleClients"/>.</summary>
    public ConcurrentDictionary<ConnectionContext, long>? SilentSince { get; init; }

    /// <summary>Returns the protocol of a connection that begins with these bytes. More bytes never change a known answer.</summary>
    public static ApiProtocol Of(ReadOnlySpan<byte> bytes)
    {
        if (TlsGreeting.Is(bytes)) return ApiProtocol.Http; // which refuses it
        ReadOnlySpan<byte> line = InlineCommand.TrimStart(bytes[..Math.Min(bytes.Length, MaxBytes)]);
        if (line is [(byte)'*' or 0, ..]) return ApiProtocol.Redis; // the reader refuses a request line that begins so
        int end = line.IndexOf((byte)'\n');
        if (end >= 0) line = line[..end];
        if (end >= 0 && EndsWithVersion(line)) return ApiProtocol.Http;

        int afterMethod = line.IndexOfAnyExcept(OfMethods);
        bool hasTarget = afterMethod > 0 && line[afterMethod..].StartsWith(" /"u8);
        if (hasTarget && RedisCommands.Find(line[..afterMethod]) is null) return ApiProtocol.Http;
        if (end >= 0) return ApiProtocol.Redis;
        if (bytes.Length < MaxBytes) return ApiProtocol.Unknown;

        // The end of the line is too far away. A page chooses the lengths of both the method and the target.
        ReadOnlySpan<byte> target = afterMethod < 0 ? [] : line[afterMethod..];
        return MayBegin(target, " /"u8) || MayBegin(target, " http://"u8) || MayBegin(target, " https://"u8)
            ? ApiProtocol.Http
            : ApiProtocol.Redis;
    }

    /// <summary>Serves a connection. No byte of it is consumed here.</summary>
    /// <remarks>
    /// Without an idle timeout a client may stay silent as long as it likes, because pools open connections before they need them.
    /// Keepalive probes find a client that is gone.
    /// </remarks>
    public async Task ServeAsync(ConnectionContext connection)
    {
        PipeReader input = connection.Transport.Input;
        CancellationToken stopping =
            connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default;
        ConnectionDelegate? serve;
        SilentSince?.TryAdd(connection, Environment.TickCount64);
        try
        {
            serve = Choose(input, await input.ReadAsync(stopping).ConfigureAwait(false));
            serve ??= await WaitForLineAsync(input, stopping).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            return; // the client sent no line
        }
        finally
        {
            SilentSince?.TryRemove(connection, out _);
        }

        await serve(connection).ConfigureAwait(false);
    }

    private static bool EndsWithVersion(ReadOnlySpan<byte> line)
    {
        line = line.TrimEnd(InlineCommand.Blanks);
        ReadOnlySpan<byte> beforeNumber = line.TrimEnd("0123456789."u8);
        return beforeNumber.Length < line.Length && beforeNumber.EndsWith(" HTTP/"u8);
    }

    private static bool MayBegin(ReadOnlySpan<byte> known, ReadOnlySpan<byte> prefix) =>
        known.StartsWith(prefix) || prefix.StartsWith(known);

    private static ApiProtocol OfPieces(in ReadOnlySequence<byte> bytes)
    {
        Span<byte> joined = stackalloc byte[(int)Math.Min(bytes.Length, MaxBytes)];
        bytes.Slice(0, joined.Length).CopyTo(joined);
        return Of(joined);
    }

    private async Task<ConnectionDelegate> WaitForLineAsync(PipeReader input, CancellationToken stopping)
    {
        using var late = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        late.CancelAfter(lineTimeout);
        while (true)
            if (Choose(input, await input.ReadAsync(late.Token).ConfigureAwait(false)) is { } serve) return serve;
    }

    /// <summary>Ends a read. Returns the server of the connection; null if the next read must wait for more bytes.</summary>
    private ConnectionDelegate? Choose(PipeReader input, in ReadResult read)
    {
        ApiProtocol protocol = Of(read.Buffer.FirstSpan);
        if (protocol == ApiProtocol.Unknown && !read.Buffer.IsSingleSegment) protocol = OfPieces(read.Buffer);
        bool isWaiting = protocol == ApiProtocol.Unknown && !read.IsCompleted;
        input.AdvanceTo(read.Buffer.Start, isWaiting ? read.Buffer.End : read.Buffer.Start);
        return isWaiting ? null : protocol == ApiProtocol.Redis ? redis : http;
    }
}
