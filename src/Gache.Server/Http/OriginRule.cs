using System.Net;
using System.Text;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Server.Http.Problems;

namespace Gache.Server.Http;

/// <summary>Keeps pages of other origins from using a visitor's browser as a client: they get 403 <c>cross-origin</c>.</summary>
/// <remarks>curl and other programs send neither <c>Origin</c> nor <c>Sec-Fetch-Site</c>. For them this rule only reads a few headers.</remarks>
internal sealed class OriginRule(ApiSettings settings)
{
    private const string AllowedMethods = "GET, HEAD, POST, PUT, PATCH, DELETE";

    // First the API's own headers, then those that tracing libraries add. * allows all others except Authorization, which a proxy may require.
    private const string AllowedHeaders =
        "Content-Type, If-Match, If-None-Match, Idempotency-Key, Last-Event-ID, traceparent, tracestate, baggage, Authorization, *";

    private const string ExposedHeaders = "ETag, Gache-Revision, Gache-Expires-In, Gache-Retry-After-Ms, Location, Retry-After";

    // Clients of one node nearly always send the same Host.
    private volatile JudgedHost? lastHost;

    /// <summary>Answers a request that ends here: one that is refused, or a preflight.</summary>
    /// <returns>Null if the request may continue.</returns>
    public Task? Check(HttpContext context)
    {
        IHeaderDictionary headers = context.Request.Headers;
        string host = headers.Host.ToString();
        string? origin = headers.Origin.Count > 0 ? headers.Origin.ToString() : null;
        bool isSameOrigin = origin is not null && IsSameOrigin(origin, host);
        if (origin is not null && !isSameOrigin && IsAllowed(origin)) return LetIn(context, origin);

        // A page can point its own name at this node. The browser then treats the node as the page's own origin (DNS rebinding).
        if (!IsOurs(host) && BrowserSigns.AreIn(headers))
        {
            return Refuse(
                context,
                $"a browser sent the Host '{host}', which is not an allowed name for this node. "
                + "To allow that name, start the node with --allowed-hosts");
        }

        if (origin is not null) return isSameOrigin ? null : Refuse(context, WordsOf(origin));
        return headers.TryGetValue(BrowserSigns.SecFetchSite, out var site) && site == "cross-site" && !IsFollowedLink(context.Request)
            ? Refuse(context,
                "the request comes from a page of another site (Sec-Fetch-Site: cross-site). "
                + "To allow that site, start the node with --allow-origin")
            : null;
    }

    /// <summary>Refuses a GET that changes something if a page of another origin may have caused it. (Nodes of the original program join by GET.) Browsers load the
    /// address of an image or a script without an <c>Origin</c>.</summary>
    /// <remarks>Over plain HTTP beyond loopback, browsers leave out <c>Sec-Fetch-Site</c>. A page can also make them leave out <c>Referer</c>.</remarks>
    /// <returns>Null if the request may continue.</returns>
    public static Task? CheckChangingGet(HttpContext context) =>
        CheckWithoutOrigin(context,
            "this GET request changes state, so it is refused if it may be a cross-origin request from a browser. Use POST");

    /// <summary>Refuses Redis commands in the same way, also those that only read: they may take long, or wait for ever.</summary>
    /// <returns>Null if the request may continue.</returns>
    public static Task? CheckCommands(HttpContext context) =>
        CheckWithoutOrigin(context,
            "the command was refused, because it may be a cross-origin request from a browser. "
            + "Use curl, or start the node with --allow-origin");

    private static Task? CheckWithoutOrigin(HttpContext context, string refusal)
    {
        IHeaderDictionary headers = context.Request.Headers;
        if (headers.Origin.Count > 0) return null; // Check has already decided
        string site = headers[BrowserSigns.SecFetchSite].ToString();
        string referer = headers.Referer.ToString();
        bool isOurs = site.Length > 0
            ? site is "same-origin" or "none"
            : referer.Length > 0 ? IsOrigin(referer, headers.Host.ToString()) : !BrowserSigns.AreIn(headers);
        return isOurs ? null : Refuse(context, refusal);
    }

    private static bool IsOrigin(string page, string host) =>
        Uri.TryCreate(page, UriKind.Absolute, out Uri? uri) && uri.Scheme is "http" or "https" && (uri.Authority == host || $"{uri.Host}:{uri.Port}" == host);

    /// <summary>Returns true if the origin is a scheme followed by the Host header.</summary>
    private static bool IsSameOrigin(string origin, string host) =>
        origin.StartsWith("http", StringComparison.Ordinal) && (origin == "http://" + host || origin == "https://" + host);

    private static string WordsOf(string origin) => origin == "null"
        ? "the request has the origin 'null'. Either the page is in a sandboxed frame, or another node redirected the request. "
            + "Send the request directly to this node's address"
        : $"the request comes from a page of the origin '{origin}'. To allow that origin, start the node with --allow-origin {origin}";

    /// <summary>Returns true for a link that opens as a page of its own. The page that has the link can neither read the new page nor draw over it.</summary>
    private static bool IsFollowedLink(HttpRequest request) =>
        request.Method == HttpMethods.Get && request.Headers[BrowserSigns.SecFetchMode] == "navigate" && request.Headers["Sec-Fetch-Dest"] == "document";

    // Response headers are ASCII, and so are the origins that browsers send.
    private bool IsAllowed(string origin) => settings.AllowedOrigins.Contains(origin) || (settings.AllowedOrigins.Contains("*") && Ascii.IsValid(origin));

    private static Task? LetIn(HttpContext context, string origin)
    {
        IHeaderDictionary headers = context.Response.Headers;
        headers.AccessControlAllowOrigin = origin;
        headers.Vary = "Origin";
        headers.AccessControlExposeHeaders = ExposedHeaders;
        if (context.Request.Method != HttpMethods.Options || context.Request.Headers.AccessControlRequestMethod.Count == 0) return null;

        headers.AccessControlAllowMethods = AllowedMethods;
        headers.AccessControlAllowHeaders = AllowedHeaders;
        headers.AccessControlMaxAge = "600";
        context.Response.StatusCode = StatusCodes.Status204NoContent;
        return Task.CompletedTask;
    }

    /// <summary>Returns true if a Host surely means this node. No page can own such a name and point it here.</summary>
    private bool IsOurs(string host)
    {
        if (lastHost is { } last && last.Host == host) return last.IsOurs;
        string name = HostNames.WithoutPort(host);
        bool isOurs = host.Length == 0 // only HTTP/1.0 may leave it out, and no browser does so
            || HostNames.IsLoopback(name)
            || IPAddress.TryParse(name, out _)
            || settings.AllowedOrigins.Contains("*") // every page may read everything anyway
            || settings.AllowedHosts.Contains(name.ToLowerInvariant())
            || string.Equals(name, HostNames.WithoutPort(settings.AdvertisedApi), StringComparison.OrdinalIgnoreCase);
        lastHost = new JudgedHost(host, isOurs);
        return isOurs;
    }

    private static Task Refuse(HttpContext context, string detail) => ProblemAnswer.SendAsync(context, ProblemTable.CrossOrigin, detail);

    private sealed record JudgedHost(string Host, bool IsOurs);
}
