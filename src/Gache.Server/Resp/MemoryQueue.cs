using Gache.Node.Commands.FlowControl;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Server.Hosting.Clients;

namespace Gache.Server.Resp;

/// <summary>Lets connections wait for the memory of their commands (P10). They are not read meanwhile. Any thread may use it.</summary>
/// <remarks>
/// A command shows its size only argument by argument. So all holders of the budget may need more, and would wait for each other.
/// So one connection at a time may overdraw the budget, until its command has ended or blocks.
/// </remarks>
/// <param name="budget">The budget.</param>
/// <param name="replies">The budget of replies. Commands that wait for their replies must not hold all memory of the node.</param>
/// <param name="clients">Disconnects clients that hold a part of it, and stand still.</param>
internal sealed class MemoryQueue(ByteBudget budget, ByteBudget replies, SlowClients clients)
{
    private readonly FairQueue queue = new();
    private BudgetShare? overdrawn;
    private long movedAt; // when a command has last succeeded, and released memory
    private long stalledAt; // when one has last failed for lack of a leader or of time
    private long polledAt;

    /// <summary>The budget.</summary>
    public ByteBudget Budget => budget;

    /// <summary>True if no connection waits.</summary>
    public bool IsEmpty => queue.IsEmpty;

    /// <summary>Takes memory that only makes a connection quicker. It leaves half of the budget for commands that need it.</summary>
    public bool TryTakeSpare(BudgetShare share, long bytes) =>
        queue.IsEmpty && LeavesMemoryForReplies(bytes) && share.TryGrow(bytes, keptFree: budget.LimitBytes / 2);

    /// <summary>Takes memory that a command needs. Returns false if the connection must <see cref="Wait"/> for it.</summary>
    public bool TryTake(BudgetShare share, long bytes) => (queue.IsEmpty || share.Bytes > 0) && TryGrow(share, bytes);

    /// <summary>Queues a connection. One that holds memory goes first, because it frees that only when it has the rest.</summary>
    public Claim Wait(BudgetShare share, long bytes)
    {
        var claim = new MemoryClaim(this, share, bytes);
        queue.Add(claim, isUrgent: share.Bytes > 0);
        Grant();
        return claim;
    }

    /// <summary>Shrinks the share of a connection whose command has ended, and lets others continue.</summary>
    /// <param name="share">The share.</param>
    /// <param name="keptBytes">Its new size.</param>
    /// <param name="isStalled">True if the command has failed for lack of a leader or of time. That is no progress.</param>
    public void Release(BudgetShare share, long keptBytes = 0, bool isStalled = false)
    {
        if (share.Bytes == 0) return;
        share.Become(keptBytes);
        Interlocked.CompareExchange(ref overdrawn, null, share);
        if (queue.IsEmpty) return;
        Volatile.Write(ref isStalled ? ref stalledAt : ref movedAt, Environment.TickCount64);
        Grant();
    }

    /// <summary>Releases the share of a client that has not completed its command.</summary>
    /// <remarks>Those that came with it may have stalled, too. Finding each takes a wait, so the newest client goes next.</remarks>
    public void Abandon(BudgetShare share)
    {
        if (share.Bytes > 0) queue.PreferNewest();
        Release(share);
    }

    /// <summary>Ends a wait without the memory.</summary>
    public void Cancel(Claim claim) => queue.Cancel(claim);

    /// <summary>Finds memory that other budgets have freed, and holders that stand still. Returns true if a wait is in vain.</summary>
    /// <param name="waitingSince">When the wait began.</param>
    /// <param name="lateBefore">The wait is in vain if commands have only failed since this time.</param>
    /// <param name="stuckBefore">The same if none has ended since this time. Clients hold the memory then.</param>
    public bool Poll(long waitingSince, long lateBefore, long stuckBefore)
    {
        long now = Environment.TickCount64;
        if (Interlocked.Exchange(ref polledAt, now) != now) Grant(); // every waiting connection calls this
        long progressAt = Math.Max(waitingSince, Volatile.Read(ref movedAt));
        return progressAt < (Volatile.Read(ref stalledAt) > progressAt ? lateBefore : stuckBefore);
    }

    private void Grant()
    {
        queue.Grant();
        if (!queue.IsEmpty) clients.MakeRoom(budget);
    }

    private bool TryGrow(BudgetShare share, long bytes)
    {
        if (LeavesMemoryForReplies(bytes) && share.TryGrow(bytes)) return true;
        if ((Interlocked.CompareExchange(ref overdrawn, share, null) ?? share) != share) return false;
        share.Become(share.Bytes + bytes);
        return true;
    }

    /// <summary>The largest reply needs three quarters of its budget while it is made.</summary>
    private bool LeavesMemoryForReplies(long bytes) => budget.Whole is not { } whole
        || whole.Taken - replies.Taken + bytes <= whole.LimitBytes - (replies.LimitBytes / 4 * 3);

    private sealed class MemoryClaim(MemoryQueue owner, BudgetShare share, long bytes) : Claim(bytes, Router.ToThreadPool)
    {
        public override bool TryTake() => owner.TryGrow(share, Size);
    }
}
