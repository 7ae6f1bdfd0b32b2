using Gache.Store.Blocks;
using Gache.Store.Commands;
using Gache.Store.Items;
using Gache.Store.Paging;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Store;

/// <summary>Begins to read what a walk through the keys of many slots will need. See Paging/DESIGN.md, "Walks".</summary>
public sealed partial class KeyValueStore
{
    /// <summary>A walk that waits for the disk reads ahead again after so many slots and keys.</summary>
    private const int StepsBetweenLoads = 64;

    /// <summary>Even the smallest page reads so many keys or slots at once. Few of them may match.</summary>
    private const int LeastKeysAhead = 32;

    /// <summary>A search index reads single fields of a larger hash.</summary>
    private const int MaxItemsOfDocument = 512;

    /// <summary>Loads a key with its value, or with its first items. Returns about the bytes that this takes.</summary>
    /// <param name="key">The key.</param>
    /// <param name="loads">Takes the reads.</param>
    public long LoadDocument(ReadOnlySpan<byte> key, ref Loads loads)
    {
        int slot = Slot.Of(key);
        if (table.Blocks.Load(slot, key, ref loads) is not { } record) return BlockSizes.MaxBytes;
        Pager.Values.Load(record, ref loads);
        if (!record.IsHead || record.Head is not { IsCompact: false, Kind: ValueKind.Hash } head)
            return BlockSizes.MaxBytes + record.OutsideBytes;

        Span<byte> prefix = ItemKeys.Prefix(head.Id, stackalloc byte[ItemKeys.MaxPrefixBytes]);
        var ahead = new WalkAhead(Math.Min(head.Items, MaxItemsOfDocument), WalkAhead.SliceBytes, withValues: true, loads.IsGuess);
        ahead.Loads = loads;
        ahead.Add(table.Blocks, Trees.ItemsOf(slot), prefix, prefix);
        loads = ahead.Loads;
        return BlockSizes.MaxBytes + head.Bytes;
    }

    /// <summary>Begins the reads of a page. Returns the last one that is not done, or null.</summary>
    /// <param name="query">The page.</param>
    /// <param name="isGuess">See <see cref="Loads.IsGuess"/>.</param>
    public PageJob? LoadScan(ScanQuery query, bool isGuess = false)
    {
        ArgumentNullException.ThrowIfNull(query);
        var ahead = new WalkAhead(Math.Max(query.MaxKeys, LeastKeysAhead), WalkAhead.SliceBytes, query.WithValues, isGuess);
        LoadKeys(query.From.Slot, query.From.After.Span, query.LastSlot, query.Prefix.Span, ref ahead);
        return ahead.Loads.Awaited;
    }

    /// <summary>Begins the reads of the next slice of a walk through all records of keys. Returns the last one, or null.</summary>
    internal PageJob? LoadAllKeys(int slot, ReadOnlySpan<byte> after)
    {
        var ahead = new WalkAhead(long.MaxValue, WalkAhead.SliceBytes, withValues: false, isGuess: false);
        for (int left = WalkAhead.SliceTrees; left > 0 && slot < Slot.Count && !ahead.IsFull; left--, after = default)
        {
            ahead.Add(table.Blocks, slot, after);
            slot = table.Blocks.NextFilled(slot + 1, Slot.Count);
        }

        return ahead.Loads.Awaited;
    }

    /// <summary>Keeps reads under way for a walk that waits for the disk. Call this for each slot and each key.</summary>
    /// <param name="steps">Counts the calls; 0 at first.</param>
    /// <param name="slot">The present slot.</param>
    /// <param name="after">The last key in it.</param>
    /// <param name="lastSlot">The last slot of the walk.</param>
    /// <param name="prefix">The prefix of its keys.</param>
    internal void ReadAhead(ref int steps, int slot, ReadOnlySpan<byte> after, int lastSlot, ReadOnlySpan<byte> prefix)
    {
        if (table.Blocks.ColdBytes == 0 || steps++ % StepsBetweenLoads != 0) return;
        var ahead = new WalkAhead(2 * ScanQuery.MaxKeysOfPage, WalkAhead.SliceBytes, withValues: false, isGuess: true);
        LoadKeys(slot, after, lastSlot, prefix, ref ahead);
    }

    /// <summary>Returns true if the counts show that no key of a slot has a prefix, and a search for one might read the disk.</summary>
    internal bool SparesRead(int slot, ReadOnlySpan<byte> prefix) =>
        table.Blocks.ColdBytes > 0 && FeatureLevel >= DataLevels.HiddenReservedKeys
        && Databases.Of(prefix) is var database and not Databases.None && table.KeysIn(database, slot) == 0;

    private void LoadKeys(int slot, ReadOnlySpan<byte> after, int lastSlot, ReadOnlySpan<byte> prefix, ref WalkAhead ahead)
    {
        for (int left = WalkAhead.SliceTrees; left > 0 && slot <= lastSlot && !ahead.IsFull; after = default)
        {
            if (ownership.IsServed(slot) && !SparesRead(slot, prefix))
            {
                LoadMatches(slot, after.SequenceCompareTo(prefix) > 0 ? after : prefix, prefix, ref ahead);
                left--;
            }

            slot = table.Blocks.NextFilled(slot + 1, lastSlot + 1);
        }
    }

    /// <summary>Leaves out the reserved keys, as <see cref="FindMatch"/> does. They may be the data of all other databases.</summary>
    private void LoadMatches(int slot, ReadOnlySpan<byte> from, ReadOnlySpan<byte> prefix, ref WalkAhead ahead)
    {
        if (prefix.IsEmpty && from.SequenceCompareTo(ReservedKeys.End) < 0 && table.Reserved.KeysOf(ReservedCounts.All, slot) > 0)
        {
            ahead.Add(table.Blocks, slot, "\0\0"u8, prefix: "\0\0"u8); // only the first leaf
            from = ReservedKeys.End;
        }

        ahead.Add(table.Blocks, slot, from, prefix);
    }
}
