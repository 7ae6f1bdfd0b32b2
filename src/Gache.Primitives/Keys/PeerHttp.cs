using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Gache.Primitives.Keys;

/// <summary>Sends HTTP requests to the API port of a node, with the cluster's key as login.</summary>
public static class PeerHttp
{
    /// <summary>
    /// Makes a handler speak TLS with the cluster's key. The URLs stay <c>http://</c>: <see cref="HttpClient"/> itself cannot ask for the server name
    /// by which a node recognises owners of the key.
    /// </summary>
    /// <param name="handler">The handler.</param>
    /// <param name="key">Returns the present key.</param>
    /// <param name="withoutKey">Connects to a node that runs without the key; null if such a node is not asked.</param>
    public static SocketsHttpHandler Secure(
        SocketsHttpHandler handler, Func<ClusterKey> key,
        Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>>? withoutKey = null)
    {
        ArgumentNullException.ThrowIfNull(handler);
        Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>> connect =
            handler.ConnectCallback ?? AddressRace.ConnectAsync;
        handler.ConnectCallback = async (context, cancel) =>
        {
            Stream clear = await connect(context, cancel).ConfigureAwait(false);
            var handshake = new PeerHandshake(key());
            var tls = new SslStream(clear);
            try
            {
                await tls.AuthenticateAsClientAsync(handshake.ForDialler(), cancel).ConfigureAwait(false);
                return tls;
            }
            catch (Exception failure) when (failure is AuthenticationException or IOException)
            {
                await tls.DisposeAsync().ConfigureAwait(false);
                if (withoutKey is not null && handshake.Fault is null) return await withoutKey(context, cancel).ConfigureAwait(false);
                throw new HttpRequestException(HttpRequestError.SecureConnectionError, handshake.Explain(failure), failure);
            }
        };
        return handler;
    }

    /// <summary>Returns true if a request failed in the handshake of <see cref="Secure"/>. The inner exception says why.</summary>
    public static bool IsOfHandshake(Exception failure) =>
        failure is { InnerException: HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError } };

    /// <summary>Asks a node which pairs of a key it trusts.</summary>
    /// <param name="address">Its API address, <c>host:port</c>.</param>
    /// <param name="key">The key. The node must trust at least one of its pairs.</param>
    /// <param name="cancel">Ends the attempt.</param>
    /// <returns>The digits of the trusted pairs, or why the node did not say.</returns>
    public static async Task<(IReadOnlyList<string>? Trusted, string? Fault)> AskTrustAsync(string address, ClusterKey key, CancellationToken cancel)
    {
        ArgumentNullException.ThrowIfNull(key);
        var handshake = new PeerHandshake(key);
        if (!HostPort.TryParse(address, out HostPort target)) return (null, "its address is not host:port");
        try
        {
            using Socket socket = await AddressRace.ConnectAsync(target.Host, target.Port, cancel).ConfigureAwait(false);
            var tls = new SslStream(new NetworkStream(socket));
            await using (tls.ConfigureAwait(false))
            {
                await tls.AuthenticateAsClientAsync(handshake.ForDialler(), cancel).ConfigureAwait(false);
                return ([.. key.Authorities.Where(authority => handshake.TrustedThere.Contains(authority.Subject)).Select(authority => key.DigitsOf(authority)!)], null);
            }
        }
        catch (Exception failure) when (failure is AuthenticationException or IOException or OperationCanceledException)
        {
            return (null, handshake.Explain(failure));
        }
        catch (SocketException failure)
        {
            return (null, failure.Message);
        }
    }
}
