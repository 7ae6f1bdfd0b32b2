using Gache.Primitives;
using Gache.Store;

namespace Gache.Redis.Tracking;

/// <summary>A client from <c>CLIENT TRACKING ON</c> until <c>OFF</c>. The <see cref="TrackingHub"/>'s lock guards it.</summary>
/// <param name="budget">Limits the memory of its invalidations.</param>
/// <param name="wake">Tells its connection that invalidations wait.</param>
internal sealed class Tracker(ByteBudget budget, Action wake)
{
    /// <summary>The number that the hub has given it, from 1 on.</summary>
    public long Id { get; set; }

    /// <summary>The keys that the client is told about.</summary>
    public TrackingMode Mode { get; set; }

    /// <summary>True if the client is not told of its own changes (<c>NOLOOP</c>).</summary>
    public bool SkipsOwnChanges { get; set; }

    /// <summary>True if the client is in cluster mode. Its prefixes then cover only this node's shard in database 0.</summary>
    public bool IsRedirected { get; init; }

    /// <summary>The owner of the keys that it is told about.</summary>
    public Scope Scope { get; init; }

    /// <summary>The keys that it has read, each with the shard's revision then, and the number of later changes that it has seen.</summary>
    public Dictionary<TrackedKey, (ulong Revision, int OwnChanges)> Reads { get; } = [];

    /// <summary>Its prefixes. None begins with another.</summary>
    public List<byte[]> Prefixes { get; } = [];

    /// <summary>The invalidations that its session has not taken yet.</summary>
    public Invalidations Pending { get; } = new(budget);

    /// <summary>Its own changes under its prefixes that the leaders have yet to report, and that need no message then.</summary>
    public Invalidations OwnChanges { get; } = new(budget);

    /// <summary>The <see cref="TrackedKeys.Sequence"/> before its running commands began.</summary>
    public long Began { get; set; }

    /// <summary>True if its session has taken invalidations since then. Only a blocked one does.</summary>
    public bool HasTakenMeanwhile { get; set; }

    /// <summary>The <see cref="TrackedKeys.Sequence"/> of the last gap that concerns only some clients: a flush of their keys.</summary>
    public long GapSequence { get; set; }

    /// <summary>True while only an invalidation of everything may be sent.</summary>
    public bool HoldsKeys { get; set; }

    /// <summary>Wakes the connection, which may go on in this thread. Do not hold a lock.</summary>
    public void Wake() => wake();
}

/// <summary>The ways to choose the keys that a client is told about.</summary>
internal enum TrackingMode
{
    /// <summary>All keys that it reads.</summary>
    AllReads,

    /// <summary>The keys that it reads right after <c>CLIENT CACHING YES</c>.</summary>
    OptIn,

    /// <summary>The keys that it reads, except right after <c>CLIENT CACHING NO</c>.</summary>
    OptOut,

    /// <summary>All keys with its prefixes.</summary>
    Broadcast,
}
