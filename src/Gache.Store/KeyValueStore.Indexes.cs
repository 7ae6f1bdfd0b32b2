using Gache.Store.Blocks;
using Gache.Store.Changes;
using Gache.Store.Paging;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store;

/// <summary>The parts of the store that search indexes need.</summary>
public sealed partial class KeyValueStore
{
    /// <summary>The most slots and records that one check for expired documents visits: about a millisecond.</summary>
    private const int MaxCheckedForExpiry = 8_192;

    /// <summary>The search indexes; null in a store that answers no search.</summary>
    public DerivedIndexes? Indexes { get; set; }

    /// <summary>Lists the served slots that have a key under <see cref="ReservedKeys.Indexes"/>.</summary>
    public IEnumerable<int> SlotsWithCatalog() => table.Reserved.KeysOf(ReservedCounts.Catalogs) == 0
        ? []
        : ServedSlots().Slots.Where(slot => table.Reserved.KeysOf(ReservedCounts.Catalogs, slot) > 0);

    /// <summary>Begins a read of all keys with some prefixes and a type. Notes for <see cref="HasFoundOverdue"/> if one is due.</summary>
    /// <param name="now">The moment of the read.</param>
    /// <param name="prefixes">The prefixes, in database 0.</param>
    /// <param name="kind">The type.</param>
    /// <returns>False if such keys or their fields may have expired, and are not deleted yet. Observers do not know of those.</returns>
    public bool TryReadAt(Moment now, IReadOnlyList<byte[]> prefixes, ValueKind kind)
    {
        if (!MayBeDue(now, prefixes, kind)) return true;
        foundExpiry = foundExpiry with
        {
            StoreTime = Math.Min(foundExpiry.StoreTime, Math.Min(due.NextAt, dueFields.NextAt)),
            Date = Math.Min(foundExpiry.Date, NextDate),
        };
        return !HasExpired;
    }

    /// <summary>Returns the type of a key's value.</summary>
    internal static ValueKind KindOf(BlockRecord record) =>
        record.IsHead ? record.Head.Kind : new StoredBytes(record).Size(out _).Kind;

    /// <summary>Visits the keys that are due. A leader deletes them every 50 ms, so they are few. If they are many, it says true.</summary>
    private bool MayBeDue(Moment now, IReadOnlyList<byte[]> prefixes, ValueKind kind)
    {
        (ulong at, ulong date) = (Math.Max(now.StoreTime, time.Applied), Math.Max(now.Date, clocks.PassedDate));
        (int left, var loads) = (MaxCheckedForExpiry, new Loads(isGuess: true));
        foreach (int slot in due.SlotsUntil(at).Concat(dueFields.SlotsUntil(at)).Concat(dates.SlotsUntil(date)))
        {
            var passed = PassedIn(slot, now with { Date = date });
            bool isOfHash = table.Dues.IsAnyDue(
                DueKeys.HashesOf(slot), passed, key => --left < 0 || (kind == ValueKind.Hash && HasPrefix(key)));
            if (--left < 0 || isOfHash || !table.Blocks.VisitDue(slot, passed, ref left, IsOther, ref loads)) return true;
        }

        return left <= 0 || loads.HasMetCold;

        bool IsOther(int slot, BlockRecord record, ref Loads _) => !HasPrefix(record.Key) || KindOf(record) != kind;

        bool HasPrefix(ReadOnlySpan<byte> key)
        {
            for (int i = 0; i < prefixes.Count; i++)
                if (key.StartsWith(prefixes[i])) return true;
            return false;
        }
    }
}
