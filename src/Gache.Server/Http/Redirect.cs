using System.Text;
using Gache.Node.Problems;
using Gache.Server.Http.Problems;

namespace Gache.Server.Http;

/// <summary>Sends a client to the leader. Status 307 keeps the method and the body (RFC 9110, 15.4.8).</summary>
internal static class Redirect
{
    /// <summary>Answers 307 with the same target at the leader's advertised API address. Answers 411 if the client could not send the body twice.</summary>
    public static Task SendAsync(HttpContext context, string leaderApi)
    {
        HttpRequest request = context.Request;
        if (IsStreamed(request))
        {
            context.Response.Headers.Connection = "close"; // do not wait for the rest of the body
            return ProblemAnswer.SendAsync(
                context, ProblemTable.LengthRequired,
                "a request without Content-Length cannot be redirected, because the client cannot resend its body. "
                + $"Add that header, or send the request directly to the shard's leader at {request.Scheme}://{leaderApi}");
        }

        string location = string.Concat(request.Scheme, "://", leaderApi, Target.OriginForm(RawTarget.Of(context)));
        HttpResponse response = context.Response;
        response.StatusCode = StatusCodes.Status307TemporaryRedirect;
        response.Headers.Location = location;
        response.Headers.ContentType = Headers.PlainText;
        byte[] words = Encoding.UTF8.GetBytes(
            "Nothing was done: this node is not the leader of the key's shard. "
            + $"Send the request to the leader: {location}\n(curl -L does this automatically.)\n");
        response.ContentLength = words.Length;
        return request.Method == HttpMethods.Head ? Task.CompletedTask : response.Body.WriteAsync(words).AsTask();
    }

    /// <summary>Returns true if the request has a body without a Content-Length. <c>curl -L</c> would send such a body empty the second time.</summary>
    public static bool IsStreamed(HttpRequest request) => request.ContentLength is null && request.Headers.TransferEncoding.Count > 0;
}
