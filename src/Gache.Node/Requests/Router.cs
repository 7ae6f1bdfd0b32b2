using Gache.Cluster;
using Gache.Cluster.Calls;
using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Records;
using Gache.Cluster.Routing;
using Gache.Cluster.Slots;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Replication.Requests;
using Gache.Store.Slots;

namespace Gache.Node.Requests;

/// <summary>Where the leader of a slot's shard is: on this node, at a peer, or unknown at the moment.</summary>
/// <param name="Peer">The peer to ask.</param>
/// <param name="Nowhere">Why no node can be asked.</param>
/// <remarks>If both are null, ask this node.</remarks>
internal readonly record struct SlotLeader(ClusterPeer? Peer = null, Declined? Nowhere = null);

/// <summary>How long forwarded writes may take, from their start until their outcome is known.</summary>
/// <param name="Timeout">The time for the leader's answer and the log together.</param>
/// <param name="Wait">The time that a write may wait at the leader for its condition. Only the part that it has used counts.</param>
internal readonly record struct WriteTime(TimeSpan Timeout, TimeSpan Wait = default)
{
    /// <summary>Returns the time that is left for the log, if the answer was lost after this time.</summary>
    public TimeSpan LeftAfter(TimeSpan elapsed) =>
        TimeSpan.FromTicks(Math.Clamp((Timeout + Wait - elapsed).Ticks, 0, Timeout.Ticks));
}

/// <summary>Sends writes to a leader. The ticket is null if nobody could tell their outcome after a failover.</summary>
internal delegate Task<ShardResult[]> SendInTerm(TermTicket? ticket, CancellationToken until);

/// <summary>Finds the leader of a slot and calls it, for every protocol.</summary>
/// <remarks>Its result is a hint: the asked node decides by its own log. See DESIGN.md, "The router".</remarks>
internal sealed class Router
{
    /// <summary>Stands for the slot of a request that has none, or whose slot does not matter.</summary>
    public const int NoSlot = -1;

    /// <summary>When a client may try again while a slot moves.</summary>
    public static readonly TimeSpan MovingRetry = TimeSpan.FromMilliseconds(50);

    private readonly Action<Action> handOver;
    private readonly ReadsInFlight reads;
    private readonly ReadsInFlight waitingReads; // an idle node may always have one, so they are checked less often
    private ICalls? calls;
    private Func<ReplicaStatus>? ownStatus;

    /// <summary>Creates the router. It knows no other node before <see cref="Attach"/>.</summary>
    /// <param name="time">The clock, and the source of delays.</param>
    /// <param name="handOver">Runs a continuation later. A server passes <see cref="ToThreadPool"/>.</param>
    /// <param name="callTimeout">How long another node may take to answer a call.</param>
    public Router(TimeProvider time, Action<Action> handOver, TimeSpan callTimeout)
    {
        (Time, this.handOver, CallTimeout) = (time, handOver, callTimeout);
        Loop = new RequestLoop(this, handOver);
        reads = new ReadsInFlight(time, 2 * RequestLoop.PollInterval, KnownLeaders, IsReplaced);
        waitingReads = new ReadsInFlight(time, 25 * RequestLoop.PollInterval, KnownLeaders, IsReplaced);
    }

    /// <summary>Repeats requests until a leader takes them.</summary>
    public RequestLoop Loop { get; }

    /// <summary>Sends writes to the leaders of other shards; null in a node that asks no questions.</summary>
    public OtherShardWrites? OtherShards { get; set; }

    /// <summary>Closes requests whose answers are lost; null in a node that asks no questions.</summary>
    public RequestCloser? Closer { get; set; }

    /// <summary>The node's clock.</summary>
    public TimeProvider Time { get; }

    /// <summary>The most bytes of a hash or list that this node packs when it carries out a step or a page: <c>--max-value</c>.</summary>
    public int MaxPackedBytes { get; init; } = Store.StoreLimits.MaxValueBytes;

    /// <summary>How long another node may take to answer a call.</summary>
    public TimeSpan CallTimeout { get; }

