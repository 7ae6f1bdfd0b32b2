using System.Globalization;
using System.Net.Http.Headers;
using System.Text.Json;

namespace Gache.Client.Wire;

/// <summary>The end of a request: a node's answer, or the reason why none came.</summary>
/// <param name="Request">The request.</param>
/// <param name="Address">The node that was asked.</param>
internal sealed record ApiReply(ApiRequest Request, string Address)
{
    /// <summary>The HTTP status; 0 if there was no answer.</summary>
    public int Status { get; init; }

    public byte[] Body { get; init; } = [];

    /// <summary>True if the body has the media type of JSON.</summary>
    public bool IsJson { get; init; }

    public ulong? Revision { get; init; }

    public TimeSpan? ExpiresIn { get; init; }

    /// <summary>The wait that the standard header <c>Retry-After</c> asks for, or null.</summary>
    public TimeSpan? RetryAfter { get; init; }

    /// <summary>Null for a success.</summary>
    public GacheException? Error { get; init; }

    /// <summary>The open answer of a streamed request. The receiver disposes it.</summary>
    public HttpResponseMessage? Stream { get; init; }

    /// <summary>True if the answer to an earlier try was lost, so that try may have had an effect.</summary>
    public bool FollowsUnknownTry { get; init; }

    /// <summary>True if each try has ended with a known outcome.</summary>
    public bool IsSettled => !FollowsUnknownTry && Error?.Outcome != GacheOutcome.Unknown;

    /// <summary>Reads a whole answer.</summary>
    public static async Task<ApiReply> ReadAsync(
        ApiRequest request, string address, HttpResponseMessage response, TimeProvider clock, CancellationToken cancel)
    {
        var reply = new ApiReply(request, address)
        {
            Status = (int)response.StatusCode,
            Body = await response.Content.ReadAsByteArrayAsync(cancel).ConfigureAwait(false),
            IsJson = response.Content.Headers.NonValidated.TryGetValues("Content-Type", out HeaderStringValues type)
                && type.ToString().StartsWith("application/json", StringComparison.Ordinal),
            Revision = NumberOf(response.Headers, "Gache-Revision"),
            ExpiresIn = TimeOf(response.Headers, "Gache-Expires-In"),
        };
        if (response.IsSuccessStatusCode && !request.IsStreamed) return reply;
        reply = reply with { RetryAfter = RetryAfterOf(response.Headers, clock) };
        return reply with { Error = ApiErrors.Read(reply, TimeOf(response.Headers, "Gache-Retry-After-Ms") ?? reply.RetryAfter) };
    }

    /// <summary>Reads the body of a success.</summary>
    /// <exception cref="GacheException">The reply is an error, or its body is not what the API promises.</exception>
    public T ReadJson<T>(Func<JsonElement, T> read) => Error is null ? ReadJson(Body, read) : throw Error;

    /// <summary>Reads one JSON value that came with this reply.</summary>
    /// <exception cref="GacheException">It is not what the API promises.</exception>
    public T ReadJson<T>(ReadOnlyMemory<byte> text, Func<JsonElement, T> read)
    {
        try
        {
            using var json = JsonDocument.Parse(text);
            return read(json.RootElement);
        }
        catch (Exception wrong) when (IsOfMalformedJson(wrong))
        {
            throw Unexpected();
        }
    }

    /// <summary>Returns true for what <see cref="JsonElement"/> throws if a text has another form.</summary>
    public static bool IsOfMalformedJson(Exception failure) =>
        failure is JsonException or InvalidOperationException or KeyNotFoundException or FormatException or OverflowException;

    /// <summary>Returns the error for an answer that no gache node gives.</summary>
    public GacheException Unexpected()
    {
        // A proxy answers like this while its nodes are away.
        bool isTemporary = Status is 408 or 429 or 502 or 503 or 504;
        bool mayBeApplied = Request.IsWrite && Status is < 300 or >= 500;
        string advice = Status == 421 // the answer of a raft or cluster port
            ? "Use the node's API port (-p), not its raft port or cluster port"
            : "Check the address and any proxy in between";
        return new GacheException(
            GacheException.UnexpectedAnswer,
            $"{Address} answered with HTTP status {Status}, but the response is not from gache's API. {advice}",
            mayBeApplied ? GacheOutcome.Unknown : GacheOutcome.NotApplied,
            isTemporary)
        {
            Status = Status,
            Address = Address,
            RetryAfter = RetryAfter,
            ProxyWait = RetryAfter,
        };
    }

    /// <summary>Reads seconds or a date. A date counts from the answer's own <c>Date</c>, because the two clocks may differ.</summary>
    private static TimeSpan? RetryAfterOf(HttpResponseHeaders headers, TimeProvider clock)
    {
        TimeSpan? wait = headers.RetryAfter?.Delta ?? (headers.RetryAfter?.Date - (headers.Date ?? clock.GetUtcNow()));
        return wait < TimeSpan.Zero ? TimeSpan.Zero : wait;
    }

    private static TimeSpan? TimeOf(HttpResponseHeaders headers, string name) =>
        NumberOf(headers, name) is { } milliseconds and < 1UL << 48 ? TimeSpan.FromMilliseconds((long)milliseconds) : null;

    private static ulong? NumberOf(HttpResponseHeaders headers, string name) =>
        headers.NonValidated.TryGetValues(name, out HeaderStringValues values)
        && ulong.TryParse(values.ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out ulong number) ? number : null;
}
