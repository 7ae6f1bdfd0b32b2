using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Primitives.Keys;
using Gache.Primitives.Pipes;
using Gache.Replication.Transport.Wire;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Gache.Server.Tls;

/// <summary>Lets the API port take both TLS and clear text. The first byte of a connection shows which one it is.</summary>
internal static class ApiTls
{
    /// <summary>How long a handshake may take.</summary>
    public static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(5);

    private static readonly Declined ClearText = new(
        ProblemTable.ClearText,
        "use https://, and pass the CA file with --cacert: cluster.ca, or the CA that signed the node's --api-certificate");

    /// <summary>Adds TLS to a listener.</summary>
    public static void Use(ListenOptions listen, ApiSecurity security) =>
        listen.Use(next => connection => ServeAsync(connection, security, next));

    private static async Task ServeAsync(ConnectionContext connection, ApiSecurity security, ConnectionDelegate next)
    {
        bool isTls;
        CancellationToken stopping = connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default;
        try
        {
            ReadResult first = await connection.Transport.Input.ReadAsync(stopping).ConfigureAwait(false);
            bool hasSpoken = !first.Buffer.IsEmpty;
            isTls = TlsGreeting.Is(first.Buffer.FirstSpan);
            connection.Transport.Input.AdvanceTo(first.Buffer.Start);
            if (!hasSpoken) return;
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            return; // the client sent nothing
        }

        await (isTls ? ServeTlsAsync(connection, security, next) : ServeClearTextAsync(connection, security, next)).ConfigureAwait(false);
    }

    private static Task ServeClearTextAsync(ConnectionContext connection, ApiSecurity security, ConnectionDelegate next)
    {
        security.Handshakes.CountClear(SecurePort.Api);
        Declined? refusal = security.TakesClearTextAt(connection.LocalEndPoint) ? null : ClearText;
        connection.Features.Set(new ConnectionTrust(IsEncrypted: false, Pair: null) { Refusal = refusal });
        return next(connection);
    }

    private static async Task ServeTlsAsync(ConnectionContext connection, ApiSecurity security, ConnectionDelegate next)
    {
        using TlsPipe? pipe = await AcceptAsync(connection, security).ConfigureAwait(false);
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); // leaves the threads for handshakes
        security.Handshakes.Count(SecurePort.Api, hasSucceeded: pipe is not null);
        if (pipe is null) return;
        PeerHandshake? owner = connection.Features.Get<PeerHandshake>();
        connection.Features.Set(connection.Features.Get<ClientHandshake>()?.Trust ?? new ConnectionTrust(IsEncrypted: true, owner?.Pair));
        connection.Features.Set<ITlsConnectionFeature>(new TlsConnectionFeature()); // requests get the scheme https
        using CancellationTokenRegistration dropping =
            owner is null ? default : security.Keys!.WhenDropped(owner.Pair).Register(connection.Abort);
        connection.Features.Set(pipe);
        (IDuplexPipe encrypted, CancellationToken tcpEnded) = (connection.Transport, connection.ConnectionClosed);
        using var inputEnded = CancellationTokenSource.CreateLinkedTokenSource(tcpEnded, pipe.Ended); // close_notify counts as FIN
        (connection.Transport, connection.ConnectionClosed) = (pipe, inputEnded.Token);
        try
        {
            await next(connection).ConfigureAwait(false);
            await pipe.CloseAsync().ConfigureAwait(false);
        }
        finally
        {
            (connection.Transport, connection.ConnectionClosed) = (encrypted, tcpEnded);
        }
    }

    /// <summary>Answers the handshake. Returns null if it fails.</summary>
    private static async Task<TlsPipe?> AcceptAsync(ConnectionContext connection, ApiSecurity security)
    {
        using var late = new CancellationTokenSource(HandshakeTimeout);
        try
        {
            return await TlsPipe.AcceptAsync(connection.Transport, Choose, HandshakeThreads.Shared, late.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is AuthenticationException or IOException or OperationCanceledException)
        {
            return null;
        }

        SslServerAuthenticationOptions Choose(string? name)
        {
            SslServerAuthenticationOptions options = OptionsFor(security, connection, name);
            options.ApplicationProtocols ??= [SslApplicationProtocol.Http11];
            return options;
        }
    }

    private static SslServerAuthenticationOptions OptionsFor(ApiSecurity security, ConnectionContext connection, string? name)
    {
        if (PeerName.IsPeer(name))
        {
            // The caller then sees a node without the key, and not one with a wrong certificate.
            if (security.Keys is null) throw new AuthenticationException("this node runs without --cluster-key");
            var handshake = new PeerHandshake(security.Keys.Current);
            connection.Features.Set(handshake);
            return handshake.ForAcceptor(name);
        }

        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = security.Certificates.Of(name, (connection.LocalEndPoint as IPEndPoint)?.Address),
            EnabledSslProtocols = security.Options.Protocols,
        };
        if (security.Options.ClientCertificates == ClientCertificates.Off) return options;
        var client = new ClientHandshake(security.Options, security.Certificates.Authorities!);
        connection.Features.Set(client);
        client.AddTo(options);
        return options;
    }
}
