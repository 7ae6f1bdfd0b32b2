using Gache.Node.Access;
using Gache.Node.Requests;
using Microsoft.Extensions.Primitives;

namespace Gache.Server.Http;

/// <summary>The names of our own headers, and header values that many answers share.</summary>
internal static class Headers
{
    public const string Revision = ForwardedAnswer.RevisionHeader;
    public const string Index = "Gache-Index";

    /// <summary>A number that changes whenever a shard gains or loses a slot.</summary>
    public const string Ownership = "Gache-Ownership";

    /// <summary>The settings that a backup holds, in Base64.</summary>
    public const string Settings = "Gache-Settings";
    public const string RetryAfterMs = "Gache-Retry-After-Ms";
    public const string ExpiresIn = "Gache-Expires-In";
    public const string IdempotencyKey = "Idempotency-Key";

    /// <summary>Names the application as which an administrator acts.</summary>
    public const string Application = "Gache-Application";

    /// <summary>Tells a client that routes by itself how the names of its application get their slots.</summary>
    public const string Slots = "Gache-Slots";

    /// <summary>The id of the last event that a returning client has received.</summary>
    public const string LastEventId = "Last-Event-ID";

    /// <summary>Asks for the strings in the replies of Redis commands as base64.</summary>
    public const string ReplyEncoding = "Upstash-Encoding";

    /// <summary>How many more milliseconds a waiting request may wait. A node sets it on a request that it forwards to another node.</summary>
    public const string WaitLeft = ForwardedRequest.WaitLeftHeader;

    /// <summary>
    /// The user who sent a request, for the log. A node sets it on a request that it forwards to another node. From any other sender it is ignored.
    /// </summary>
    public const string Caller = "Gache-Caller";

    /// <summary>
    /// The login of the user who sent a request that may wait, as <see cref="ForwardedLogin"/> writes it. A node sets it on a request that
    /// it forwards to another node. From any other sender it is ignored.
    /// </summary>
    public const string Login = "Gache-Login";

    /// <summary>Binds a forwarded write to a term, and names it in the log. From a client it is ignored.</summary>
    public const string Ticket = "Gache-Ticket";

    /// <summary>Marks a read whose user may get a string, but no hash or list. A client that sets it only restricts itself.</summary>
    public const string OnlyStrings = "Gache-Only-Strings";

    /// <summary>Marks a write whose user may not read the key, and so must not learn its TTL (P13).</summary>
    public const string WriteOnly = "Gache-Write-Only";

    /// <summary>Marks a request whose user may get no JSON document (P13).</summary>
    public const string NoDocuments = "Gache-No-Documents";

    /// <summary>Marks a join that a member has forwarded to the leader, so that it is never forwarded again.</summary>
    public const string JoinHop = "Gache-Join-Hop";

    // These StringValues are made once. Setting a header then copies two words and allocates nothing.
    public static readonly StringValues NoSniff = "nosniff";
    public static readonly StringValues OctetStream = "application/octet-stream";
    public static readonly StringValues PlainText = "text/plain; charset=utf-8";
    public static readonly StringValues Json = "application/json";
    public const string EventStreamType = "text/event-stream";
    public const string JsonLinesType = "application/x-ndjson";
    public static readonly StringValues EventStream = EventStreamType + "; charset=utf-8";
    public static readonly StringValues JsonLines = JsonLinesType + "; charset=utf-8";

    /// <summary>This header with the value <c>no</c> makes nginx forward a stream at once. Without it nginx buffers kilobytes first.</summary>
    public const string AccelBuffering = "X-Accel-Buffering";
    public static readonly StringValues Unbuffered = "no";

    /// <summary>Caching of answers under <c>/key/</c>: a cache may keep them but must ask each time, and nothing on the way may change the bytes.</summary>
    public static readonly StringValues KeyCaching = "no-cache, no-transform";

    /// <summary>Caching of all other answers.</summary>
    public static readonly StringValues NoStore = "no-store";
}
