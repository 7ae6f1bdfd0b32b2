using Gache.Replication.Requests;

namespace Gache.Replication.Reads;

/// <summary>
/// An operation that reads the state after a read round has confirmed it. Then a quorum has said that this node still leads (P6).
/// </summary>
internal abstract class RoundOperation : Operation
{
    /// <summary>The round that confirms the operation, or 0 before it is registered.</summary>
    public ulong Round { get; set; }

    /// <summary>The promise of the read. A stale one needs no round.</summary>
    public ReadLevel Level { get; set; }

    /// <summary>True if a follower may answer the read. The waits for conditions are at the leader.</summary>
    public bool IsForAnyMember => Level is ReadLevel.LinearizableAtAnyMember or ReadLevel.LeasedAtAnyMember && Waiting is null;

    /// <summary>Frees what the operation has read, because it will read again.</summary>
    public virtual void DropAnswer()
    {
    }
}
