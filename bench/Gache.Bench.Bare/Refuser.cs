using Microsoft.Extensions.Primitives;

namespace Gache.Bench.Bare;

/// <summary>
/// The baseline for overload: it refuses every request at once. The time that a client waits for it is the cost of the machine and of HTTP.
/// </summary>
internal static class Refuser
{
    private static readonly StringValues RetryAfter = "1";

    // As long as the server's own body, so that clients read the same amount.
    private static readonly byte[] Body =
        """{"type":"about:blank","title":"The node is overloaded","status":429,"code":"overloaded","outcome":"not-applied","retryable":true,"detail":"too many requests wait here; send fewer at once"}"""u8.ToArray();

    /// <summary>Serves until the process is ended.</summary>
    /// <param name="args">The host's arguments, such as <c>--urls http://127.0.0.1:8001</c>.</param>
    public static int Run(string[] args)
    {
        InlineHost.Prepare();
        return InlineHost.Run(args, context =>
        {
            HttpResponse response = context.Response;
            response.StatusCode = StatusCodes.Status429TooManyRequests;
            response.Headers.RetryAfter = RetryAfter;
            response.ContentType = "application/problem+json";
            response.ContentLength = Body.Length;
            return response.Body.WriteAsync(Body).AsTask();
        });
    }
}
