namespace Gache.Primitives;

/// <summary>The size of one budget of <see cref="MemoryBudgets"/>.</summary>
public sealed class BudgetSize
{
    private readonly int divisor;

    /// <summary>Declares a size.</summary>
    /// <param name="maxBytes">The size on a node with much memory.</param>
    /// <param name="divisor">The budget asks for no more than its whole divided by this number.</param>
    internal BudgetSize(long maxBytes = long.MaxValue, int divisor = 1) => (MaxBytes, this.divisor) = (maxBytes, divisor);

    /// <summary>The size on a node with much memory, in bytes.</summary>
    public long MaxBytes { get; }

    /// <summary>Returns the bytes that the budget asks of a whole. It gets at most <see cref="ByteBudget.LargestPartBytes"/>.</summary>
    public long WantedOf(ByteBudget whole)
    {
        ArgumentNullException.ThrowIfNull(whole);
        return Math.Min(MaxBytes, whole.LimitBytes / divisor);
    }
}

/// <summary>The table of a node's budgets of memory (P10): what each holds, its size, and what a client meets at its limit.</summary>
/// <remarks>
/// The server's <c>MemoryPlan</c> sizes two wholes, one for requests and one for connections. A budget is a part of the first, unless
/// its row says otherwise. No part gets more than half of its whole, and all parts together stay within it. A client that finds the
/// memory of connections used up is refused when it connects.
/// </remarks>
public static class MemoryBudgets
{
    /// <summary>The size of <see cref="ReceivedCalls"/> and of <see cref="CallAnswers"/>. It also bounds the largest call.</summary>
    public const long MaxCallBytes = GiB;

    private const long MiB = 1024 * 1024;
    private const long GiB = 1024 * MiB;

    // HTTP. Clients that hold memory and stand still are disconnected to free it. Where a budget is reduced, requests may wait briefly.

    /// <summary>Values that arrive for one key. At the limit: 429.</summary>
    /// <remarks>It is twice the bound of the replica's queue. So the queue holds up fast clients, and this budget slow ones.</remarks>
    public static readonly BudgetSize ValueBodies = new(128 * MiB);

    /// <summary>Answers with collections, with documents, and of <c>top</c>. At the limit: 429.</summary>
    public static readonly BudgetSize CollectionAnswers = new(128 * MiB);

    /// <summary>Answers of lists and batches. At the limit: 429, for a batch in the line that finds no memory.</summary>
    public static readonly BudgetSize MultiKeyAnswers = new(128 * MiB);

    /// <summary>Bodies of running batches. At the limit: 429.</summary>
    public static readonly BudgetSize BatchBodies = new(128 * MiB);

    /// <summary>Bodies of running transactions. At the limit: 429.</summary>
    public static readonly BudgetSize TransactionBodies = new(128 * MiB);

    /// <summary>The largest answer of each running transaction that reads. At the limit: 429.</summary>
    public static readonly BudgetSize ReadingTransactions = new(512 * MiB);

    /// <summary>Redis commands that arrive over HTTP. At the limit: 429.</summary>
    public static readonly BudgetSize RestBodies = new(128 * MiB);

    /// <summary>Collections that are read for watchers. At the limit a watch waits, and then ends.</summary>
    public static readonly BudgetSize WatchedValues = new(128 * MiB);

    /// <summary>Bodies that this node forwards. At the limit: 429.</summary>
    public static readonly BudgetSize ForwardedBodies = new(128 * MiB);

    /// <summary>Answers to the requests that this node has forwarded. At the limit: 429 for a read; a write gets its answer.</summary>
    public static readonly BudgetSize ForwardedAnswers = new(128 * MiB);

    /// <summary>Bodies of operators' requests. It is no part of a whole, so load cannot lock operators out. At the limit: 429.</summary>
    public static readonly BudgetSize OperatorBodies = new(4 * MiB);

    // The Redis protocol. A command or a reply must fit into an array.

    /// <summary>Commands that are still arriving. At the limit the connection waits, and is not read.</summary>
    public static readonly BudgetSize ArrivingCommands = new(GiB, divisor: 2);

    /// <summary>Commands behind unread replies, or behind a blocked command. At the limit the connection is not read.</summary>
    public static readonly BudgetSize UnreadCommands = new(GiB, divisor: 2);

    /// <summary>Running pipelines, and commands with many arguments. At the limit a command waits, and then gets TRYAGAIN.</summary>
    public static readonly BudgetSize RunningCommands = new(GiB, divisor: 2);

    /// <summary>Commands that wait for EXEC, and watched keys. At the limit idle holders are disconnected, or else: TRYAGAIN.</summary>
    public static readonly BudgetSize QueuedCommands = new(GiB, divisor: 2);

    /// <summary>Replies. At the limit a command waits, and then gets TRYAGAIN.</summary>
    public static readonly BudgetSize Replies = new(GiB, divisor: 2);

    /// <summary>Compiled scripts. At the limit the node forgets the scripts that were not used lately.</summary>
    public static readonly BudgetSize Scripts = new(64 * MiB, divisor: 8);

    /// <summary>Large scripts while they are compiled. At the limit: TRYAGAIN.</summary>
    public static readonly BudgetSize CompilingScripts = new(128 * MiB);

    /// <summary>Searches and merges. At the limit one may use the free heap, and the others are retried.</summary>
    public static readonly BudgetSize Searches = new();

    /// <summary>Rows of open search cursors. At the limit: TRYAGAIN.</summary>
    public static readonly BudgetSize SearchCursors = new(512 * MiB, divisor: 4);

    // Pub/Sub and client tracking.

    /// <summary>Subscriptions. At the limit they use <see cref="BorrowedConnections"/>.</summary>
    public static readonly BudgetSize Subscriptions = new(divisor: 4);

    /// <summary>Further subscriptions. It is a part of the memory for connections. At the limit: OOM.</summary>
    public static readonly BudgetSize BorrowedConnections = new();

    /// <summary>Messages that wait for subscribers. At the limit the subscriber that is furthest behind is disconnected.</summary>
    /// <remarks>It grows to four buffers of one subscriber, if these are larger.</remarks>
    public static readonly BudgetSize Messages = new(128 * MiB);

    /// <summary>The whole for subscriptions and messages at a Sentinel port without logins. At the limit: as for these two.</summary>
    public static readonly BudgetSize OpenSentinel = new(divisor: 4);

    /// <summary>Keys that clients may have cached. At the limit the keys that were read longest ago are invalidated.</summary>
    public static readonly BudgetSize TrackedKeys = new(384 * MiB, divisor: 4);

    /// <summary>Prefixes that clients track. At the limit: OOM.</summary>
    public static readonly BudgetSize TrackedPrefixes = new(16 * MiB, divisor: 64);

    /// <summary>Invalidations that wait for their clients. At the limit a client is told to drop all keys.</summary>
    public static readonly BudgetSize Invalidations = new(64 * MiB, divisor: 16);

    // Between nodes.

    /// <summary>Calls that arrive from other nodes. At the limit a call is dropped, and refused as overloaded.</summary>
    public static readonly BudgetSize ReceivedCalls = new(MaxCallBytes);

    /// <summary>Answers that arrive from other nodes. At the limit an answer is dropped, and its call fails.</summary>
    public static readonly BudgetSize CallAnswers = new(MaxCallBytes);

    /// <summary>Answers to other nodes, also in the port's buffers. At the limit their requests are refused as overloaded.</summary>
    /// <remarks>It is as large as the share of <see cref="ReceivedCalls"/> that large calls may use.</remarks>
    public static readonly BudgetSize AnswersToNodes = new(768 * MiB);
}
