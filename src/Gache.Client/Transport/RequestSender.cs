using System.Diagnostics;
using System.Net;
using Gache.Client.Wire;

namespace Gache.Client.Transport;

/// <summary>Brings a request to a node that can serve it, and repeats it while that is safe.</summary>
internal sealed class RequestSender : IDisposable
{
    private const string RoutingHeader = "Gache-Routing";
    private const string ApplicationHeader = "Gache-Application";
    private const int MaxRedirects = 5;
    private const int MaxLearnedTries = 8; // of a raw request, beyond one for each given address

    /// <summary>The nodes keep the answer to an Idempotency-Key for ten minutes. All tries must fall well into that time.</summary>
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromMinutes(5);

    /// <summary>A last try that is cut off at once would only turn a known outcome into an unknown one.</summary>
    private static readonly TimeSpan ShortestTry = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan ProbeEvery = TimeSpan.FromSeconds(3);

    private readonly NodeConnections connections;
    private readonly RouteTable nodes;
    private readonly NodeDiscovery? discovery; // null if the client uses only the given addresses
    private readonly CancellationTokenSource disposal = new();
    private readonly Action<GacheException>? onRetry;
    private readonly string? application;
    private readonly TimeSpan tryTimeout;
    private readonly bool failsFast;
    private readonly bool usesOnlyGivenAddresses;

