using Gache.Store.Backlogs;
using Gache.Store.Blocks;
using Gache.Store.Items;

namespace Gache.Store.Effects;

/// <summary>The limits of writes to the keys of <c>--overflow</c>.</summary>
public sealed partial class Rehearsal
{
    private (long Bytes, long Items) listedBefore; // of the listed keys that the present command has changed
    private bool takesJobs; // the present command moves or claims items, as only a worker does
    private bool removes;

    /// <summary>The limits; null without that option.</summary>
    public BacklogLimits? Backlog { get; set; }

    /// <summary>Returns the items of a record that may be jobs.</summary>
    private static long JobsIn(BlockRecord record)
    {
        CollectionSize? size = record.IsHead ? CollectionHead.Parse(record.Value).Size : CollectionSize.Of(new PackedValue(record.Value));
        return size is { Kind: ValueKind.List or ValueKind.SortedSet or ValueKind.Stream } jobs ? jobs.Count : 0;
    }

    /// <summary>Notes the record that a key has before the present command changes it.</summary>
    private void NoteListed(int slot, ReadOnlySpan<byte> key)
    {
        if (Backlog is not { } limits || !limits.Keys.Contains(key) || !table.Blocks.TryFind(slot, key, out BlockRecord old)) return;
        listedBefore = (listedBefore.Bytes + KeyMemory.Of(table, slot, old), listedBefore.Items + JobsIn(old));
    }

    /// <summary>Refuses the present command if it is a producer's, and the backlog is full.</summary>
    /// <returns>True if it is a worker's, and may write to a nearly full disk.</returns>
    private bool AdmitToBacklog(BacklogLimits limits)
    {
        (long bytes, long items, bool hasExpiry, bool isListed) = (-listedBefore.Bytes, -listedBefore.Items, false, false);
        foreach ((ReadOnlyMemory<byte> key, ChangedKey changedKey) in changed)
        {
            if (!limits.Keys.Contains(key.Span)) continue;
            isListed = true;
            if (!table.Blocks.TryFind(changedKey.Slot, key.Span, out BlockRecord now)) continue;
            (bytes, items) = (bytes + KeyMemory.Of(table, changedKey.Slot, now), items + JobsIn(now));
            hasExpiry |= now.Expires;
        }

        if (!isListed) return false;

        // A move from an unlisted key grows the listed ones, but not the store.
        var change = new BacklogChange(Math.Min(bytes, growth), AddsItems: items > 0, hasExpiry, removes);
        if (!takesJobs && limits.Check(change) is not CommandEnd.Done and var refusal) Refuse(refusal);
        return limits.HasDiskReserve && (takesJobs || change.IsOfWorker || growth <= 0);
    }
}
