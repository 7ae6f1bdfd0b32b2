using Gache.Store.Blocks;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store.Migration;

/// <summary>Turns the dates that an import has held (<see cref="Dates"/>) into dates that pass. One object does one slice.</summary>
/// <param name="keys">The keys of the present command.</param>
/// <param name="scope">The owner of the dates. The caller must not see the names of other keys.</param>
/// <param name="running">The keys of imports that go on. Their dates stay held.</param>
public sealed class HeldDates(AppliedKeys keys, Scope scope, IReadOnlyList<ImportedKeys> running)
{
    /// <summary>The work of a slice, in passed records: some milliseconds. Its effects always fit into one entry.</summary>
    private const int MaxWork = 1 << 18;

    /// <summary>A slice reads 4 MiB from disk at most.</summary>
    private const int LoadedBytesOfWork = 16;

    private const int SlotsBetweenLoads = 16;
    private const int WorkOfChange = 64;

    private readonly KeyValueStore store = keys.ReachAllSlots(out _);

    /// <summary>The places at which the owner's keys follow foreign ones, in order. Database 0 goes on behind the reserved keys.</summary>
    private readonly byte[][] starts =
    [
        .. Enumerable.Range(0, Databases.Count).Select(scope.DatabaseOf)
            .Select(static database => (database == 0 ? ReservedKeys.End : Databases.PrefixOf(database)).ToArray())
            .Order(Comparer<byte[]>.Create(static (one, other) => one.AsSpan().SequenceCompareTo(other))),
    ];

    private long work;
    private long loadedBytes; // of the pager, when the work was last counted

    /// <summary>Releases the dates after a key, and goes on through the next slots while the shard serves them.</summary>
    /// <param name="slot">A slot that the shard serves.</param>
    /// <param name="after">The last key that is done; empty for none.</param>
    /// <returns>The arguments for the next slice. After the last one, the slot is <see cref="Slot.Count"/>.</returns>
    public (int Slot, byte[] After) Release(int slot, byte[] after)
    {
        (int searched, loadedBytes) = (0, store.Pager.LoadedBytes);
        for (SlotSet served = keys.ServedSlots(); slot < Slot.Count && served.Contains(slot); (slot, after) = (slot + 1, []))
        {
            bool hasExpiries = store.Table.Dues.AreThereIn(slot) || store.Table.Dues.AreThereIn(DueKeys.HashesOf(slot));
            if (hasExpiries && store.Table.Blocks.ColdBytes > 0 && searched++ % SlotsBetweenLoads == 0) store.LoadAllKeys(slot, after);
            if (hasExpiries && !TryReleaseSlot(slot, ref after)) break;
            if (slot == scope.Slot) return (Slot.Count, []);
        }

        return (slot, after);
    }

    private bool TryReleaseSlot(int slot, ref byte[] after)
    {
        var cursor = default(BlockCursor);
        for (store.SeekNext(ref cursor, slot, prefix: default, after); !cursor.IsAtEnd;)
        {
            if (work >= MaxWork || keys.IsRefused) return false;
            BlockRecord record = cursor.Record;
            if (Scope.OfKey(record.Key) != scope)
            {
                if (FindOwnAfter(record.Key) is not { } next) return true;
                cursor.SeekFrom(store.Table.Blocks, slot, next);
                continue;
            }

            (ulong due, bool hasDatedFields) = (record.Due, FieldDues.Of(record).First.Date != 0);
            if ((!Dates.IsHeld(due) && !hasDatedFields) || IsOfRunningImport(record.Key))
            {
                (work, loadedBytes) = (work + 1 + ((store.Pager.LoadedBytes - loadedBytes) / LoadedBytesOfWork), store.Pager.LoadedBytes);
                if (work >= MaxWork) after = record.Key.ToArray();
                cursor.MoveNext();
                continue;
            }

            byte[] key = record.Key.ToArray();
            if (hasDatedFields && !TryReleaseFields(slot, key)) return false;
            if (Dates.IsHeld(due)) keys.SetExpiry(key, ExpiryOf(due));
            work += WorkOfChange + key.Length;
            store.SeekNext(ref cursor, slot, prefix: default, after = key); // a change ends a cursor
        }

        return true;
    }

    private bool TryReleaseFields(int slot, byte[] key)
    {
        if (keys.Open(key, ValueKind.Hash) is not { Exists: true } hash) return true;
        Span<byte> buffer = stackalloc byte[ItemKeys.MaxBytes];
        while (store.Table.DueFields.TryFindHeld(Trees.ItemsOf(slot), hash.Id, buffer, out Span<byte> item, out ulong due))
        {
            if (work >= MaxWork || keys.IsRefused) return false;
            hash.SetExpiry(item[ItemKeys.PrefixOf(item).Length..], ExpiryOf(due));
            work += (2 * WorkOfChange) + item.Length;
        }

        return true;
    }

    /// <summary>Returns the first place after a foreign key at which the owner may have keys; null if there is none.</summary>
    private byte[]? FindOwnAfter(ReadOnlySpan<byte> key)
    {
        foreach (byte[] start in starts)
            if (key.SequenceCompareTo(start) < 0) return start;

        return null;
    }

    private bool IsOfRunningImport(ReadOnlySpan<byte> key)
    {
        for (int i = 0; i < running.Count; i++)
            if (running[i].Contains(key)) return true;

        return false;
    }

    /// <summary>A date that has passed meanwhile comes next, so that the key expires as all others do.</summary>
    private Expiry ExpiryOf(ulong due) => new(ExpiryKind.AtDate, Math.Max(Dates.DecodeGiven(due), keys.Date + 1));
}
