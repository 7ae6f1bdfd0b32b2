using System.Net.Sockets;
using System.Security.Authentication;

namespace Gache.Primitives;

/// <summary>Turns every failure to connect into an <see cref="HttpRequestException"/>, which callers of <see cref="HttpClient"/> expect.</summary>
/// <remarks>
/// In .NET 10 <see cref="SocketsHttpHandler"/> reads the remote address of a new connection outside the code that wraps exceptions. If the connection is reset at that
/// moment, for example because the node is killed, a bare <see cref="SocketException"/> is thrown. The documentation does not mention it, so callers do not catch it.
/// </remarks>
/// <param name="inner">The handler that sends the requests. It is disposed with this one.</param>
#if GACHE_CLIENT
internal
#else
public
#endif
sealed class ConnectFaults(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    /// <summary>The message for a connection that was accepted but gave no HTTP answer. If that stays so, it is another port of the node.</summary>
    public const string NoHttpAnswer =
        "it accepted the connection but gave no HTTP answer. Either the node has just stopped, or this port is not its API port (-p)";

    /// <summary>The beginning of the message for a certificate that this end did not accept.</summary>
    public const string RefusedCertificate = "its certificate was refused";

    /// <summary>The beginning of the message for a node that refuses clear text, from a caller that has only a password.</summary>
    public const string NeedsTls = "it answers only over TLS, so the password was not sent";

    /// <summary>A type would not do: the client compiles its own copy of this file, and the tools use both copies.</summary>
    private const int RefusalCode = unchecked((int)0xA0000001);

    /// <summary>True to wait for the first look-up of a name before the limit for a connection begins.</summary>
    /// <remarks>That limit is too short if a name server is down. A caller that retries gets the late answer anyway.</remarks>
    public bool AwaitsNames { get; init; }

    /// <summary>Creates the failure for a living node with which this end will not talk. Another try does not help.</summary>
    public static AuthenticationException CreateRefusal(string message, Exception? cause = null) =>
        new(message, cause) { HResult = RefusalCode };

    /// <summary>Returns true if a failure, or one of its causes, comes from <see cref="CreateRefusal"/>.</summary>
    public static bool IsRefusal(Exception? failure) =>
        failure is not null && (failure.HResult == RefusalCode || IsRefusal(failure.InnerException));

    /// <summary>Returns true if a request failed in the TLS handshake of a login.</summary>
    public static bool IsOfTls(Exception failure) => failure is HttpRequestException { InnerException: AuthenticationException };

    /// <summary>Returns why a request failed, in words for a person.</summary>
    public static string Describe(HttpRequestException failure)
    {
        ArgumentNullException.ThrowIfNull(failure);
        return HasConnected(failure) && !IsOfTls(failure) ? NoHttpAnswer : failure.InnerException?.Message ?? failure.Message;
    }

    /// <summary>Returns true if a connection was made, but the other side closed it or did not speak HTTP.</summary>
    public static bool HasConnected(HttpRequestException failure)
    {
        ArgumentNullException.ThrowIfNull(failure);
        return failure.HttpRequestError is not (HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError)
            || failure.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.NotConnected };
    }

    /// <inheritdoc/>
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (AwaitsNames && request.RequestUri is { HostNameType: UriHostNameType.Dns } uri && !NameResolver.Shared.Knows(uri.IdnHost))
        {
            Task lookUp = AddressRace.ResolveAsync(uri.IdnHost, cancellationToken);
            await lookUp.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // the connection reports a failure
        }

        try
        {
            return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        }
        catch (SocketException fault)
        {
            throw new HttpRequestException(HttpRequestError.ConnectionError, fault.Message, fault);
        }
    }
}
