using System.Runtime.InteropServices;
using Gache.Primitives;

namespace Gache.Raft.Reads;

/// <summary>The leases that a leader has granted in its term. They limit its commit index.</summary>
/// <remarks>
/// A holder reads only once its log has reached the floor of its grant. So the leader may commit up to that floor, and beyond it whatever
/// the holder has received. A renewal is a grant of its own, with a new floor. An entry therefore waits only for grants that are older
/// than itself, even if the holder keeps renewing and receives nothing. Only time ends a grant: a removed member may still be reading.
/// </remarks>
internal sealed class LeaseGrants
{
    private const int MaxGrants = 256; // P10; a holder usually has three

    /// <summary>How long a grant lasts. Holders rely on it, so a later version may not shorten it.</summary>
    private static readonly TimeSpan Duration = TimeSpan.FromMilliseconds(15);

    /// <summary>A commit that waits this long for a holder is a stall. Members with a round trip of 4 ms ask for no lease.</summary>
    private static readonly TimeSpan StallTime = TimeSpan.FromMilliseconds(5);

    private readonly List<Grant> live = []; // the oldest first
    private (ulong Index, TimeSpan StallsAt) timed; // one waiting entry at a time

    /// <summary>The time of the last <see cref="Expire"/>.</summary>
    public TimeSpan Now { get; private set; }

    /// <summary>The highest index that all grants allow to be committed.</summary>
    public ulong CommitLimit => LimitOf(holder: null);

    /// <summary>Returns true if a node has a grant.</summary>
    public bool IsHolder(NodeId node) => LimitOf(node) != ulong.MaxValue;

    /// <summary>Returns the highest index that the grants of one holder, or of all, allow to be committed.</summary>
    public ulong LimitOf(NodeId? holder)
    {
        ulong limit = ulong.MaxValue;
        foreach (ref Grant grant in CollectionsMarshal.AsSpan(live))
            if (holder is null || grant.Holder == holder) limit = Math.Min(limit, grant.Limit);

        return limit;
    }

    /// <summary>Adds a grant, whose time begins with the next <see cref="Expire"/>. Returns false if there are too many.</summary>
    public bool TryAdd(NodeId holder, ulong floor)
    {
        if (live.Count == MaxGrants) return false;
        if (Planted.Is(PlantedFault.RenewalExtendsGrant)) floor = Math.Min(floor, LimitOf(holder));
        live.Add(new Grant(holder, floor, EndsAt: null));
        return true;
    }

    /// <summary>Records that the log of a node matches the leader's up to an index.</summary>
    public void NoteReceived(NodeId node, ulong index)
    {
        foreach (ref Grant grant in CollectionsMarshal.AsSpan(live))
            if (grant.Holder == node) grant.Limit = Math.Max(grant.Limit, index);
    }

    /// <summary>Starts the time of new grants, and ends the old ones. Returns true if one has ended.</summary>
    /// <param name="now">Monotonic time, read after the last grant was added.</param>
    public bool Expire(TimeSpan now)
    {
        Now = now;
        int ended = 0;
        foreach (ref Grant grant in CollectionsMarshal.AsSpan(live))
        {
            grant.EndsAt ??= now + Duration;
            if (grant.EndsAt <= now) ended++;
        }

        live.RemoveRange(0, ended);
        return ended > 0;
    }

    /// <summary>Times the waits for holders. Returns the index of an entry whose wait has just become a stall, or null.</summary>
    /// <param name="ready">The index that would be committed without grants.</param>
    public ulong? FindStall(ulong ready)
    {
        if (timed.Index <= CommitLimit) timed = (ready, Now + StallTime);
        if (Now < timed.StallsAt) return null;
        timed.StallsAt = TimeSpan.MaxValue;
        return timed.Index;
    }

    private record struct Grant(NodeId Holder, ulong Limit, TimeSpan? EndsAt);
}
