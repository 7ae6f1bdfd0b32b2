using System.Runtime.InteropServices;
using Gache.Cluster.Calls;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Proposals;
using Gache.Server.Http.Access;
using Gache.Server.Http.Problems;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace Gache.Server.Http.Routing;

/// <summary>Answers requests that other nodes forward, with the same dispatcher that answers clients.</summary>
/// <param name="dispatch">The dispatcher.</param>
/// <param name="budget">The budget of the answers.</param>
internal sealed class ForwardHandler(RequestDelegate dispatch, ByteBudget budget) : ICallHandler
{
    /// <inheritdoc/>
    public void Handle(
        Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
    {
        if (ForwardedRequest.Parse(body) is not { } request) return; // from a later version; its caller runs into its timeout
        ThreadPool.UnsafeQueueUserWorkItem(
            static state => _ = state.Handler.AnswerAsync(state.Request, state.Answer, state.Abandoned),
            (Handler: this, Request: request, Answer: answer, Abandoned: abandoned), preferLocal: false);
    }

    /// <summary>Answers one request. Sends no answer if the outcome must stay unknown.</summary>
    public async Task AnswerAsync(ForwardedRequest request, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned = default)
    {
        string? ticketText = request.Headers.FirstOrDefault(static header => header.Key == Headers.Ticket).Value;
        if ((ticketText is null ? default(TermTicket) : ForwardedHop.Read(ticketText)) is not { } ticket) return; // from a later version
        using var reply = new ForwardedReply(budget, mayBeRefused: request.Method == HttpMethods.Get) { RequestAborted = abandoned };
        var context = new DefaultHttpContext(FeaturesOf(request, ticket, reply));
        await dispatch(context).ConfigureAwait(false);
        await context.Response.BodyWriter.FlushAsync(CancellationToken.None).ConfigureAwait(false);
        if (reply.IsAborted) return; // the outcome is unknown, and the caller says so after its timeout (P11)
        if (reply.IsRefused) await RefuseAsync(context, reply).ConfigureAwait(false);
        answer(reply.Encode());
    }

    private static FeatureCollection FeaturesOf(ForwardedRequest request, TermTicket ticket, ForwardedReply reply)
    {
        var head = new HttpRequestFeature
        {
            Method = request.Method,
            RawTarget = request.Target,
            Protocol = "HTTP/1.1",
            Scheme = "http",
            Body = StreamOf(request.Body),
        };
        foreach ((string name, string value) in request.Headers) head.Headers[name] = value;
        if (request.Body.Length > 0) head.Headers.ContentLength = request.Body.Length;
        var features = new FeatureCollection();
        features.Set<IHttpRequestFeature>(head);
        features.Set<IHttpRequestLifetimeFeature>(reply);
        features.Set<IHttpResponseFeature>(reply);
        features.Set<IHttpResponseBodyFeature>(new StreamResponseBodyFeature(reply.BodyStream));
        features.Set(new ForwardedHop(request.Hops, ticket));
        if (request.Scope.IsApplication) features.Set(new RequestScope(request.Scope));
        return features;
    }

    private static MemoryStream StreamOf(ReadOnlyMemory<byte> body) => MemoryMarshal.TryGetArray(body, out ArraySegment<byte> array)
        ? new MemoryStream(array.Array!, array.Offset, array.Count, writable: false)
        : new MemoryStream(body.ToArray(), writable: false);

    private static Task RefuseAsync(HttpContext context, ForwardedReply reply)
    {
        StringValues caching = reply.Headers.CacheControl;
        reply.Headers.Clear();
        reply.Headers.CacheControl = caching;
        reply.Headers.XContentTypeOptions = Headers.NoSniff;
        reply.BeginAnew();
        return ProblemAnswer.SendAsync(
            context, ProblemTable.Overloaded, "this node is sending too many large values to other nodes at once. Try again later");
    }
}
