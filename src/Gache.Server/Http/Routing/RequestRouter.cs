using Gache.Cluster;
using Gache.Cluster.Routing;
using Gache.Cluster.Slots;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Server.Http.Bodies;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;

namespace Gache.Server.Http.Routing;

/// <summary>Decides which node carries out a request on keys. If that is another node, answers 307, or forwards the request over the cluster port or the raft port.</summary>
/// <remarks>
/// Its decision is only a hint. The replica that gets the request decides finally, and <see cref="FollowAsync"/> acts on its refusal.
/// </remarks>
internal sealed class RequestRouter(RoutingMode mode)
{
    private const int MaxWaiting = 1_024;
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MovingRetry = TimeSpan.FromMilliseconds(50);

    private int waiting;
    private Func<ReplicaStatus>? status;

    /// <summary>Slow clients that hold a part of a limited budget. All requests that may be forwarded share this list.</summary>
    public SlowClients Clients { get; init; } = new(TimeProvider.System);

    /// <summary>This node's part in the cluster, or null for a node without a cluster port, which knows only its own shard.</summary>
    public ClusterNode? Cluster { get; private set; }

    /// <summary>Forwards requests to other nodes; null for a node that is alone or is starting.</summary>
    public ForwardClient? Forwarding { get; private set; }

    /// <summary>Connects this node with the others.</summary>
    /// <param name="cluster">This node's part in the cluster, or null if it has no cluster port.</param>
    /// <param name="forwarding">Forwards requests to other nodes.</param>
    /// <param name="ownStatus">Returns this node's view of its own shard.</param>
    public void Attach(ClusterNode? cluster, ForwardClient forwarding, Func<ReplicaStatus> ownStatus) =>
        (Cluster, Forwarding, status) = (cluster, forwarding, ownStatus);

    /// <summary>Finds the shard of a slot. Returns <see cref="RouteKind.Here"/> if it is this node's own, else that shard's leader.</summary>
    public SlotRoute Find(int slot, bool isStaleRead = false) => Cluster is { } cluster ? cluster.RouteOf(slot, isStaleRead) : default;

    /// <summary>Returns the API address of the node that leads this node's own shard; null if this node leads it, or if no leader is known.</summary>
    public static string? OtherLeaderOf(IShard own) => own.Status is { Role: not ReplicaRole.Leader, IsLeaderHeard: true, LeaderApi: { } leader } ? leader : null;

    /// <summary>Returns why no node can be asked about a slot at the moment.</summary>
    public Declined WhyNowhere(int slot, SlotRoute route) => route.Kind switch
    {
        RouteKind.Unassigned when Cluster!.View.Cluster.IsNone => new Declined(ProblemTable.SlotsUnassigned,
            $"this node has not found its cluster yet, so it does not know who owns slot {slot}; its /readyz says what it waits for; ask another node"),
        RouteKind.Unassigned => new Declined(ProblemTable.SlotsUnassigned,
            $"no shard is known that owns slot {slot}: its nodes have not started yet, wait for their slots, or have been gone for long, or this node has just started and has not heard of them"),
        RouteKind.NoLeader when route.Shard is { } shard => new Declined(ProblemTable.NoLeader,
            $"slot {slot} belongs to shard {shard}, which has no known leader: an election is running, or its nodes cannot be reached"),
        RouteKind.NoLeader => new Declined(ProblemTable.NoLeader,
            $"this node does not know yet who owns slot {slot}: it has just started, and is still learning this from its log and from other nodes"),
        _ => new Declined(ProblemTable.SlotMoving, $"slot {slot} is moving from one shard to another; try again", MovingRetry),
    };

    /// <summary>Sends the request to another node.</summary>
    /// <param name="context">The request.</param>
    /// <param name="permit">The permit for the request.</param>
    /// <param name="node">The node to ask.</param>
    /// <param name="body">The body if it was read already, else null.</param>
    /// <param name="txn">Receives the answer of a transaction; null for all other requests.</param>
    public Task SendAsync(HttpContext context, Permit permit, ClusterPeer node, ReadOnlyMemory<byte>? body, PassedTxn? txn = null) =>
        MustPassOn(context) && Forwarding is { } forwarding ? forwarding.SendAsync(context, permit, node, body, txn) : Redirect.SendAsync(context, node.ApiAddress);

    /// <summary>Sends the request to the leader of this node's own shard.</summary>
    public Task SendToLeaderAsync(HttpContext context, Permit permit, string leaderApi, ReadOnlyMemory<byte>? body, PassedTxn? txn = null) =>
        NodeAt(leaderApi) is { } leader ? SendAsync(context, permit, leader, body, txn)
        : Forwarding is not null && MustPassOn(context)
            ? ProblemAnswer.SendAsync(context, ProblemTable.NoLeader, $"this node cannot forward to {leaderApi} yet", MovingRetry)
            : Redirect.SendAsync(context, leaderApi);

