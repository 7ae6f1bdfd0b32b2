using Gache.Log;
using Gache.Replication.Requests;

namespace Gache.Replication.Proposals;

/// <summary>Decides when the next batch of writes is proposed, and which thread syncs it. See DESIGN.md, "Writes".</summary>
internal sealed class Pacer
{
    private const int Plenty = WriteGathering.Plenty;
    private const int Unknown = int.MaxValue;

    private static readonly TimeSpan QuickSync = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan ShortWait = TimeSpan.FromMilliseconds(1);

    private readonly object gate = new(); // a monitor: nothing to dispose
    private readonly Action syncOnCaller;
    private WriteGathering? gathering;
    private Replica? replica;
    private LogWriterThread? log;
    private volatile int lastBatch;
    private volatile bool isCompleting; // from the end of a sync until the next batch has gathered
    private CallerThread? syncing; // while it has borrowed the log
    private int callerTicks; // since a caller was left the last batch
    private bool isLeftToCaller;
    private volatile int returnedAt; // at this many waiting writes, most clients of the last batch are back; set when it is applied
    private int waiting; // writes queued and not proposed, plus the clients that have blocked, minus the woken ones
    private int wakeAt;  // the log writer waits for this many writes; 0 while it does not wait

    /// <summary>Creates a pacer that holds no write back before <see cref="Start"/>.</summary>
    public Pacer() => syncOnCaller = SyncOnCaller;

    /// <summary>True while writes gather. A step follows that proposes them. Any thread may read it.</summary>
    public bool IsPacing => isCompleting || Volatile.Read(ref isLeftToCaller);

    /// <summary>Counts all requests. A caller needs a lead of more writes than one batch has.</summary>
    public MainWriter Writer { get; } = new(Plenty);

    /// <summary>True if other voters got the last batch. Set by the step.</summary>
    public bool HasFollowers { get; set; }

    /// <summary>The caller that should sync the next batch; null for the log's own thread. Large batches need both threads.</summary>
    private CallerThread? SyncingCaller =>
        log?.RecentBatchTime < QuickSync && Math.Max(lastBatch, Volatile.Read(ref waiting)) < Plenty ? Writer.Caller : null;

    private bool HaveClientsReturned => Volatile.Read(ref waiting) >= returnedAt;

    /// <summary>Begins to pace the writes of a replica to its log.</summary>
    public void Start(Replica paced, LogWriterThread writer, TimeProvider clock) =>
        (replica, log, gathering) = (paced, writer, new WriteGathering(clock));

    /// <summary>Records that writes were queued. Any thread may call it.</summary>
    public void Arrived(int count)
    {
        int now = Interlocked.Add(ref waiting, count);
        int wanted = Volatile.Read(ref wakeAt);
        if (wanted == 0 || now < wanted) return;
        lock (gate) Monitor.Pulse(gate);
    }

    /// <summary>Records that a client has begun to wait for items. The next batch need not wait for it. Any thread may call it.</summary>
    public void ClientBlocked() => Arrived(1);

    /// <summary>Records that such a client was woken. Its try must not count as the return of another client.</summary>
    public void ClientWoken() => Interlocked.Decrement(ref waiting);

    /// <summary>Leaves the queued writes to a caller's thread, which proposes and syncs them after it has polled its sockets.</summary>
    /// <returns>False if they need a step now.</returns>
    public bool TryLeaveToCaller()
    {
        if (SyncingCaller is not { } caller) return false;
        if (Interlocked.Exchange(ref isLeftToCaller, true)) return true;
        callerTicks = 0;
        caller.Defer(syncOnCaller);
        return true;
    }

    /// <summary>Borrows the log if it is idle and its disk is quick. Returns null otherwise. Any thread may call it.</summary>
    public LogWriterThread? TryBorrowQuickLog() =>
        log is { } quick && quick.RecentBatchTime < QuickSync && quick.TryBorrow() ? quick : null;

