using Gache.Store.Backlogs;
using Gache.Store.Blocks;
using Gache.Store.Items;

namespace Gache.Store.Effects;

/// <summary>The limits of writes to the keys of <c>--overflow</c>.</summary>
public sealed partial class Rehearsal
{
    private (long Bytes, long Items, long ListItems) listed; // the growth of the listed keys, by the present command
    private long unlistedBytes; // the growth of all other keys
    private bool isOfWorker; // the present command moves or claims items, as only a worker does
    private bool removes;

    /// <summary>The limits; null without that option.</summary>
    public BacklogLimits? Backlog { get; set; }

    /// <summary>Returns true if the large values of a key may leave memory. The log must then have each of them whole.</summary>
    private bool MayBeCold(ReadOnlyMemory<byte> key) => Store.Cold.Keys?.Contains(key.Span) is true;

    /// <summary>Notes the record that a key has before the present command changes it.</summary>
    private void NoteListed(int slot, ReadOnlySpan<byte> key)
    {
        if (Backlog is not { } limits || !table.Blocks.TryFind(slot, key, out BlockRecord old)) return;
        if (limits.Keys.Contains(key)) CountListed(slot, old, sign: -1);
        else unlistedBytes -= KeyMemory.Of(table, slot, old);
    }

    private void CountListed(int slot, BlockRecord record, int sign)
    {
        CollectionSize size = record.IsHead ? CollectionHead.Parse(record.Value).Size : new StoredBytes(record).Size(out _);
        listed.Bytes += sign * KeyMemory.Of(table, slot, record);
        if (size is { Kind: ValueKind.List or ValueKind.SortedSet or ValueKind.Stream } jobs) listed.Items += sign * jobs.Count;
        if (size is { Kind: ValueKind.List } list) listed.ListItems += sign * list.Count;
    }

    /// <summary>Refuses the present command if it is a producer's, and the backlog is full.</summary>
    /// <returns>True if it is a worker's, and may write to a nearly full disk.</returns>
    private bool AdmitToBacklog(BacklogLimits limits)
    {
        (bool hasExpiry, bool isListed) = (false, false);
        foreach ((ReadOnlyMemory<byte> key, ChangedKey changedKey) in changed)
        {
            bool exists = table.Blocks.TryFind(changedKey.Slot, key.Span, out BlockRecord now);
            if (!limits.Keys.Contains(key.Span))
            {
                if (exists) unlistedBytes += KeyMemory.Of(table, changedKey.Slot, now);
                continue;
            }

            isListed = true;
            if (!exists) continue;
            CountListed(changedKey.Slot, now, sign: 1);
            hasExpiry |= now.Expires;
        }

        if (!isListed) return false;

        // A move from an unlisted key grows the listed ones, but not the store.
        var change = new BacklogChange(Math.Min(listed.Bytes, growth), listed.Items > 0, hasExpiry, removes)
        {
            Pushes = listed.ListItems > 0,
        };
        if (!isOfWorker && limits.Check(change) is not CommandEnd.Done and var refusal) Refuse(refusal);
        return limits.HasDiskReserve && (isOfWorker || change.IsOfWorker || growth <= 0);
    }

    /// <summary>Returns the growth of the memory that counts against the limit. Call this after <see cref="AdmitToBacklog"/>.</summary>
    /// <remarks>The large values of listed keys do not count. So a job that moves to another key needs memory, and frees none.</remarks>
    private long CountedGrowth()
    {
        if (listed.Bytes >= 0 || unlistedBytes <= BlockRecord.InlineBytesMax) return growth;
        long maxUncountedBytes = 0;
        foreach (ChangedKey key in changed.Values) maxUncountedBytes += Store.Cold.ListedBytesOf(key.Slot);
        return Math.Max(growth, Math.Min(unlistedBytes, growth + maxUncountedBytes));
    }
}
