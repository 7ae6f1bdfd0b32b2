using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Changes;
using Gache.Store.Effects;
using Gache.Store.Flushes;
using Gache.Store.Paging;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Store;

/// <summary>Flushes: a small one deletes its keys, and a large one leaves tombstones for a sweep. See DESIGN.md, "A flush".</summary>
public sealed partial class KeyValueStore
{
    // The work of a sweep counts small strings. These numbers are a format (P5).
    private const int WorkOfFlushedHead = 4;
    private const int FlushedBytesOfWork = 2_048;

    private readonly ByteWriter encodedTombstone = new();

    /// <summary>True while flushed keys wait for their deletion. Each time entry then deletes a slice of them.</summary>
    public bool HasFlushedKeys => table.Flushed.Exist;

    /// <summary>Returns true while flushed keys of a database wait for their deletion.</summary>
    public bool HasFlushedKeysIn(int database) => table.Flushed.KeysOf(database) > 0;

    /// <summary>Returns the databases of a flush that have records, flushed or not. Database 0 always counts.</summary>
    internal int[] DatabasesWithRecords(DatabaseFlush flush) =>
    [
        .. Enumerable.Range(flush.First, flush.Last - flush.First + 1).Where(one => one == 0 || table.Reserved.KeysOf(one) > 0),
    ];

    /// <summary>Returns the tombstone that a slot has after a flush at this revision. The slot must have keys of the databases.</summary>
    /// <remarks>Other databases keep their place in it. The sweep of a database that is flushed again begins anew.</remarks>
    internal FlushTombstone TombstoneAfter(DatabaseFlush flush, int[] databases, int slot, int sliceWork)
    {
        FlushTombstone? old = table.Flushed.TombstoneOf(slot);
        List<FlushedDatabase> flushed = [];
        foreach (FlushedDatabase other in old?.Flushed ?? [])
            if (!flush.Covers(other.Database)) flushed.Add(other);

        byte[] after = flushed.Count > 0 && flushed[0] == old!.Flushed[0] ? old.After : [];
        foreach (int database in databases)
        {
            if (table.KeysIn(database, slot) is > 0 and long count)
                flushed.Add(new(database, Revision, count, table.ExpiringKeysIn(database, slot)));
        }

        return new FlushTombstone(sliceWork, after, [.. flushed]);
    }

    /// <summary>Lists the slots of a flush that have keys of the databases, flushed or not.</summary>
    internal IEnumerable<int> SlotsWithRecords(DatabaseFlush flush, int[] databases) => flush.Slots.Slots.Where(slot =>
    {
        foreach (int database in databases)
            if (table.KeysIn(database, slot) > 0) return true;

        return false;
    });

    private void Flush(DatabaseFlush flush)
    {
        int[] databases = DatabasesWithRecords(flush);
        foreach ((int first, int last) in flush.Slots.Ranges)
        {
            foreach (int database in databases)
            {
                byte[] prefix = Databases.PrefixOf(database).ToArray();
                for (int slot = first, steps = 0; slot <= last; slot++)
                {
                    Invariant.Holds(ownership.IsServed(slot), $"entry {AppliedIndex} flushes a slot that this shard does not serve");
                    if (database > 0 ? table.Reserved.KeysOf(database, slot) == 0 : table.Blocks.IsEmpty(slot)) continue;
                    ReadAhead(ref steps, slot, after: default, last, prefix);
                    DeleteRange(new(prefix, new ScanPosition(slot, default), slot, int.MaxValue, Slot.Count));
                }
            }
        }
    }

    /// <summary>Puts a tombstone into each slot that has keys of the databases.</summary>
    private void DeferFlush(DatabaseFlush flush, int sliceWork)
    {
        int[] databases = DatabasesWithRecords(flush);
        var keys = new ReadOnlyMemory<byte>[MaxExpected];
        int[] all = [.. SlotsWithRecords(flush, databases)];
        int done = 0, loaded = 0;
        foreach (int[] slots in all.Chunk(MaxExpected))
        {
            var loads = new Loads(isGuess: true);
            for (done += slots.Length; table.Blocks.ColdBytes > 0 && loaded < Math.Min(all.Length, done + WalkAhead.SliceTrees); loaded++)
                LoadChange(all[loaded], FlushTombstone.KeyIn(all[loaded]), Removal, replaces: false, ref loads);

            for (int i = 0; i < slots.Length; i++) keys[i] = FlushTombstone.KeyIn(slots[i]);
            Expect(keys.AsSpan(0, slots.Length), slots, areWritten: true);
            foreach (int slot in slots)
            {
                Invariant.Holds(ownership.IsServed(slot), $"entry {AppliedIndex} flushes a slot that this shard does not serve");
                PutTombstone(slot, TombstoneAfter(flush, databases, slot, sliceWork));
            }
        }

        foreach (int database in databases.Where(HasFlushedKeysIn))
            foreach (IChangeObserver observer in observers ?? []) observer.Flushed(database, flush.Slots);
    }

