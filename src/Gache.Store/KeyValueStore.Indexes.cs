using Gache.Store.Blocks;
using Gache.Store.Changes;
using Gache.Store.Paging;
using Gache.Store.Time;

namespace Gache.Store;

/// <summary>The parts of the store that search indexes need.</summary>
public sealed partial class KeyValueStore
{
    /// <summary>The most slots and records that one check for expired documents visits: about a millisecond.</summary>
    private const int MaxCheckedForExpiry = 8_192;

    /// <summary>The search indexes; null in a store that answers no search.</summary>
    public DerivedIndexes? Indexes { get; set; }

    /// <summary>The scopes that have a catalog of indexes in some slot, served or not.</summary>
    public IEnumerable<Scope> ScopesWithCatalog => table.Reserved.Catalogs.Scopes;

    /// <summary>The applications that have keys or indexes here.</summary>
    private IEnumerable<int> ApplicationIds => Indexes is { Prefixes: { Count: > 0 } indexed }
        ? table.Applications.Ids.Union(indexed.Keys.Where(static one => one.IsApplication).Select(static one => one.Application))
        : table.Applications.Ids;

    /// <summary>Returns the served slots that have the catalog of a scope, or a copy of it.</summary>
    public int[] SlotsWithCatalog(Scope scope) => [.. table.Reserved.Catalogs.SlotsOf(scope).Where(IsServed)];

    /// <summary>Returns the memory that counts for the quota of an application, in bytes: its keys and its built indexes.</summary>
    public long QuotaBytesOf(int application) => table.Applications.Of(application) + (Indexes?.BuiltBytesOf(Scope.Of(application)) ?? 0);

    /// <summary>Begins a read of all keys with some prefixes and a type. Notes for <see cref="HasFoundOverdue"/> if one is due.</summary>
    /// <param name="now">The moment of the read.</param>
    /// <param name="prefixes">The prefixes of the stored keys.</param>
    /// <param name="kind">The type.</param>
    /// <param name="onlySlot">The slot of all such keys; null if they are spread.</param>
    /// <returns>False if such keys or their fields may have expired, and are not deleted yet. Observers do not know of those.</returns>
    public bool TryReadAt(Moment now, IReadOnlyList<byte[]> prefixes, ValueKind kind, int? onlySlot)
    {
        if (!MayBeDue(now, prefixes, kind, onlySlot)) return true;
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
    private bool MayBeDue(Moment now, IReadOnlyList<byte[]> prefixes, ValueKind kind, int? onlySlot)
    {
        (ulong at, ulong date) = (Math.Max(now.StoreTime, time.Applied), Math.Max(now.Date, clocks.PassedDate));
        (var count, var loads) = (new DueCount(MaxCheckedForExpiry), new Loads(isGuess: true));
        foreach (int slot in due.SlotsUntil(at).Concat(dueFields.SlotsUntil(at)).Concat(dates.SlotsUntil(date)))
        {
            if (slot != (onlySlot ?? slot)) continue;
            var passed = PassedIn(slot, now with { Date = date });
            bool isOfHash = table.Dues.IsAnyDue(
                DueKeys.HashesOf(slot), passed, key => --count.Left < 0 || (kind == ValueKind.Hash && HasPrefix(key)));
            if (--count.Left < 0 || isOfHash || !table.Blocks.VisitDue(slot, passed, ref count, IsOther, ref loads)) return true;
        }

        return count.Left <= 0 || loads.HasMetCold;

        bool IsOther(int slot, BlockRecord record, ref Loads _) => !HasPrefix(record.Key) || KindOf(record) != kind;

        bool HasPrefix(ReadOnlySpan<byte> key)
        {
            for (int i = 0; i < prefixes.Count; i++)
                if (key.StartsWith(prefixes[i])) return true;
            return false;
        }
    }
}
