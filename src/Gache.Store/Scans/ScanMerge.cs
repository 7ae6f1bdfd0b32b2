using Gache.Primitives;
using Gache.Store.Slots;

namespace Gache.Store.Scans;

/// <summary>
/// Merges the pages of several shards into one. Its keys are in the order of the scan, and each comes only once, even if slots move meanwhile. It stops at the first slot
/// that no page covers.
/// </summary>
/// <param name="from">The position to continue from.</param>
/// <param name="lastSlot">The last slot to read.</param>
/// <param name="maxKeys">The maximum number of keys.</param>
/// <param name="maxBytes">The merge ends when its keys and values reach this many bytes.</param>
public sealed class ScanMerge(ScanPosition from, int lastSlot, int maxKeys, int maxBytes)
{
    private readonly List<ScannedKey> keys = [];
    private readonly List<Part> parts = []; // one for each shard

    /// <summary>The merged keys.</summary>
    public IReadOnlyList<ScannedKey> Keys => keys;

    /// <summary>The position to continue from. All keys before it are merged.</summary>
    public ScanPosition Position { get; private set; } = from;

    /// <summary>The length of the merged keys and values, in bytes.</summary>
    public int Bytes { get; private set; }

    /// <summary>True if all wanted slots are done.</summary>
    public bool IsComplete => Position.Slot > lastSlot;

    /// <summary>True if a limit is reached.</summary>
    public bool IsFull => keys.Count >= maxKeys || Bytes >= maxBytes;

    /// <summary>Adds a shard's page and merges as many keys as possible.</summary>
    /// <param name="shard">The leader that sent the page, or none for this node. The page replaces an earlier one from there.</param>
    /// <param name="asked">The position from which the shard was asked.</param>
    /// <param name="page">The page.</param>
    public void Add(NodeId shard, ScanPosition asked, ScanPage page)
    {
        ArgumentNullException.ThrowIfNull(page);
        parts.RemoveAll(part => part.Shard == shard);
        parts.Add(new Part(shard, asked, page));
        Advance();
    }

    /// <summary>Returns true if the shard's page reaches beyond the current position.</summary>
    public bool HasMoreOf(NodeId shard) => parts.Exists(part => part.Shard == shard && Compare(Position, part.Page.Next) < 0);

    /// <summary>Moves the position forward, past slots that are known to have no matching key.</summary>
    public void PassTo(ScanPosition position)
    {
        if (Compare(position, Position) > 0) Position = position;
    }

    private void Advance()
    {
        Part? part = null;
        while (!IsComplete && !IsFull)
        {
            if (part?.Covers(Position) != true) part = parts.Find(one => one.Covers(Position));
            if (part is null) return;
            Position = Take(part);
        }
    }

    /// <summary>Takes the next key of a part, or moves to the next slot in which the part may have one. Returns the new position.</summary>
    private ScanPosition Take(Part part)
    {
        int slot = Position.Slot;
        for (; part.Used < part.Page.Keys.Count; part.Used++)
        {
            ScannedKey next = part.Page.Keys[part.Used];
            var at = new ScanPosition(Slot.Of(next.Key.Span), next.Key);
            if (Compare(at, Position) <= 0) continue; // another shard, which has the slot since, sent it already
            if (at.Slot > slot) return Behind(part, slot, at.Slot);
            part.Used++;
            keys.Add(next);
            Bytes += next.Bytes;
            return at;
        }

        return part.Page.Next.Slot == slot ? part.Page.Next : Behind(part, slot, part.Page.Next.Slot);
    }

    /// <summary>Returns the position of the next slot that the part skipped or has keys in.</summary>
    private static ScanPosition Behind(Part part, int slot, int until)
    {
        int next = slot + 1;
        while (next < until && part.Page.Passed?.Contains(next) != true) next++;
        return new ScanPosition(next, default);
    }

    private static int Compare(ScanPosition one, ScanPosition other) =>
        one.Slot != other.Slot ? one.Slot.CompareTo(other.Slot) : one.After.Span.SequenceCompareTo(other.After.Span);

    private sealed class Part(NodeId shard, ScanPosition asked, ScanPage page)
    {
        public NodeId Shard => shard;

        public ScanPage Page => page;

        public int Used { get; set; }

        /// <summary>Returns true if the part knows which key follows this position.</summary>
        public bool Covers(ScanPosition position) =>
            Compare(asked, position) <= 0 && Compare(position, page.Next) < 0 && page.Passed?.Contains(position.Slot) != true;
    }
}
