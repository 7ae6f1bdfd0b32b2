using Gache.Store.Migration;

namespace Gache.Store.Slots;

/// <summary>Counts the reserved keys, and among them those of each database. Database 0 has all other keys.</summary>
/// <remarks>The counts are derived from the records, and are in no format. A key that is not reserved costs one comparison.</remarks>
internal sealed class ReservedCounts
{
    /// <summary>The row of all reserved keys. The rows above 0 are those of the databases.</summary>
    public const int All = 0;

    /// <summary>The row of the reserved keys that belong to no database.</summary>
    public const int Internal = Databases.None;

    private readonly Dictionary<int, Row> rows = []; // only those that have had a key
    private readonly Dictionary<int, Row> expiring = [];

    /// <inheritdoc cref="UnfinishedImports"/>
    public UnfinishedImports Imports { get; } = new();

    /// <inheritdoc cref="CatalogKeys"/>
    public CatalogKeys Catalogs { get; } = new();

    /// <summary>Returns the number of keys in a row.</summary>
    public long KeysOf(int row) => rows.GetValueOrDefault(row)?.Keys ?? 0;

    /// <summary>Returns the number of keys in a row that expire.</summary>
    public long ExpiringOf(int row) => expiring.GetValueOrDefault(row)?.Keys ?? 0;

    /// <summary>Returns the number of keys that expire, among those that a row has in a slot.</summary>
    public long ExpiringOf(int row, int slot) => expiring.GetValueOrDefault(row)?.KeysIn(slot) ?? 0;

    /// <summary>Returns the number of keys that a row has in a slot.</summary>
    public long KeysOf(int row, int slot) => rows.GetValueOrDefault(row)?.KeysIn(slot) ?? 0;

    /// <summary>Counts a reserved key that was added (1) or removed (-1).</summary>
    public void Count(int slot, ReadOnlySpan<byte> key, int change)
    {
        RowOf(All).Count(slot, change);
        int database = Databases.Of(key);
        RowOf(database).Count(slot, change);
        if (database != Internal) return;
        Catalogs.Count(slot, key, change);
        Imports.Count(slot, key, change);
    }

    /// <summary>Counts a reserved key that got (1) or lost (-1) its expiry.</summary>
    public void CountExpiry(int slot, ReadOnlySpan<byte> key, int change)
    {
        RowOf(expiring, All).Count(slot, change);
        RowOf(expiring, Databases.Of(key)).Count(slot, change);
    }

    /// <summary>Forgets all keys.</summary>
    public void Clear()
    {
        rows.Clear();
        Imports.Clear();
        Catalogs.Clear();
        expiring.Clear();
    }

    private static Row RowOf(Dictionary<int, Row> all, int row) => all.TryGetValue(row, out Row? known) ? known : all[row] = new Row();

    private Row RowOf(int row) => RowOf(rows, row);

    /// <summary>The counts by slots are in pages, so that a database with few keys takes little memory. All take 64 KiB.</summary>
    private sealed class Row
    {
        private const int SlotsOfPage = 128;

        private readonly int[]?[] pages = new int[Slot.Count / SlotsOfPage][];

        public long Keys { get; private set; }

        public int KeysIn(int slot) => pages[slot / SlotsOfPage]?[slot % SlotsOfPage] ?? 0;

        public void Count(int slot, int change)
        {
            Keys += change;
            (pages[slot / SlotsOfPage] ??= new int[SlotsOfPage])[slot % SlotsOfPage] += change;
        }
    }
}
