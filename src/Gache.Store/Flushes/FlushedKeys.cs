using Gache.Store.Blocks;
using Gache.Store.Slots;

namespace Gache.Store.Flushes;

/// <summary>Has the tombstones of the served slots, and counts the keys that they hide. All of it is derived from the records.</summary>
internal sealed class FlushedKeys
{
    private readonly Dictionary<int, (long Keys, long Expiring)> byDatabase = [];
    private FlushTombstone?[] tombstones = []; // by slot; empty until the first tombstone
    private int count;
    private int lowest; // no slot below this one has a tombstone

    /// <summary>True if a served slot has a tombstone.</summary>
    public bool Exist => count > 0;

    /// <summary>The number of flushed keys in all databases.</summary>
    public long Keys { get; private set; }

    /// <summary>The lowest slot with a tombstone. There must be one.</summary>
    public int FirstSlot
    {
        get
        {
            while (tombstones[lowest] is null) lowest++;
            return lowest;
        }
    }

    /// <summary>Returns the tombstone of a slot, or null.</summary>
    public FlushTombstone? TombstoneOf(int slot) => Exist ? tombstones[slot] : null;

    /// <summary>Returns the number of flushed keys in a database.</summary>
    public long KeysOf(int database) => Exist ? byDatabase.GetValueOrDefault(database).Keys : 0;

    /// <summary>Returns the number of flushed keys in a database that have an expiry.</summary>
    public long ExpiringOf(int database) => Exist ? byDatabase.GetValueOrDefault(database).Expiring : 0;

    /// <summary>Returns the number of flushed keys that a database has in a slot.</summary>
    public long KeysOf(int database, int slot) =>
        TombstoneOf(slot) is { } tombstone && tombstone.IndexOf(database) is >= 0 and int index ? tombstone.Flushed[index].Keys : 0;

    /// <summary>Returns true if the record of a key is flushed.</summary>
    public bool Contains(int slot, BlockRecord record) =>
        Exist && tombstones[slot]?.Hides(Databases.Of(record.Key), record.Revision) is true;

    /// <summary>Counts a record that was added (1) or removed (-1). Only the undo of a rehearsal adds a flushed one.</summary>
    public void Count(int tree, BlockRecord record, int change)
    {
        if (!Trees.IsOfKeys(tree) || !Contains(tree, record)) return;
        (FlushTombstone tombstone, int database) = (tombstones[tree]!, Databases.Of(record.Key));
        tombstone.Flushed[tombstone.IndexOf(database)].Count(record, change);
        Add(database, change, record.Expires ? change : 0);
    }

    /// <summary>Replaces the tombstone of a slot; null for none.</summary>
    public void Set(int slot, FlushTombstone? tombstone)
    {
        if (tombstones.Length == 0) tombstones = new FlushTombstone?[Slot.Count];
        Count(tombstones[slot], -1);
        Count(tombstone, 1);
        (tombstones[slot], lowest) = (tombstone, Math.Min(lowest, slot));
        if (!Exist) byDatabase.Clear();
    }

    /// <summary>Forgets all tombstones.</summary>
    public void Clear()
    {
        byDatabase.Clear();
        (tombstones, count, lowest, Keys) = ([], 0, 0, 0);
    }

    private void Count(FlushTombstone? tombstone, int change)
    {
        if (tombstone is null) return;
        count += change;
        foreach (FlushedDatabase one in tombstone.Flushed) Add(one.Database, change * one.Keys, change * one.Expiring);
    }

    private void Add(int database, long keys, long expiring)
    {
        (long Keys, long Expiring) old = byDatabase.GetValueOrDefault(database);
        byDatabase[database] = (old.Keys + keys, old.Expiring + expiring);
        Keys += keys;
    }
}