    /// <summary>How long a request waits for a slot without owner or leader.</summary>
    public TimeSpan LeaderTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Continues after <see cref="Gather"/> if there is no socket loop; null to do so as after <see cref="Yield"/>.</summary>
    public Action<Action>? AfterOthers { get; set; }

    /// <summary>This node's part in the cluster, or null for a node without a cluster port, which knows only its own shard.</summary>
    public ClusterNode? Cluster { get; private set; }

    /// <summary>True if this node can call others. A node that is alone or is starting cannot.</summary>
    public bool CanCall => calls is not null;

    /// <summary>True if this node knows by itself which slots are outdated (P9). A read index says nothing about slots.</summary>
    public bool KnowsSlotsAsFollower => Cluster is null or { HasComparedAsMember: true };

    /// <summary>Runs a continuation on the thread pool.</summary>
    public static void ToThreadPool(Action next) => ThreadPool.UnsafeQueueUserWorkItem(static run => run(), next, preferLocal: false);

    /// <summary>Returns the <see cref="LeaderTimeout"/> that leaves a request time to be carried out and answered.</summary>
    public static TimeSpan LeaderTimeoutFor(TimeSpan requestTimeout) =>
        TimeSpan.FromSeconds(Math.Clamp(requestTimeout.TotalSeconds * 3 / 5, 1, 3));

    /// <summary>Connects this node with the others.</summary>
    /// <param name="cluster">This node's part in the cluster, or null if it has no cluster port.</param>
    /// <param name="peers">Calls other nodes.</param>
    /// <param name="status">Returns this node's view of its own shard.</param>
    public void Attach(ClusterNode? cluster, ICalls? peers, Func<ReplicaStatus> status) =>
        (ownStatus, Cluster, calls) = (status, cluster, peers);

    /// <summary>Finds the leader of a slot.</summary>
    public SlotLeader Find(IShard own, int slot) => Find(own.Status, slot);

    /// <summary>Finds the leader of a slot again, after a call. Only a node that <see cref="CanCall"/> may use this.</summary>
    public SlotLeader FindAgain(int slot) => Find(ownStatus!(), slot);

    /// <summary>Finds the leaders of all shards that are said to own some of these slots, in the order of their first slots.</summary>
    /// <remarks>Leaves out shards without a known leader.</remarks>
    public IEnumerable<SlotLeader> FindAll(IShard own, int first, int last)
    {
        if (Cluster?.Map is not { } map) yield break;
        ReplicaStatus status = own.Status;
        foreach (ShardId shard in map.OwnersOf(first, last))
        {
            if (shard == status.Shard && status.Role == ReplicaRole.Leader && Cluster.HasCompared) yield return default;
            else if (map.LeaderOf(shard) is { } leader && leader.Node != status.Node) yield return new SlotLeader(leader);
        }
    }

    /// <summary>Returns the API addresses of the members that <see cref="OtherMembers"/> leaves out, because they are gone.</summary>
    public IEnumerable<string> GoneMembers() =>
        CanCall ? ownStatus!().Members.Where(static member => member.IsGone).Select(static member => member.ApiAddress) : [];

    /// <summary>Returns the other nodes that lead a shard or may come to, each with true if it leads now.</summary>
    public IEnumerable<(ClusterPeer Peer, bool IsLeader)> OtherMembers()
    {
        if (!CanCall) yield break;
        ReplicaStatus status = ownStatus!();
        bool isMember = status.Role != ReplicaRole.Outside;
        foreach (MemberStatus member in isMember ? status.Members : [])
        {
            if (member.Node == status.Node || member.IsGone) continue;
            if (NodeAt(member.ApiAddress) is { } peer) yield return (peer, member.Node == status.Leader);
        }

        foreach (NodeView view in Cluster?.View.Nodes ?? [])
        {
            NodeRecord node = view.Record;
            if (!view.IsAlive || node.Shard.IsNone || node.Node == status.Node || (isMember && node.Shard == status.Shard)) continue;
            bool isLeader = Cluster!.Map.LeaderOf(node.Shard)?.Node == node.Node;
            yield return (new ClusterPeer(node.Node, node.ApiAddress, node.ClusterAddress), isLeader);
        }
    }

