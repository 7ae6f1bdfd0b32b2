using Gache.Cluster.Calls;
using Gache.Cluster.Slots;

namespace Gache.Node.Requests;

/// <summary>The questions that a node can ask all nodes. The numbers travel between nodes.</summary>
internal enum NodeQuestion : byte
{
    /// <summary>Lists the Redis clients that pass a filter.</summary>
    ListClients = 1,

    /// <summary>Disconnects the Redis clients that pass a filter.</summary>
    KillClients = 2,

    /// <summary>Ends the wait of a blocked Redis client.</summary>
    UnblockClient = 3,

    /// <summary>Returns the newest slow commands.</summary>
    ReadSlowLog = 4,

    /// <summary>Forgets the slow commands.</summary>
    ResetSlowLog = 5,

    /// <summary>Returns the next lines for MONITOR.</summary>
    ReadMonitor = 6,

    /// <summary>Exchanges the cluster's settings.</summary>
    MergeSettings = 16,

    /// <summary>Returns the highest limit of the store that the node can hold.</summary>
    StoreCapacity = 17,

    /// <summary>Lets the counters of INFO begin at zero.</summary>
    ResetStatistics = 18,

    /// <summary>Asks whether the node could hold its data without <c>--overflow</c>.</summary>
    OverflowFits = 19,

    /// <summary>Returns hot and large keys, commands and clients, and keeps the node sampling.</summary>
    Top = 20,

    /// <summary>Returns the alarms that are raised.</summary>
    Alarms = 21,

    /// <summary>Returns the members of the node's shard, if the node leads it.</summary>
    ListMembers = 36,

    /// <summary>Returns the node's shard, term and commit index, if the node leads.</summary>
    LogPosition = 44,

    /// <summary>Returns the outcome of a request that the asking node has sent to the leader of the node's shard.</summary>
    FindReceipt = 45,

    /// <summary>Refuses a forwarded request for the rest of its term, and returns the last index of the log, if the node leads.</summary>
    CloseRequest = 46,

    /// <summary>Returns the node's uptime in milliseconds, as soon as no long request holds its store.</summary>
    AwaitStore = 47,

    /// <summary>Gives invalidations to a Redis client that another one redirects to.</summary>
    Invalidate = 48,

    /// <summary>Tells the node's tracking clients of a flush.</summary>
    Flushed = 56,

    /// <summary>Returns how many followers have an entry, if the node leads.</summary>
    CountCopies = 57,

    /// <summary>Returns the times in which the node has lately committed a batch, and confirmed a read.</summary>
    Latency = 58,

    /// <summary>Returns the API addresses of the members that may run long reads, each with a line end, if the node leads.</summary>
    NameReaders = 59,

    /// <summary>Replies when the node has a revision of the users.</summary>
    AwaitUsers = 72,

    /// <summary>Returns the entries of ACL LOG.</summary>
    ReadAclLog = 73,

    /// <summary>Forgets the entries of ACL LOG.</summary>
    ResetAclLog = 74,

    /// <summary>Waits for a turn to change the users, or ends one.</summary>
    ChangeTurn = 75,

    /// <summary>Reads or deletes the cursor of an aggregation, if the node has it.</summary>
    UseCursor = 80,

    /// <summary>Says that the client is sent the last page of that cursor.</summary>
    ConfirmCursor = 81,

    /// <summary>Returns the last key of a cursor of SCAN, if the node remembers it.</summary>
    FindScanCursor = 88,

    /// <summary>Returns what each application uses at the node.</summary>
    ApplicationUsage = 96,

    /// <summary>Returns the newest slow commands of one application.</summary>
    ReadApplicationSlowLog = 97,

    /// <summary>Forgets the slow commands of one application.</summary>
    ResetApplicationSlowLog = 98,

    /// <summary>Like <see cref="ReadMonitor"/>, for one application.</summary>
    ReadApplicationMonitor = 99,

    /// <summary>Returns the figures of one application for INFO.</summary>
    ReadApplicationStatistics = 100,

    /// <summary>Like <see cref="ResetStatistics"/>, for one application.</summary>
    ResetApplicationStatistics = 101,

    /// <summary>Kills the node's long script if it belongs to one application.</summary>
    KillApplicationScript = 102,

    /// <summary>Forgets the compiled scripts of one application, or those of the ordinary users.</summary>
    ForgetScripts = 103,

    /// <summary>Like <see cref="Top"/>, for one application.</summary>
    ApplicationTop = 104,

    /// <summary>Returns the hits, misses, evictions, expiries and bytes of each application at the node.</summary>
    ApplicationTraffic = 105,

    /// <summary>Returns the clients that use the older of an application's two passwords.</summary>
    OldPasswords = 106,

    /// <summary>Returns how many keys of one application, or how many ordinary keys, the node has evicted.</summary>
    CountEvictions = 112,
}

/// <summary>One node's reply to a question.</summary>
/// <param name="Node">The node's API address.</param>
/// <param name="Body">The reply; empty if there is none.</param>
/// <param name="Fault">Why the node has not replied; null if it has.</param>
internal readonly record struct NodeReply(string Node, ReadOnlyMemory<byte> Body, string? Fault = null)
{
    /// <summary>True if the node has not replied, and the reason is neither an unknown question nor a lack of memory.</summary>
    public bool IsUnreachable { get; init; }
}

