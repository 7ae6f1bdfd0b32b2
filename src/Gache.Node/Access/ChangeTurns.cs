using Gache.Cluster.Slots;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Store.Commands;

namespace Gache.Node.Access;

/// <summary>Lets nodes take turns to change the users, in the order of their questions (<see cref="NodeQuestion.ChangeTurn"/>).</summary>
/// <remarks>
/// Without turns, a busy node near the leader would win every conflict. A turn is only in the leader's memory, and guards nothing:
/// the condition of the write does that. So a node that gets no turn goes on without one.
/// An empty question asks for a turn, and the reply is its number. A question with that number ends the turn.
/// </remarks>
internal sealed class ChangeTurns
{
    /// <summary>A turn ends by itself after this time, because its node may have died.</summary>
    private static readonly TimeSpan MaxTurn = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    private readonly Router router;
    private readonly AllNodes nodes;
    private readonly AccessKey key;
    private readonly KeyedSemaphore<int> line;
    private ulong lastNumber;
    private ulong presentNumber; // 0 between two turns

    /// <summary>Creates the part, and lets this node reply to the questions of others.</summary>
    /// <param name="router">Has the clock.</param>
    /// <param name="nodes">Asks the leader.</param>
    /// <param name="key">Finds the leader.</param>
    public ChangeTurns(Router router, AllNodes nodes, AccessKey key)
    {
        (this.router, this.nodes, this.key, line) = (router, nodes, key, new(router, maxRunning: 1));
        nodes.ReplyLaterTo(NodeQuestion.ChangeTurn, ReplyAsync);
    }

    /// <summary>Waits for this node's turn. Returns the action that ends it; null if the node has got none.</summary>
    public async Task<Action?> TakeAsync()
    {
        if (!router.CanCall || key.FeatureLevel < FeatureGates.ChangeTurns || !key.TryFindLeader(out ClusterPeer? leader)) return null;
        NodeReply turn = await nodes.AskAsync(leader, NodeQuestion.ChangeTurn, default, MaxWait, isForLeader: true).ConfigureAwait(false);
        return turn.Body.IsEmpty ? null : () => _ = nodes.AskAsync(leader, NodeQuestion.ChangeTurn, turn.Body, MaxTurn);
    }

    private async Task<ReadOnlyMemory<byte>> ReplyAsync(ReadOnlyMemory<byte> question)
    {
        if (!question.IsEmpty) End(new ByteReader(question.Span).ReadUInt64());
        if (!question.IsEmpty || !await line.EnterAsync(0, MaxWait, []).ConfigureAwait(false)) return default;
        ulong number = ++lastNumber;
        Volatile.Write(ref presentNumber, number);
        _ = ExpireAsync(number);
        var reply = new ByteWriter();
        reply.WriteUInt64(number);
        return reply.WrittenMemory;
    }

    private async Task ExpireAsync(ulong number)
    {
        await Task.Delay(MaxTurn, router.Time).ConfigureAwait(false);
        End(number);
    }

    private void End(ulong number)
    {
        if (number != 0 && Interlocked.CompareExchange(ref presentNumber, 0, number) == number) line.Leave(0);
    }
}
