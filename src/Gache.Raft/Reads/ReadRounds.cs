using Gache.Primitives;

namespace Gache.Raft.Reads;

/// <summary>Confirms leadership for all waiting reads in rounds (thesis §6.4). A few rounds may overlap.</summary>
/// <remarks>A read is confirmed by the first round that <em>begins</em> after it was registered. An answer to an earlier message proves nothing:
/// another leader may have been elected since, and have committed a write before the read. An answer to a later round also confirms
/// the earlier ones.</remarks>
/// <param name="after">The number before that of the first round.</param>
internal sealed class ReadRounds(ulong after = 0)
{
    private readonly ulong[] indexes = new ulong[RaftCore.MaxReadRounds];
    private bool isWaiting;

    /// <summary>The number of the round that began last.</summary>
    public ulong Current { get; private set; } = after;

    /// <summary>The number of the round that was confirmed last.</summary>
    public ulong Confirmed { get; private set; } = after;

    /// <summary>The number of rounds that have begun and are not confirmed.</summary>
    public int UnderWay => (int)(Current - Confirmed);

    /// <summary>Registers a read. Returns the number of the round that will confirm it.</summary>
    public ulong Register()
    {
        if (Planted.Is(PlantedFault.ReadConfirmedByEarlierRound) && UnderWay > 0) return Current;
        isWaiting = true;
        return Current + 1;
    }

    /// <summary>Begins the next round. Returns false if no read waits, or too many rounds are under way.</summary>
    public bool TryBegin(ulong commitIndex)
    {
        if (!isWaiting || UnderWay == indexes.Length) return false;
        Current++;
        (isWaiting, indexes[Current % RaftCore.MaxReadRounds]) = (false, commitIndex);
        return true;
    }

    /// <summary>Ends a round that is under way, and all earlier ones, because a quorum confirmed it.</summary>
    /// <returns>The commit index when the round began. It is not below the commit index at the time of any read in these rounds.</returns>
    public ulong Confirm(ulong round)
    {
        Invariant.Holds(round > Confirmed && round <= Current, $"read round {round} is confirmed, but is not under way");
        Confirmed = round;
        return indexes[round % RaftCore.MaxReadRounds];
    }
}
