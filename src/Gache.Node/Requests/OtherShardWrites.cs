using Gache.Cluster.Gossip;
using Gache.Cluster.Slots;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Store.Effects;

namespace Gache.Node.Requests;

/// <summary>
/// Sends writes to the leader of another shard, and asks that shard's members for the outcome if the answer is lost (P11). It has both
/// ends of these questions. See ../Commands/DESIGN.md, "Receipts".
/// </summary>
internal sealed class OtherShardWrites
{
    /// <summary>An older position is as safe, but a member that has restarted since could not tell the outcome.</summary>
    private static readonly TimeSpan PositionLasts = TimeSpan.FromSeconds(5);

    /// <summary>How long a question for the position may be unanswered before it is sent again.</summary>
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromMilliseconds(250);

    /// <summary>How long a member waits for the end of a term before it says that it cannot tell yet.</summary>
    private static readonly TimeSpan MemberWait = TimeSpan.FromSeconds(1);

    private const byte NotYet = byte.MaxValue; // in place of a kind of receipt

    private readonly Lock gate = new();
    private readonly Dictionary<NodeId, (Task<NodeReply> Reply, long Asked)> positions = []; // by leader
    private readonly Router router;
    private readonly AllNodes nodes;
    private readonly Func<IShard?> shard;
    private ulong lastNumber = ForeignRequest.KeptFlag;

    /// <summary>Creates the part, and lets this node reply to the questions of others.</summary>
    /// <param name="router">Knows the other nodes.</param>
    /// <param name="nodes">Asks them.</param>
    /// <param name="shard">Returns this node's shard; null while the node starts.</param>
    public OtherShardWrites(Router router, AllNodes nodes, Func<IShard?> shard)
    {
        (this.router, this.nodes, this.shard) = (router, nodes, shard);
        nodes.ReplyTo(NodeQuestion.LogPosition, _ => EncodePosition(shard()?.Status));
        nodes.ReplyLaterTo(NodeQuestion.FindReceipt, ReplyAsync);
    }

