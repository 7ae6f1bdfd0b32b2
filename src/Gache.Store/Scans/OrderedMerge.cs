namespace Gache.Store.Scans;

/// <summary>Merges the answers of shards into one page in key order. The page is right once every wanted slot has been read.</summary>
/// <remarks>It never holds more than one page, however many shards answer. See DESIGN.md, "Many keys".</remarks>
/// <param name="wanted">The whole page: its slots, where it begins, and its limits.</param>
public sealed class OrderedMerge(OrderedQuery wanted)
{
    private List<ScannedKey> keys = [];

    /// <summary>The least keys of the slots that were read, in byte order.</summary>
    public IReadOnlyList<ScannedKey> Keys => keys;

    /// <summary>The length of the keys and their values, in bytes.</summary>
    public int Bytes { get; private set; }

    /// <summary>The query for the slots that are not read yet.</summary>
    public OrderedQuery Rest { get; private set; } = wanted;

    /// <summary>True if every wanted slot has been read.</summary>
    public bool IsComplete => Rest.Slots.Count == 0;

    /// <summary>The key after which the next page begins, or empty if this page is the last.</summary>
    public ReadOnlyMemory<byte> Through => Rest.Until;

    /// <summary>Adds a shard's answer to <see cref="Rest"/>, or to an earlier value of it.</summary>
    public void Add(OrderedPage page)
    {
        ArgumentNullException.ThrowIfNull(page);
        bool endsEarlier = !page.Through.IsEmpty && (Through.IsEmpty || page.Through.Span.SequenceCompareTo(Through.Span) < 0);
        ReadOnlyMemory<byte> through = endsEarlier ? page.Through : Through;
        var merged = new List<ScannedKey>(Math.Min(Rest.MaxKeys, keys.Count + page.Keys.Count));
        int bytes = 0;
        foreach (ScannedKey key in Union(keys, page.Keys))
        {
            if (!through.IsEmpty && key.Key.Span.SequenceCompareTo(through.Span) > 0) break;
            if (merged.Count == Rest.MaxKeys || (bytes >= Rest.MaxBytes && merged.Count > 0))
            {
                through = merged[^1].Key;
                break;
            }

            merged.Add(key);
            bytes += key.Bytes;
        }

        (keys, Bytes) = (merged, bytes);
        Rest = Rest with { Slots = Rest.Slots.Except(page.Slots), Until = through };
    }

    /// <summary>Returns the keys of two sorted lists in order. Both have a key if its slot moved between two answers.</summary>
    private static IEnumerable<ScannedKey> Union(List<ScannedKey> earlier, IReadOnlyList<ScannedKey> later)
    {
        for ((int i, int j) = (0, 0); i < earlier.Count || j < later.Count;)
        {
            int order = i == earlier.Count ? 1 : j == later.Count ? -1 : earlier[i].Key.Span.SequenceCompareTo(later[j].Key.Span);
            if (order == 0) i++;
            yield return order < 0 ? earlier[i++] : later[j++];
        }
    }
}
