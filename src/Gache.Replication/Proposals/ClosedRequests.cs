using Gache.Primitives;
using Gache.Store.Effects;

namespace Gache.Replication.Proposals;

/// <summary>The forwarded requests that this leader must not propose any more, because their senders have lost the connection.</summary>
/// <remarks>
/// A request may still be in a socket or a queue, for any time. So its id stays closed for the rest of the term, after which the
/// request is refused anyway. Owned by the step.
/// </remarks>
internal sealed class ClosedRequests
{
    /// <summary>The most ids that are kept, and the most senders (P10).</summary>
    public const int MaxKept = 4_096;

    private const ulong Flags = ForeignRequest.KeptFlag | ForeignRequest.WaitsFlag;

    private readonly HashSet<ReceiptId> ids = [];
    private readonly Dictionary<ulong, ulong> closedUpTo = []; // a sender's process → a number; all its requests up to that are closed
    private ulong closedInTerm;

    /// <summary>Closes a request. Returns false if too many senders have closed requests in this term.</summary>
    public bool TryClose(ReceiptId id, ulong term)
    {
        if (term != closedInTerm)
        {
            ids.Clear();
            closedUpTo.Clear();
            closedInTerm = term;
        }

        if (ids.Count == MaxKept)
        {
            if (closedUpTo.Count >= MaxKept) return false;

            // This also closes older requests that are still under way. They are refused without an effect, and come again.
            foreach ((ulong process, ulong number) in ids)
                closedUpTo[process] = Math.Max(closedUpTo.GetValueOrDefault(process), number & ~Flags);

            ids.Clear();
        }

        ids.Add(id);
        return true;
    }

    /// <summary>Returns true if a request of the present term must be refused.</summary>
    public bool Contains(ReceiptId id, ulong term) =>
        term == closedInTerm && id != default && !Planted.Is(PlantedFault.ClosedRequestProposed)
        && (ids.Contains(id) || (id.Number & ~Flags) <= closedUpTo.GetValueOrDefault(id.Process));
}
