using System.Buffers.Binary;
using Gache.Commands.Scratch;
using Gache.Primitives;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types.Hashes;

/// <summary>The large form of a hash: one <see cref="HashItem"/> for each field.</summary>
/// <remarks>The head's state is the number that the next new field gets (8 bytes, little-endian).</remarks>
internal static class HashItems
{
    /// <summary>The work for each field beside the sort. It is counted first, so that a large hash leaves the step at once.</summary>
    private const int WorkOfField = 1_024;

    private const int KeptBytes = 16 * 1024;

    /// <summary>Holds the value of one item. <see cref="CommandContext.BeginValue"/> is in use during a conversion.</summary>
    [ThreadStatic]
    private static ByteWriter? draft;

    /// <summary>Reads an item as a field.</summary>
    public static HashItem Read(Item item) => new(item.Key, item.Value);

    /// <summary>Finds the value of a field.</summary>
    public static bool TryGet(Collection hash, scoped ReadOnlySpan<byte> field, out ReadOnlySpan<byte> value)
    {
        Span<byte> key = KeyOf(field, stackalloc byte[ItemName.MaxScatteredBytes]);
        bool exists = hash.TryGet(key, out ReadOnlySpan<byte> stored);
        value = exists ? stored[^new HashItem(key, stored).Value.Length..] : default;
        return exists;
    }

    /// <summary>Sets a field. Returns true if it is new; if not, it keeps its place in the order.</summary>
    public static bool Set(Collection hash, ReadOnlySpan<byte> field, ReadOnlySpan<byte> value, bool keepsExpiry = false)
    {
        Span<byte> key = KeyOf(field, stackalloc byte[ItemName.MaxScatteredBytes]);
        bool exists = hash.TryGet(key, out ReadOnlySpan<byte> old);
        ulong number = exists ? new HashItem(key, old).Number : NextNumberOf(hash);
        if (!exists) SetNextNumber(hash, number + 1);
        Expiry? expiry = keepsExpiry && hash.MayExpire ? hash.ExpiryOf(key) : null;
        Put(hash, key, number, field, value);
        if (expiry is { Kind: not ExpiryKind.Never } kept) hash.SetExpiry(key, kept);
        return !exists;
    }

    /// <summary>Returns the expiry of a field; null if there is no such field.</summary>
    public static Expiry? ExpiryOf(Collection hash, ReadOnlySpan<byte> field) =>
        hash.ExpiryOf(KeyOf(field, stackalloc byte[ItemName.MaxScatteredBytes]));

    /// <summary>Sets the expiry of a field that exists: a time in the future, or never. It needs feature level 4.</summary>
    public static void SetExpiry(Collection hash, ReadOnlySpan<byte> field, Expiry expiry) =>
        hash.SetExpiry(KeyOf(field, stackalloc byte[ItemName.MaxScatteredBytes]), expiry);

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
        if (!hash.Remove(KeyOf(field, stackalloc byte[ItemName.MaxScatteredBytes]))) return false;
        hash.Count--;
        return true;
    }

    /// <summary>Returns the ranks of all fields, the oldest first. There are none if the command is refused.</summary>
    public static long[] RanksByAge(CommandContext context, Collection hash)
    {
        context.Keys.Spend(hash.Items * WorkOfField);
        if (hash.Exists && hash.LiveCount == hash.Items && NextNumberOf(hash) == (ulong)hash.Items)
        {
            long[] placed = context.Stored.NewArray<long>(hash.Items); // no field was removed, so each number is the field's place
            foreach (Item item in hash.Read()) placed[Read(item).Number] = item.Rank;
            return context.Keys.IsRefused ? [] : placed;
        }

        Weighed[] fields = context.Stored.NewArray<Weighed>(hash.LiveCount);
        int count = 0;
        foreach (Item item in hash.Read()) fields[count++] = new Weighed(Read(item).Number, (int)item.Rank);
        fields = MergeSort.Sort(context.Stored, fields);
        long[] ranks = context.Stored.NewArray<long>(fields.Length);
        for (int i = 0; i < ranks.Length; i++) ranks[i] = fields[i].Index;
        return ranks;
    }

    private static void Put(Collection hash, ReadOnlySpan<byte> key, ulong number, ReadOnlySpan<byte> field, ReadOnlySpan<byte> value)
    {
        ByteWriter item = draft ??= new ByteWriter();
        item.Clear();
        HashItem.Write(item, number, field, value);
        if (hash.Put(key, item.Written)) hash.Count++;
        item.ClearAndTrim(KeptBytes);
    }

    private static ulong NextNumberOf(Collection hash) => BinaryPrimitives.ReadUInt64LittleEndian(hash.State);

    private static Span<byte> KeyOf(ReadOnlySpan<byte> field, Span<byte> buffer) => buffer[..ItemName.WriteScattered(field, buffer)];
}