    /// <summary>Finds the shard of a slot. Returns <see cref="RouteKind.Here"/> for this node's own, else that shard's leader.</summary>
    public SlotRoute RouteOf(int slot, bool isStaleRead = false) => Cluster is { } cluster ? cluster.RouteOf(slot, isStaleRead) : default;

    /// <summary>Returns true if this node is not a member of this shard. Without a cluster it knows no other shard.</summary>
    public bool IsOtherShard(ShardId shard) => Cluster is not null && shard != ownStatus!().Shard;

    /// <summary>Returns true if another shard is known to own a slot. That is not so while the slot is between two shards.</summary>
    public bool IsOfOtherShard(int slot) => RouteOf(slot, isStaleRead: true).Shard is { } owner && owner != ownStatus!().Shard.ToString();

    /// <summary>Returns true if this follower's replica should get linearizable reads first. It names the leader if it cannot.</summary>
    public bool ReadsAsFollower(IShard own) => own.Status.AnswersReadsAsFollower && KnowsSlotsAsFollower;

    /// <summary>Returns the level at which this node's replica gets commands first; null if they go to the leader.</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="onlyReads">True if all the commands only read.</param>
    /// <param name="wanted">The promise that the client wants for reads.</param>
    public ReadLevel? LevelHere(IShard own, bool onlyReads, ReadLevel wanted) =>
        own.Status.Role == ReplicaRole.Leader ? (onlyReads ? wanted : ReadLevel.Linearizable)
        : !onlyReads ? null
        : wanted == ReadLevel.Stale ? ReadLevel.Stale
        : ReadsAsFollower(own) ? ReadLevel.LinearizableAtAnyMember
        : null;

    /// <summary>Returns the API address of the leader of this node's shard; null if this node leads, or if no leader is known.</summary>
    public static string? OtherLeaderOf(IShard own) => OtherLeaderOf(own.Status);

    /// <summary>Returns the leader of any shard; null if this node leads it, or if no leader can be called.</summary>
    public ClusterPeer? OtherLeaderOf(IShard? own, ShardId shard)
    {
        if (!CanCall || own is null) return null;
        if (own.Status.Shard != shard || own.Status.Role == ReplicaRole.Outside) return Cluster?.Map.LeaderOf(shard);
        return OtherLeaderOf(own) is { } api ? NodeAt(api) : null;
    }

    /// <summary>Returns true if a leader is a member of this node's shard. A null peer stands for this node.</summary>
    public static bool IsOfOwnShard(ClusterPeer? peer, ReplicaStatus status) =>
        peer is null || status.Members.Any(member => member.Node == peer.Node);

    /// <summary>Returns true if a slot goes to the leader that this node's replica knows, whichever leader gossip names.</summary>
    /// <remarks>
    /// Gossip may give the shard a slot that a follower's log lacks yet. All slots of the shard must go one way, to keep their order (P14).
    /// A leader that has not compared its slots must still wait. A node outside the shard knows its leader only by gossip.
    /// </remarks>
    public static bool GoesToOwnLeader(SlotRoute route, ReplicaStatus status) => route.Kind == RouteKind.Here
        || (status.Role is not (ReplicaRole.Leader or ReplicaRole.Outside) && route.Shard == status.Shard.ToString());

    /// <summary>Returns the facts from which the router takes the leaders of shards. While they are equal, no leader has changed.</summary>
    public (ReplicaRole Role, string? OtherLeader, SlotMap? Map, bool? IsComparing) Basis(IShard own) =>
        (own.Status.Role, OtherLeaderOf(own), Cluster?.Map, Cluster?.IsComparing);

    /// <summary>Returns the last of the slots from this one on that have the same owner, as far as is known.</summary>
    public int LastLike(int slot) => Cluster?.Map.LastLike(slot) ?? Slot.Count - 1;

