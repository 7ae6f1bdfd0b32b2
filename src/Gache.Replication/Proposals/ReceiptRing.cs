using Gache.Primitives;
using Gache.Store.Effects;

namespace Gache.Replication.Proposals;

/// <summary>A request that a node of another shard has sent to this shard's leader.</summary>
/// <param name="Id">The id of its receipt. The number has <see cref="KeptFlag"/>, and rises with each request of the process.</param>
/// <param name="Term">The only term in which it may be executed.</param>
/// <param name="AfterIndex">An index that was committed before the request was sent. Its entry can only come later.</param>
public readonly record struct ForeignRequest(ReceiptId Id, ulong Term, ulong AfterIndex)
{
    /// <summary>Marks the number of a receipt that all members keep, because its sender has no log of this shard.</summary>
    public const ulong KeptFlag = 1UL << 63;
}

/// <summary>The latest receipts for nodes of other shards, and the knowledge of which ones are missing. Not thread-safe.</summary>
/// <param name="maxBytes">The most bytes of the receipts that are kept (P10).</param>
/// <param name="seenAfter">The index after which this member applies every entry.</param>
internal sealed class ReceiptRing(long maxBytes, ulong seenAfter)
{
    private const int BytesOfReceipt = 128; // beside its content
    private const int MaxSenders = 1_024;

    private readonly Dictionary<ReceiptId, byte[]> contents = [];
    private readonly Queue<(ReceiptId Id, ulong Index)> order = new();
    private readonly Dictionary<ulong, ulong> dropped = []; // a sender's process → the highest of its numbers that has left the ring
    private long bytes;

    /// <summary>Records that entries up to an index may have receipts that this member has never seen.</summary>
    public void NoteGap(ulong index) => seenAfter = Math.Max(seenAfter, index);

    /// <summary>Keeps a receipt, and drops the oldest ones if the ring is full.</summary>
    public void Add(ReceiptId id, ulong index, ReadOnlySpan<byte> content)
    {
        if (!contents.TryAdd(id, content.ToArray())) return;
        order.Enqueue((id, index));
        for (bytes += content.Length + BytesOfReceipt; bytes > maxBytes;) DropOldest();
    }

    /// <summary>Returns the content of a request's receipt; null if the ring does not have it.</summary>
    public byte[]? Find(in ForeignRequest request) => contents.GetValueOrDefault(request.Id);

    /// <summary>Returns true if the ring would have the request's receipt, had this member applied one.</summary>
    public bool Covers(in ForeignRequest request) => Planted.Is(PlantedFault.MissingReceiptTrusted)
        || (seenAfter <= request.AfterIndex && dropped.GetValueOrDefault(request.Id.Process) < request.Id.Number);

    private void DropOldest()
    {
        (ReceiptId id, ulong index) = order.Dequeue();
        contents.Remove(id, out byte[]? content);
        bytes -= content!.Length + BytesOfReceipt;
        dropped[id.Process] = Math.Max(dropped.GetValueOrDefault(id.Process), id.Number);
        if (dropped.Count <= MaxSenders) return;
        dropped.Clear();
        NoteGap(index);
    }
}