/// <summary>Asks all living nodes at once, and replies to their questions (<see cref="CallKind.Question"/>).</summary>
/// <remarks>The asking node checks its client's rights (P13). An answer begins with the byte 1; it is empty if there is no reply.</remarks>
/// <param name="router">Finds and calls the other nodes.</param>
/// <param name="ownAddress">This node's API address.</param>
internal sealed class AllNodes(Router router, string ownAddress) : ICallHandler
{
    /// <summary>The most bytes of a reply.</summary>
    public const int MaxReplyBytes = CallLimits.MaxBodyBytes - 1;

    /// <summary>How long a silent node delays a question, unless the caller names another time.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private readonly Dictionary<NodeQuestion, Func<ReadOnlyMemory<byte>, Task<ReadOnlyMemory<byte>>>> handlers = [];

    /// <summary>Sets the function that replies to a question. Call it before the node serves calls.</summary>
    /// <remarks>The function runs on the thread pool, and must not throw for bad bytes.</remarks>
    public void ReplyTo(NodeQuestion question, Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> reply) =>
        ReplyLaterTo(question, body => Task.FromResult(reply(body)));

    /// <summary>Like <see cref="ReplyTo"/>, for a function that waits. It must limit its own time.</summary>
    public void ReplyLaterTo(NodeQuestion question, Func<ReadOnlyMemory<byte>, Task<ReadOnlyMemory<byte>>> reply) =>
        handlers[question] = reply;

    /// <summary>Returns the other members of this node's shard, and all other nodes that gossip takes to be alive.</summary>
    public IEnumerable<ClusterPeer> Others() => router.OtherMembers().Select(static one => one.Peer)
        .Concat((router.Cluster?.View.Nodes ?? [])
            .Where(one => one.IsAlive && one.Record.Shard.IsNone && one.Record.ApiAddress != ownAddress)
            .Select(static one => new ClusterPeer(one.Record.Node, one.Record.ApiAddress, one.Record.ClusterAddress)))
        .DistinctBy(static peer => peer.Node);

    /// <summary>Returns the API addresses of the nodes that were asked, and of the dead ones that are still expected.</summary>
    public SortedSet<string> AddressesWith(IEnumerable<NodeReply> replies)
    {
        IEnumerable<string> known = (router.Cluster?.View.WithoutFormerMembers() ?? []).Select(static one => one.Record.ApiAddress);
        return new([.. known, .. router.GoneMembers(), .. replies.Select(static one => one.Node)], StringComparer.Ordinal);
    }

    /// <summary>Asks this node and all others. Returns a reply for each, with that of this node first.</summary>
    /// <param name="question">The question.</param>
    /// <param name="body">Its details.</param>
    /// <param name="timeout">How long the other nodes may take; null for <see cref="Timeout"/>. With zero they are not asked.</param>
    public Task<NodeReply[]> AskAsync(NodeQuestion question, ReadOnlyMemory<byte> body = default, TimeSpan? timeout = null)
    {
        IEnumerable<ClusterPeer?> others = timeout == TimeSpan.Zero ? [] : Others();
        return Task.WhenAll(others.Prepend(null).Select(peer => AskAsync(peer, question, body, timeout ?? Timeout)));
    }

    /// <summary>Asks one node. A null peer stands for this one.</summary>
    /// <remarks>A question <paramref name="isForLeader"/> ends as soon as another node is known to lead the peer's shard.</remarks>
    public async Task<NodeReply> AskAsync(
        ClusterPeer? peer, NodeQuestion question, ReadOnlyMemory<byte> body, TimeSpan timeout, bool isForLeader = false)
    {
        if (peer is null) return new NodeReply(ownAddress, await ReplyAsync(question, body).ConfigureAwait(false));
        byte[] request = [(byte)question, .. body.Span];
        CallResult result = await router
            .CallAsync(peer, Router.NoSlot, CallKind.Question, request, isRead: isForLeader, CancellationToken.None, timeout)
            .ConfigureAwait(false);
        bool isAnswered = result.Outcome == CallOutcome.Answered;
        if (isAnswered && result.Body.Span is [1, ..]) return new NodeReply(peer.ApiAddress, result.Body[1..]);
        if (isAnswered) return new NodeReply(peer.ApiAddress, default, "it does not know the question");
        return new NodeReply(peer.ApiAddress, default, result.Detail) { IsUnreachable = !result.IsOverBound };
    }

    /// <inheritdoc/>
    public void Handle(
        Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
    {
        if (body.IsEmpty || !handlers.ContainsKey((NodeQuestion)body.Span[0])) answer(default);
        else _ = AnswerAsync();

        async Task AnswerAsync()
        {
            ReadOnlyMemory<byte> reply = await ReplyAsync((NodeQuestion)body.Span[0], body[1..]).ConfigureAwait(false);
            answer((byte[])[1, .. reply.Span]);
        }
    }

    private async Task<ReadOnlyMemory<byte>> ReplyAsync(NodeQuestion question, ReadOnlyMemory<byte> body)
    {
        await router.Yield(); // the caller's thread serves sockets
        return await handlers[question](body).ConfigureAwait(false);
    }
}
