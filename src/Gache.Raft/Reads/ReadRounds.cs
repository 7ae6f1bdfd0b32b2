using Gache.Primitives;

namespace Gache.Raft.Reads;

/// <summary>Confirms leadership for all waiting reads in rounds (thesis §6.4). One round runs at a time.</summary>
/// <remarks>A read is confirmed by the first round that <em>begins</em> after it was registered. An answer to an earlier message proves nothing:
/// another leader may have been elected since, and have committed a write before the read.</remarks>
/// <param name="after">The number before that of the first round.</param>
internal sealed class ReadRounds(ulong after = 0)
{
    private bool isWaiting;

    /// <summary>The number of the round that began last.</summary>
    public ulong Current { get; private set; } = after;

    /// <summary>True while the current round is not confirmed.</summary>
    public bool IsUnderWay { get; private set; }

    /// <summary>The commit index when the current round began. It is not below the commit index at the time of any read in the round.</summary>
    public ulong Index { get; private set; }

    /// <summary>Registers a read. Returns the number of the round that will confirm it.</summary>
    public ulong Register()
    {
        if (Planted.Is(PlantedFault.ReadConfirmedByEarlierRound) && IsUnderWay) return Current;
        isWaiting = true;
        return Current + 1;
    }

    /// <summary>Begins the next round. Returns false if no read waits, or a round is still running.</summary>
    public bool TryBegin(ulong commitIndex)
    {
        if (!isWaiting || IsUnderWay) return false;
        Current++;
        (isWaiting, IsUnderWay, Index) = (false, true, commitIndex);
        return true;
    }

    /// <summary>Ends the current round, because a quorum confirmed it.</summary>
    public void End() => IsUnderWay = false;
}
