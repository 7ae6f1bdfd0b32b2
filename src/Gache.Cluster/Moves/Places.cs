using Gache.Primitives;
using Gache.Store.Slots;

namespace Gache.Cluster.Moves;

/// <summary>Decides which convoys may be worked on at the same time. A target that cannot go on does not hold up the others, and new moves do not hold up
/// the end of old ones.</summary>
/// <param name="leavingAtOnce">The places for slots that leave. There are as many again for moves that only have to end.</param>
/// <param name="handedAtOnce">The places for slots that nobody serves.</param>
internal sealed class Places(int leavingAtOnce, int handedAtOnce)
{
    private readonly Dictionary<long, (Kind Kind, ShardId? Troubled)> taken = [];

    private enum Kind
    {
        Handed,
        Ending,
        Leaving,
        Troubled,
    }

    /// <summary>Takes a place for a convoy.</summary>
    /// <param name="run">The number of its run.</param>
    /// <param name="phase">Its phase.</param>
    /// <param name="troubled">The slot's target, if the last attempt for one of that target's slots failed. Only one convoy at a time is tried then.</param>
    /// <returns>False if no place is left.</returns>
    public bool TryTake(long run, SlotPhase phase, ShardId? troubled)
    {
        Kind kind = phase switch
        {
            SlotPhase.Handed => Kind.Handed,
            SlotPhase.Keeping or SlotPhase.Cleaning => Kind.Ending,
            _ when troubled is not null => Kind.Troubled,
            _ => Kind.Leaving,
        };
        bool isFree = kind switch
        {
            Kind.Handed => Count(kind) < handedAtOnce,
            Kind.Troubled => !taken.ContainsValue((kind, troubled)),
            _ => Count(kind) < leavingAtOnce,
        };
        if (isFree) taken[run] = (kind, troubled);
        return isFree;
    }

    /// <summary>Frees the place of a convoy.</summary>
    public void Free(long run) => taken.Remove(run);

    /// <summary>Frees all places.</summary>
    public void Clear() => taken.Clear();

    private int Count(Kind kind) => taken.Values.Count(place => place.Kind == kind);
}
