using System.IO.Pipelines;
using Gache.Node.Problems;
using Microsoft.Extensions.Primitives;

namespace Gache.Server.Http.Problems;

/// <summary>A problem whose answer is always the same and is made only once. Refusals must be cheapest when most requests are refused.</summary>
/// <param name="problem">The kind of error.</param>
/// <param name="detail">The text for the client: what happened, then what to do.</param>
/// <param name="after">When the client may try again.</param>
internal sealed class ReadyProblem(Problem problem, string detail, TimeSpan after)
{
    private static readonly StringValues ContentType = ProblemAnswer.ContentType;

    private readonly (string Seconds, string Milliseconds) retryAfter = ProblemAnswer.Written(after);
    private readonly byte[] body = ProblemAnswer.Write(problem, detail, cursor: null).WrittenSpan.ToArray();

    /// <summary>Sends the answer.</summary>
    public Task SendAsync(HttpContext context)
    {
        if (RedisPath.Of(context) is not null) return ProblemAnswer.SendAsync(context, problem, detail, after); // with one more field
        HttpResponse response = context.Response;
        IHeaderDictionary headers = response.Headers;
        response.StatusCode = problem.Status;
        headers.ContentType = ContentType;
        headers.RetryAfter = retryAfter.Seconds;
        headers[Headers.RetryAfterMs] = retryAfter.Milliseconds;
        response.ContentLength = body.Length;
        if (context.Request.Method == HttpMethods.Head) return Task.CompletedTask;
        ValueTask<FlushResult> flush = response.BodyWriter.WriteAsync(body);
        if (!flush.IsCompletedSuccessfully) return flush.AsTask();
        _ = flush.Result;
        return Task.CompletedTask;
    }
}
