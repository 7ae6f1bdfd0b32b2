using Gache.Cluster;
using Gache.Cluster.Routing;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Access;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;
using Gache.Store.Settings;

namespace Gache.Server.Http.Routing;

/// <summary>Sends an HTTP request to the node that the <see cref="Router"/> names: it answers 307, or forwards the request.</summary>
/// <remarks>The replica that gets the request decides finally, and <see cref="FollowAsync"/> acts on its refusal.</remarks>
internal sealed class RequestRouter(ApiSettings settings, Router leaders, SlowClients clients, CancellationToken stopping)
{
    private readonly ForwardClient forwarding = new(leaders, settings, clients, stopping);

    /// <summary>Finds and calls the leaders.</summary>
    public Router Leaders => leaders;

    /// <summary>The slow clients that hold a part of a budget.</summary>
    public SlowClients Clients => clients;

    /// <summary>This node's part in the cluster, or null for a node without a cluster port, which knows only its own shard.</summary>
    public ClusterNode? Cluster => leaders.Cluster;

    /// <summary>Forwards requests to other nodes; null for a node that is alone or is starting.</summary>
    public ForwardClient? Forwarding => leaders.CanCall ? forwarding : null;

    /// <summary>Sends the request to the leader of this node's own shard.</summary>
    public Task SendToLeaderAsync(
        HttpContext context, Permit permit, string leaderApi, ReadOnlyMemory<byte>? body, PassedTxn? txn = null, Repeatable? repeat = null)
    {
        bool expectsNoRedirect = repeat is { Lent: not null };
        if (!leaders.CanCall || !(expectsNoRedirect || MustPassOn(context))) return Redirect.SendAsync(context, leaderApi);
        return leaders.NodeAt(leaderApi) is { } leader
            ? forwarding.SendAsync(context, permit, leader, body, txn, repeat)
            : ProblemAnswer.SendAsync(context, ProblemTable.NoLeader,
                $"this node cannot forward requests to the leader at {leaderApi} yet. Try again", Router.MovingRetry);
    }

    /// <summary>Sends the request to the owner of its slot. If no owner or leader is known, waits for one.</summary>
    /// <param name="context">The request.</param>
    /// <param name="permit">The permit for the request.</param>
    /// <param name="slot">The slot of the request's key.</param>
    /// <param name="body">The body if it was read already, else null.</param>
    /// <param name="serveHere">Carries out the request if this shard gets the slot meanwhile; null if that was tried already.</param>
    /// <param name="txn">Receives the answer of a transaction; null for all other requests.</param>
    /// <param name="repeat">Lets the request go to the next leader; null if it must not.</param>
    public async Task SendToOwnerAsync(
        HttpContext context, Permit permit, int slot, ReadOnlyMemory<byte>? body, Func<Task>? serveHere, PassedTxn? txn = null,
        Repeatable? repeat = null)
    {
        if (Cluster is null)
        {
            const string Unknown =
                "another shard owns the key's slot. This node cannot find that shard, because it runs without --cluster-port. "
                + "Try another node";
            await ProblemAnswer.SendAsync(context, ProblemTable.SlotsUnassigned, Unknown).ConfigureAwait(false);
            return;
        }

        bool isStaleRead = repeat is { IsStale: true };
        SlotRoute route = leaders.RouteOf(slot, isStaleRead);
        if (!IsDecided(route, serveHere))
        {
            long began = RequestTime.Now;
            route = await AwaitOwnerAsync(slot, isStaleRead, serveHere).ConfigureAwait(false);
            RequestTime.Note(context, RequestTime.Spent.FindingOwner, began);
        }

        await (route.Kind switch
        {
            RouteKind.Elsewhere when leaders.CanCall && MustPassOn(context) =>
                forwarding.SendAsync(context, permit, route.Peer!, body, txn, repeat),
            RouteKind.Elsewhere => Redirect.SendAsync(context, route.Peer!.ApiAddress),
            RouteKind.Here when serveHere is not null => serveHere(),
            _ => leaders.WhyNowhere(slot, route).SendAsync(context),
        }).ConfigureAwait(false);
    }

    /// <summary>Acts on a refusal of this node's replica: sends the request to another node, or answers with the problem.</summary>
    public Task FollowAsync(
        HttpContext context, Permit permit, Refusal refusal, int slot, ReadOnlyMemory<byte>? body, PassedTxn? txn = null,
        Repeatable? repeat = null) => refusal switch
        {
            { Code: RefusalCode.NotLeader, LeaderApi: { } leader } => SendToLeaderAsync(context, permit, leader, body, txn, repeat),
            { Code: RefusalCode.NotServed } => SendToOwnerAsync(context, permit, slot, body, serveHere: null, txn, repeat),
            _ => RefusalAnswer.SendAsync(context, refusal),
        };

    /// <summary>Returns true with <c>--routing proxy</c>, or if the client cannot or should not send the request again itself.</summary>
    /// <remarks>
    /// A client cannot send a body without length twice (<c>curl -L -T -</c>). A browser that follows a redirect for a page's script no
    /// longer says which page asks (<c>Origin: null</c>), and the next node would refuse it. A forwarded request is forwarded again.
    /// A node of an earlier version would ignore <see cref="Headers.Application"/>, so only a client that asks for it is sent there.
    /// </remarks>
    public bool MustPassOn(HttpContext context) =>
        ((settings.Routing == RoutingMode.Proxy || ApplicationGate.IsNamedIn(context)) && !AsksFor(context, NodeHttp.Redirect))
        || AsksFor(context, NodeHttp.Proxy)
        || ForwardedHop.CountOf(context) > 0 || Redirect.IsStreamed(context.Request) || IsOfPage(context.Request.Headers);

    private ValueTask<SlotRoute> AwaitOwnerAsync(int slot, bool isStaleRead, Func<Task>? serveHere) =>
        leaders.Loop.PollAsync(() => leaders.RouteOf(slot, isStaleRead), route => IsDecided(route, serveHere), CancellationToken.None);

    private static bool IsDecided(SlotRoute route, Func<Task>? serveHere) =>
        route.Kind is RouteKind.Elsewhere or RouteKind.Unassigned || (route.Kind == RouteKind.Here && serveHere is not null);

    private static bool AsksFor(HttpContext context, string routing) =>
        string.Equals(context.Request.Headers[NodeHttp.RoutingHeader], routing, StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns true if the script of a web page sent the request. A browser that follows a link may be redirected.</summary>
    private static bool IsOfPage(IHeaderDictionary headers) =>
        headers.Origin.Count > 0
        || (headers.ContainsKey(BrowserSigns.SecFetchSite) && headers[BrowserSigns.SecFetchMode] != "navigate");
}