    /// <exception cref="ArgumentException">An option is not valid.</exception>
    public RequestSender(GacheClientOptions options)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.Timeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Timeout, MaxTimeout);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.TryTimeout, TimeSpan.Zero);
        (Timeout, tryTimeout, onRetry) = (options.Timeout, options.TryTimeout, options.OnRetry);
        application = options.Application?.Trim().Trim('\uFEFF', '"', '\'');
        if (application is "" || application.AsSpan().ContainsAnyExceptInRange('!', '~'))
            throw new ArgumentException("The name of the application is empty, or contains a space or a special character.");
        failsFast = options.FailsFastWhenUnreachable;
        usesOnlyGivenAddresses = options.UsesOnlyGivenAddresses;
        Clock = options.TimeProvider ?? LeaseClock.Instance;
        var login = new ClientLogin(options);
        Uri[] addresses = AddressList.Parse(options.Addresses, login.PrefersTls);
        connections = new NodeConnections(login, options.WrapHandler, failsFast);
        var pages = new NodePages(connections, Clock);
        nodes = new RouteTable(addresses, Clock, pages);
        discovery = usesOnlyGivenAddresses ? null : new NodeDiscovery(nodes, pages, Clock);
        Disposed = disposal.Token;
    }

    public TimeProvider Clock { get; }

    /// <summary>Finds the slots of keys.</summary>
    public SlotRule Slots { get; } = new();

    /// <summary>How long a request is repeated.</summary>
    public TimeSpan Timeout { get; }

    /// <summary>The number of addresses that the user gave.</summary>
    public int AddressCount => nodes.GivenCount;

    /// <summary>The address that gets the next request, unless the owner of its slot is known.</summary>
    public string CurrentAddress => nodes.Choose(null).Node.Name;

    /// <summary>Fires when the client is disposed.</summary>
    public CancellationToken Disposed { get; }

    /// <summary>Sends a request until it has a lasting answer, or until the timeout. A failure is in the reply.</summary>
    public Task<ApiReply> SendAsync(ApiRequest request, CancellationToken cancel) =>
        SendAsync(request, new RetryBudget(this, Timeout), cancel);

    /// <summary>Sends a request until it has a lasting answer, or until the budget is used up. A failure is in the reply.</summary>
    public Task<ApiReply> SendAsync(ApiRequest request, RetryBudget budget, CancellationToken cancel) =>
        MeasureAsync(request, () => RepeatAsync(request, budget, cancel));

    /// <summary>Makes one try. After a failure the next one goes to another node.</summary>
    public Task<ApiReply> SendOnceAsync(ApiRequest request, CancellationToken cancel) =>
        MeasureAsync(request, () => TryAsync(request, request.TryTimeout ?? tryTimeout, cancel));

    /// <summary>Implements <see cref="GacheClient.SendAsync"/>.</summary>
    public async Task<HttpResponseMessage> SendRawAsync(HttpRequestMessage message, CancellationToken cancel)
    {
        Uri target = message.RequestUri ?? throw new ArgumentException("The request has no URI.", nameof(message));
        bool isRelative = !target.IsAbsoluteUri || target.IsFile; // on Unix "/cluster" may have been read as the name of a file
        if (!isRelative && connections.HasToken)
            throw new ArgumentException(
                "The URI must be relative when the client has a token. This prevents sending the token to another host.", nameof(message));
        if (!message.Headers.Contains(RoutingHeader)) message.Headers.Add(RoutingHeader, "proxy");
        if (application is not null && !message.Headers.Contains(ApplicationHeader)) message.Headers.Add(ApplicationHeader, application);
        for (int tries = 1; ; tries++)
        {
            ApiNode? node = isRelative ? nodes.Choose(null).Node : null;
            Uri uri = node is null ? target : new Uri($"{node.Origin}/{target.OriginalString.TrimStart('/')}");
            try
            {
                for (int redirects = 0; ; redirects++)
                {
                    message.RequestUri = uri;
                    if (node is not null && await CheckApplicationAsync(node, cancel).ConfigureAwait(false) is { } refused)
                        throw refused.Error!;
                    HttpResponseMessage response = await connections.SendAsync(message, cancel).ConfigureAwait(false);
                    if (node is not null) discovery?.Start();
                    if (redirects == MaxRedirects || IsForeign(node) || LocationOf(response, uri) is not { } location) return response;
                    response.Dispose();
                    uri = location;
                }
            }
            catch (Exception failure) when (IsOfNetwork(failure) && !cancel.IsCancellationRequested)
            {
                if (node is not null) nodes.Failed(node, null, hasAnswered: false);
                bool mayRepeat = node is not null && NodeConnections.IsBeforeSending(failure);
                if (mayRepeat && (await nodes.FindNodeAsync(cancel).ConfigureAwait(false) || tries < nodes.GivenCount)
                    && tries < nodes.GivenCount + MaxLearnedTries)
                {
                    continue;
                }

                GacheException error = NodeConnections.Describe(failure, AddressList.NameOf(uri), message.Method != HttpMethod.Get);
                throw error.Outcome == GacheOutcome.Unknown ? ApiErrors.WithUnknownOutcome(error) : error;
            }
        }
    }

    /// <summary>Makes the next request go to another node than the one whose stream has ended.</summary>
    public void LeaveNode(string address)
    {
        if (nodes.Choose(null).Node is var node && node.Name == address) nodes.Failed(node, null, hasAnswered: true);
    }

    /// <summary>Makes the next request go to the next given address, even if that one has failed.</summary>
    public void UseNextAddress() => nodes.UseNextGiven();

    /// <summary>Counts a failure after which the client tries again, and tells the user.</summary>
    public void ReportRetry(GacheException error)
    {
        ClientTelemetry.Retries.Add(1, new KeyValuePair<string, object?>("error.type", error.Code));
        onRetry?.Invoke(error);
    }

    public void Dispose()
    {
        _ = disposal.CancelAsync(); // the source has no timer, so it needs no disposal
        discovery?.Dispose();
        connections.Dispose();
    }

    /// <summary>Returns true for the ways in which a connection fails or times out.</summary>
    public static bool IsOfNetwork(Exception failure) => failure is HttpRequestException or IOException or OperationCanceledException;

    /// <summary>Returns where a redirect leads, or null. The scheme stays, so that a token never goes from TLS to clear text.</summary>
    private static Uri? LocationOf(HttpResponseMessage response, Uri asked) =>
        response is { StatusCode: HttpStatusCode.TemporaryRedirect, Headers.Location: { IsAbsoluteUri: true, IsFile: false } location }
            ? new Uri($"{asked.Scheme}://{AddressList.NameOf(location)}{asked.PathAndQuery}")
            : null;

    /// <summary>Returns true if the login must not follow a redirect of this node, because it belongs to another cluster.</summary>
    private bool IsForeign(ApiNode? node) => node is not null && connections.HasToken && nodes.IsForeign(node);

    private async Task<ApiReply> MeasureAsync(ApiRequest request, Func<Task<ApiReply>> send)
    {
        using Activity? activity = ClientTelemetry.Start(request.Name);
        long began = Clock.GetTimestamp();
        ApiReply? reply = null;
        try
        {
            return reply = await send().ConfigureAwait(false);
        }
        finally
        {
            ClientTelemetry.End(activity, request.Name, reply, Clock.GetElapsedTime(began));
        }
    }

    private async Task<ApiReply> RepeatAsync(ApiRequest request, RetryBudget budget, CancellationToken cancel)
    {
        bool mayBeApplied = false;
        int refusedConnections = 0;
        while (true)
        {
            TimeSpan within = TimeMath.Min(request.TryTimeout ?? tryTimeout, TimeMath.Max(budget.Left, ShortestTry));
            ApiReply reply = await TryAsync(request, within, cancel).ConfigureAwait(false);
            if (reply.Error is not { } error || ApiErrors.IsFinal(error))
                return mayBeApplied ? reply with { FollowsUnknownTry = true } : reply;

            mayBeApplied |= error.Outcome == GacheOutcome.Unknown;
            if (!NodeConnections.IsBeforeSending(error.InnerException)) refusedConnections = 0;
            else if (nodes.IsGiven(reply.Address)) refusedConnections++;
            bool hasAskedAll = refusedConnections >= nodes.GivenCount && !await nodes.FindNodeAsync(cancel).ConfigureAwait(false);
            bool mayRepeat = error.Code == GacheException.CertificateRefused
                ? !hasAskedAll
                : ApiErrors.IsTemporary(error) && !(failsFast && hasAskedAll);
            bool isSafe = request.IsRepeatable || !mayBeApplied;
            if (mayRepeat && isSafe && await budget.PauseAsync(error, cancel).ConfigureAwait(false)) continue;
            return mayBeApplied ? reply with { Error = ApiErrors.WithUnknownOutcome(error) } : reply;
        }
    }

    private async Task<ApiReply> TryAsync(ApiRequest request, TimeSpan within, CancellationToken cancel)
    {
        ObjectDisposedException.ThrowIf(Disposed.IsCancellationRequested, typeof(GacheClient));
        await nodes.FindNodeAsync(cancel).ConfigureAwait(false);
        using var timeout = new CancellationTokenSource(within, Clock);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancel, timeout.Token, Disposed);
        int? slot = !usesOnlyGivenAddresses && request.Key is { } key ? Slots.SlotOf(key) : null;
        (ApiNode node, bool mustForward) = nodes.Choose(slot);
        ApiNode first = node;
        using PeriodicTimer? probes = within > tryTimeout ? new PeriodicTimer(ProbeEvery, Clock) : null;
        if (probes is not null) _ = CancelIfSilentAsync(probes, () => node, end);
        ApiReply reply;
        bool isSent = false;
        try
        {
            for (int redirects = 0; ; redirects++)
            {
                isSent = false;
                if (await CheckApplicationAsync(node, end.Token).ConfigureAwait(false) is { } refused)
                {
                    reply = refused with { Request = request };
                    break;
                }

                isSent = true;
                using HttpRequestMessage message = CreateMessage(request, node, mustForward);
                Uri asked = message.RequestUri!;
                HttpResponseMessage response = await connections.SendAsync(message, end.Token).ConfigureAwait(false);
                discovery?.Start();
                if (Slots.TryLearn(response.Headers) && slot is not null) slot = Slots.SlotOf(request.Key!.Value);
                if (request.IsStreamed && response.Content.Headers.ContentType?.MediaType == "text/event-stream")
                    return new ApiReply(request, node.Name) { Status = (int)response.StatusCode, Stream = response };

                using (response)
                {
                    Uri? location = LocationOf(response, asked);
                    if (location is null || redirects == MaxRedirects || IsForeign(node))
                    {
                        reply = location is null
                            ? await ApiReply.ReadAsync(request, node.Name, response, Clock, end.Token).ConfigureAwait(false)
                            : RedirectLoop(request, node);
                        break;
                    }

                    // A node that redirects although it should forward cannot forward, so there is no other way.
                    if (mustForward) node = new ApiNode(location, isGiven: false);
                    else if (nodes.Learn(slot!.Value, location) is { } owner) node = owner;
                    else mustForward = true;
                }
            }
        }
        catch (Exception failure) when (IsOfNetwork(failure))
        {
            // Callers that never wait as long as a try would otherwise stay with a silent node for ever.
            if (cancel.IsCancellationRequested) nodes.Failed(node, slot, hasAnswered: true);
            cancel.ThrowIfCancellationRequested();
            ObjectDisposedException.ThrowIf(Disposed.IsCancellationRequested, typeof(GacheClient));
            reply = new ApiReply(request, node.Name) { Error = NodeConnections.Describe(failure, node.Name, request.IsWrite && isSent) };
        }

        if (reply.Status is not (0 or 307 or >= 500))
        {
            nodes.Served(node);
            return reply;
        }

        nodes.Failed(node, slot, hasAnswered: reply.Status != 0);
        if (first != node) nodes.Failed(first, null, hasAnswered: true); // it may be cut off, and name an old leader
        return reply;
    }

    /// <summary>Asks a node once whether it knows the named application. An earlier version would use the ordinary keys.</summary>
    /// <returns>Null if requests may go there, else the refusal.</returns>
    private async ValueTask<ApiReply?> CheckApplicationAsync(ApiNode node, CancellationToken cancel)
    {
        if (application is null || node.KnowsApplication) return null;
        var question = new ApiRequest("login", HttpMethod.Get, "/access/me");
        using HttpRequestMessage message = CreateMessage(question, node, mustForward: true);
        using HttpResponseMessage response = await connections.SendAsync(message, cancel).ConfigureAwait(false);
        ApiReply reply = await ApiReply.ReadAsync(question, node.Name, response, Clock, cancel).ConfigureAwait(false);
        if (node.KnowsApplication = Slots.TryLearn(response.Headers)) return null;
        string why = $"{node.Name} runs a version that cannot act as an application. Update all nodes, and run gache cluster upgrade";
        return reply with { Error = reply.Error ?? new GacheException("member-too-old", why) { Address = node.Name } };
    }

    /// <summary>Ends a long wait at a node that has stopped. Keep-alive does not notice a paused process.</summary>
    private async Task CancelIfSilentAsync(PeriodicTimer probes, Func<ApiNode> node, CancellationTokenSource wait)
    {
        try
        {
            while (await probes.WaitForNextTickAsync().ConfigureAwait(false))
            {
                using var limit = new CancellationTokenSource(tryTimeout, Clock);
                using var probe = new HttpRequestMessage(HttpMethod.Get, node().Origin + "/livez");
                try
                {
                    (await connections.SendAsync(probe, limit.Token).ConfigureAwait(false)).Dispose();
                }
                catch (Exception failure) when (IsOfNetwork(failure))
                {
                    // A node that refuses a further connection still serves the waiting one.
                    if (limit.IsCancellationRequested) await wait.CancelAsync().ConfigureAwait(false);
                }
            }
        }
        catch (ObjectDisposedException)
        {
            // The wait or the client has ended meanwhile.
        }
    }

    private static ApiReply RedirectLoop(ApiRequest request, ApiNode node) => new(request, node.Name)
    {
        Status = 307,
        Error = new GacheException("routing-loop", "the nodes do not yet agree on which shard owns the key's slot", isRetryable: true)
        {
            Status = 307,
            Address = node.Name,
        },
    };

    private HttpRequestMessage CreateMessage(ApiRequest request, ApiNode node, bool mustForward)
    {
        var message = new HttpRequestMessage(request.Method, node.Origin + request.Target);
        if (!request.Body.IsEmpty) message.Content = new ReadOnlyMemoryContent(request.Body);

        // No node forwards a watch. One without a cluster port must be free to redirect it.
        if (!request.IsStreamed) message.Headers.TryAddWithoutValidation(RoutingHeader, mustForward ? "proxy" : "redirect");
        if (application is not null) message.Headers.TryAddWithoutValidation(ApplicationHeader, application);
        if (request.IdempotencyKey is { } id) message.Headers.TryAddWithoutValidation("Idempotency-Key", id);
        if (request.Header is var (name, value)) message.Headers.TryAddWithoutValidation(name, value);
        return message;
    }
}
