using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Node.Top;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Parameters;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;
using Gache.Store;

namespace Gache.Server.Http.Top;

/// <summary><c>GET /top</c>: the hot keys, large keys, slow commands and clients of the whole cluster.</summary>
/// <param name="cluster">Asks all nodes.</param>
/// <param name="answers">The budget of answers that are being sent.</param>
/// <param name="clients">Cuts off slow readers if the budget is used up.</param>
/// <param name="users">Returns the users and applications; null if there are none.</param>
internal sealed class TopPage(ClusterTop cluster, ByteBudget answers, SlowClients clients, Func<AccessDocument?> users)
{
    /// <summary>The path.</summary>
    public const string Path = "/top";

    /// <summary>Answers the request.</summary>
    public Task AnswerAsync(HttpContext context, Grant grant, Permit permit, ReadOnlySpan<char> query)
    {
        if (Page.RefuseUnlessRead(context) is { } refused) return refused;
        int limit = QueryParameters.DefaultTopLimit;
        var parameters = new QueryReader(query, HttpMethods.Get, Path, QueryParameters.OfTop);
        string? name = null;
        while (parameters.Read())
        {
            if (ReferenceEquals(parameters.Parameter, QueryParameters.TopApplication)) name = parameters.Text.ToString();
            else limit = (int)parameters.Number;
        }

        if (parameters.Wrong is { } wrong) return ProblemAnswer.SendAsync(context, wrong, parameters.Detail);
        if (name is null || (grant.Scope.IsApplication && users()?.FindApplication(name)?.Id == grant.Application))
            return SendAsync(context, grant, permit, limit, grant.Scope.Observed);

        if (!grant.MayActAsApplication)
            return ProblemAnswer.SendAsync(context, ProblemTable.Forbidden, "only an administrator whom no rule restricts may use --app");

        return users()?.FindApplication(name) is { } found
            ? SendAsync(context, Grant.Administrator, permit, limit, Scope.Of(found.Id))
            : ProblemAnswer.SendAsync(context, ProblemTable.UserUnknown, "there is no application with this name. Run gache app list");
    }

    private async Task SendAsync(HttpContext context, Grant grant, Permit permit, int limit, Scope scope)
    {
        long began = RequestTime.Now;
        TopReport report = await cluster.GatherAsync(scope).WaitAsync(context.RequestAborted).ConfigureAwait(false);
        RequestTime.Note(context, RequestTime.Spent.ByClient, began); // the first sample takes a second, which is not a slow request
        if (!await permit.HoldsAsync().ConfigureAwait(false))
        {
            await EndedRights.Of(permit).SendAsync(context).ConfigureAwait(false);
            return;
        }

        if (grant.Scope.IsApplication) report = report with { Alarms = [] }; // they name other applications, and their prefixes
        ByteWriter body = TopJson.Write(report, grant, limit, id => users()?.FindApplication(id)?.Name);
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