    /// <summary>Returns the lowest feature level of the shards that own slots, as far as this node knows them.</summary>
    /// <param name="own">This node's shard, or null while the node starts.</param>
    public uint LowestFeatureLevel(IShard? own)
    {
        uint here = own?.Status.FeatureLevel ?? 0;
        if (Cluster is not { } cluster) return here;
        IEnumerable<ShardId> owners = cluster.Map.OwnersOf(0, Slot.Count - 1).Where(static shard => !shard.IsNone);
        return owners.Select(shard => shard == own?.Status.Shard ? here : cluster.LevelOf(shard)).DefaultIfEmpty(here).Min();
    }

    /// <summary>Returns the node of the cluster or of this node's shard with this API address; null if it cannot be called.</summary>
    public ClusterPeer? NodeAt(string api) => PeerAt(api) ?? MemberAt(api);

    /// <summary>Returns the cluster's node with this API address, or null if none is known.</summary>
    public ClusterPeer? PeerAt(string api) =>
        Cluster?.View.FindAt(api)?.Record is { } record ? new ClusterPeer(record.Node, api, record.ClusterAddress) : null;

    /// <summary>Returns why no node can be asked about a slot at the moment.</summary>
    public Declined WhyNowhere(int slot, SlotRoute route) => route.Kind switch
    {
        RouteKind.Unassigned when Cluster!.View.Cluster.IsNone => new Declined(ProblemTable.SlotsUnassigned,
            $"this node has not joined its cluster yet, so it does not know which shard owns slot {slot}. "
            + "Ask another node, or see this node's /readyz"),
        RouteKind.Unassigned => new Declined(ProblemTable.SlotsUnassigned,
            $"slot {slot} has no known owner. The nodes of its shard may be starting, waiting for their slots, or down for a long time. "
            + "Or this node has just started, and has not discovered that shard yet"),
        RouteKind.NoLeader when route.Shard is { } shard => new Declined(ProblemTable.NoLeader,
            $"slot {slot} belongs to shard {shard}, which has no known leader: an election is running, or its nodes cannot be reached"),
        RouteKind.NoLeader => new Declined(ProblemTable.NoLeader,
            $"this node has just started, and does not know yet which shard owns slot {slot}. "
            + "It is still reading its log and contacting other nodes"),
        _ => new Declined(ProblemTable.SlotMoving, $"slot {slot} is moving from one shard to another; try again", MovingRetry),
    };

    /// <summary>Leaves the caller's thread, which has other requests to answer.</summary>
    public HandOver Yield() => new(handOver);

    /// <summary>Continues on the socket loop that has received a request. Without one, it does <see cref="Yield"/>.</summary>
    public HandOver ReturnTo(CallerThread? caller) => new(ResumeOn(caller, isAfterPoll: false));

    /// <summary>Returns the action that continues a waiting request on its socket loop, or else as after <see cref="Yield"/>.</summary>
    /// <param name="caller">The thread on which the request began to wait; null unless it is a socket loop.</param>
    /// <param name="isAfterPoll">True if the loop must read its sockets first.</param>
    public Action<Action> ResumeOn(CallerThread? caller, bool isAfterPoll) =>
        caller is null ? handOver : isAfterPoll ? caller.Defer : caller.HandBack;

    /// <summary>Lets other requests arrive. A socket loop goes on when it has read all its sockets.</summary>
    /// <param name="caller">The calling thread; null unless it is a socket loop.</param>
    public HandOver Gather(CallerThread? caller) => new(caller is null ? AfterOthers ?? handOver : caller.Defer);