    /// <summary>Deletes a slice of the flushed keys, from the lowest slot on.</summary>
    private void SweepFlushedKeys()
    {
        if (!HasFlushedKeys) return;
        int ofTombstones = 0;
        for (int work = table.Flushed.TombstoneOf(table.Flushed.FirstSlot)!.SliceWork, steps = 0; work > 0 && HasFlushedKeys;)
        {
            int slot = table.Flushed.FirstSlot;
            FlushTombstone tombstone = table.Flushed.TombstoneOf(slot)!;
            work--; // the change of the tombstone
            ReadAhead(ref ofTombstones, slot, after: default, Slot.Count - 1, ReservedKeys.Flush);
            if (SweepFirstDatabase(slot, tombstone, ref work, ref steps) is { } last) PutTombstone(slot, tombstone with { After = last });
            else if (tombstone.Flushed.Length > 1) PutTombstone(slot, tombstone with { After = [], Flushed = tombstone.Flushed[1..] });
            else RemoveTombstone(slot);
            if (table.Dues.Version != scheduledVersion) ScheduleChanged(slot);
        }
    }

    /// <summary>Goes on with the sweep of a slot. Returns the next <see cref="FlushTombstone.After"/>, or null if no key is left.</summary>
    [SkipLocalsInit]
    private byte[]? SweepFirstDatabase(int slot, FlushTombstone tombstone, ref int work, ref int steps)
    {
        Span<byte> buffer = stackalloc byte[StoreLimits.MaxKeyBytes];
        ReadOnlySpan<byte> prefix = Databases.PrefixOf(tombstone.Flushed[0].Database);
        scoped ReadOnlySpan<byte> after = tombstone.After;
        var cursor = default(BlockCursor);
        while (tombstone.Flushed[0].Keys > 0)
        {
            ReadAhead(ref steps, slot, after, Slot.Count - 1, prefix);
            SeekNext(ref cursor, slot, prefix, after);
            if (!FindMatch(ref cursor, slot, prefix)) return []; // a torn import has brought the tombstone without the removals before it
            BlockRecord record = cursor.Record;
            bool isFlushed = table.Flushed.Contains(slot, record) || Planted.Is(PlantedFault.SweepDeletesNewKeys);
            work -= (record.IsHead ? WorkOfFlushedHead : 1) + ((record.Key.Length + record.ValueLength) / FlushedBytesOfWork);
            after = LongKeys.Copy(record.Key, buffer);
            if (isFlushed) DeleteFlushed(slot, after);
            if (work <= 0 && tombstone.Flushed[0].Keys > 0) return after.ToArray();
        }

        return null;
    }

    /// <summary>Deletes a flushed key. Observers are told, but Redis has no notification for it.</summary>
    private void DeleteFlushed(int slot, ReadOnlySpan<byte> key)
    {
        DropItemsOf(slot, key);
        table.Remove(slot, key);
        Revision++;
        NoteChange(slot, key, isRemoval: true);
        var change = new KeyChange(KeyChangeKind.Delete, slot, key, value: default, Revision) { WasFlushed = true };
        foreach (IChangeObserver observer in observers ?? []) observer.KeyChanged(change);
    }

    private void PutTombstone(int slot, FlushTombstone tombstone)
    {
        byte[] key = FlushTombstone.KeyIn(slot);
        encodedTombstone.Clear();
        tombstone.WriteTo(encodedTombstone);
        table.Set(slot, key, Revision, encodedTombstone.Written);
        table.Flushed.Set(slot, tombstone);
        NoteChange(slot, key, isRemoval: true);
    }

    private void RemoveTombstone(int slot)
    {
        byte[] key = FlushTombstone.KeyIn(slot);
        table.Remove(slot, key);
        table.Flushed.Set(slot, null);
        NoteChange(slot, key, isRemoval: true);
    }

    /// <summary>Reads the tombstone of a slot that is served from now on, or forgets that of a slot that is no longer served.</summary>
    private void FollowTombstone(int slot)
    {
        if (table.Flushed.TombstoneOf(slot) is not null)
        {
            if (!ownership.IsServed(slot)) table.Flushed.Set(slot, null);
        }
        else if (ownership.IsServed(slot) && ReadTombstone(slot) is { } tombstone)
        {
            table.Flushed.Set(slot, tombstone);
        }
    }

    /// <summary>Returns the number of flushed keys in a slot. For a slot that is not served, this passes all its keys.</summary>
    private long FlushedKeyCountOf(int slot) =>
        (ownership.IsServed(slot) ? table.Flushed.TombstoneOf(slot) : ReadTombstone(slot))?.Flushed.Sum(static one => one.Keys) ?? 0;

    /// <summary>Reads the tombstone of a slot from its record, and counts the flushed keys. Returns null if it has none.</summary>
    private FlushTombstone? ReadTombstone(int slot)
    {
        if (table.Reserved.KeysOf(ReservedCounts.Internal, slot) == 0) return null;
        var cursor = default(BlockCursor);
        cursor.SeekFrom(table.Blocks, slot, ReservedKeys.Flush);
        if (!cursor.IsAtPrefix(ReservedKeys.Flush)) return null;
        FlushTombstone? tombstone = FlushTombstone.Parse(cursor.Record.Value);
        Invariant.Holds(tombstone is not null, "the tombstone of a flush cannot be read");
        foreach (ref FlushedDatabase one in tombstone.Flushed.AsSpan())
        {
            ReadOnlySpan<byte> prefix = Databases.PrefixOf(one.Database);
            for (cursor.SeekFrom(table.Blocks, slot, prefix); FindMatch(ref cursor, slot, prefix); cursor.MoveNext())
                if (cursor.Record.Revision <= one.Revision) one.Count(cursor.Record, 1);
        }

        return tombstone;
    }
}