    /// <summary>Sends the request to the owner of its slot. If no owner or leader is known, waits for one for up to a second.</summary>
    /// <param name="context">The request.</param>
    /// <param name="permit">The permit for the request.</param>
    /// <param name="slot">The slot of the request's key.</param>
    /// <param name="body">The body if it was read already, else null.</param>
    /// <param name="serveHere">Carries out the request if this shard gets the slot meanwhile. Null if that was tried already; then the client must try again.</param>
    /// <param name="txn">Receives the answer of a transaction; null for all other requests.</param>
    /// <param name="isStaleRead">True if any member may answer.</param>
    public async Task SendToOwnerAsync(HttpContext context, Permit permit, int slot, ReadOnlyMemory<byte>? body, Func<Task>? serveHere, PassedTxn? txn = null, bool isStaleRead = false)
    {
        if (Cluster is null)
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.SlotsUnassigned, "another shard owns the key's slot, and without --cluster-port this node does not know which one; ask another node").ConfigureAwait(false);
            return;
        }

        SlotRoute route = Find(slot, isStaleRead);
        if (route.Kind is RouteKind.Moving or RouteKind.NoLeader or RouteKind.Here) route = await WaitAsync(context, slot, route, serveHere is not null, isStaleRead).ConfigureAwait(false);
        await (route.Kind switch
        {
            RouteKind.Elsewhere => SendAsync(context, permit, route.Peer!, body, txn),
            RouteKind.Here when serveHere is not null => serveHere(),
            _ => WhyNowhere(slot, route).SendAsync(context),
        }).ConfigureAwait(false);
    }

    /// <summary>Acts on a refusal of this node's replica: sends the request to the node that can carry it out, or answers with the problem.</summary>
    public Task FollowAsync(HttpContext context, Permit permit, Refusal refusal, int slot, ReadOnlyMemory<byte>? body, PassedTxn? txn = null) => refusal switch
    {
        { Code: RefusalCode.NotLeader, LeaderApi: { } leader } => SendToLeaderAsync(context, permit, leader, body, txn),
        { Code: RefusalCode.NotServed } => SendToOwnerAsync(context, permit, slot, body, serveHere: null, txn),
        _ => RefusalAnswer.SendAsync(context, refusal),
    };

    /// <summary>Returns true if this node must forward the request: with <c>--routing proxy</c>, or if the client cannot or should not send the request again itself.</summary>
    /// <remarks>
    /// A client cannot send a body without length twice (<c>curl -L -T -</c>). A browser that follows a redirect for a page's script no longer says which page asks
    /// (<c>Origin: null</c>), and the next node would refuse it. A request that another node forwarded is forwarded again.
    /// </remarks>
    public bool MustPassOn(HttpContext context) =>
        mode == RoutingMode.Proxy || ForwardedHop.CountOf(context) > 0 || Redirect.IsStreamed(context.Request)
        || IsOfPage(context.Request.Headers)
        || string.Equals(context.Request.Headers[NodeHttp.RoutingHeader], NodeHttp.Proxy, StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the node of the cluster or of this node's own shard with this API address; null if requests cannot be forwarded to it.</summary>
    public ClusterPeer? NodeAt(string api) => PeerAt(api) ?? MemberAt(api);

    /// <summary>Returns the cluster's node with this API address, or null if none is known.</summary>
    public ClusterPeer? PeerAt(string api) => Cluster?.View.FindAt(api)?.Record is { } record
        ? new ClusterPeer(record.Node, api, record.ClusterAddress)
        : null;

    /// <summary>Returns the member of this node's own shard with this API address, to be called at its raft port; null if there is none.</summary>
    private ClusterPeer? MemberAt(string api)
    {
        if (status is null || Forwarding is null) return null;
        return status().Members.FirstOrDefault(member => member.ApiAddress == api && member.RaftAddress.Length > 0) is { } known
            ? new ClusterPeer(known.Node, api, known.RaftAddress)
            : null;
    }

    /// <summary>Returns true if a script of a web page sent the request. A browser that follows a link can be redirected without harm.</summary>
    private static bool IsOfPage(IHeaderDictionary headers) =>
        headers.Origin.Count > 0 || (headers.ContainsKey(BrowserSigns.SecFetchSite) && headers[BrowserSigns.SecFetchMode] != "navigate");

    private async Task<SlotRoute> WaitAsync(HttpContext context, int slot, SlotRoute route, bool mayServe, bool isStaleRead)
    {
        long began = RequestTime.Now;
        try
        {
            if (Interlocked.Increment(ref waiting) > MaxWaiting) return route;
            for (TimeSpan waited = TimeSpan.Zero; waited < LongestWait; waited += LookAgain)
            {
                await Task.Delay(LookAgain).ConfigureAwait(false);
                route = Find(slot, isStaleRead);
                if (route.Kind is RouteKind.Elsewhere or RouteKind.Unassigned || (route.Kind == RouteKind.Here && mayServe)) return route;
            }

            return route;
        }
        finally
        {
            Interlocked.Decrement(ref waiting);
            RequestTime.Note(context, RequestTime.Spent.FindingOwner, began);
        }
    }
}
