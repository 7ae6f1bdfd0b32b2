using Gache.Store.Blocks;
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

    /// <summary>Does the next slice. Returns the share from 0 to 1, or null if more slices are needed.</summary>
    public double? Continue()
    {
        var cursor = default(BlockCursor);
        for (int work = 0; slot < Slot.Count; slot++, after = [], work += WorkOfSlot)
        {
            if (work >= MaxWork) return null;
            for (store.SeekNext(ref cursor, slot, prefix: default, after); !cursor.IsAtEnd; cursor.MoveNext())
            {
                BlockRecord record = cursor.Record;
                long bytes = KeyMemory.Of(store.Table, slot, record);
                allBytes += bytes;
                if (store.IsServed(slot) && keys.Contains(record.Key) && (record.Expires || !keys.NeedExpiry)) cacheBytes += bytes;
                if (++work < MaxWork) continue;
                after = record.Key.ToArray();
                return null;
            }
        }

        return cacheBytes / (double)Math.Max(1, allBytes);
    }
}
