using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Gache.Commands.Scratch;
using Gache.Primitives;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types.Hashes;

/// <summary>The large form of a hash: one <see cref="HashItem"/> for each field.</summary>
/// <remarks>
/// The head's state is the number that the next new field gets (8 bytes, little-endian).
/// A compact hash needs no numbers, because it has its fields in the order in which they were added.
/// </remarks>
internal static class HashItems
{
    /// <summary>The work for each field beside the sort. It is counted first, so that a large hash leaves the step at once.</summary>
    private const int WorkOfField = 1_024;

    private const int KeptBytes = 16 * 1024;

    /// <summary>Holds the value of one item. <see cref="CommandContext.BeginValue"/> is in use during a conversion.</summary>
    [ThreadStatic]
    private static ByteWriter? draft;

    /// <summary>Finds the value of a field.</summary>
    [SkipLocalsInit]
    public static bool TryGet(Collection hash, scoped ReadOnlySpan<byte> field, out ReadOnlySpan<byte> value)
    {
        if (hash.Compact is { } compact)
        {
            int rank = hash.FindCompact(field);
            value = rank < 0 ? default : compact.ValueAt(rank);
            return rank >= 0;
        }

        Span<byte> key = KeyOf(field, stackalloc byte[ItemName.MaxScatteredBytes]);
        bool exists = hash.TryGet(key, out ReadOnlySpan<byte> stored);
        value = exists ? stored[^new HashItem(key, stored, hash.HasShortNumbers).Value.Length..] : default;
        return exists;
    }

    /// <summary>Returns the length of a field's value; 0 if there is no such field. The hash must not be compact.</summary>
    public static int LengthOf(Collection hash, scoped ReadOnlySpan<byte> field) =>
        hash.TryGetItem(KeyOf(field, stackalloc byte[ItemName.MaxScatteredBytes]), out Item item) ? HashItem.ValueLengthOf(hash, item) : 0;

    /// <summary>Sets a field. Returns true if it is new; if not, it keeps its place in the order.</summary>
    [SkipLocalsInit]
    public static bool Set(Collection hash, ReadOnlySpan<byte> field, ReadOnlySpan<byte> value, bool keepsExpiry = false)
    {
        if (hash.Compact is { } compact)
        {
            int rank = hash.FindCompact(field);
            if (compact.HasSpaceFor(field, value, rank))
            {
                if (hash.PutCompact(rank < 0 ? compact.Count : rank, replaces: rank >= 0, field, value)) hash.Count = compact.Count;
                return rank < 0;
            }

            Expand(hash);
        }

        Span<byte> key = KeyOf(field, stackalloc byte[ItemName.MaxScatteredBytes]);
        bool exists = hash.TryGetItem(key, out Item old);
        ulong number = exists ? HashItem.NumberOf(hash, old) : HashItem.NextNumberOf(hash);
        if (!exists) SetNextNumber(hash, number + 1);
        Expiry? expiry = keepsExpiry && hash.MayExpire ? hash.ExpiryOf(key) : null;
        Put(hash, key, number, field, value);
        if (expiry is { Kind: not ExpiryKind.Never } kept) hash.SetExpiry(key, kept);
        if (hash.TryBeginAgainCompact() is { } expanded) AddByAge(hash, expanded);
        return !exists;
    }

    /// <summary>Returns the expiry of a field; null if there is no such field.</summary>
    public static Expiry? ExpiryOf(Collection hash, ReadOnlySpan<byte> field) =>
        hash.Compact is null ? hash.ExpiryOf(KeyOf(field, stackalloc byte[ItemName.MaxScatteredBytes]))
        : hash.FindCompact(field) >= 0 ? Expiry.Never
        : null;

    /// <summary>Sets the expiry of a field that exists: a time in the future, or never.</summary>
    public static void SetExpiry(Collection hash, ReadOnlySpan<byte> field, Expiry expiry)
    {
        if (hash.Compact is not null) Expand(hash);
        hash.SetExpiry(KeyOf(field, stackalloc byte[ItemName.MaxScatteredBytes]), expiry);
    }

    /// <summary>Turns ranks among the fields that have not expired into ranks among all items.</summary>
    public static void SkipExpired(CommandContext context, Collection hash, long[] ranks)
    {
        long[] expired = hash.ExpiredRanks();
        for (int i = 0; i < ranks.Length && expired.Length > 0 && !context.Keys.IsRefused; i++)
        {
            context.Keys.Spend(WorkOfField);
            int before = 0;
            for (int end = expired.Length; before < end;)
            {
                int middle = before + ((end - before) / 2);
                if (expired[middle] - middle <= ranks[i]) before = middle + 1;
                else end = middle;
            }

            ranks[i] += before;
        }
    }

