using System.Globalization;
using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Redis;
using Gache.Redis.Acl;
using Gache.Replication.Node;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Top;
using Gache.Server.Http.Watch;
using Gache.Store;
using Gache.Store.Slots;

namespace Gache.Server.Http.Access;

/// <summary>Lets a request into an application, at the node that the client asked (P13).</summary>
/// <param name="node">Has the counters of applications.</param>
/// <param name="maxConnectionsOf">Returns the most connections that an application may have at this node.</param>
/// <param name="route">Answers a request whose rights are checked.</param>
internal sealed class ApplicationGate(ServerParts node, Func<Scope, int> maxConnectionsOf, Func<HttpContext, Grant, Permit?, Task> route)
{
    private static readonly Declined NotAllowed = new(
        ProblemTable.Forbidden, $"only an administrator whom no rule restricts may name another application in {Headers.Application}");

    /// <summary>Returns true if the request names an application. It must then never run outside of that.</summary>
    public static bool IsNamedIn(HttpContext context) => context.Request.Headers.ContainsKey(Headers.Application);

    /// <summary>Replaces the client's rights by those of the application that the request names, until the response has ended.</summary>
    /// <returns>The reason why the client cannot act as that application, or null.</returns>
    public static Declined? Borrow(HttpContext context, AccessRules? rules, ref Grant grant)
    {
        Permit own = grant.Present;
        Grant? wanted = rules?.FindApplication(TypedText.Clean(context.Request.Headers[Headers.Application].ToString()));
        if (grant == Grant.Nobody) return Refused.NoPassword;
        if (wanted?.Scope == grant.Scope) return null;
        if (!grant.MayActAsApplication) return NotAllowed;
        if (wanted is null) return ApplicationChanges.Unknown;
        var loan = new BorrowedLogin(grant, own, wanted);
        context.Response.RegisterForDispose(loan);
        grant = loan.Grant;
        return null;
    }

    /// <summary>Answers a request of an application. Meanwhile it counts as a connection, so the same limit holds.</summary>
    public async Task AnswerAsync(HttpContext context, Grant grant, Permit? permit)
    {
        (Scope scope, long began) = (grant.Scope, node.Timer.Now);
        context.Features.Set(new RequestScope(scope));
        if (context.Request.Headers.ContainsKey(NodeHttp.RoutingHeader)) context.Response.Headers[Headers.Slots] = DescribeSlots(scope);
        ReadOnlySpan<char> path = Target.Parse(RawTarget.Of(context)).Path;
        bool isOfOneKey = path.StartsWith(Dispatcher.KeyPrefix, StringComparison.Ordinal);

        // A session of Redis commands counts itself, and a probe must pass at the limit, too.
        if (!isOfOneKey && path is not ("/keys" or "/batch" or "/txn" or "/watch"))
        {
            await route(context, grant, permit).ConfigureAwait(false);
            return;
        }

        (ApplicationCounters usage, int maxConnections) = (node.Usage.CountersOf(scope.Application), maxConnectionsOf(scope));
        bool isBeyondLimit = usage.CountRequest(1) > maxConnections;
        try
        {
            if (isBeyondLimit) usage.CountRejection();
            await (isBeyondLimit
                ? RetryStream.RefuseAsync(context, ProblemTable.Overloaded, RedisHost.TooManyConnections)
                : route(context, grant, permit)).ConfigureAwait(false);
        }
        finally
        {
            usage.CountRequest(-1);
        }

        if (!isBeyondLimit) Count(context, usage, isOfOneKey);
        if (node.Top.SampleOf(scope) is { } sample) HttpSampling.Count(sample, context, scope, node.Timer.Now - began);
    }

    /// <summary>Counts an answered request as a command, and the read of one key also as a hit or a miss.</summary>
    private static void Count(HttpContext context, ApplicationCounters usage, bool isOfOneKey)
    {
        int status = context.Response.StatusCode;
        if (status == StatusCodes.Status307TemporaryRedirect) return; // the next node counts it
        bool isRefused = status is StatusCodes.Status403Forbidden or StatusCodes.Status507InsufficientStorage;
        usage.CountCall(runMicroseconds: 0, hasFailed: HttpSampling.IsError(status), isRefused);
        bool readsKey = isOfOneKey && context.Request.Method is "GET" or "HEAD";
        if (readsKey && status is < StatusCodes.Status400BadRequest or StatusCodes.Status404NotFound)
            usage.CountLookups(areFound: status != StatusCodes.Status404NotFound, keys: 1);
    }

    private static string DescribeSlots(Scope scope) => scope.Slot is { } slot
        ? string.Create(CultureInfo.InvariantCulture, $"slot={slot}")
        : string.Create(CultureInfo.InvariantCulture, $"seed={Slot.SeedOf(Databases.PrefixOf(scope.DatabaseOf(0)))}");
}