    /// <inheritdoc cref="Router.WriteInTermAsync"/>
    public async Task<(ShardResult[] Ends, Receipt Receipt)> WriteAsync(
        ClusterPeer peer, SendInTerm send, WriteTime time, int parts, CancellationToken gone)
    {
        long began = router.Time.GetTimestamp();
        Task<NodeReply> asking = AskPositionAsync(peer, began);

        // Each waiter needs a task of its own. Those of a shared task would continue on threads that nobody has handed in.
        await ((Task)asking.WaitAsync(time.Timeout, router.Time, gone)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool isInTime = asking.IsCompleted && !gone.IsCancellationRequested;
        NodeReply position = isInTime ? await asking.ConfigureAwait(false) : new(peer.ApiAddress, default, "the call timed out");
        if (!TryReadPosition(position.Body.Span, out ShardId owner, out ulong term, out ulong index))
        {
            if (asking.IsCompleted) Forget(peer, asking);
            string why = $"could not forward the request to {peer.ApiAddress}, the leader of the shard: "
                + (position.Fault ?? "that node is no longer the leader");
            return ([ShardResult.Refused(new(RefusalCode.NotLeader, why))], new Receipt(ReceiptKind.NotExecuted));
        }

        ulong number = Interlocked.Increment(ref lastNumber) | (time.Wait > TimeSpan.Zero ? ForeignRequest.WaitsFlag : 0);
        var id = new ReceiptId(router.Cluster!.Identity.ProcessNonce, number);
        var ticket = new TermTicket(id, term);
        ShardResult[] ends = await send(ticket, gone).ConfigureAwait(false);
        if (Array.Exists(ends, static end => end.IsUnknown || end.Answer.Refusal?.Code == RefusalCode.Superseded)) Forget(peer, asking);
        if (!Array.Exists(ends, static end => end.IsUnknown)) return (ends, default);

        Task<ulong?>? closing = null; // the question that is under way, or that the leader has replied to
        TimeSpan lostAfter = router.Time.GetElapsedTime(began);
        TimeSpan heardAfter = lostAfter; // when a member last said "not yet"
        return (ends, await router.Loop.RunAsync<Receipt>(TryAsync, gone).ConfigureAwait(false));

        async ValueTask<Attempt<Receipt>> TryAsync(bool _)
        {
            // The members are asked at once, because they may have the receipt while the leader cannot be reached.
            ulong? lastIndex = closing is { IsCompleted: true } ? await closing.ConfigureAwait(false) : null;
            if (lastIndex is null && closing is not { IsCompleted: false }) closing = router.Closer?.TryCloseAsync(peer, ticket);
            var request = new ForeignRequest(id, term, index, (ushort)parts, lastIndex ?? 0);
            Task<(Receipt?, bool)> finding = AskMembersAsync(owner, EncodeQuestion(owner, request), TimeLeft());
            if (lastIndex is null && closing is not null)
            {
                if (!await EndsBeforeGoneAsync(Task.WhenAny(finding, closing)).ConfigureAwait(false)) return default;
                if (!finding.IsCompleted && await closing.ConfigureAwait(false) > 0) return await TryAsync(_).ConfigureAwait(false);
            }

            if (!await EndsBeforeGoneAsync(finding).ConfigureAwait(false)) return default;
            (Receipt? told, bool isHeard) = await finding.ConfigureAwait(false);
            if (isHeard) heardAfter = router.Time.GetElapsedTime(began);
            return new(told ?? default, WantsRetry: told is null && TimeLeft() > TimeSpan.Zero, MadeProgress: true);
        }

        TimeSpan TimeLeft() =>
            Shorter(lostAfter + time.LeftAfter(lostAfter), heardAfter + router.CallTimeout) - router.Time.GetElapsedTime(began);

        // The other commands of a pipeline need their replies before the client's deadline.
        async Task<bool> EndsBeforeGoneAsync(Task task)
        {
            await task.WaitAsync(gone).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return task.IsCompleted;
        }
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private static ReadOnlyMemory<byte> EncodePosition(ReplicaStatus? status)
    {
        if (status is not { Role: ReplicaRole.Leader }) return default;
        var writer = new ByteWriter();
        writer.WriteUInt128(status.Shard.Value);
        writer.WriteUInt64(status.Term);
        writer.WriteUInt64(status.CommitIndex);
        return writer.WrittenMemory;
    }

    private static bool TryReadPosition(ReadOnlySpan<byte> body, out ShardId owner, out ulong term, out ulong index)
    {
        var reader = new ByteReader(body);
        (owner, term, index) = (new ShardId(reader.ReadUInt128()), reader.ReadUInt64(), reader.ReadUInt64());
        return reader.IsValid;
    }

    private static ReadOnlyMemory<byte> EncodeQuestion(ShardId owner, ForeignRequest request)
    {
        var writer = new ByteWriter();
        writer.WriteUInt128(owner.Value);
        foreach (ulong number in (ulong[])[request.Id.Process, request.Id.Number, request.Term, request.AfterIndex])
            writer.WriteUInt64(number);

        writer.WriteUInt16(request.Parts);
        writer.WriteUInt64(request.LastIndex);
        return writer.WrittenMemory;
    }

    private static (ShardId Owner, ForeignRequest Request)? ReadQuestion(ReadOnlySpan<byte> body)
    {
        var reader = new ByteReader(body);
        var owner = new ShardId(reader.ReadUInt128());
        var id = new ReceiptId(reader.ReadUInt64(), reader.ReadUInt64());
        var request = new ForeignRequest(id, reader.ReadUInt64(), reader.ReadUInt64(), reader.ReadUInt16(), reader.ReadUInt64());
        return reader.IsValid ? (owner, request) : null;
    }

    /// <summary>Returns a leader's term and commit index. All writes of a few seconds share one question.</summary>
    private Task<NodeReply> AskPositionAsync(ClusterPeer leader, long now)
    {
        lock (gate)
        {
            if (positions.TryGetValue(leader.Node, out var known) && IsRecent(known.Asked)) return known.Reply;
            foreach ((NodeId node, (_, long asked)) in positions)
            {
                if (!IsRecent(asked)) positions.Remove(node);
            }

            Task<NodeReply> reply = AskRepeatedlyAsync(leader);
            positions[leader.Node] = (reply, now);
            return reply;
        }

        bool IsRecent(long asked) => router.Time.GetElapsedTime(asked, now) < PositionLasts;
    }

    /// <summary>Repeats the question until one of the calls ends. The timeout of the first call bounds their number.</summary>
    private async Task<NodeReply> AskRepeatedlyAsync(ClusterPeer leader)
    {
        // All writes to that shard wait here. Without a repeat, one lost question would delay them for its whole timeout, even those that
        // begin after the network has recovered. The earlier calls stay open, because a slow link answers those first.
        List<Task<NodeReply>> calls = [];
        while (true)
        {
            calls.Add(nodes.AskAsync(leader, NodeQuestion.LogPosition, default, router.LeaderTimeout, isForLeader: true));
            Task ended = Task.WhenAny(calls).WaitAsync(AskAgainAfter, router.Time);
            await ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (calls.Find(static call => call.IsCompleted) is { } first) return await first.ConfigureAwait(false);
        }
    }

    private void Forget(ClusterPeer leader, Task<NodeReply> reply)
    {
        lock (gate)
        {
            if (positions.GetValueOrDefault(leader.Node).Reply == reply) positions.Remove(leader.Node);
        }
    }

    /// <summary>Returns the first outcome that a member knows, or null if one may still tell it; and true if one said "not yet".</summary>
    /// <remarks>
    /// The failure that lost the answer may have hit all connections to the shard, also those of gossip. New ones may work at once.
    /// So a member that does not reply, or a shard that seems dead, is no final answer.
    /// </remarks>
    private async Task<(Receipt? Outcome, bool IsHeard)> AskMembersAsync(ShardId owner, ReadOnlyMemory<byte> question, TimeSpan left)
    {
        List<NodeView> members = [.. router.Cluster!.View.Nodes.Where(node => node.Record.Shard == owner)];
        TimeSpan timeout = MemberWait + AllNodes.Timeout;
        if (left <= TimeSpan.Zero || members.Exists(static node => node.IsAlive)) members.RemoveAll(static node => !node.IsAlive);
        else timeout = Shorter(timeout, left);

        List<Task<NodeReply>> asking =
        [
            .. members.Select(node => nodes.AskAsync(
                new ClusterPeer(node.Record.Node, node.Record.ApiAddress, node.Record.ClusterAddress),
                NodeQuestion.FindReceipt, question, timeout)),
        ];
        (bool mayTell, bool isHeard) = (false, false);
        while (asking.Count > 0)
        {
            Task<NodeReply> first = await Task.WhenAny(asking).ConfigureAwait(false);
            asking.Remove(first);
            (_, ReadOnlyMemory<byte> body, string? fault) = await first.ConfigureAwait(false);
            if (body.Span is [(byte)ReceiptKind.Executed or (byte)ReceiptKind.NotExecuted, ..])
                return (new Receipt((ReceiptKind)body.Span[0], body[1..]), true);

            isHeard |= body.Span is [NotYet];
            mayTell |= body.Span is [NotYet] || fault is not null;
        }

        return (mayTell ? null : default(Receipt), isHeard);
    }

    private async Task<ReadOnlyMemory<byte>> ReplyAsync(ReadOnlyMemory<byte> body)
    {
        if (ReadQuestion(body.Span) is not var (owner, request) || shard() is not { } own || own.Status.Shard != owner) return default;
        Receipt receipt = own.FindReceipt(request, out Task? later);
        if (later is not null)
        {
            await later.WaitAsync(MemberWait, router.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await router.Yield(); // this thread may have run the replica's step
            receipt = own.FindReceipt(request, out later);
        }

        // A node that has joined another shard meanwhile has looked into the wrong log.
        return own.Status.Shard != owner ? default : (byte[])[later is null ? (byte)receipt.Kind : NotYet, .. receipt.Content.Span];
    }
}
