namespace Gache.Store.Slots;

/// <summary>Counts the reserved keys, and among them those of each database. Database 0 has all other keys.</summary>
/// <remarks>The counts are derived from the records, and are in no format. A key that is not reserved costs one comparison.</remarks>
internal sealed class ReservedCounts
{
    /// <summary>The row of all reserved keys. The rows 1 to 15 are those of the databases.</summary>
    public const int All = 0;

    /// <summary>The row of the marks of unfinished imports.</summary>
    public const int ImportMarks = Databases.Count;

    /// <summary>The row of the catalog of search indexes, and of its copies.</summary>
    public const int Catalogs = ImportMarks + 1;

    /// <summary>The row of the reserved keys that belong to no database.</summary>
    public const int Internal = Catalogs + 1;

    private readonly long[] keys = new long[Internal + 1];
    private readonly long[] expiring = new long[Databases.Count];
    private readonly int[]?[] keysBySlot = new int[Internal + 1][]; // 64 KiB for each row that has had a key

    /// <summary>Returns the number of keys in a row.</summary>
    public long KeysOf(int row) => keys[row];

    /// <summary>Returns the number of keys in a row that expire.</summary>
    public long ExpiringOf(int row) => expiring[row];

    /// <summary>Returns the number of keys that a row has in a slot.</summary>
    public long KeysOf(int row, int slot) => keysBySlot[row]?[slot] ?? 0;

    /// <summary>Counts a reserved key that was added (1) or removed (-1).</summary>
    public void Count(int slot, ReadOnlySpan<byte> key, int change)
    {
        Count(All, slot, change);
        Count(Databases.Of(key) is var database and > 0 ? database : Internal, slot, change);
        if (key.StartsWith(ReservedKeys.Import)) Count(ImportMarks, slot, change);
        else if (key.StartsWith(ReservedKeys.Indexes)) Count(Catalogs, slot, change);
    }

    /// <summary>Counts a reserved key that got (1) or lost (-1) its expiry.</summary>
    public void CountExpiry(ReadOnlySpan<byte> key, int change)
    {
        expiring[All] += change;
        if (Databases.Of(key) is var database and > 0) expiring[database] += change;
    }

    /// <summary>Forgets all keys.</summary>
    public void Clear()
    {
        Array.Clear(keys);
        Array.Clear(expiring);
        Array.Clear(keysBySlot);
    }

    private void Count(int row, int slot, int change)
    {
        keys[row] += change;
        (keysBySlot[row] ??= new int[Slot.Count])[slot] += change;
    }
}
