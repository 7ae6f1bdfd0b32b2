using Gache.Store.Effects;

namespace Gache.Replication.Proposals;

/// <summary>Binds forwarded writes to one term, and names the receipt that tells their outcome. The default binds nothing.</summary>
/// <param name="Id">The id of the request; the default if it leaves no receipt.</param>
/// <param name="Term">The only term in which the leader may propose the writes; 0 for any.</param>
/// <param name="Position">For a plain write, the number of writes before it in the request.</param>
public readonly record struct TermTicket(ReceiptId Id, ulong Term, ushort Position = 0)
{
    /// <summary>True if the leader is of another shard. The sender cannot see in its own log that the term is over.</summary>
    public bool IsForeign => (Id.Number & ForeignRequest.KeptFlag) != 0;
}
