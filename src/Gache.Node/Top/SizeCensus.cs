using Gache.Store;
using Gache.Store.Items;
using Gache.Store.Scans;

namespace Gache.Node.Top;

/// <summary>Finds the large keys and prefixes in the slices of one walk through a store. Any thread may use it.</summary>
/// <param name="scope">The owner of the keys that it counts.</param>
internal sealed class SizeCensus(Scope scope)
{
    private readonly Lock gate = new();
    private readonly TopFigures[] databases = new TopFigures[Databases.Count];
    private readonly PriorityQueue<TopRow, long> largest = new();

    // One table for each depth. Otherwise a million prefixes such as "user:17:" would push the short ones out.
    private readonly HeavyHitters[] prefixes = [new(), new(), new()];
    private readonly HeavyHitters groups = new(); // those that a limit names, unless they are among the prefixes
    private int slots;

    /// <summary>Counts the keys of a slice, except those of gache itself.</summary>
    public void Add(SizeSlice slice)
    {
        lock (gate)
        {
            for (int i = 0; i < slice.Count; i++)
            {
                (ReadOnlyMemory<byte> key, long bytes, CollectionSize size) = slice[i];
                int database = Databases.Of(key.Span);
                if (Scope.OfDatabase(database) == scope) Add(Databases.NumberOf(database), key.Span, bytes, size);
            }

            slots = slice.FinishedSlots;
        }
    }

    /// <summary>Returns a report with the sizes that are known so far.</summary>
    public TopReport AddTo(TopReport report)
    {
        lock (gate)
        {
            return report with
            {
                MeasuredSlots = slots,
                Databases = [.. databases.Select(static (sum, i) => new TopRow([(byte)i], sum)).Where(static row => row.Figures.Count > 0)],
                LargeKeys = TopRow.Heaviest(largest.UnorderedItems.Select(static one => one.Element)),
                Prefixes = TopRow.Heaviest(prefixes.Append(groups).SelectMany(static table => table.Rows())),
            };
        }
    }

    private void Add(int database, ReadOnlySpan<byte> key, long bytes, CollectionSize size)
    {
        var one = new TopFigures(Count: 1, Bytes: bytes);
        databases[database] = databases[database].Plus(one);
        if (largest.Count < TopRow.MaxRows || bytes > largest.Peek().Figures.Bytes)
            largest.Enqueue(new TopRow(key.ToArray(), one with { Count = size.Count, Kind = size.Kind }), bytes);
        if (largest.Count > TopRow.MaxRows) largest.Dequeue();

        int end = key.Length - Databases.NameOf(key).Length;
        int groupEnd = KeyPrefixes.GroupLengthIn(key[end..]) is > 0 and int ofGroup ? end + ofGroup : 0;
        foreach (HeavyHitters table in prefixes)
        {
            int length = KeyPrefixes.LengthIn(key[end..]);
            if (length == 0) break;
            end += length;
            table.Add(key[..end], one);
            if (end == groupEnd) groupEnd = 0;
        }

        if (groupEnd > 0) groups.Add(key[..groupEnd], one);
    }
}
