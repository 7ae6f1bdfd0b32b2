using Gache.Node.Batches;
using Gache.Node.Requests;
using Gache.Replication;
using Gache.Replication.Requests;

namespace Gache.Node.Commands.FlowControl;

/// <summary>The turns that one client holds or waits for. They move its deadline along with the progress of their shards.</summary>
/// <param name="gates">The gates of the node.</param>
/// <param name="deadline">The client's deadline.</param>
/// <param name="startPolling">Lets a timer call <see cref="Poll"/>.</param>
internal sealed class ClientTurns(ShardGates gates, CommandDeadline deadline, Action startPolling)
{
    private TurnState? usual; // serves one turn after the other
    private List<TurnState>? others; // a pipeline may ask several shards at once
    private TimeSpan waitedSinceLeaving;
    private bool isRetrying;

    /// <summary>The gates of the node.</summary>
    public ShardGates Gates => gates;

    /// <summary>The client's application, or 0. All clients of one get the same share together as those of another.</summary>
    public int Application { get; set; }

    /// <summary>Estimates the client's commands.</summary>
    public CommandCosts Costs { get; } = new(gates.Scripts);

    /// <summary>True while the client waits for a turn or for memory. Any thread may read it.</summary>
    public bool IsWaiting => isRetrying || All().Exists(static turn => turn.Waiting is not null);

    /// <summary>True if the client has left, and its commands have waited as long as they may.</summary>
    public bool IsAbandoned => waitedSinceLeaving >= deadline.StartTimeout;

    /// <summary>Returns the turn of the first operations, as many as fit into it.</summary>
    /// <param name="gate">The gate of their shard.</param>
    /// <param name="operations">The operations, with their calls.</param>
    /// <param name="count">The most operations to take, and then the number that were taken.</param>
    public TurnSize SizeOf(ShardGate gate, IReadOnlyList<ShardOperation> operations, ref int count)
    {
        var size = new TurnSize(gate, isWrite: !operations[0].IsRead);
        int taken = 0;
        while (taken < count && !size.IsFull) Costs.AddTo(ref size, operations[taken++].Call!);
        count = taken;
        return size;
    }

    /// <summary>Begins a turn if it need not wait. Otherwise returns one that is not held.</summary>
    public Turn TryBegin(in TurnSize size)
    {
        TurnRequest request = size.Gate.RequestOf(size);
        TurnLane lane = request.Lane;
        bool hasBegun = lane.Queue.IsEmpty && lane.TryTake(request.Work);
        Turn turn = default;
        if (hasBegun) Open(out turn).Hold(request, timestamp: null);
        if (!lane.IsSmall || !hasBegun) gates.Measure(size.Gate);
        return turn;
    }

    /// <summary>Waits for a turn that <see cref="TryBegin"/> has not given. It is not held if the deadline has passed first.</summary>
    public ValueTask<Turn> WaitAsync(in TurnSize size) => WaitAsync(size.Gate.RequestOf(size));

    /// <summary>Begins a turn at once, or waits for it. It is not held if the deadline has passed first.</summary>
    public ValueTask<Turn> BeginAsync(in TurnSize size, out bool mustWait)
    {
        Turn turn = TryBegin(size);
        mustWait = !turn.IsHeld;
        return mustWait ? WaitAsync(size) : new(turn);
    }

    /// <summary>Waits for a turn in a lane that only counts its turns. It is not held if the deadline has passed first.</summary>
    public ValueTask<Turn> BeginAsync(ShardGate gate, TurnLane lane, bool isWrite = false) =>
        WaitAsync(new TurnRequest(gate, lane, Work: 1, isWrite));

    /// <summary>Runs a long request when few others of this node are under way at its shard's leader, or at its reader.</summary>
    public async Task<ShardResult> RunLongAsync(ShardGate gate, Func<ShardGate, TurnLane> laneOf, Func<Task<ShardResult>> run)
    {
        TurnLane lane = laneOf(gate);
        using Turn turn = await BeginAsync(gate, lane, isWrite: lane == gate.LongRequests).ConfigureAwait(false);
        if (!turn.IsHeld) return ShardResult.Refused(new Refusal(RefusalCode.DeadlineInQueue, RedisErrors.LateDetail));
        ShardResult end = await run().ConfigureAwait(false);
        turn.End(end.ShowsProgress);
        return end;
    }