    /// <summary>Calls the leader of a slot. The caller does not continue on the thread that delivers answers.</summary>
    /// <param name="peer">The leader.</param>
    /// <param name="slot">The slot, or <see cref="NoSlot"/>.</param>
    /// <param name="kind">The kind of the call.</param>
    /// <param name="body">The request. Do not change it until the call has ended.</param>
    /// <param name="isRead">
    /// True if the caller may repeat the call. It then ends as <see cref="CallOutcome.Unknown"/> as soon as this node knows that another
    /// node leads the peer's shard.
    /// </param>
    /// <param name="gone">Cancelled when the caller no longer needs the answer. The peer is told.</param>
    /// <param name="timeout">How long the peer may take; null for <see cref="CallTimeout"/>.</param>
#pragma warning disable CA1068 // Most callers end with the token.
    public Task<CallResult> CallAsync(
        ClusterPeer peer, int slot, CallKind kind, ReadOnlyMemory<byte> body, bool isRead, CancellationToken gone, TimeSpan? timeout = null)
#pragma warning restore CA1068
    {
        var call = new AwaitedCall(handOver, kind.StaysOnLoop() ? CallerThread.Current : null);
        Action<CallResult> end = call.End;
        if (isRead) (end, gone) = (kind is CallKind.ForwardWait or CallKind.AwaitItems ? waitingReads : reads).Add(peer, slot, end, gone);
        calls!.Call(peer.ClusterAddress, peer.Node, kind, body, timeout ?? CallTimeout, end, gone);
        return call.Task;
    }

