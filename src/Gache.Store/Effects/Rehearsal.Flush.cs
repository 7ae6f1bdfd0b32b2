using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Commands;
using Gache.Store.Flushes;
using Gache.Store.Slots;

namespace Gache.Store.Effects;

/// <summary>Flushes. Only one inside a transaction is rehearsed, because other commands follow it. See DESIGN.md, "A flush".</summary>
public sealed partial class Rehearsal
{
    /// <summary>Apply deletes this many flushed keys in one or two milliseconds.</summary>
    public const int DefaultFlushedAtOnce = 4_096;

    /// <summary>Apply removes about this many records in a second, with the history of the changes.</summary>
    private const long FlushedPerSecond = 1_000_000;

    private readonly Stack<(int Undo, int Slot, FlushTombstone? Old)> replacedTombstones = new();
    private Dictionary<ReadOnlyMemory<byte>, ChangedKey>? changedBeforeFlush; // by the present command; their effects are written
    private (int First, int Last)? flushedDatabases; // by the present command

    /// <summary>A flush of more records leaves tombstones where it can. Each later entry then deletes this many small keys.</summary>
    public int FlushedAtOnce { get; init; } = DefaultFlushedAtOnce;

    /// <summary>Flushes the wanted slots that this shard serves. The keys stay until apply, so no later change may use them.</summary>
    /// <param name="wanted">The flush. It has the command's slot.</param>
    /// <param name="own">The part for this shard.</param>
    /// <param name="keyCount">The number of keys in that part.</param>
    public FlushEnd Flush(DatabaseFlush wanted, out DatabaseFlush own, out long keyCount)
    {
        ArgumentNullException.ThrowIfNull(wanted);
        (own, keyCount) = (wanted with { Slots = new SlotSet() }, 0);
        if (!IsLong) Refuse(CommandEnd.TooMuchWork); // only a long request is alone, and follows no pending entry
        if (IsRefused) return FlushEnd.NotDone;
        foreach (int slot in wanted.Slots.Slots.Where(IsServed)) own.Slots.Add(slot);
        Invariant.Holds(effects.Length + changed.Count == 0, "a flush follows other changes");
        return WriteFlush(own, out keyCount);
    }

    /// <summary>Flushes between the commands of a transaction. Returns the number of removed keys.</summary>
    /// <param name="flush">The flush. The shard must serve all its slots, and have <see cref="FeatureGates.FlushInTransaction"/>.</param>
    public long FlushInTransaction(DatabaseFlush flush)
    {
        ArgumentNullException.ThrowIfNull(flush);
        if (!IsLong) Refuse(CommandEnd.TooMuchWork);
        Reach(0, Slot.Count - 1);
        WriteChangesBeforeFlush();
        if (IsRefused) return 0;
        if (WriteFlush(flush, out long keyCount) == FlushEnd.Deferred) Hide(flush);
        else KeysOf(flush).ForEach(one => Erase(one.Slot, one.Key));
        return keyCount;
    }

    /// <summary>Chooses how to flush some served slots, and writes the effect.</summary>
    private FlushEnd WriteFlush(DatabaseFlush flush, out long keyCount)
    {
        int[] databases = Store.DatabasesWithRecords(flush);
        (keyCount, long records, int slotsWithKeys) = (0, 0, 0);
        foreach (int slot in Store.SlotsWithRecords(flush, databases))
        {
            long keys = 0;
            foreach (int database in databases)
                (keys, keyCount) = (keys + table.KeysIn(database, slot), keyCount + Store.KeyCountOf(slot, database));

            slotsWithKeys++;
            records += keys + Math.Min(keys * KeyValueStore.DroppedAtOnce, Store.RecordCountOf(slot) - Store.KeyCountOf(slot));
        }

        if (records > FlushedAtOnce && (flush.First > 0 || Store.FeatureLevel >= FeatureGates.TombstonesInDatabase0))
        {
            if (keyCount > 0) WriteFlush(EffectKind.DeferredFlush, flush, slotsWithKeys);
            return FlushEnd.Deferred;
        }

        if (records > Math.Max(FlushedAtOnce, Limits?.LongTime.TotalSeconds * FlushedPerSecond ?? int.MaxValue)) return FlushEnd.NotDone;
        if (records > 0) WriteFlush(EffectKind.Flush, flush, (int)records);
        return FlushEnd.Deleted;
    }

    private void WriteFlush(EffectKind kind, DatabaseFlush flush, int changedRecords)
    {
        Write(new KeyEffect(kind, key: default) { Slot = FirstSlot, Count = FlushedAtOnce, Value = flush.Encode().Span });
        changes += changedRecords;
        (int first, int last) = flushedDatabases ?? (flush.First, flush.Last);
        flushedDatabases = (Math.Min(first, flush.First), Math.Max(last, flush.Last));
    }

