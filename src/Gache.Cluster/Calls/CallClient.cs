using Gache.Cluster.Calls.Outbound;
using Gache.Cluster.Calls.Wire;
using Gache.Primitives;

namespace Gache.Cluster.Calls;

/// <summary>Calls over TCP. Dials a connection for each <see cref="LaneKind"/> that it needs, so that none delays the others.</summary>
/// <remarks>
/// A call is sent at most once (P11). It ends as <see cref="CallOutcome.NotSent"/> only if it was never given to a connection whose peer was accepted.
/// It ends as <see cref="CallOutcome.Refused"/> only if the receiver said so itself, or if another node than expected was there.
/// </remarks>
public sealed class CallClient : ICalls, IAsyncDisposable
{
    private readonly CallClientOptions options;
    private readonly CallDialler dialler;
    private readonly CallDialler loopDialler;
    private readonly CancellationTokenSource stop = new();
    private readonly Lock gate = new();
    private readonly Dictionary<(string Address, LaneKind Kind), Lane> lanes = [];
    private bool isStopped;

    /// <summary>Creates the client. It dials nothing before the first call.</summary>
    public CallClient(CallClientOptions options)
    {
        this.options = options;
        ByteBudget answers = options.Memory.Part(MemoryBudgets.CallAnswers);
        (dialler, loopDialler) = (new CallDialler(options, answers), new CallDialler(options, answers, options.ConnectOnLoop));
    }

    /// <summary>The counters of this client.</summary>
    public CallCounters Counters => options.Counters;

    /// <summary>The number of connections that are remembered now, open or not.</summary>
    internal int RememberedLanes
    {
        get
        {
            lock (gate) return lanes.Count;
        }
    }

    /// <inheritdoc/>
    /// <remarks>
    /// <paramref name="done"/> is never called within this method. If a body changes before its call has ended, the receiver notices it by the checksum
    /// and closes the connection.
    /// </remarks>
    public void Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done) =>
        Call(address, expectedReceiver, kind, body, timeout, done, CancellationToken.None);

    /// <inheritdoc/>
    public void Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done, CancellationToken givenUp)
    {
        Invariant.Holds(body.Length <= kind.MaxBodyBytes(), $"a {kind} call of {body.Length} bytes is too large");
        if (timeout > CallLimits.MaxTimeout) timeout = CallLimits.MaxTimeout;
        if (timeout < TimeSpan.FromMilliseconds(1)) timeout = TimeSpan.FromMilliseconds(1);
        LaneKind way = kind.Lane() == LaneKind.Control && body.Length > CallLimits.SmallBodyBytes ? LaneKind.Bulk : kind.Lane();
        while (true)
        {
            if (Find(address, way, out CallResult refusal) is not { } lane)
            {
                options.Counters.CallEnded(kind, CallOutcome.NotSent);
                ThreadPool.UnsafeQueueUserWorkItem(static end => end.done(end.refusal), (done, refusal), preferLocal: false);
                return;
            }

            var call = new PendingCall(lane, expectedReceiver, kind, body, timeout, done);
            if (!lane.TryAdd(call)) continue;
            if (givenUp.CanBeCanceled) call.GiveUpWhen(givenUp);
            return;
        }
    }

    /// <summary>Dials an address once, makes no call, and returns who is there. Returns null if no gache node answered.</summary>
    /// <param name="address">A cluster address, host:port.</param>
    /// <param name="own">The identity to show.</param>
    /// <param name="cancel">Ends the attempt.</param>
    public async Task<ProbedNode?> ProbeAsync(string address, ClusterIdentity own, CancellationToken cancel)
    {
        CallDialled dialled = await dialler.DialAsync(address, own, expected: default, 0, cancel).ConfigureAwait(false);
        dialled.Connection?.End("the probe is done");
        return dialled.Met.Node.IsNone ? null : new ProbedNode(dialled.Met.Node, dialled.Version < CallPreamble.MaxVersion);
    }

    /// <summary>Closes all connections. Calls that wait end as not sent, and calls under way end as unknown.</summary>
    public async ValueTask DisposeAsync()
    {
        Lane[] closing;
        lock (gate)
        {
            if (isStopped) return;
            isStopped = true;
            closing = [.. lanes.Values];
            lanes.Clear();
        }

        await stop.CancelAsync().ConfigureAwait(false);
        foreach (Lane lane in closing) lane.Close();
        foreach (Lane lane in closing) await lane.Running.ConfigureAwait(false);
        stop.Dispose();
    }

    private const int LanesAnAddress = 2; // others are seldom needed, and count against the same limit

    private Lane? Find(string address, LaneKind way, out CallResult refusal)
    {
        lock (gate)
        {
            refusal = default;
            if (isStopped) refusal = new CallResult(CallOutcome.NotSent, default, "this node is stopping");
            else if (lanes.TryGetValue((address, way), out Lane? known)) return known;
            else if (lanes.Count >= CallLimits.MaxAddresses * LanesAnAddress && !ForgetIdle())
            {
                refusal = new CallResult(CallOutcome.NotSent, default,
                    $"this node is already calling {CallLimits.MaxAddresses} other addresses, which is the limit",
                    IsOverBound: true);
            }

            if (refusal.Detail is not null) return null;
            CallDialler ofLane = way is LaneKind.Commands or LaneKind.Blocked ? loopDialler : dialler;
            return lanes[(address, way)] = new Lane(address, way, options, ofLane, () => RenewOthers(address, way), stop.Token);
        }
    }

    /// <summary>A firewall that breaks one connection has probably lost all. Each would take another second to find that out.</summary>
    private void RenewOthers(string address, LaneKind broken)
    {
        lock (gate)
        {
            foreach (LaneKind way in Enum.GetValues<LaneKind>())
                if (way != broken) lanes.GetValueOrDefault((address, way))?.Renew();
        }
    }

    private bool ForgetIdle()
    {
        foreach ((var key, Lane lane) in lanes)
        {
            if (lane.TryCloseIdle()) lanes.Remove(key);
        }

        return lanes.Count < CallLimits.MaxAddresses * LanesAnAddress;
    }
}
