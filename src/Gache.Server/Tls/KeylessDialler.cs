using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Gache.Primitives;
using Gache.Primitives.Keys;

namespace Gache.Server.Tls;

/// <summary>Connects to the API port of another node, if one of the two lacks the cluster's key. See DESIGN.md, "TLS".</summary>
/// <param name="security">How this node speaks TLS; null if it does not.</param>
/// <param name="hasPassword">True if requests will have a password.</param>
internal sealed class KeylessDialler(ApiSecurity? security, bool hasPassword)
{
    private const string UseTls = "start this node with --cluster-key or --api-certificate, like the other node";

    /// <summary>Returns a connection. It has TLS if this node has a certificate.</summary>
    public async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancel)
    {
        if (security?.Certificates is { Own: { } own, Authorities: var authorities })
        {
            var tls = new SslStream(await AddressRace.ConnectAsync(context, cancel).ConfigureAwait(false));
            string? fault = null;
            var options = new SslClientAuthenticationOptions
            {
                TargetHost = context.DnsEndPoint.Host.Trim('[', ']'),
                AllowTlsResume = false,

                // A node that takes clients without a certificate would still refuse an unfit one.
                ClientCertificateContext = authorities is not null && authorities.FindFaultAsClient(own) is null ? own.Context : null,
                CertificateChainPolicy = authorities is null ? null : Certificates.CreatePolicy(authorities.All),
                RemoteCertificateValidationCallback = (_, shown, chain, errors) =>
                    (fault = FindFault(own, authorities, shown as X509Certificate2, chain, errors)) is null,
            };
            try
            {
                await tls.AuthenticateAsClientAsync(options, cancel).ConfigureAwait(false);
                return tls;
            }
            catch (Exception failure) when (failure is AuthenticationException or IOException or OperationCanceledException)
            {
                await tls.DisposeAsync().ConfigureAwait(false);
                if (failure is OperationCanceledException) throw;
                if (fault is not null) throw ConnectFaults.CreateRefusal($"{ConnectFaults.RefusedCertificate}: it {fault}", failure);
                bool isChangingOver = security.AllowsInsecureApi || security.Keys is not null;
                if (!isChangingOver && failure is IOException) throw;
                if (!isChangingOver)
                    throw new AuthenticationException(
                        "the other node does not speak TLS: start this node with --insecure-api until all nodes use TLS", failure);
            }
        }

        var clear = (NetworkStream)await AddressRace.ConnectAsync(context, cancel).ConfigureAwait(false);
        if (hasPassword) await ClearTextProbe.CheckAsync(clear, UseTls, cancel).ConfigureAwait(false);
        return clear;
    }

    /// <summary>Nodes also dial the addresses behind a name. So with <c>--api-ca</c> the name does not count, as in Redis.</summary>
    private static string? FindFault(
        OwnCertificate own, ApiAuthorities? authorities, X509Certificate2? shown, X509Chain? chain, SslPolicyErrors errors)
    {
        if (shown is null || chain is null) return "is missing";
        if (Certificates.AreSame(shown, own.Context.TargetCertificate)) return null;
        if (authorities is not null) return authorities.FindFault(chain);
        return errors == SslPolicyErrors.None
            ? null
            : "is not valid for this address, or this machine does not trust its CA: pass that CA to --api-ca";
    }
}
