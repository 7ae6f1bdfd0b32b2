using Gache.Cluster.Calls;
using Gache.Replication.Requests;

namespace Gache.Node.Requests;

/// <summary>The result of a call to a peer. The code that awaits it never runs on the thread that receives from that peer.</summary>
/// <param name="handOver">Runs that code later.</param>
/// <param name="caller">The thread that takes a small answer back, as it takes those of the replica; null for none.</param>
internal sealed class AwaitedCall(Action<Action> handOver, CallerThread? caller) : TaskCompletionSource<CallResult>, IAnswered
{
    private const int SmallBytes = 16 * 1024;

    private CallResult result;
    private bool hasEnded;

    /// <inheritdoc/>
    public CallerThread? Caller => caller;

    /// <summary>Ends the call. Only the first result counts. Any thread may call it.</summary>
    public void End(CallResult ended)
    {
        if (Interlocked.Exchange(ref hasEnded, true)) return;
        result = ended;
        if (caller is not null && ended is { Outcome: CallOutcome.Answered, Body.Length: <= SmallBytes }) caller.HandBack(this);
        else handOver(Complete);
    }

    /// <inheritdoc/>
    public void Complete() => SetResult(result);
}
