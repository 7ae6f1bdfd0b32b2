using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Primitives.Keys;
using Gache.Replication.Transport.Wire;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace Gache.Server.Tls;

/// <summary>Lets the API port take both TLS and clear text. The first byte of a connection shows which one it is.</summary>
internal static class ApiTls
{
    /// <summary>How long a handshake may take.</summary>
    public static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(5);

    private static readonly Declined ClearText = new(
        ProblemTable.ClearText, "ask with https:// and --cacert cluster.ca, or the CA of the node's own certificate");

    /// <summary>Adds TLS to a listener.</summary>
    public static void Use(ListenOptions listen, ApiSecurity security)
    {
        // The next middleware after TLS. A connection in clear text skips TLS and goes there at once.
        ConnectionDelegate? http = null;
        HandshakeCounters handshakes = security.Handshakes;
        listen.Use(tls => connection => ChooseAsync(connection, tls, http!, handshakes));
        listen.UseHttps(new TlsHandshakeCallbackOptions { OnConnection = context => new(OptionsFor(security, context)), HandshakeTimeout = HandshakeTimeout });
        listen.Use(next => http = async connection =>
        {
            bool isTls = connection.Features.Get<ITlsConnectionFeature>() is not null;
            if (connection.Features.Get<HandshakeThreads.Handshake>() is { } handshake) await handshake.End();
            PeerHandshake? owner = isTls ? connection.Features.Get<PeerHandshake>() : null;
            if (isTls) handshakes.Count(SecurePort.Api, hasSucceeded: true);
            connection.Features.Set(connection.Features.Get<ClientHandshake>()?.Trust ?? new ConnectionTrust(isTls, owner?.Pair)
            {
                Refusal = isTls || security.TakesClearTextAt(connection.LocalEndPoint) ? null : ClearText,
            });
            using CancellationTokenRegistration dropping = owner is null ? default : security.Keys!.WhenDropped(owner.Pair).Register(connection.Abort);
            await next(connection).ConfigureAwait(false);
        });
    }

    private static async Task ChooseAsync(ConnectionContext connection, ConnectionDelegate tls, ConnectionDelegate http,
        HandshakeCounters handshakes)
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

        if (!isTls) handshakes.CountClear(SecurePort.Api);
        else
        {
            HandshakeThreads.Handshake handshake = HandshakeThreads.Shared.Begin(connection.Transport);
            connection.Features.Set(handshake);
            connection.Transport = handshake;
        }

        await (isTls ? tls : http)(connection).ConfigureAwait(false);
        if (connection.Features.Get<ConnectionTrust>() is null) handshakes.Count(SecurePort.Api, hasSucceeded: false); // the handshake failed, so HTTP never began
    }

    private static SslServerAuthenticationOptions OptionsFor(ApiSecurity security, TlsHandshakeCallbackContext context)
    {
        string? name = context.ClientHelloInfo.ServerName;
        if (PeerName.IsPeer(name))
        {
            // The caller then sees a node without the key, and not one with a wrong certificate.
            if (security.Keys is null) throw new AuthenticationException("this node runs without --cluster-key");
            var handshake = new PeerHandshake(security.Keys.Current);
            context.Connection.Features.Set(handshake);
            return handshake.ForAcceptor(name);
        }

        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = security.Certificates.Of(name, (context.Connection.LocalEndPoint as IPEndPoint)?.Address),
            EnabledSslProtocols = security.Options.Protocols,
        };
        if (security.Options.ClientCertificates == ClientCertificates.Off) return options;
        var client = new ClientHandshake(security.Options, security.Certificates.Authorities!);
        context.Connection.Features.Set(client);
        client.AddTo(options);
        return options;
    }
}