    /// <summary>Writes the effects so far. Apply must make them first, because they may copy or move a key that the flush ends.</summary>
    private void WriteChangesBeforeFlush()
    {
        CloseAll();
        if (IsRefused) return;
        WriteKeyEffects();
        changedBeforeFlush ??= new(ByteKeys.Instance);
        foreach ((ReadOnlyMemory<byte> key, ChangedKey change) in changed.Entries)
            changedBeforeFlush.TryAdd(key, new ChangedKey(change.Slot, change.OldBytes, ValueBytes: 0, Old: change.Old));

        changed.Clear();
        (hasCopiedValues, existedAtLastEvent) = (false, null);
    }

    /// <summary>Lists the few records of a flush that deletes them at once.</summary>
    private List<(int Slot, byte[] Key)> KeysOf(DatabaseFlush flush)
    {
        List<(int, byte[])> keys = [];
        var cursor = default(BlockCursor);
        foreach (int database in Store.DatabasesWithRecords(flush))
        {
            ReadOnlySpan<byte> prefix = Databases.PrefixOf(database);
            int steps = 0;
            foreach (int slot in Store.SlotsWithRecords(flush, [database]))
            {
                Store.ReadAhead(ref steps, slot, after: default, Slot.Count - 1, prefix);
                for (cursor.SeekFrom(table.Blocks, slot, prefix); Store.FindMatch(ref cursor, slot, prefix); cursor.MoveNext())
                    keys.Add((slot, cursor.Record.Key.ToArray()));
            }
        }

        return keys;
    }

    /// <summary>Hides the keys of a large flush from the later commands, by tombstones that have no records.</summary>
    private void Hide(DatabaseFlush flush)
    {
        // A rehearsed record has no revision yet, so no tombstone would hide it.
        foreach ((ReadOnlyMemory<byte> key, ChangedKey change) in changedBeforeFlush!.ToArray())
            if (flush.Covers(Databases.Of(key.Span)) && flush.Slots.Contains(change.Slot)) Erase(change.Slot, key);

        int[] databases = Store.DatabasesWithRecords(flush);
        foreach (int slot in Store.SlotsWithRecords(flush, databases))
        {
            replacedTombstones.Push((undo.Count, slot, table.Flushed.TombstoneOf(slot)));
            table.Flushed.Set(slot, Store.TombstoneAfter(flush, databases, slot, FlushedAtOnce));
        }

        Spend((long)flush.Slots.Count * WorkOfChange / 8);
    }

    /// <summary>Removes a record without an effect, because the flush has one for all. The limits count its memory as free.</summary>
    private void Erase(int slot, ReadOnlyMemory<byte> key)
    {
        Spend(WorkOfChange);
        if (undo.Keep(slot, key.Span) is not { } old) return;
        changedBeforeFlush!.TryAdd(key, new ChangedKey(slot, SizeOf(old), ValueBytes: 0, Old: CountedSizeOf(slot, old)));
        growth -= SizeOf(old);
        if (old.IsHead && old.Head is { IsCompact: false } head) growth -= head.Bytes;
        table.Remove(slot, key.Span);
    }

    /// <summary>Ends a command. If it has flushed in a transaction, its entry says so (<see cref="EffectsEntry.Flush"/>).</summary>
    private void EndFlushes()
    {
        if (changedBeforeFlush is not null && flushedDatabases is var (first, last) && !IsRefused)
            AddReceipt(ReceiptId.OfFlush, new DatabaseFlush(first, last, SlotSet.Of(FirstSlot, FirstSlot)).Encode().Span);

        (flushedDatabases, changedBeforeFlush) = (null, null);
    }

    /// <summary>Takes back records and tombstones in their order. A tombstone counts the records that change while it is there.</summary>
    private void UndoTo(int count, bool willBeApplied)
    {
        while (replacedTombstones.TryPop(out var replaced))
        {
            if (undo.Count > replaced.Undo) undo.UndoTo(replaced.Undo, willBeApplied);
            table.Flushed.Set(replaced.Slot, replaced.Old);
        }

        undo.UndoTo(count, willBeApplied);
    }
}

/// <summary>How a shard flushes.</summary>
public enum FlushEnd
{
    /// <summary>The command is refused, or apply would take too long.</summary>
    NotDone,

    /// <summary>One entry deletes the keys.</summary>
    Deleted,

    /// <summary>One entry hides the keys, and later ones delete them.</summary>
    Deferred,
}
