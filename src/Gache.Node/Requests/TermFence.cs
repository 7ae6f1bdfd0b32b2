using Gache.Cluster.Slots;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;

namespace Gache.Node.Requests;

/// <summary>Binds a write to its leader's term. If the answer is lost, this member's own log then tells the outcome (P11).</summary>
/// <param name="Wait">Has the term and the id that the write must carry.</param>
/// <param name="Ending">Cancelled when the answer is not needed any more: the client has gone, or the peer's term is over.</param>
internal readonly record struct TermFence(ReceiptWait Wait, CancellationTokenSource Ending) : IDisposable
{
    /// <summary>True if the term is over already. The write must not be sent then.</summary>
    public bool IsTermOver => Wait.TermOver.IsCancellationRequested;

    /// <summary>Begins the fence before a write is sent. Returns null if this node does not have that leader's log.</summary>
    public static TermFence? Begin(IShard own, ClusterPeer? peer, CancellationToken gone)
    {
        ReplicaStatus status = own.Status;
        if (!status.MayServe || !Router.IsOfOwnShard(peer, status) || own.ExpectReceipt(status.Term) is not { } wait) return null;
        return new TermFence(wait, CancellationTokenSource.CreateLinkedTokenSource(gone, peer is null ? default : wait.TermOver));
    }

    /// <summary>Waits until the log has the write's receipt, or an entry of a later term. Otherwise the outcome is unknown.</summary>
    public async Task<Receipt> OutcomeAsync(Router router, TimeSpan timeout, CancellationToken gone)
    {
        await ((Task)Wait.Outcome.WaitAsync(timeout, router.Time, gone)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await router.Yield(); // this thread may have run the replica's step
        return Wait.Outcome.IsCompleted ? await Wait.Outcome.ConfigureAwait(false) : default;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Ending.Dispose();
        Wait.Dispose();
    }
}
