using System.IO.Hashing;
using Gache.Store.Slots;

namespace Gache.Store.Scans;

/// <summary>The cursors of SCAN. Clients need a number below 2^53: the slot, and a number that is made from the last key.</summary>
/// <remarks>
/// The node remembers the latest keys by their numbers. For another number it asks the other nodes, and then searches the slot for the
/// key. All nodes make the same numbers, so a scan goes on at any of them. Only if nobody remembers a deleted key, the slot begins
/// again. So a scan may repeat keys, but misses none.
/// </remarks>
public sealed class ScanCursors
{
    /// <summary>The keys that are remembered.</summary>
    public const int Most = 10_000;

    /// <summary>So many used cursors stay in any case, because a client may repeat a call.</summary>
    private const int LeastUsed = 64;

    private const int MostBytes = 16 << 20;
    private const int NumberBits = 39;
    private const ulong NumberMask = (1ul << NumberBits) - 1;

    private readonly Lock gate = new();
    private readonly Dictionary<(Scope Owner, ulong Number), LinkedListNode<Kept>> keys = [];
    private readonly LinkedList<Kept> open = []; // no client has continued from them yet; the oldest first
    private readonly LinkedList<Kept> used = []; // they go first, so that a quick scan does not push out the cursor of a slow one
    private int bytes;

    /// <summary>Returns the number of a key; never 0.</summary>
    public static ulong NumberOf(ReadOnlySpan<byte> key) => Math.Max(1, XxHash3.HashToUInt64(key) & NumberMask);

    /// <summary>Returns the cursor for a position; 0 at the end.</summary>
    public ulong Add(ScanPosition position)
    {
        if (position.IsEnd) return 0;
        ulong slot = (ulong)position.Slot << NumberBits;
        if (position.After.IsEmpty && position.Slot > 0) return slot;
        (Scope owner, ulong number) = (Scope.OfKey(position.After.Span), NumberOf(position.After.Span));
        lock (gate)
        {
            if (!keys.TryGetValue((owner, number), out LinkedListNode<Kept>? kept))
            {
                keys.Add((owner, number), kept = new(new Kept(number, position.After.ToArray())));
                bytes += position.After.Length;
            }

            kept.ValueRef.IsAmbiguous |= !position.After.Span.SequenceEqual(kept.Value.Key);
            CountScans(kept, 1);
            while (keys.Count > Most || bytes > MostBytes) Forget((used.Count > LeastUsed || open.Count == 1 ? used : open).First!);
        }

        return slot | number;
    }

    /// <summary>Returns the position of a cursor; null if there is no such slot.</summary>
    /// <param name="scope">The client's scope. It finds no cursor of another one, which would confirm a guessed name (P13).</param>
    /// <param name="cursor">The cursor.</param>
    /// <param name="unknown">
    /// The number of the last key if this node does not remember it; else 0. The position is then the beginning of the slot.
    /// </param>
    public ScanPosition? Find(Scope scope, ulong cursor, out ulong unknown)
    {
        unknown = 0;
        int slot = (int)Math.Min(cursor >> NumberBits, int.MaxValue);
        if (slot >= Slot.Count) return null;
        ulong number = cursor & NumberMask;
        if (number == 0) return new ScanPosition(slot, default);
        lock (gate)
        {
            if (keys.TryGetValue((scope, number), out LinkedListNode<Kept>? kept)
                && !kept.Value.IsAmbiguous && Slot.Of(kept.Value.Key) == slot)
            {
                CountScans(kept, -1);
                return new ScanPosition(slot, kept.Value.Key);
            }
        }

        unknown = number;
        return new ScanPosition(slot, default);
    }

    private void CountScans(LinkedListNode<Kept> kept, int change)
    {
        kept.ValueRef.Scans = Math.Max(0, kept.Value.Scans + change);
        kept.List?.Remove(kept);
        (kept.Value.Scans > 0 ? open : used).AddLast(kept);
    }

    private void Forget(LinkedListNode<Kept> kept)
    {
        kept.List!.Remove(kept);
        keys.Remove((Scope.OfKey(kept.Value.Key), kept.Value.Number));
        bytes -= kept.Value.Key.Length;
    }

    /// <summary>The last key of a page.</summary>
    /// <param name="Number">Its number.</param>
    /// <param name="Key">The key.</param>
    /// <param name="Scans">The number of scans that have got its cursor, and have not used it yet.</param>
    /// <param name="IsAmbiguous">True if two keys have this number, so that it must be searched for.</param>
    private record struct Kept(ulong Number, byte[] Key, int Scans = 0, bool IsAmbiguous = false);
}
