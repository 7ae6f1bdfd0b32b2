using System.Text;
using Gache.Store.Blocks;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Store.Backlogs;

/// <summary>Estimates which key prefixes take the most memory, from a sample of slots. It takes about a millisecond.</summary>
public static class LargestPrefixes
{
    private const int Samples = 256;
    private const int Stride = 157; // it has no factor in common with Samples, so the first few samples are already far apart
    private const int MaxKeys = 8_192;
    private const int MaxKeysOfSlot = 1_024;
    private const int MaxPrefixBytes = 48;
    private const int MaxPrefixes = 3;
    private const double LeastShare = 0.05;

    /// <summary>Returns up to three prefixes as <c>--overflow</c> takes them, each with its share from 0 to 1, the largest first.</summary>
    /// <remarks>A key without a <see cref="KeyPrefixes">prefix</see> counts by its name. Both end before an unsafe byte.</remarks>
    public static IReadOnlyList<(string Prefix, double Share)> Estimate(KeyValueStore store)
    {
        ArgumentNullException.ThrowIfNull(store);
        long[] ends = store.EstimateSlotBytes();
        for (int slot = 1; slot < ends.Length; slot++) ends[slot] += ends[slot - 1];
        if (ends[^1] == 0) return [];

        // Each sample is a byte of the store, so a slot with one huge queue gets as many samples as it deserves.
        Dictionary<int, Dictionary<string, double>> ofSlots = [];
        Dictionary<string, double> sums = [];
        (int samples, int keys) = (0, 0);
        for (; samples < Samples && keys < MaxKeys; samples++)
        {
            int slot = SlotAt(ends, (long)(((samples * Stride % Samples) + 0.5) / Samples * ends[^1]));
            Dictionary<string, double> shares = ofSlots[slot] = ofSlots.GetValueOrDefault(slot) ?? SharesIn(store, slot, ref keys);
            foreach ((string prefix, double share) in shares) sums[prefix] = sums.GetValueOrDefault(prefix) + share;
        }

        return
        [
            .. sums.Select(sum => (Prefix: sum.Key, Share: sum.Value / samples))
                .Where(static one => one.Prefix.Length > 0 && one.Share >= LeastShare)
                .OrderByDescending(static one => one.Share)
                .Take(MaxPrefixes),
        ];
    }

    /// <summary>Returns the first slot that ends after an offset.</summary>
    private static int SlotAt(long[] ends, long offset)
    {
        (int first, int last) = (0, ends.Length - 1);
        while (first < last)
        {
            int middle = (first + last) / 2;
            (first, last) = ends[middle] > offset ? (first, middle) : (middle + 1, last);
        }

        return first;
    }

    private static Dictionary<string, double> SharesIn(KeyValueStore store, int slot, ref int keys)
    {
        Dictionary<string, double> bytes = [];
        var cursor = default(BlockCursor);
        SlotTable table = store.Table;
        if (table.Blocks.IsEmpty(slot)) return bytes;
        cursor.SeekBehind(table.Blocks, slot, default);
        for (int left = MaxKeysOfSlot; left > 0 && !cursor.IsAtEnd; left--, keys++, cursor.MoveNext())
        {
            string prefix = PrefixOf(cursor.Record.Key);
            bytes[prefix] = bytes.GetValueOrDefault(prefix) + KeyMemory.Of(table, slot, cursor.Record);
        }

        double total = bytes.Values.Sum();
        return bytes.ToDictionary(static one => one.Key, one => one.Value / total);
    }

    private static string PrefixOf(ReadOnlySpan<byte> key)
    {
        int database = Databases.Of(key);
        if (Databases.ApplicationOf(database) != 0) return ""; // no list can name it
        ReadOnlySpan<byte> name = Databases.NameOf(key);
        int length = 0, most = Math.Min(MaxPrefixBytes, KeyPrefixes.LengthIn(name) is > 0 and var first ? first : name.Length);
        while (length < most && (char)name[length] is > ' ' and <= '~' and not (',' or '*' or '?')) length++;
        string prefix = Encoding.ASCII.GetString(name[..length]);
        return database == 0 ? prefix : FormattableString.Invariant($"db{database}/{prefix}");
    }
}
