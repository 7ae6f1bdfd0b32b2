using Gache.Store.Blocks;
using Gache.Store.Paging;
using Gache.Store.Slots;

namespace Gache.Store.Eviction;

/// <summary>Measures, in slices, which share of a store's data may be evicted. Writes go on meanwhile, so it is an estimate.</summary>
/// <param name="store">The store.</param>
/// <param name="keys">The keys that may be evicted.</param>
public sealed class CacheCensus(KeyValueStore store, CacheKeys keys)
{
    /// <summary>The records of a slice: about a millisecond.</summary>
    private const int MaxWork = 8_192;

    private const int WorkOfSlot = 4;

    private int slot;
    private byte[] after = [];
    private long allBytes;
    private long cacheBytes;

    /// <summary>The read from disk at which the last slice has ended; null if there is none.</summary>
    public PageJob? Awaited { get; private set; }

    /// <summary>Does the next slice. Returns the share from 0 to 1, or null if more slices are needed.</summary>
    public double? Continue()
    {
        if (Awaited is { IsDone: false }) return null;
        ReadOnlySpan<byte> last = after;
        Awaited = null;
        try
        {
            using PagerMode refusing = store.WaitsInApply ? default : store.Pager.Refuse();
            Count(ref last);
        }
        catch (ColdDataException cold)
        {
            Awaited = store.LoadAllKeys(slot, last) ?? cold.Read;
        }

        after = last.ToArray();
        return slot < Slot.Count ? null : cacheBytes / (double)Math.Max(1, allBytes);
    }

    private void Count(ref ReadOnlySpan<byte> last)
    {
        var cursor = default(BlockCursor);
        long lastLoaded = store.Pager.LoadedBytes + WalkAhead.SliceBytes;
        for (int work = 0; slot < Slot.Count && work < MaxWork; slot++, last = default, work += WorkOfSlot)
        {
            for (store.SeekNext(ref cursor, slot, prefix: default, last); !cursor.IsAtEnd; cursor.MoveNext())
            {
                BlockRecord record = cursor.Record;
                long bytes = KeyMemory.Of(store.Table, slot, record);
                allBytes += bytes;
                if (store.IsServed(slot) && keys.Contains(record.Key) && (record.Expires || !keys.NeedExpiry)) cacheBytes += bytes;
                last = record.Key;
                if (++work >= MaxWork || store.Pager.LoadedBytes >= lastLoaded) return;
            }
        }
    }
}
