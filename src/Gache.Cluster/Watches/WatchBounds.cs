namespace Gache.Cluster.Watches;

/// <summary>Limits and times of watches.</summary>
public static class WatchBounds
{
    /// <summary>The most watchers of one node. The next one is refused.</summary>
    public const int MaxWatchers = 10_000;

    /// <summary>The most bytes of changes in flight to one watcher. A larger change is sent alone.</summary>
    public const int MaxInFlightBytes = 16 * 1024;

    /// <summary>A page of initial values ends once it has this many bytes. Its watcher reserves twice as many.</summary>
    public const int PageBytes = 64 * 1024;

    /// <summary>The most bytes in flight to all watchers of a node together, as they were read. (Their text is written piece by piece, see
    /// <see cref="MaxTextBytes"/>.) A watcher that finds no memory waits for its turn, and reads then. Meanwhile a client that takes nothing for longer
    /// than <see cref="InTheWay"/> is cut off, the slowest first.</summary>
    public const long MaxInFlightBytesOfAll = 64L << 20;

    /// <summary>The most bytes of text that are written for a watcher before its connection takes them, however large a change is.</summary>
    public const int MaxTextBytes = 64 * 1024;

    /// <summary>The most reads of a node's watchers that are under way at other nodes. Further reads wait for a tick.</summary>
    public const int MaxReadsElsewhere = 64;

    /// <summary>The most shards that are asked at once where a watch can start.</summary>
    public const int MaxPointsAtOnce = 128;

    /// <summary>The most shards that are asked at the same time whether they have the changes after a cursor.</summary>
    public const int MaxProbesAtOnce = 32;

    /// <summary>The most other nodes that wait here for news. The next one gets an empty answer at once.</summary>
    public const int MaxWaiting = 1_024;

    /// <summary>How often a client gets the place of its watch if nothing else is sent.</summary>
    public static readonly TimeSpan Progress = TimeSpan.FromSeconds(10);

    /// <summary>A client that holds memory and takes nothing for this long may be cut off, if others need that memory.</summary>
    public static readonly TimeSpan InTheWay = TimeSpan.FromSeconds(2);

    /// <summary>How long a watcher waits for memory before others are cut off for it.</summary>
    public static readonly TimeSpan WaitForMemory = TimeSpan.FromSeconds(1);

    /// <summary>How long to search for a place where a watch can start. Slots may be between two shards, and shards between two leaders.</summary>
    public static readonly TimeSpan Begin = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long to repeat an unanswered question before a client is told to reconnect. An answer may be lost with its connection.
    /// </summary>
    public static readonly TimeSpan Doubt = TimeSpan.FromSeconds(1);

    /// <summary>How long to wait for a member that is away. It may come back with a history.</summary>
    public static readonly TimeSpan Missed = TimeSpan.FromMinutes(1);

    /// <summary>If the replica of this node has not followed its shard for this long, other members are read first.</summary>
    public static readonly TimeSpan Behind = TimeSpan.FromSeconds(3);

    /// <summary>A watch that has heard nothing of some slot's shard for this long ends. It may continue at another node.</summary>
    public static readonly TimeSpan Unheard = TimeSpan.FromSeconds(30);

    internal static readonly TimeSpan LongPoll = TimeSpan.FromSeconds(5);

    internal static readonly TimeSpan LongPollCall = TimeSpan.FromSeconds(7);

    internal static readonly TimeSpan Call = TimeSpan.FromSeconds(2);

    internal const int SlowAfterTicks = 2; // a watcher reads ahead once its client has been behind for so long

    internal const int PollsATick = 4; // at a busy shard, one answer then has several changes

    internal const int SilentTicks = 4; // after that, callers that can do without a shard's answer do not wait for it

    internal const int LookEveryTicks = 10; // how often all watchers are checked for a progress event that is due

    internal const int SearchEveryTicks = 4; // for watchers with a slot that is between two shards

    internal static int InTicks(TimeSpan time) => (int)(time / ClusterTimes.Tick);
}
