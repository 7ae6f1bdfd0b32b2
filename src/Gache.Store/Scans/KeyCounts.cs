using Gache.Store.Slots;

namespace Gache.Store.Scans;

/// <summary>A request for the number of keys that a database has in some slots.</summary>
/// <param name="Database">Any of the <see cref="Databases"/>.</param>
/// <param name="Slots">The slots. A shard counts those of them that it serves.</param>
public sealed record CountQuery(int Database, SlotSet Slots);

/// <summary>The answer of one shard to a <see cref="CountQuery"/>.</summary>
/// <param name="Keys">The number of keys. Expired keys count until they are deleted.</param>
/// <param name="Slots">The slots that were counted.</param>
public sealed record CountedKeys(long Keys, SlotSet Slots);

/// <summary>The size of a database in one store. It includes the keys of slots that are being imported or cleaned.</summary>
/// <param name="Database">Any of the <see cref="Databases"/>.</param>
/// <param name="Keys">The number of keys.</param>
/// <param name="ExpiringKeys">The number of those that expire.</param>
public readonly record struct DatabaseSize(int Database, long Keys, long ExpiringKeys);

/// <summary>The size of an application in one store. It includes the keys of slots that are being imported or cleaned.</summary>
/// <param name="Bytes">The memory of its keys with their items, and of its search indexes.</param>
/// <param name="Databases">Its databases that have keys.</param>
public sealed record ApplicationSize(long Bytes, IReadOnlyList<DatabaseSize> Databases)
{
    /// <summary>The sizes in a store without keys of applications.</summary>
    public static IReadOnlyDictionary<int, ApplicationSize> None { get; } = new Dictionary<int, ApplicationSize>();

    /// <summary>The number of its keys.</summary>
    public long Keys => Databases.Sum(static one => one.Keys);
}