    /// <summary>Sets a field, and gives it a place in the order.</summary>
    public static void Put(Collection hash, ulong number, ReadOnlySpan<byte> field, ReadOnlySpan<byte> value) =>
        Put(hash, KeyOf(field, stackalloc byte[ItemName.MaxScatteredBytes]), number, field, value);

    /// <summary>Sets the number that the next new field gets.</summary>
    public static void SetNextNumber(Collection hash, ulong number)
    {
        Span<byte> state = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(state, number);
        hash.State = state;
    }

    /// <summary>Removes a field. Returns true if the hash had it.</summary>
    public static bool Remove(Collection hash, ReadOnlySpan<byte> field)
    {
        bool isRemoved = hash.Compact is not null
            ? hash.RemoveCompact(field)
            : hash.Remove(KeyOf(field, stackalloc byte[ItemName.MaxScatteredBytes]));
        if (isRemoved) hash.Count--;
        return isRemoved;
    }

    /// <summary>Returns the ranks of all fields, the oldest first. There are none if the command is refused.</summary>
    public static long[] RanksByAge(CommandContext context, Collection hash)
    {
        context.Keys.Spend(hash.Items * WorkOfField);
        if (hash.Compact is not null || (hash.Exists && hash.LiveCount == hash.Items && HashItem.NextNumberOf(hash) == (ulong)hash.Items))
        {
            long[] placed = context.Stored.NewArray<long>(hash.Items); // no number is unused, so each is the field's place
            if (hash.Compact is not null) for (int rank = 0; rank < placed.Length; rank++) placed[rank] = rank;
            else foreach (Item item in hash.Read()) placed[HashItem.NumberOf(hash, item)] = item.Rank;
            return context.Keys.IsRefused ? [] : placed;
        }

        Weighed[] fields = context.Stored.NewArray<Weighed>(hash.LiveCount);
        int count = 0;
        foreach (Item item in hash.Read()) fields[count++] = new Weighed(HashItem.NumberOf(hash, item), (int)item.Rank);
        fields = MergeSort.Sort(context.Stored, fields);
        long[] ranks = context.Stored.NewArray<long>(fields.Length);
        for (int i = 0; i < ranks.Length; i++) ranks[i] = fields[i].Index;
        return ranks;
    }

    /// <summary>Stores the fields in the order of their keys. So a whole leaf takes one effect.</summary>
    [SkipLocalsInit]
    private static void Expand(Collection hash)
    {
        CompactItems fields = hash.Expand();
        SetNextNumber(hash, (ulong)fields.Count);
        Span<ulong> order = new ulong[fields.Count]; // each a checksum and a rank
        for (int rank = 0; rank < order.Length; rank++) order[rank] = ((ulong)Crc32C.Compute(fields.NameAt(rank)) << 32) | (uint)rank;
        order.Sort();

        var items = new ItemWriter(hash);
        Span<byte> key = stackalloc byte[ItemName.MaxScatteredBytes];
        foreach (ulong one in order)
        {
            int rank = unchecked((int)one);
            ReadOnlySpan<byte> field = fields.NameAt(rank);
            items.Put(KeyOf(field, key), Encode(hash, (ulong)rank, field, fields.ValueAt(rank)).Written);
        }

        items.Flush();
        hash.Count = hash.Items;
    }

    private static void AddByAge(Collection hash, Collection source)
    {
        List<(ulong Number, byte[] Field, byte[] Value)> fields = [];
        foreach (Item item in source.Read())
        {
            var one = new HashItem(source, item);
            fields.Add((one.Number, one.Field.ToArray(), one.Value.ToArray()));
        }

        foreach ((_, byte[] field, byte[] value) in fields.OrderBy(static one => one.Number)) Set(hash, field, value);
    }

    private static void Put(Collection hash, ReadOnlySpan<byte> key, ulong number, ReadOnlySpan<byte> field, ReadOnlySpan<byte> value)
    {
        ByteWriter item = Encode(hash, number, field, value);
        if (hash.Put(key, item.Written)) hash.Count++;
        item.ClearAndTrim(KeptBytes);
    }

    private static ByteWriter Encode(Collection hash, ulong number, ReadOnlySpan<byte> field, ReadOnlySpan<byte> value)
    {
        (draft ??= new ByteWriter()).Clear();
        HashItem.Write(draft, hash, number, field, value);
        return draft;
    }

    private static Span<byte> KeyOf(ReadOnlySpan<byte> field, Span<byte> buffer) => buffer[..ItemName.WriteScattered(field, buffer)];
}
