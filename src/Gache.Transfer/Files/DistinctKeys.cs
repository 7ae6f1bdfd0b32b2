using System.IO.Hashing;
using Gache.Store;
using Gache.Transfer.Model;

namespace Gache.Transfer.Files;

/// <summary>Drops the keys that a scan of gache repeats, because no server starts on an RDB file that has a key twice.</summary>
/// <remarks>
/// After a failover the scan may begin its present slot again, and that slot may have all keys of an application.
/// The pages of a slot come in the order of the names, but the keys within a page need not. So this remembers the last keys by their
/// hashes, in two generations. Of the earlier ones it needs only the greatest name.
/// </remarks>
/// <param name="storedDatabaseOf">Returns the database that a number stands for in the store.</param>
/// <param name="keysOfGeneration">Must be more than the keys of a page.</param>
internal sealed class DistinctKeys(Func<int, int> storedDatabaseOf, int keysOfGeneration = 50_000)
{
    /// <summary>Returns each key once.</summary>
    public IEnumerable<SourceKey> Of(IEnumerable<SourceKey> keys)
    {
        (int Database, int Slot) present = (-1, -1);
        HashSet<UInt128> older = [], newer = [];
        byte[]? forgottenUpTo = null, olderUpTo = null, greatest = null;
        foreach (SourceKey key in keys)
        {
            int database = storedDatabaseOf(key.Database);
            (int, int) place = (database, Databases.SlotOf(database, key.Name));
            if (place != present) (present, older, newer, forgottenUpTo, olderUpTo, greatest) = (place, [], [], null, null, null);
            if (forgottenUpTo is not null && key.Name.AsSpan().SequenceCompareTo(forgottenUpTo) <= 0) continue;
            UInt128 hash = XxHash128.HashToUInt128(key.Name);
            if (older.Contains(hash) || !newer.Add(hash)) continue;
            if (greatest is null || key.Name.AsSpan().SequenceCompareTo(greatest) > 0) greatest = key.Name;
            if (newer.Count == keysOfGeneration) (forgottenUpTo, olderUpTo, older, newer) = (olderUpTo, greatest, newer, []);
            yield return key;
        }
    }
}
