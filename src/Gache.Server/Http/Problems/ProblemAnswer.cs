using System.Buffers;
using System.Globalization;
using System.Text.Json;
using Gache.Node.Json;
using Gache.Node.Problems;
using Gache.Store.Items;
using Microsoft.Extensions.Primitives;

namespace Gache.Server.Http.Problems;

/// <summary>Writes a problem as <c>application/problem+json</c> (RFC 9457).</summary>
internal static class ProblemAnswer
{
    /// <summary>The media type of a problem.</summary>
    public const string ContentType = "application/problem+json";

    /// <summary>The ways in which a client can log in. Browsers and curl know the first.</summary>
    private static readonly StringValues Logins = "Basic realm=\"gache\", Bearer";

    /// <summary>When the client may try again, if the caller gives no time.</summary>
    private static readonly TimeSpan DefaultRetryAfter = TimeSpan.FromSeconds(1);

    /// <summary>Answers with <paramref name="problem"/>. The <paramref name="detail"/> says what happened and what to do.</summary>
    /// <param name="context">The request.</param>
    /// <param name="problem">The kind of error.</param>
    /// <param name="detail">The detail text.</param>
    /// <param name="retryAfter">When the client may try again, or null for the default.</param>
    /// <param name="cursor">Where a scan can continue, or null if it cannot.</param>
    /// <param name="skip">Where it can continue now if it leaves out what cannot be read, or null.</param>
    /// <param name="collection">The size of the collection that the problem is about, or null.</param>
    public static Task SendAsync(
        HttpContext context, Problem problem, string detail, TimeSpan? retryAfter = null, string? cursor = null, string? skip = null,
        CollectionSize? collection = null)
    {
        HttpResponse response = context.Response;
        response.StatusCode = problem.Status;
        response.ContentType = ContentType;
        if (problem.Status is StatusCodes.Status503ServiceUnavailable or StatusCodes.Status429TooManyRequests)
            SetRetryAfter(response.Headers, retryAfter ?? DefaultRetryAfter);

        if (problem.Status == StatusCodes.Status401Unauthorized) response.Headers.WWWAuthenticate = Logins;

        ArrayBufferWriter<byte> body = Write(problem, detail, cursor, skip, collection, hasError: RedisPath.Of(context) is not null);
        response.ContentLength = body.WrittenCount;
        return context.Request.Method == HttpMethods.Head ? Task.CompletedTask : response.Body.WriteAsync(body.WrittenMemory).AsTask();
    }

    /// <summary>Sends the reason why a request was not carried out.</summary>
    public static Task SendAsync(this Declined why, HttpContext context) => SendAsync(context, why.Problem, why.Detail, why.RetryAfter);

    /// <summary>
    /// Answers that the outcome is unknown: the request may have been carried out, or may still be. The answer says whether a repeat is safe, which
    /// depends on the request.
    /// </summary>
    public static Task SendUnknownAsync(HttpContext context, Problem problem, string detail) =>
        SendAsync(context, problem with { IsRetryable = IsSafeToRepeat(context.Request.Headers) }, detail);

    /// <summary>Writes a problem as a JSON object, which may be part of another answer.</summary>
    public static void Write(
        Utf8JsonWriter json, Problem problem, string detail, string? cursor = null, string? skip = null, CollectionSize? collection = null,
        bool hasError = false)
    {
        json.WriteStartObject();
        json.WriteString("type", problem.Type);
        json.WriteString("title", problem.Title);
        json.WriteNumber("status", problem.Status);
        json.WriteString("detail", detail);
        json.WriteString("code", problem.Code);
        json.WriteString("outcome", problem.Outcome);
        json.WriteBoolean("retryable", problem.IsRetryable);
        if (hasError) json.WriteString("error", detail); // clients of Upstash show only this field
        if (cursor is not null) json.WriteString("cursor", cursor);
        if (skip is not null) json.WriteString("skip", skip);
        if (collection is { } size)
        {
            json.WriteStartObject("collection"); // the problem has a "type" of its own
            JsonSize.Write(json, size);
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    /// <summary>Returns the values of the two headers: the time in whole seconds, rounded up, and in milliseconds.</summary>
    internal static (string Seconds, string Milliseconds) Written(TimeSpan after)
    {
        long milliseconds = Math.Max(0, (long)after.TotalMilliseconds);
        return (((milliseconds + 999) / 1000).ToString(CultureInfo.InvariantCulture), milliseconds.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>Returns true if the request names the revision that it changes, or has an Idempotency-Key. Then it takes effect only once.</summary>
    private static bool IsSafeToRepeat(IHeaderDictionary headers) =>
        (headers.IfMatch.Count > 0 && !EntityTags.IsAny(headers.IfMatch)) || headers.ContainsKey(Headers.IdempotencyKey);

    private static void SetRetryAfter(IHeaderDictionary headers, TimeSpan after) => (headers.RetryAfter, headers[Headers.RetryAfterMs]) = Written(after);

    /// <summary>Returns the whole body of the answer.</summary>
    internal static ArrayBufferWriter<byte> Write(
        Problem problem, string detail, string? cursor, string? skip = null, CollectionSize? collection = null, bool hasError = false)
    {
        var body = new ArrayBufferWriter<byte>(512);
        using (var json = new Utf8JsonWriter(body, JsonText.Options)) Write(json, problem, detail, cursor, skip, collection, hasError);

        body.Write("\n"u8); // so that a terminal's prompt starts on a new line
        return body;
    }
}