    /// <summary>Sends writes that are bound to their leader's term. If the answer is lost, the shard's log tells it (P11).</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="peer">The leader; null for this node.</param>
    /// <param name="send">Sends the writes.</param>
    /// <param name="time">How long the answer and the log may take.</param>
    /// <param name="parts">The number of parts of their receipt: 1 for Redis commands, and 1 for each plain write.</param>
    /// <param name="gone">Cancelled when the caller no longer needs the answer.</param>
    /// <returns>
    /// The results. They count only if the receipt is <see cref="ReceiptKind.Unknown"/>. If nothing was sent, there is at most one,
    /// which says why.
    /// </returns>
    public async Task<(ShardResult[] Ends, Receipt Receipt)> WriteInTermAsync(
        IShard own, ClusterPeer? peer, SendInTerm send, WriteTime time, int parts, CancellationToken gone)
    {
        (ReplicaStatus status, long began) = (own.Status, Time.GetTimestamp());
        bool isOwn = IsOfOwnShard(peer, status);
        if (!isOwn && Cluster is not null && OtherShards is { } others)
            return await others.WriteAsync(peer!, send, time, parts, gone).ConfigureAwait(false);

        using ReceiptWait? wait = status.MayServe && isOwn ? own.ExpectReceipt(status.Term, parts) : null;
        if (wait is null) return (await send(null, gone).ConfigureAwait(false), default);
        if (wait.TermOver.IsCancellationRequested) return ([], new Receipt(ReceiptKind.NotExecuted));
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(gone, peer is null ? default : wait.TermOver);
        ShardResult[] ends = await send(new TermTicket(wait.Id, wait.Term), ending.Token).ConfigureAwait(false);
        if (!Array.Exists(ends, static end => end.IsUnknown)) return (ends, default);

        if (peer is not null) _ = Closer?.CloseAsync(peer, wait);
        TimeSpan left = time.LeftAfter(Time.GetElapsedTime(began));
        do
        {
            await ((Task)wait.Outcome.WaitAsync(left, Time, gone)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            left = LeaderTimeout;
        }
        while (!wait.Outcome.IsCompleted && !gone.IsCancellationRequested && own.Status.IsStopped); // the outcome follows a large command

        await Yield(); // this thread may have run the replica's step
        return (ends, wait.Outcome.IsCompleted ? await wait.Outcome.ConfigureAwait(false) : default);
    }

    /// <summary>Sends plain writes in one term. If their answer is lost, it takes their results from the shard's log (P11).</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="peer">The leader.</param>
    /// <param name="areWrites">Says for each operation of the request whether it is a write.</param>
    /// <param name="send">Sends the request, and returns a result for each operation.</param>
    /// <param name="time">How long the answer and the log may take.</param>
    /// <param name="gone">Cancelled when the caller no longer needs the answer.</param>
    /// <returns>A result for each operation. It is unknown only if the log cannot tell.</returns>
    public async Task<ShardResult[]> WritePlainAsync(
        IShard own, ClusterPeer peer, bool[] areWrites, SendInTerm send, WriteTime time, CancellationToken gone)
    {
        int writes = areWrites.AsSpan().Count(true);
        (ShardResult[] ends, Receipt logged) = await WriteInTermAsync(own, peer, send, time, writes, gone).ConfigureAwait(false);
        if (logged.Kind == ReceiptKind.Unknown) return ends;
        if (ends.Length < areWrites.Length) return Array.ConvertAll(areWrites, _ => ends is [var why] ? why : ShardResult.NoEffect);
        if (WriteResults.Read(logged.Content.Span, writes) is not { } answers) return ends;
        for (int i = 0, position = 0; i < ends.Length; i++)
        {
            WriteAnswer? answer = areWrites[i] ? answers[position++] : null;
            if (ends[i].IsUnknown) ends[i] = answer is { } applied ? ShardResult.Of(applied) : ShardResult.NoEffect;
        }

        return ends;
    }

    /// <summary>Returns the refusal of a request whose call has no answer that can be read.</summary>
    /// <remarks>A write counts as not applied only if it surely did not arrive. Otherwise its outcome is unknown (P11).</remarks>
    public static Refusal RefusalOf(ClusterPeer peer, CallResult result, bool isRead) => result switch
    {
        { Outcome: CallOutcome.Unknown or CallOutcome.Answered } when !isRead => new(
            RefusalCode.Timeout,
            $"the command was forwarded to {peer.ApiAddress}, which did not answer ({result.Detail}). {Refusal.AdviceIfUnknown}"),
        _ => new(
            result.IsOverBound ? RefusalCode.Overloaded : RefusalCode.NotLeader,
            $"could not forward the request to {peer.ApiAddress}, the leader of the shard: {result.Detail}"),
    };

    private static string? OtherLeaderOf(ReplicaStatus status) =>
        status is { Role: not ReplicaRole.Leader, IsLeaderHeard: true, LeaderApi: { } leader } ? leader : null;

    private SlotLeader Find(ReplicaStatus status, int slot)
    {
        SlotRoute route = RouteOf(slot);
        if (!GoesToOwnLeader(route, status))
            return route.Kind == RouteKind.Elsewhere ? new SlotLeader(route.Peer) : new SlotLeader(Nowhere: WhyNowhere(slot, route));
        if (status.Role == ReplicaRole.Leader) return default;
        if (OtherLeaderOf(status) is { } api && NodeAt(api) is { } leader) return new SlotLeader(leader);

        // Without a cluster, a replica that cannot serve, or whose leader cannot be called, gives the reason itself.
        bool awaitsElection = status is { Role: not ReplicaRole.Outside, MayServe: true, IsLeaderHeard: false };
        if (Cluster is null && !awaitsElection) return default;
        string subject = Cluster is null ? "the shard" : $"slot {slot} belongs to this node's shard, which";
        return new SlotLeader(Nowhere: new Declined(
            ProblemTable.NoLeader, $"{subject} has no leader: an election is running, or a majority of its nodes cannot be reached"));
    }

    /// <summary>Returns the member of this node's shard with this API address and its raft port; null if there is none.</summary>
    private ClusterPeer? MemberAt(string api) =>
        CanCall && ownStatus!().Members.FirstOrDefault(member => member.ApiAddress == api && member.RaftAddress.Length > 0) is { } known
            ? new ClusterPeer(known.Node, api, known.RaftAddress)
            : null;

    private (NodeId Own, SlotMap? Others) KnownLeaders() =>
        (ownStatus!() is { IsLeaderHeard: true } status ? status.Leader : default, Cluster?.Map);

    /// <summary>Returns true if this node knows that another node leads the shard of a peer.</summary>
    private bool IsReplaced(NodeId peer, int slot)
    {
        ReplicaStatus status = ownStatus!();
        ShardId shard = Cluster is null ? status.Shard
            : Cluster.View.Find(peer)?.Record.Shard is { IsNone: false } known ? known
            : slot == NoSlot ? default : Cluster.Map.OwnerOf(slot).Shard;
        if (shard == status.Shard && status is { Role: not ReplicaRole.Outside, IsLeaderHeard: true }) return status.Leader != peer;
        return Cluster?.Map.LeaderOf(shard) is { } leader && leader.Node != peer;
    }
}
