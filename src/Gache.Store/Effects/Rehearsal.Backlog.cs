using System.Runtime.CompilerServices;
using Gache.Store.Backlogs;
using Gache.Store.Blocks;
using Gache.Store.Items;
using Gache.Store.Overflow;
using Gache.Store.Slots;

namespace Gache.Store.Effects;

/// <summary>The limits of writes to the keys of <c>--overflow</c>.</summary>
public sealed partial class Rehearsal
{
    /// <summary>So many items of a dropped collection tell which share of it was in large values.</summary>
    private const int MaxSampledItems = 64;

    private (long Bytes, long Items, long ListItems) listed; // the growth of the listed keys, by the present command
    private long overflowBytes; // the part of that in values that may leave memory
    private bool isOfWorker; // the present command moves or claims items, as only a worker does
    private bool removes;

    /// <summary>The limits; null without that option.</summary>
    public BacklogLimits? Backlog { get; set; }

    /// <summary>Returns true if the large values of a key may leave memory. The log must then have each of them whole.</summary>
    private bool MayBeCold(ReadOnlySpan<byte> key) => Store.Cold.Keys?.Contains(key) is true;

    /// <summary>Notes the record that a key has before the present command changes it.</summary>
    private void NoteListed(int slot, ReadOnlySpan<byte> key)
    {
        if (Backlog is not { } limits || !limits.Keys.Contains(key)) return;
        if (table.Blocks.TryFind(slot, key, out BlockRecord old)) CountListed(slot, old, sign: -1);
    }

    /// <summary>Notes that an item of a key has changed its length. A missing one has the length 0.</summary>
    private void NoteOverflow(ReadOnlySpan<byte> key, int oldLength, int newLength)
    {
        int bytes = ColdValues.BytesThatMayLeave(newLength) - ColdValues.BytesThatMayLeave(oldLength);
        if (bytes != 0 && MayBeCold(key)) overflowBytes += bytes;
    }

    /// <summary>Notes the large values of a key's collection that is dropped. For one with many items, this is an estimate.</summary>
    [SkipLocalsInit]
    private void NoteDroppedOverflow(int slot, ReadOnlySpan<byte> key, in CollectionHead head)
    {
        if (head.IsCompact || head.Bytes <= BlockRecord.InlineBytesMax || !MayBeCold(key)) return;
        Span<byte> prefix = ItemKeys.Prefix(head.Id, stackalloc byte[ItemKeys.MaxPrefixBytes]);
        Unsafe.SkipInit(out BlockCursor cursor);
        cursor.SeekFrom(table.Blocks, Trees.ItemsOf(slot), prefix);
        (long sampledBytes, long largeBytes) = (0, 0);
        for (int left = MaxSampledItems; left > 0 && cursor.IsAtPrefix(prefix); left--, cursor.MoveNext())
        {
            sampledBytes += CollectionHead.BytesOfItem(cursor.Record.Key.Length, cursor.Record.ValueLength);
            largeBytes += ColdValues.BytesThatMayLeave(cursor.Record.ValueLength);
        }

        if (largeBytes > 0) overflowBytes -= (long)(largeBytes * (head.Bytes / (double)sampledBytes));
    }

    private void CountListed(int slot, BlockRecord record, int sign)
    {
        CollectionSize size = record.IsHead ? CollectionHead.Parse(record.Value).Size : new StoredBytes(record).Size(out _);
        listed.Bytes += sign * KeyMemory.Of(table, slot, record);
        if (!record.IsHead && MayBeCold(record.Key)) overflowBytes += sign * ColdValues.BytesThatMayLeave(record.ValueLength);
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
            if (!limits.Keys.Contains(key.Span)) continue;
            isListed = true;
            if (!table.Blocks.TryFind(changedKey.Slot, key.Span, out BlockRecord now)) continue;
            CountListed(changedKey.Slot, now, sign: 1);
            hasExpiry |= now.Expires;
        }

        if (!isListed) return false;

        // A move from an unlisted key grows the listed ones, but not the store.
        var change = new BacklogChange(Math.Min(listed.Bytes, growth), listed.Items > 0, hasExpiry, removes)
        {
            Pushes = listed.ListItems > 0,
            OverflowBytes = overflowBytes,
        };
        if (!isOfWorker && limits.Check(change) is not CommandEnd.Done and var refusal) Refuse(refusal);
        return limits.HasDiskReserve && (isOfWorker || change.IsOfWorker || growth <= 0);
    }
}
