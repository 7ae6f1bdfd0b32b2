using System.Net.Http.Headers;
using Gache.Node.Problems;
using Gache.Replication.Membership;
using Gache.Server.Http.Problems;

namespace Gache.Server.Http.Cluster;

/// <summary>Forwards a join to the leader once, and returns the leader's answer.</summary>
/// <remarks>A join may arrive twice without harm: the second finds the member there. So <see cref="HttpClient"/> may send it again by itself.</remarks>
internal sealed class JoinHop(HttpClient client)
{
    /// <summary>Asks the leader, and answers as the leader did.</summary>
    public async Task PassOnAsync(HttpContext context, string leaderApi, JoinRequest request)
    {
        if (context.Request.Headers.ContainsKey(Headers.JoinHop))
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.NoLeader, $"leadership is changing: try again, or ask http://{leaderApi}")
                .ConfigureAwait(false);
            return;
        }

        try
        {
            using HttpResponseMessage answer = await JoinClient.SendAsync(client, leaderApi, request, isPassedOn: true, context.RequestAborted)
                .ConfigureAwait(false);
            byte[] body = await answer.Content.ReadAsByteArrayAsync(context.RequestAborted).ConfigureAwait(false);
            context.Response.StatusCode = (int)answer.StatusCode;
            if (answer.Headers.RetryAfter is RetryConditionHeaderValue { Delta: { } delta })
                context.Response.Headers.RetryAfter = ((long)Math.Ceiling(delta.TotalSeconds)).ToString(System.Globalization.CultureInfo.InvariantCulture);
            await Page.SendAsync(context, answer.Content.Headers.ContentType?.ToString(), body).ConfigureAwait(false);
        }
        catch (HttpRequestException unreachable) when (unreachable.HttpRequestError is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError)
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.NoLeader, $"could not reach the leader at http://{leaderApi}: try again")
                .ConfigureAwait(false);
        }
        catch (Exception silent) when (silent is HttpRequestException or OperationCanceledException && !context.RequestAborted.IsCancellationRequested)
        {
            // The join was sent, so the leader may have carried it out (P11).
            await ProblemAnswer.SendAsync(context, ProblemTable.Timeout,
                $"the join request was forwarded to http://{leaderApi}, which did not answer. "
                + "GET /cluster shows whether the node is a member. It is safe to retry")
                .ConfigureAwait(false);
        }
    }
}
