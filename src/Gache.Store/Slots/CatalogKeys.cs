using System.Buffers.Text;
using System.Globalization;
using System.Text;

namespace Gache.Store.Slots;

/// <summary>Names the keys that hold the catalogs of search indexes, and knows their slots in one store.</summary>
/// <remarks>Each scope has one original, and may have a copy in each other shard. The names are a format.</remarks>
public sealed class CatalogKeys
{
    private static readonly int SharedHomeSlot = Slot.Of(ReservedKeys.IndexCatalog);

    private readonly Dictionary<Scope, SortedDictionary<int, int>> countsBySlot = [];

    /// <summary>The scopes that have such a key.</summary>
    internal IEnumerable<Scope> Scopes => countsBySlot.Keys;

    /// <summary>Returns the slot of a scope's original. That of an application in one slot moves with its keys.</summary>
    public static int HomeSlotOf(Scope scope) => scope.Slot ?? SharedHomeSlot;

    /// <summary>Returns the beginning of a scope's original and of its copies.</summary>
    public static byte[] PrefixOf(Scope scope) => scope.IsApplication
        ? [.. ReservedKeys.ApplicationIndexes, .. Encoding.ASCII.GetBytes(scope.Application.ToString(CultureInfo.InvariantCulture) + "/")]
        : [.. ReservedKeys.Indexes];

    /// <summary>Returns the key of a scope's original.</summary>
    public static byte[] OriginalOf(Scope scope) => scope.IsApplication ? CopyOf(scope, HomeSlotOf(scope)) : [.. ReservedKeys.IndexCatalog];

    /// <summary>Returns the key of a scope's copy in a slot.</summary>
    public static byte[] CopyOf(Scope scope, int slot) => new KeyInEachSlot(PrefixOf(scope)).In(slot);

    /// <summary>Returns the scope whose original or copy a key is; null for any other key.</summary>
    public static Scope? ScopeOf(ReadOnlySpan<byte> key)
    {
        if (key.StartsWith(ReservedKeys.Indexes)) return Scope.Ordinary;
        if (!key.StartsWith(ReservedKeys.ApplicationIndexes)) return null;
        bool hasId = Utf8Parser.TryParse(key[ReservedKeys.ApplicationIndexes.Length..], out int id, out _);
        return hasId && id is > 0 and <= Databases.MaxApplication ? Scope.Of(id) : null;
    }

    /// <summary>Lists the slots in which a scope has such a key, in order.</summary>
    internal IEnumerable<int> SlotsOf(Scope scope) => countsBySlot.TryGetValue(scope, out var counts) ? counts.Keys : [];

    /// <summary>Counts a reserved key that was added (1) or removed (-1).</summary>
    internal void Count(int slot, ReadOnlySpan<byte> key, int change)
    {
        if (ScopeOf(key) is not { } scope) return;
        if (!countsBySlot.TryGetValue(scope, out SortedDictionary<int, int>? counts)) countsBySlot[scope] = counts = [];
        if ((counts[slot] = counts.GetValueOrDefault(slot) + change) == 0) counts.Remove(slot);
        if (counts.Count == 0) countsBySlot.Remove(scope);
    }

    /// <summary>Forgets all keys.</summary>
    internal void Clear() => countsBySlot.Clear();
}
