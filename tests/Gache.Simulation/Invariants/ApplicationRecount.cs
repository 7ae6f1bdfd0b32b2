using Gache.Simulation.Checker;
using Gache.Store;
using Gache.Store.Blocks;
using Gache.Store.Items;
using Gache.Store.Slots;

namespace Gache.Simulation.Invariants;

/// <summary>Checks that the derived memory of each application equals a recount of its keys.</summary>
internal static class ApplicationRecount
{
    /// <summary>A recount visits all slots, so only one of this many entries gets one. A wrong count stays wrong.</summary>
    private const int EntriesBetweenChecks = 32;

    /// <summary>Checks a store right after it applied an entry.</summary>
    public static Violation? See(KeyValueStore store, string who)
    {
        if (store.Applications.All.Count == 0 || store.AppliedIndex % EntriesBetweenChecks != 0) return null;
        Dictionary<int, long> recount = [];
        var cursor = default(BlockCursor);
        foreach (int slot in Enumerable.Range(0, Slot.Count).Where(slot => store.KeyCountOf(slot) > 0))
        {
            for (cursor.SeekFrom(store.Table.Blocks, slot, default); !cursor.IsAtEnd; cursor.MoveNext())
            {
                BlockRecord record = cursor.Record;
                if (Databases.ApplicationOf(record.Key) is not (> 0 and var id)) continue;
                long bytes = KeyMemory.OfKey(record.Key.Length, record.ValueLength, record.Expires);
                recount[id] = recount.GetValueOrDefault(id) + bytes + (record.IsHead ? CollectionHead.Parse(record.Value).ItemBytes : 0);
            }
        }

        string expected = string.Join(' ', recount.OrderBy(static one => one.Key));
        string counted = string.Join(' ', store.Table.Applications.Ids.Order().Select(Counted));
        return expected == counted ? null : new("the memory of applications is miscounted", $"{who} counts {counted}, but has {expected}");

        KeyValuePair<int, long> Counted(int id) => new(id, store.Table.Applications.Of(id));
    }
}
