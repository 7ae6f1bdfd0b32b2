using Gache.Node.Problems;
using Gache.Server.Http.Problems;

namespace Gache.Server.Http;

/// <summary>Sends pages that can only be read, and small bodies.</summary>
internal static class Page
{
    /// <summary>Returns null for GET and HEAD, else the task that sends the refusal.</summary>
    public static Task? RefuseUnlessRead(HttpContext context)
    {
        if (context.Request.Method == HttpMethods.Get || context.Request.Method == HttpMethods.Head) return null;
        context.Response.Headers.Allow = "GET, HEAD";
        return ProblemAnswer.SendAsync(context, ProblemTable.MethodNotAllowed, "this page can only be read: use GET or HEAD");
    }

    /// <summary>Sends a whole body. For HEAD it sends only the length.</summary>
    public static Task SendAsync(HttpContext context, Microsoft.Extensions.Primitives.StringValues contentType, ReadOnlyMemory<byte> body)
    {
        return HasBody(context, contentType, body.Length) ? context.Response.Body.WriteAsync(body).AsTask() : Task.CompletedTask;
    }

    /// <summary>Sets the headers that describe the body. Returns false for HEAD, where no body follows.</summary>
    public static bool HasBody(HttpContext context, Microsoft.Extensions.Primitives.StringValues contentType, int length)
    {
        context.Response.Headers.ContentType = contentType;
        context.Response.ContentLength = length;
        return context.Request.Method != HttpMethods.Head;
    }
}
