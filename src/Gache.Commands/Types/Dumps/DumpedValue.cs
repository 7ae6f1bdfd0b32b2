using Gache.Rdb;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types.Dumps;

/// <summary>Reads a stored key of any type as the items of RDB.</summary>
public static class DumpedValue
{
    /// <summary>The bytes of a large value that are copied at a time.</summary>
    internal const int PieceBytes = 64 * 1024;

    /// <summary>The most items that are copied at a time.</summary>
    internal const int MaxPageItems = 256;

    /// <summary>The work of copying and encoding an item, beside its bytes (see <see cref="Keyspace.Spend"/>).</summary>
    private const int WorkOfItem = 512;

    /// <summary>Returns the value of a key; null if it is missing. No key may change while its items are read.</summary>
    /// <remarks>The items end early if the command is refused.</remarks>
    public static RdbValue? Read(CommandContext context, ReadOnlyMemory<byte> key)
    {
        StoredKey found = context.Keys.Find(key);
        if (!found.Exists) return null;
        ValueKind kind = context.KindOf(found);
        Collection? items = found.Head is { HasItems: true } ? context.Keys.Open(key, kind) : null;
        RdbValue value = DataType.Of(kind).Dump(context, found, items);
        return value.Items is RdbPages ? value : value with { Items = value.Items.TakeWhile(_ => TrySpend(context.Keys)) };
    }

    /// <summary>Returns an expiry in milliseconds since 1970, given the date from which a time to live counts; null for none.</summary>
    public static long? DateOf(Expiry expiry, ulong date) => expiry.Kind == ExpiryKind.Never ? null
        : (long)Math.Min(long.MaxValue, expiry.Milliseconds + (expiry.Kind == ExpiryKind.After ? date : 0));

    /// <summary>Counts the work of one item. Returns false if the command is refused.</summary>
    internal static bool TrySpend(DatabaseKeys keys)
    {
        keys.Spend(WorkOfItem);
        return !keys.IsRefused;
    }

    /// <summary>Lists the first items of a collection. None of them may have an expiry.</summary>
    internal static RdbPages Pages(DatabaseKeys keys, Collection items, long count, Action<Item, RdbSink> add) =>
        new(count, (first, sink) =>
        {
            (int read, int bytes) = (0, 0);
            foreach (Item item in items.Read(first, Math.Min(count - first, MaxPageItems)))
            {
                keys.Spend(WorkOfItem * item.Elements);
                add(item, sink);
                read++;
                if ((bytes += item.Value.Length) >= PieceBytes) break;
            }

            return read;
        });

    /// <summary>Copies items page by page, because an iterator cannot hold the store's reader.</summary>
    internal static IEnumerable<T> Copy<T>(Collection items, long first, long count, Func<Item, T> copy)
    {
        for (List<T> page = []; count > 0; first += page.Count, count -= page.Count)
        {
            page.Clear();
            int bytes = 0;
            foreach (Item item in items.Read(first, Math.Min(count, MaxPageItems)))
            {
                page.Add(copy(item));
                if ((bytes += item.Value.Length) >= PieceBytes) break;
            }

            if (page.Count == 0) yield break; // the command is refused
            foreach (T one in page) yield return one;
        }
    }
}
