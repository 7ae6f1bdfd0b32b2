using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Server.Http.Docs;
using Gache.Server.Http.Problems;

namespace Gache.Server.Http.Access;

/// <summary>Answers a request whose connection lacks the TLS or the certificate that the port demands.</summary>
internal static class UntrustedRequest
{
    /// <summary>Refuses the request. Returns null for a page without data, because probes have no certificate.</summary>
    public static Task? Refuse(HttpContext context, ReadOnlySpan<char> path, bool isKey, Declined why)
    {
        if (!isKey && path is not "/access/me" && Operations.AccessOf(context.Request.Method, path)?.Needs == Rights.None) return null;
        context.Response.Headers.Connection = "close"; // only a new connection can bring a renewed certificate
        string also = why.Problem == ProblemTable.ClearText && context.Request.Headers.Authorization.Count > 0
            ? ". The request sent a token or password unencrypted, so others may have read it. Replace that token or password"
            : "";
        return ProblemAnswer.SendAsync(context, why.Problem, why.Detail + also);
    }
}
