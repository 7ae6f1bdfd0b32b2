using Gache.Store.Changes;
using Gache.Store.Slots;

namespace Gache.Store;

/// <summary>The parts of the store that search indexes need.</summary>
public sealed partial class KeyValueStore
{
    /// <summary>The search indexes; null in a store that answers no search.</summary>
    public DerivedIndexes? Indexes { get; set; }

    /// <summary>Lists the served slots that have a key under <see cref="ReservedKeys.Indexes"/>.</summary>
    public IEnumerable<int> SlotsWithCatalog() => table.Reserved.KeysOf(ReservedCounts.Catalogs) == 0
        ? []
        : ServedSlots().Slots.Where(slot => table.Reserved.KeysOf(ReservedCounts.Catalogs, slot) > 0);

    /// <summary>Notes for <see cref="HasFoundOverdue"/> that a read is true only until the next key or field expires.</summary>
    /// <returns>False if some have expired and are not deleted yet. Observers do not know of those.</returns>
    public bool TryReadUntilNextExpiry()
    {
        foundExpiry = foundExpiry with
        {
            StoreTime = Math.Min(foundExpiry.StoreTime, Math.Min(due.NextAt, dueFields.NextAt)),
            Date = Math.Min(foundExpiry.Date, NextDate),
        };
        return !HasExpired;
    }
}
