using System.Runtime.InteropServices;
using Gache.Store.Blocks;
using Gache.Store.Items;

namespace Gache.Store.Slots;

/// <summary>Counts the memory of each application's keys, with their items.</summary>
/// <remarks>
/// The counts are derived from the records of keys, and are in no format. An item does not name its key, but the head of a collection
/// has the size of its items. So a count follows each way in which a record comes or goes: apply, undo, a snapshot and a slot move.
/// </remarks>
internal sealed class ApplicationBytes
{
    private readonly Dictionary<int, long> byId = [];

    /// <summary>The applications that have keys.</summary>
    public IEnumerable<int> Ids => byId.Keys;

    /// <summary>The memory of the keys of all applications, in bytes.</summary>
    public long Total { get; private set; }

    /// <summary>Returns the memory of an application's keys, in bytes.</summary>
    public long Of(int application) => byId.GetValueOrDefault(application);

    /// <summary>Counts the record of a reserved key that has come (1) or gone (-1).</summary>
    public void Count(BlockRecord record, int sign)
    {
        int application = Databases.ApplicationOf(record.Key);
        if (application <= 0) return;
        long bytes = KeyMemory.OfKey(record.Key.Length, record.ValueLength, record.Expires);
        if (record.IsHead) bytes += CollectionHead.Parse(record.Value).ItemBytes;
        Total += sign * bytes;
        if ((CollectionsMarshal.GetValueRefOrAddDefault(byId, application, out _) += sign * bytes) == 0) byId.Remove(application);
    }

    /// <summary>Forgets all keys.</summary>
    public void Clear()
    {
        byId.Clear();
        Total = 0;
    }
}
