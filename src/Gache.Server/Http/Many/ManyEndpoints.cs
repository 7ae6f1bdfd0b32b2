using Gache.Node.Access;
using Gache.Node.Batches;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Access;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Routing;
using Gache.Store;
using Microsoft.Net.Http.Headers;

namespace Gache.Server.Http.Many;

/// <summary>Answers <c>/keys</c>, <c>/batch</c> and <c>/txn</c>. Clients may ask any node.</summary>
internal sealed class ManyEndpoints
{
    private readonly ApiSettings settings;
    private readonly RequestRouter router;
    private readonly ListKeys list;
    private readonly DeleteKeys deletions;
    private readonly BatchEndpoint batch;
    private readonly TxnEndpoint transactions;

    /// <summary>Creates the endpoints.</summary>
    /// <param name="settings">The limits.</param>
    /// <param name="router">Sends requests to other nodes.</param>
    /// <param name="node">The parts of the node.</param>
    public ManyEndpoints(ApiSettings settings, RequestRouter router, ServerParts node)
    {
        (this.settings, this.router) = (settings, router);
        Router places = router.Leaders;
        var work = new ManyWork(router.Leaders, settings.ForwardTimeout);
        ByteBudget answers = settings.Memory.Part(MemoryBudgets.MultiKeyAnswers);
        SlowClients clients = router.Clients;
        list = new ListKeys(work, places, router, answers, clients, () => node.Watches?.Invoke());
        deletions = new DeleteKeys(work, places, router, node);
        ByteBudget batches = settings.Memory.Part(MemoryBudgets.BatchBodies, settings.BatchBodiesBytes);
        batch = new BatchEndpoint(settings, new BatchRun(work.RunAsync, places), batches, answers, clients, node.Top);
        // Transactions have their own budget: slow readers of batches hold that of batches.
        ByteBudget ofTransactions = settings.Memory.Part(MemoryBudgets.TransactionBodies, settings.BatchBodiesBytes);
        transactions = new TxnEndpoint(settings, router, ofTransactions, clients, node.Top);
    }

    /// <summary>Answers the request.</summary>
    public Task AnswerAsync(HttpContext context, Grant grant, Scope scope, IShard? shard, ReadOnlySpan<char> path, ReadOnlySpan<char> query)
    {
        if (shard is null) return ProblemAnswer.SendAsync(context, ProblemTable.NotServing, "the node is starting");
        if (path is "/keys") return AnswerKeysAsync(context, grant, scope, shard, query);
        if (context.Request.Method != HttpMethods.Post) return RefuseMethod(context, "POST", path.ToString());
        if (!query.IsEmpty)
            return ProblemAnswer.SendAsync(context, ProblemTable.ParameterUnknown, $"{path} takes a JSON body and no query parameters");
        if (HeaderOfOneKey(context.Request.Headers, takesIdempotencyKey: path is "/txn") is { } header)
        {
            return ProblemAnswer.SendAsync(context, ProblemTable.HeaderUnsupported, path is "/txn"
                ? $"the header {header} is not supported for a transaction. Use 'compare' instead"
                : $"the header {header} is not supported for a batch. "
                    + "Instead, each line can have its own \"if_match\", \"if_none_match\" and \"idempotency_key\"");
        }

        if (LeaderToAsk(context, shard) is { } leader) return Redirect.SendAsync(context, leader);
        return path is "/batch" ? batch.AnswerAsync(context, grant, scope, shard) : transactions.AnswerAsync(context, grant, scope, shard);
    }

    private Task AnswerKeysAsync(HttpContext context, Grant grant, Scope scope, IShard shard, ReadOnlySpan<char> rawQuery)
    {
        string method = context.Request.Method;
        bool isDelete = method == HttpMethods.Delete;
        if (!isDelete && method != HttpMethods.Get && method != HttpMethods.Head)
            return RefuseMethod(context, "GET, HEAD, DELETE", "/keys");
        if (isDelete && HeaderOfOneKey(context.Request.Headers, takesIdempotencyKey: false) is { } header)
            return ProblemAnswer.SendAsync(context, ProblemTable.HeaderUnsupported,
                $"the header {header} is not supported for a deletion by prefix. Such a deletion is safe to retry without the header");
        if (ManyQuery.Parse(rawQuery, scope, isDelete, out ManyQuery query, out string detail) is { } wrong)
            return ProblemAnswer.SendAsync(context, wrong, detail);
        Rights rights = isDelete ? Rights.Write : Rights.Read;
        if (grant.ForAll(rights, query.Prefix) is not { } permit) return Refused.OfKeys(grant, rights).SendAsync(context);
        if (settings.RefusalOf(grant, RouteCommands.OfKeys(isDelete, query.WithValues, query.Database)) is { } forbidden)
            return forbidden.SendAsync(context);

        DocumentRight.Note(context, settings, grant);
        return LeaderToAsk(context, shard) is { } leader
            ? Redirect.SendAsync(context, leader)
            : isDelete ? deletions.AnswerAsync(context, permit, shard, query) : list.AnswerAsync(context, permit, shard, query);
    }

    /// <summary>Returns the leader to redirect to, or null if this node carries out the request. A shard without a cluster port has one leader for all keys. It is
    /// named before a body is read that the client would have to send there anyway.</summary>
    private string? LeaderToAsk(HttpContext context, IShard shard) =>
        router.Cluster is null && !router.MustPassOn(context) ? Router.OtherLeaderOf(shard) : null;

    /// <summary>Returns a header that protects a write of one key and would be ignored here; null if there is none.</summary>
    internal static string? HeaderOfOneKey(IHeaderDictionary headers, bool takesIdempotencyKey) =>
        headers.ContainsKey(HeaderNames.IfMatch) ? HeaderNames.IfMatch
        : headers.ContainsKey(HeaderNames.IfNoneMatch) ? HeaderNames.IfNoneMatch
        : !takesIdempotencyKey && headers.ContainsKey(Headers.IdempotencyKey) ? Headers.IdempotencyKey
        : null;

    private static Task RefuseMethod(HttpContext context, string allowed, string path)
    {
        context.Response.Headers.Allow = allowed;
        return ProblemAnswer.SendAsync(context, ProblemTable.MethodNotAllowed, $"{path} takes {allowed}");
    }
}
