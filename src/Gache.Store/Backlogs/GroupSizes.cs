using System.IO.Hashing;
using Gache.Store.Blocks;
using Gache.Store.Scans;

namespace Gache.Store.Backlogs;

/// <summary>The sizes of the groups of one application, or of the whole store, in bytes.</summary>
/// <remarks>
/// A prefix becomes a group of its own once a few keys share it. Until then its keys count in the rest of their type and database.
/// So keys cannot evade a limit by names that all differ.
/// </remarks>
internal sealed class GroupSizes
{
    private const int MaxRows = 4_096;
    private const int CommonKeys = 3;

    /// <summary>A larger collection is never part of the rest. One queue would make all small lists look like a backlog.</summary>
    private const int SmallCollectionBytes = 4_096;

    private readonly Dictionary<ulong, Row> rows = [];

    private enum Form
    {
        Prefix,
        OneKey,
        Rest,
    }

    /// <summary>The groups with their sizes.</summary>
    public IEnumerable<(KeyGroup Group, long Bytes)> All =>
        rows.Values.Where(static row => row.IsOwnGroup).Select(static row => (row.Group, row.Bytes));

    /// <summary>Returns the type of a stored key. It reads no large value, which may be on disk, and takes each for a string.</summary>
    public static ValueKind KindOf(BlockRecord record) =>
        record is { IsLarge: true, IsHead: false } ? ValueKind.String : KeyValueStore.KindOf(record);

    /// <summary>Returns the group of a key as its name alone gives it.</summary>
    public static KeyGroup GroupOf(ReadOnlySpan<byte> key, ValueKind kind) =>
        KeyGroup.Of(PrefixOf(key) is { IsEmpty: false } prefix ? prefix : IsCollection(kind) ? key : DatabaseOf(key), kind);

    /// <summary>Counts a key that has come or gone.</summary>
    /// <param name="key">The key.</param>
    /// <param name="kind">Its type.</param>
    /// <param name="bytes">Its size with its items.</param>
    /// <param name="weight">1 if it has come, and -1 if it has gone. A sampled key stands for more.</param>
    public void Count(ReadOnlySpan<byte> key, ValueKind kind, long bytes, double weight)
    {
        if (rows.Count >= MaxRows) DropLighterHalf();
        ReadOnlySpan<byte> prefix = PrefixOf(key);
        bool isLarge = IsCollection(kind) && bytes > SmallCollectionBytes;
        if (prefix.IsEmpty && isLarge)
        {
            RowOf(key, kind, Form.OneKey).Bytes = weight > 0 ? bytes : 0;
            return;
        }

        long change = (long)(bytes * weight);
        Row? row = prefix.IsEmpty ? null : weight > 0 ? RowOf(prefix, kind, Form.Prefix) : Find(prefix, kind, Form.Prefix);
        if (row is { IsOwnGroup: false } && ((row.Keys += Math.Sign(weight)) >= CommonKeys || isLarge))
        {
            RowOf(DatabaseOf(key), kind, Form.Rest).Add(-row.Bytes);
            row.IsOwnGroup = true;
        }

        row?.Add(change);
        if (row is not { IsOwnGroup: true } && !isLarge) RowOf(DatabaseOf(key), kind, Form.Rest).Add(change);
    }

    /// <summary>Returns the group that a key shares with others, if that has more than so many bytes; else null.</summary>
    /// <param name="key">The key.</param>
    /// <param name="kind">Its type.</param>
    /// <param name="isNew">False if the key existed. A collection adds to the rest only by its creation.</param>
    /// <param name="bigBytes">The size.</param>
    public KeyGroup? FindBig(ReadOnlySpan<byte> key, ValueKind kind, bool isNew, long bigBytes)
    {
        Row? row = PrefixOf(key) is { IsEmpty: false } prefix ? Find(prefix, kind, Form.Prefix) : null;
        if (row is not { IsOwnGroup: true }) row = isNew || !IsCollection(kind) ? Find(DatabaseOf(key), kind, Form.Rest) : null;
        return row?.Bytes > bigBytes ? row.Group : null;
    }

    private static bool IsCollection(ValueKind kind) => kind is not (ValueKind.String or ValueKind.Json);

    private static ReadOnlySpan<byte> DatabaseOf(ReadOnlySpan<byte> key) => key[..^Databases.NameOf(key).Length];

    /// <summary>Returns the part of a stored key before its first id; empty if its name has no such part.</summary>
    private static ReadOnlySpan<byte> PrefixOf(ReadOnlySpan<byte> key)
    {
        ReadOnlySpan<byte> name = Databases.NameOf(key);
        return KeyPrefixes.GroupLengthIn(name) is > 0 and int length ? key[..(key.Length - name.Length + length)] : default;
    }

    private static ulong HashOf(ReadOnlySpan<byte> start, ValueKind kind, Form form) =>
        XxHash3.HashToUInt64(start, seed: ((int)form << 8) | (int)kind);

    private Row? Find(ReadOnlySpan<byte> start, ValueKind kind, Form form) => rows.GetValueOrDefault(HashOf(start, kind, form));

    private Row RowOf(ReadOnlySpan<byte> start, ValueKind kind, Form form)
    {
        ulong hash = HashOf(start, kind, form);
        if (rows.TryGetValue(hash, out Row? known)) return known;
        return rows[hash] = new Row(KeyGroup.Of(start, kind), form) { IsOwnGroup = form != Form.Prefix };
    }

    /// <summary>Bounds the table (P10). The keys of a dropped prefix count in the rest from then on.</summary>
    private void DropLighterHalf()
    {
        foreach ((ulong hash, Row row) in rows.OrderBy(static one => one.Value.Bytes).Take(MaxRows / 2).ToArray())
        {
            rows.Remove(hash);
            if (row is { Form: Form.Prefix, IsOwnGroup: true, Group: { Database: >= 0 } group })
                Find(Databases.PrefixOf(group.Database), group.Kind, Form.Rest)?.Add(row.Bytes);
        }
    }

    private sealed record Row(KeyGroup Group, Form Form)
    {
        public long Bytes { get; set; }

        /// <summary>The number of keys that were seen, until it <see cref="IsOwnGroup"/>.</summary>
        public int Keys { get; set; }

        /// <summary>False while the bytes also count in the rest.</summary>
        public bool IsOwnGroup { get; set; }

        /// <summary>The sample may have missed keys that go later, so the sum can fall below 0.</summary>
        public void Add(long change) => Bytes = Math.Max(0, Bytes + change);
    }
}