    /// <summary>Repeats work that has found no memory. Only a few clients do so at a time, and each until it has succeeded.</summary>
    /// <param name="gate">The gate of the shard that the work needs.</param>
    /// <param name="tryOnce">Returns false if it has found no memory again.</param>
    /// <returns>False if the deadline has passed first.</returns>
    public async Task<bool> RetryAsync(ShardGate gate, Func<ValueTask<bool>> tryOnce)
    {
        (bool isNested, long held) = (isRetrying, isRetrying ? 0 : deadline.HeldReplyBytes);
        gates.AddHeldByRetries(held);
        try
        {
            isRetrying = true;
            using Turn turn = isNested ? default : await BeginAsync(gate, gate.Retries).ConfigureAwait(false);
            if (!isNested && !turn.IsHeld) return false;
            while (deadline.MayStart())
            {
                bool isDone = await tryOnce().ConfigureAwait(false);
                if (isDone || deadline.FreeReplyMemory()) gate.Retries.Window.NoteProgress(gates.NowMilliseconds);
                if (isDone) return true;
                await gates.Router.Loop.PauseAsync();
            }

            return false;
        }
        finally
        {
            gates.AddHeldByRetries(-held);
            isRetrying = isNested;
        }
    }

    /// <summary>Moves the deadline, and ends the waits that it does not cover any more. Any thread may call it.</summary>
    /// <param name="interval">The time since the last call.</param>
    /// <param name="isEnding">True if the node has disconnected the client.</param>
    /// <returns>True if a turn waits.</returns>
    public bool Poll(TimeSpan interval, bool isEnding)
    {
        if (usual is null or { Lane: null, Waiting: null } && others is not { Count: > 0 }) return false;
        List<TurnState> turns = All();
        List<TurnClaim> claims = [.. turns.Select(static turn => turn.Waiting).OfType<TurnClaim>()];
        foreach (TurnLane held in turns.Select(static turn => turn.Lane).OfType<TurnLane>()) deadline.Follow(held.Window.ProgressAt);
        foreach (TurnClaim claim in claims) deadline.FollowWhileWaiting(claim.Lane.Window.ProgressAt);
        if (claims.Count == 0) return false;

        // Each turn of a pipeline has its own deadline. The waits of a client that has left must not add up to more than one.
        if (deadline.HasClientLeft) waitedSinceLeaving += interval;
        if (isEnding || IsAbandoned || !deadline.MayStart()) claims.ForEach(static claim => claim.Lane.Queue.Cancel(claim));
        return true;
    }

    /// <summary>Drops the state of a turn that has ended, unless it is the usual one.</summary>
    public void Forget(TurnState state)
    {
        if (state == usual) return;
        lock (others!) others.Remove(state);
    }

    private List<TurnState> All()
    {
        if (usual is not { } first) return [];
        if (others is not { } more) return [first];
        lock (more) return [first, .. more];
    }

    private TurnState Open(out Turn turn)
    {
        if (usual is null) Interlocked.CompareExchange(ref usual, new TurnState(this), null);
        if (usual.TryOpen(out turn)) return usual;
        var state = new TurnState(this);
        state.TryOpen(out turn);
        List<TurnState> all = LazyInitializer.EnsureInitialized(ref others, static () => []);
        lock (all) all.Add(state);
        return state;
    }

    private async ValueTask<Turn> WaitAsync(TurnRequest request)
    {
        (ShardGate gate, TurnLane lane, long work, _) = request;
        TurnState state = Open(out Turn turn);
        bool mustWait = !lane.Queue.IsEmpty || !lane.TryTake(work);
        if (mustWait)
        {
            // A socket loop reads its sockets between two large turns, so that small requests get in between.
            var claim = new TurnClaim(lane, work, gates.Router.ResumeOn(CallerThread.Current, isAfterPoll: !lane.IsSmall));
            state.Waiting = claim;
            lane.Queue.Add(claim, group: Application);
            startPolling();
            bool isGranted = await claim.Task.ConfigureAwait(false);
            state.Waiting = null;
            if (isGranted) deadline.FollowWhileWaiting(lane.Window.ProgressAt);
            if (!isGranted || !deadline.MayStart())
            {
                if (isGranted) lane.Return(work);
                turn.Dispose();
                deadline.Expire();
                return default;
            }
        }

        state.Hold(request, mustWait && lane == gate.LargeLane(isWrite: true) ? gates.Router.Time.GetTimestamp() : null);
        return turn;
    }
}