    /// <summary>Records that a batch was proposed.</summary>
    /// <param name="left">How many writes are still queued.</param>
    /// <param name="batch">How many writes the batch has.</param>
    public void Taken(int left, int batch)
    {
        Volatile.Write(ref waiting, left);
        (lastBatch, returnedAt) = (batch, Unknown);
    }

    /// <summary>Records that all batches are applied, so that their clients get their answers. Called by the step.</summary>
    public void Applied()
    {
        if (returnedAt != Unknown) return;
        lock (gate)
        {
            returnedAt = Math.Max(0, Volatile.Read(ref waiting)) + WriteGathering.ReturningOf(lastBatch);
            if (wakeAt == Unknown) Interlocked.Exchange(ref wakeAt, returnedAt);
            if (wakeAt != 0 && Volatile.Read(ref waiting) >= wakeAt) Monitor.Pulse(gate);
        }
    }

    /// <summary>Forgets the last batch and its caller, and frees a caller that is syncing. Called by the step.</summary>
    public void Rest()
    {
        lastBatch = 0;
        Writer.Forget();
        Interlocked.Exchange(ref isLeftToCaller, false);
        Volatile.Read(ref syncing)?.Replace();
    }

    /// <summary>Does <see cref="Rest"/> if a caller has not begun its batch, or has not ended its sync, for a whole tick.</summary>
    public void Tick()
    {
        if ((Volatile.Read(ref isLeftToCaller) || Volatile.Read(ref syncing) is not null) && ++callerTicks > 1) Rest();
    }

    /// <summary>Tells the replica that a write to the log is durable, and begins the next batch. Called after each sync.</summary>
    public void Complete(Durable durable)
    {
        isCompleting = true;
        int clients = returnedAt == Unknown && lastBatch > 0 ? lastBatch + Volatile.Read(ref waiting) : 0;
        replica!.LogCompleted(durable);

        // An entry of expiry or eviction needs a sync of its own anyway.
        if (clients > 0 && log!.OldestUnsyncedAge > TimeSpan.Zero) clients = 0;
        TimeSpan limit = gathering!.Begin(clients, log!.RecentBatchTime, HasFollowers);
        if (CallerThread.Current is null && SyncingCaller is null) Gather(limit);
        isCompleting = false;
        if (!TryLeaveToCaller()) replica.ProposeNow();
    }

    private void SyncOnCaller()
    {
        CallerThread? caller = CallerThread.Current;
        bool isChosen = caller is not null && caller == SyncingCaller;
        if (isChosen && !gathering!.TryEnd(HaveClientsReturned))
        {
            caller!.Postpone(syncOnCaller); // the clients come through this thread's sockets, so it must not wait here
            return;
        }

        bool hasLog = isChosen && log!.TryBorrow();
        if (hasLog) Volatile.Write(ref syncing, caller);
        Interlocked.Exchange(ref isLeftToCaller, false);
        replica!.ProposeNow();
        if (!hasLog) return;
        log!.SyncAndReturn();
        Interlocked.CompareExchange(ref syncing, null, caller);
    }

    /// <summary>Waits on the log's thread for the writes of the next batch.</summary>
    /// <param name="limit">How long the clients of the last batch may take; zero for a short wait that any writes end.</param>
    private void Gather(TimeSpan limit)
    {
        if (limit == TimeSpan.Zero)
        {
            Wait(enough: Math.Min(lastBatch * 7 / 8, Plenty), ShortWait); // rounded down, so that a lone client never waits
            return;
        }

        lock (gate) Wait(returnedAt, limit); // Applied must not set the number between its read and the wait
        gathering!.TryEnd(HaveClientsReturned);
    }

    private void Wait(int enough, TimeSpan most)
    {
        if (enough <= 0 || Volatile.Read(ref waiting) >= enough) return;
        lock (gate)
        {
            Interlocked.Exchange(ref wakeAt, enough); // a write that arrives from here on sees it; earlier ones are counted below
            if (Volatile.Read(ref waiting) < enough) Monitor.Wait(gate, (int)Math.Ceiling(most.TotalMilliseconds));
            Volatile.Write(ref wakeAt, 0);
        }
    }
}
