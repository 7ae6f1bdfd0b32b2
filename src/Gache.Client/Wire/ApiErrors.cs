using System.Text;
using System.Text.Json;

namespace Gache.Client.Wire;

/// <summary>Reads the errors of the API, and says what the client does about each.</summary>
internal static class ApiErrors
{
    public const string KeyNotFound = "key-not-found";
    public const string PreconditionFailed = "precondition-failed";
    public const string IdempotencyFull = "idempotency-full";

    /// <summary>Returns true if the state of the key kept an operation from happening. Callers get that as a result.</summary>
    public static bool IsDeclined(GacheException error) => error.Code is KeyNotFound or PreconditionFailed or "out-of-range";

    /// <summary>Returns true if the error came from the shard's log. Every try with the same Idempotency-Key gets the same one.</summary>
    public static bool IsFinal(GacheException error) => IsDeclined(error) || error.Code is "not-a-number" or "answer-too-large";

    /// <summary>Returns true if another try may soon succeed. A full disk or an old member needs an operator first.</summary>
    public static bool IsTemporary(GacheException error) =>
        error.Status == 504 || (error.IsRetryable && error.Status != 507 && error.Code != "member-too-old");

    /// <summary>Returns the same error for a call of which some part may have been applied.</summary>
    public static GacheException WithUnknownOutcome(GacheException error, bool isRetryable = false) =>
        new(error.Code, error.Message, GacheOutcome.Unknown, isRetryable, error.InnerException)
        {
            Status = error.Status,
            Address = error.Address,
            RetryAfter = error.RetryAfter,
        };

    /// <summary>Returns the same error for a call that surely had no effect.</summary>
    public static GacheException WithoutEffect(GacheException error) =>
        new(error.Code, error.Message, GacheOutcome.NotApplied, error.IsRetryable || IsTemporary(error), error.InnerException)
        {
            Status = error.Status,
            Address = error.Address,
            RetryAfter = error.RetryAfter,
        };

    /// <summary>Reads the error of an answer.</summary>
    public static GacheException Read(ApiReply reply, TimeSpan? retryAfter)
    {
        try
        {
            using var json = JsonDocument.Parse(reply.Body);
            GacheException error = Read(json.RootElement, reply.Address, retryAfter);
            return reply.Request.IsWrite || error.Outcome == GacheOutcome.NotApplied ? error : WithoutEffect(error);
        }
        catch (Exception wrong) when (ApiReply.IsOfMalformedJson(wrong))
        {
            if (reply is not { Status: 503, Request.Target: "/readyz" }) return reply.Unexpected();
            string reasons = Encoding.UTF8.GetString(reply.Body.AsSpan(0, Math.Min(reply.Body.Length, 500))).Trim();
            string message = $"{reply.Address}: {reasons.ReplaceLineEndings("; ")}";
            return new GacheException("not-serving", message, isRetryable: true)
            {
                Status = 503,
                Address = reply.Address,
                RetryAfter = reply.RetryAfter,
                ProxyWait = reply.RetryAfter,
            };
        }
    }

    /// <summary>Reads a problem object.</summary>
    public static GacheException Read(JsonElement problem, string address, TimeSpan? retryAfter = null)
    {
        string code = problem.GetProperty("code"u8).GetString() ?? "";
        return new GacheException(
            code,
            $"{problem.GetProperty("detail"u8).GetString()} ({code})",
            problem.GetProperty("outcome"u8).ValueEquals("not-applied"u8) ? GacheOutcome.NotApplied : GacheOutcome.Unknown,
            problem.GetProperty("retryable"u8).GetBoolean())
        {
            Status = problem.GetProperty("status"u8).GetInt32(),
            Address = address,
            RetryAfter = retryAfter,
        };
    }
}
