using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Gache.Store.Blocks;
using Gache.Store.Items;
using Gache.Store.Time;

namespace Gache.Store.Slots;

/// <summary>Counts the memory of each application's keys, with their items.</summary>
/// <remarks>
/// The counts are derived from the records of keys, and are in no format. An item does not name its key, but the head of a collection
/// has the size of its items. So a count follows each way in which a record comes or goes: apply, undo, a snapshot and a slot move.
/// </remarks>
/// <param name="dueFields">The expiry of fields. A head does not have its size, so that is counted for each hash.</param>
internal sealed class ApplicationBytes(DueFields dueFields)
{
    private readonly Dictionary<int, long> byId = [];
    private readonly Dictionary<(int Tree, ulong Id), ExpiringHash> hashes = [];

    /// <summary>The applications that have keys.</summary>
    public IEnumerable<int> Ids => byId.Keys;

    /// <summary>The memory of the keys of all applications, in bytes.</summary>
    public long Total { get; private set; }

    /// <summary>Returns the memory of an application's keys, in bytes.</summary>
    public long Of(int application) => byId.GetValueOrDefault(application);

    /// <summary>Counts the record of a reserved key that has come (1) or gone (-1).</summary>
    public void Count(int slot, BlockRecord record, int sign)
    {
        int application = Databases.ApplicationOf(record.Key);
        if (application <= 0) return;
        Add(application, sign * KeyMemory.OfRecord(record));
        if (!record.HasExpiringFields) return;

        (int Tree, ulong Id) place = (Trees.ItemsOf(slot), record.Head.Id);
        ref ExpiringHash hash = ref CollectionsMarshal.GetValueRefOrAddDefault(hashes, place, out bool isKnown);
        if (!isKnown) hash.Bytes = dueFields.CountBytes(place.Tree, place.Id); // only the fields that came just before this head
        (hash.Application, hash.Heads) = (application, hash.Heads + sign);
        Add(application, sign * (hash.Bytes + KeyMemory.OfDueKey(record.Key.Length)));
        if (hash is { Heads: 0, Bytes: 0 }) hashes.Remove(place);
    }

    /// <summary>Counts the expiry of an item that has come (1) or gone (-1), given the item's key in its tree.</summary>
    public void CountExpiry(int tree, ReadOnlySpan<byte> key, int sign)
    {
        if (hashes.Count == 0) return;
        (int, ulong) place = (tree, ItemKeys.IdOf(key));
        ref ExpiringHash hash = ref CollectionsMarshal.GetValueRefOrNullRef(hashes, place);
        if (Unsafe.IsNullRef(ref hash)) return;
        long bytes = sign * KeyMemory.OfItem(key.Length + sizeof(ulong), sizeof(ulong));
        hash.Bytes += bytes;
        Add(hash.Application, hash.Heads * bytes);
        if (hash is { Heads: 0, Bytes: 0 }) hashes.Remove(place);
    }

    /// <summary>Forgets all keys.</summary>
    public void Clear()
    {
        byId.Clear();
        hashes.Clear();
        Total = 0;
    }

    private void Add(int application, long bytes)
    {
        Total += bytes;
        if ((CollectionsMarshal.GetValueRefOrAddDefault(byId, application, out _) += bytes) == 0) byId.Remove(application);
    }

    /// <summary>The expiry of a hash's fields. It counts once for each head, because heads and items change in any order.</summary>
    private record struct ExpiringHash(int Application, int Heads, long Bytes);
}
