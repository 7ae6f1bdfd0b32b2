using System.Collections.Concurrent;
using System.Net;
using Gache.Primitives;

namespace Gache.Client.Transport;

/// <summary>Sends one HTTP message to one node, with the login.</summary>
internal sealed class NodeConnections : IDisposable
{
    /// <summary>The message for a handshake that has failed before the node showed a certificate.</summary>
    public const string NoTls = "the node does not use TLS, or has just stopped. For a node without TLS, write http:// before its address";

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ConnectionLifetime = TimeSpan.FromMinutes(10); // so that a changed name in DNS is noticed

    private readonly HttpMessageInvoker http;
    private readonly string? authorization;
    private readonly NodeDialler dialler = new(AddressRace.ResolveAsync);
    private readonly ConcurrentDictionary<string, bool> unavailable = new(); // names whose last answer was a 503

    public NodeConnections(ClientLogin login, Func<SocketsHttpHandler, HttpMessageHandler>? wrap, bool failsFast)
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            ConnectTimeout = ConnectTimeout,
            PooledConnectionLifetime = ConnectionLifetime,
            ResponseDrainTimeout = TimeSpan.Zero, // a watch never ends, so close its connection at once
            ConnectCallback = async (context, cancel) =>
            {
                Stream clear = await dialler.ConnectAsync(context.DnsEndPoint, cancel).ConfigureAwait(false);
                return await login.ShowCertificateAsync(clear, context.InitialRequestMessage.RequestUri!, cancel).ConfigureAwait(false);
            },
            SslOptions = login.CreateTlsOptions(),
        };
        HttpMessageHandler sender = wrap?.Invoke(handler) ?? handler, last = sender;
        while (last is DelegatingHandler { InnerHandler: { } inner }) last = inner; // another handler may need no DNS
        http = new HttpMessageInvoker(new ConnectFaults(sender) { AwaitsNames = failsFast && last == handler });
        authorization = login.Authorization;
    }

    /// <summary>True if each message gets a token.</summary>
    public bool HasToken => authorization is not null;

    /// <summary>Returns true if the failure happened before any byte of the request left.</summary>
    public static bool IsBeforeSending(Exception? failure) => failure is HttpRequestException
    {
        HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
            or HttpRequestError.SecureConnectionError,
    };

    /// <summary>Returns the error for a request that got no answer.</summary>
    public static GacheException Describe(Exception failure, string address, bool isWrite)
    {
        bool isRefused = ConnectFaults.IsRefusal(failure);
        string reason = failure switch
        {
            OperationCanceledException => "no answer in time",
            HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError } when !isRefused => NoTls,
            HttpRequestException known => ConnectFaults.Describe(known),
            _ => "the connection broke",
        };
        GacheOutcome outcome = isWrite && !IsBeforeSending(failure) ? GacheOutcome.Unknown : GacheOutcome.NotApplied;
        string code = isRefused ? GacheException.CertificateRefused : GacheException.Unreachable;
        return new GacheException(code, $"{address}: {reason}", outcome, isRetryable: !isRefused, failure) { Address = address };
    }

    /// <summary>Sends a message, and returns when the headers of the answer are there.</summary>
    public Task<HttpResponseMessage> SendAsync(HttpRequestMessage message, CancellationToken cancel) =>
        SendAsync(message, withLogin: true, cancel);

    /// <summary>Sends a message with the login or without it, and returns when the headers of the answer are there.</summary>
    public Task<HttpResponseMessage> SendAsync(HttpRequestMessage message, bool withLogin, CancellationToken cancel)
    {
        if (withLogin && authorization is not null && !message.Headers.NonValidated.Contains("Authorization"))
            message.Headers.TryAddWithoutValidation("Authorization", authorization);

        // The handler silently repeats a message without content if its connection ends. "Not applied" could then be a lie.
        if (message.Method != HttpMethod.Get && message.Method != HttpMethod.Head) message.Content ??= new ByteArrayContent([]);
        return dialler.HasSeveralAddresses(message.RequestUri!)
            ? SendToOneOfSeveralAsync(message, cancel)
            : http.SendAsync(message, cancel);
    }

    public void Dispose() => http.Dispose();

    /// <summary>Sends to a name with several addresses. After a 503 the next message closes its connection, to reach another one.</summary>
    private async Task<HttpResponseMessage> SendToOneOfSeveralAsync(HttpRequestMessage message, CancellationToken cancel)
    {
        string name = message.RequestUri!.Authority;
        if (unavailable.TryRemove(name, out _)) message.Headers.ConnectionClose = true;
        HttpResponseMessage response = await http.SendAsync(message, cancel).ConfigureAwait(false);
        if (response.StatusCode == HttpStatusCode.ServiceUnavailable && message.Headers.ConnectionClose != true) unavailable[name] = true;
        return response;
    }
}
