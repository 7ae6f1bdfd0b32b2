using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Node.Top;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Parameters;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;

namespace Gache.Server.Http.Top;

/// <summary><c>GET /top</c>: the hot keys, large keys, slow commands and clients of the whole cluster.</summary>
/// <param name="cluster">Asks all nodes.</param>
/// <param name="answers">The budget of answers that are being sent.</param>
/// <param name="clients">Cuts off slow readers if the budget is used up.</param>
internal sealed class TopPage(ClusterTop cluster, ByteBudget answers, SlowClients clients)
{
    /// <summary>The path.</summary>
    public const string Path = "/top";

    /// <summary>Answers the request.</summary>
    public Task AnswerAsync(HttpContext context, Grant grant, Permit permit, ReadOnlySpan<char> query)
    {
        if (Page.RefuseUnlessRead(context) is { } refused) return refused;
        int limit = QueryParameters.DefaultTopLimit;
        var parameters = new QueryReader(query, HttpMethods.Get, Path, QueryParameters.OfTop);
        while (parameters.Read()) limit = (int)parameters.Number;
        return parameters.Wrong is { } wrong
            ? ProblemAnswer.SendAsync(context, wrong, parameters.Detail)
            : SendAsync(context, grant, permit, limit);
    }

    private async Task SendAsync(HttpContext context, Grant grant, Permit permit, int limit)
    {
        long began = RequestTime.Now;
        TopReport report = await cluster.GatherAsync().WaitAsync(context.RequestAborted).ConfigureAwait(false);
        RequestTime.Note(context, RequestTime.Spent.ByClient, began); // the first sample takes a second, which is not a slow request
        if (!await permit.HoldsAsync().ConfigureAwait(false))
        {
            await EndedRights.Of(permit).SendAsync(context).ConfigureAwait(false);
            return;
        }

        ByteWriter body = TopJson.Write(report, grant, limit);
        using var share = new BudgetShare(answers);
        if (!share.TryGrow(body.Length))
        {
            clients.MakeRoom(answers);
            await ProblemAnswer.SendAsync(context, ProblemTable.Overloaded,
                "this node is sending too many reports at once. Try again later").ConfigureAwait(false);
        }
        else if (Page.HasBody(context, Headers.Json, body.Length))
        {
            await clients.SendAsync(context, body.WrittenMemory, answers).ConfigureAwait(false);
        }
    }
}
