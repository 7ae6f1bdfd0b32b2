using System.Text;
using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Replication;
using Gache.Server.Http.Problems;

namespace Gache.Server.Http.Health;

/// <summary><c>/livez</c> and <c>/readyz</c>: answer with one line a reason, for people and for probes.</summary>
internal static class HealthPages
{
    private static readonly byte[] Alive = "ok\n"u8.ToArray();
    private static readonly byte[] Blocked = "a command is blocking the store and cannot be stopped. Restart this node\n"u8.ToArray();

    /// <summary>Returns true for an <c>OPTIONS</c> that is not a browser's preflight. HAProxy and Apache check health with it by default.</summary>
    public static bool IsProbe(HttpContext context)
    {
        IHeaderDictionary headers = context.Request.Headers;
        return context.Request.Method == HttpMethods.Options && (headers.Origin.Count == 0 || headers.AccessControlRequestMethod.Count == 0);
    }

    /// <summary>Answers 200 while the process can do its work. A node with a fatal fault exits, and does not report it here.</summary>
    public static Task AnswerLiveAsync(HttpContext context, ReplicaStatus? status)
    {
        if (RefuseUnlessAsked(context) is { } refused) return refused;
        bool isBlocked = status?.Has(AlarmCode.StoreBlocked) is true;
        if (isBlocked) context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        return Page.SendAsync(context, Headers.PlainText, isBlocked ? Blocked : Alive);
    }

    /// <summary>Answers 200 if the node should get traffic, else 503 with the reasons.</summary>
    public static Task AnswerReadyAsync(HttpContext context, Dispatcher node, Grant grant, ReadOnlySpan<char> query)
    {
        if (RefuseUnlessAsked(context) is { } refused) return refused;

        if (query is not ("" or "scope=cluster" or "scope=node"))
            return ProblemAnswer.SendAsync(context, ProblemTable.ParameterUnknown, "/readyz takes scope=node or scope=cluster");

        Readiness readiness = node.JudgeReadiness(isOfCluster: query is "scope=cluster");
        IEnumerable<string> lines = grant.For(Rights.Observe) is not null ? readiness.Lines : readiness.PublicLines;
        string text = string.Concat(lines.Select(static line => $"{line}\n"));
        if (!readiness.IsReady) context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        return Page.SendAsync(context, Headers.PlainText, Encoding.UTF8.GetBytes(text));
    }

    private static Task? RefuseUnlessAsked(HttpContext context) => IsProbe(context) ? null : Page.RefuseUnlessRead(context);
}
