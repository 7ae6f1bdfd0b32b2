using Gache.Primitives;
using Gache.Store.Effects;

namespace Gache.Replication.Proposals;

/// <summary>A request that a node of another shard has sent to this shard's leader.</summary>
/// <param name="Id">The id of its receipt. The number has <see cref="KeptFlag"/>, and rises with each request of the process.</param>
/// <param name="Term">The only term in which it may be executed.</param>
/// <param name="AfterIndex">An index that was committed before the request was sent. Its entry can only come later.</param>
/// <param name="Parts">The number of parts of its whole receipt.</param>
/// <param name="LastIndex">The leader's last index when it closed the request; 0 if it has not.</param>
public readonly record struct ForeignRequest(ReceiptId Id, ulong Term, ulong AfterIndex, ushort Parts = 1, ulong LastIndex = 0)
{
    /// <summary>Marks the number of a receipt that all members keep, because its sender has no log of this shard.</summary>
    public const ulong KeptFlag = 1UL << 63;

    /// <summary>Also marks the number of a write that waits for its condition. It may be minutes older than all other requests.</summary>
    public const ulong WaitsFlag = 1UL << 62;
}

/// <summary>The latest receipts for nodes of other shards, and the knowledge of which ones are missing. Not thread-safe.</summary>
/// <param name="maxBytes">The most bytes of the receipts that are kept (P10).</param>
/// <param name="seenAfter">The index after which this member applies every entry.</param>
internal sealed class ReceiptRing(long maxBytes, ulong seenAfter)
{
    private const int BytesOfReceipt = 128; // beside its content
    private const int MaxSenders = 1_024;

    private readonly Dictionary<(ReceiptId Id, int Position), byte[]> contents = [];
    private readonly Queue<(ReceiptId Id, int Position, ulong Index)> order = new();
    private readonly Dictionary<ulong, ulong> dropped = []; // a sender's process → the highest of its numbers that has left the ring
    private long bytes;

    /// <summary>Records that entries up to an index may have receipts that this member has never seen.</summary>
    public void NoteGap(ulong index) => seenAfter = Math.Max(seenAfter, index);

    /// <summary>Keeps a part of a receipt, and drops the oldest ones if the ring is full.</summary>
    public void Add(ReceiptId id, int position, ulong index, ReadOnlySpan<byte> content)
    {
        if (!contents.TryAdd((id, position), content.ToArray())) return;
        order.Enqueue((id, position, index));
        for (bytes += content.Length + BytesOfReceipt; bytes > maxBytes;) DropOldest();
    }

    /// <summary>Returns the parts of a request's receipt that the ring has.</summary>
    public ReceiptParts Find(in ForeignRequest request)
    {
        var found = new ReceiptParts(request.Parts);
        for (int position = 0; position < request.Parts; position++)
            if (contents.TryGetValue((request.Id, position), out byte[]? part)) found.Add(part);

        return found;
    }

    /// <summary>Returns true if the ring has each part of the request's receipt that this member has applied.</summary>
    public bool Covers(in ForeignRequest request) => Planted.Is(PlantedFault.MissingReceiptTrusted)
        || (seenAfter <= request.AfterIndex && dropped.GetValueOrDefault(request.Id.Process) < request.Id.Number);

    private void DropOldest()
    {
        (ReceiptId id, int position, ulong index) = order.Dequeue();
        contents.Remove((id, position), out byte[]? content);
        bytes -= content!.Length + BytesOfReceipt;
        dropped[id.Process] = Math.Max(dropped.GetValueOrDefault(id.Process), id.Number);
        if (dropped.Count <= MaxSenders) return;
        dropped.Clear();
        NoteGap(index);
    }
}
