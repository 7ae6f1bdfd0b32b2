using Gache.Primitives;

namespace Gache.Cluster.Calls;

/// <summary>Limits of what passes over the cluster port.</summary>
public static class CallLimits
{
    /// <summary>The most bytes in the body of a request or an answer: 15 MiB, so that a frame with its head stays below 16 MiB.</summary>
    /// <remarks><see cref="CallKind.LongCommands"/> may have more.</remarks>
    public const int MaxBodyBytes = 15 * 1024 * 1024;

    /// <summary>The longest time that a call may wait for its answer. A longer timeout counts as this.</summary>
    public static readonly TimeSpan MaxTimeout = TimeSpan.FromMinutes(10);

    /// <summary>A body up to this length is small. It is accepted even if only the memory for small bodies is left. Larger bodies go over the bulk connection.</summary>
    internal const int SmallBodyBytes = 64 * 1024;

    /// <summary>The most calls of one connection that wait or are under way at the caller. The next one is not sent.</summary>
    internal const int MaxPendingCalls = 4096;

    /// <summary>The same for calls that may wait long. This is less than <see cref="MaxServedRequests"/>, so that the receiver always reads on and
    /// hears which calls were given up.</summary>
    internal const int MaxWaitingCalls = 1_000;

    /// <summary>The same for the waits of blocking commands. The receiver counts them apart, and takes twice as many.</summary>
    internal const int MaxBlockedCalls = 50_000;

    /// <summary>The most bytes in the bodies of these waits. This is less than <see cref="MaxServedBytes"/>.</summary>
    internal const long MaxPendingBlockedBytes = 16 * 1024 * 1024;

    /// <summary>The most bytes in the bodies of one connection's pending calls, for control calls and for calls that may wait long. One call always fits.</summary>
    internal const long MaxPendingControlBytes = 4 * 1024 * 1024;

    /// <summary>The most bytes in the bodies of one bulk connection's pending calls. One call always fits.</summary>
    internal const long MaxPendingBulkBytes = 64 * 1024 * 1024;

    /// <summary>The most addresses that a caller remembers. Those without calls and connections are forgotten first.</summary>
    internal const int MaxAddresses = 4096;

    /// <summary>The most requests of one connection that the receiver has not answered yet. It reads no further until it has answered one.</summary>
    internal const int MaxServedRequests = 1024;

    /// <summary>The most bytes in the unanswered requests and unsent answers of one connection. The receiver reads no further until there are fewer.</summary>
    internal const long MaxServedBytes = 32 * 1024 * 1024;

    /// <summary>
    /// The same for all connections together, if the node has the memory. Above this a request is read, dropped and refused.
    /// </summary>
    public const long MaxBytesOfAllConnections = MemoryBudgets.MaxCallBytes;

    /// <summary>Returns the part of a budget that only small bodies may use, so that gossip gets through under any load.</summary>
    public static long ReservedForSmallBytes(long budgetBytes) => budgetBytes / 4;
}
