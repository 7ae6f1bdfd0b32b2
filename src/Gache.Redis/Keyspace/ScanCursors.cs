using System.IO.Hashing;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Redis.Keyspace;

/// <summary>The cursors of SCAN. Clients need a number below 2^53: the slot, and a number that is made from the last key.</summary>
/// <remarks>
/// The node remembers the latest keys by their numbers. For another number, which another node gave or which is too old, it must search
/// the slot for the key. All nodes make the same numbers, so a scan goes on at any of them. Only if the key was deleted, the slot begins
/// again. So a scan may repeat keys, but misses none.
/// </remarks>
internal sealed class ScanCursors
{
    /// <summary>The keys that are remembered.</summary>
    public const int Most = 10_000;

    private const int MostBytes = 16 << 20;
    private const int NumberBits = 39;
    private const ulong NumberMask = (1ul << NumberBits) - 1;

    private readonly Lock gate = new();
    private readonly Dictionary<ulong, ReadOnlyMemory<byte>> keys = [];
    private readonly Queue<(ulong Number, int Bytes)> latest = new();
    private int bytes;

    /// <summary>Returns the number of a key; never 0.</summary>
    public static ulong NumberOf(ReadOnlySpan<byte> key) => Math.Max(1, XxHash3.HashToUInt64(key) & NumberMask);

    /// <summary>Returns the cursor for a position; 0 at the end.</summary>
    public ulong Add(ScanPosition position)
    {
        if (position.IsEnd) return 0;
        ulong slot = (ulong)position.Slot << NumberBits;
        if (position.After.IsEmpty && position.Slot > 0) return slot;
        ulong number = NumberOf(position.After.Span);
        lock (gate)
        {
            if (keys.TryAdd(number, position.After.ToArray()))
            {
                latest.Enqueue((number, position.After.Length));
                bytes += position.After.Length;
                while (latest.Count > Most || bytes > MostBytes)
                {
                    (ulong oldest, int length) = latest.Dequeue();
                    keys.Remove(oldest);
                    bytes -= length;
                }
            }
            else if (!keys[number].Span.SequenceEqual(position.After.Span))
            {
                keys[number] = default; // two keys have this number, so it must be searched for
            }
        }

        return slot | number;
    }

    /// <summary>Returns the position of a cursor; null if there is no such slot.</summary>
    /// <param name="cursor">The cursor.</param>
    /// <param name="unknown">
    /// The number of the last key if this node does not remember it; else 0. The position is then the beginning of the slot.
    /// </param>
    public ScanPosition? Find(ulong cursor, out ulong unknown)
    {
        unknown = 0;
        int slot = (int)Math.Min(cursor >> NumberBits, int.MaxValue);
        if (slot >= Slot.Count) return null;
        ulong number = cursor & NumberMask;
        if (number == 0) return new ScanPosition(slot, default);
        lock (gate)
        {
            if (keys.TryGetValue(number, out ReadOnlyMemory<byte> after) && !after.IsEmpty && Slot.Of(after.Span) == slot)
                return new ScanPosition(slot, after);
        }

        unknown = number;
        return new ScanPosition(slot, default);
    }
}
