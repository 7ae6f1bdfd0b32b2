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
                $"the shard's leader is at {request.Scheme}://{leaderApi}, but a client cannot send a body without Content-Length again: add that header, or ask the leader directly");
        }

        string location = string.Concat(request.Scheme, "://", leaderApi, Target.OriginForm(RawTarget.Of(context)));
        HttpResponse response = context.Response;
        response.StatusCode = StatusCodes.Status307TemporaryRedirect;
        response.Headers.Location = location;
        response.Headers.ContentType = Headers.PlainText;
        byte[] words = Encoding.UTF8.GetBytes(
            $"Nothing was done: this node does not lead the key's shard. Ask its leader: {location}\n(curl -L does so by itself.)\n");
        response.ContentLength = words.Length;
        return request.Method == HttpMethods.Head ? Task.CompletedTask : response.Body.WriteAsync(words).AsTask();
    }

    /// <summary>Returns true if the request has a body without a Content-Length. <c>curl -L</c> would send such a body empty the second time.</summary>
    public static bool IsStreamed(HttpRequest request) => request.ContentLength is null && request.Headers.TransferEncoding.Count > 0;
}
