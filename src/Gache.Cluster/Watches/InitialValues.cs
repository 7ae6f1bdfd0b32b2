using Gache.Primitives;
using Gache.Replication.History;
using Gache.Store.Scans;

namespace Gache.Cluster.Watches;

/// <summary>The listing with which a watch begins. See DESIGN.md, "Initial values".</summary>
/// <param name="filter">The keys that are watched.</param>
/// <param name="read">Fills a page by linearizable reads, up to the given number of keys. Returns false if no leader answers.</param>
public sealed class InitialValues(WatchFilter filter, Func<ScanMerge, int, ValueTask<bool>> read)
{
    /// <summary>Where the next page begins.</summary>
    internal ScanPosition Next { get; set; } = new(filter.FirstSlot, default);

    /// <summary>The first tick at which the next page comes before waiting changes.</summary>
    internal long PageDueAt { get; set; }

    /// <summary>True if all pages were sent.</summary>
    internal bool IsListed => Next.Slot > filter.LastSlot;

    /// <summary>The places that the shards had after the last page; null until they are known.</summary>
    internal SlotPlace[]? End { get; set; }

    /// <summary>Reads the page at <see cref="Next"/> as puts, with the position behind it. Returns null if it cannot be read.</summary>
    internal async Task<(ReadOnlyMemory<byte> Puts, ScanPosition Next)?> ReadAsync()
    {
        // A single key is the first one of its slot that has the key as a prefix.
        int maxKeys = filter.IsPrefix ? ScanQuery.MaxKeysOfPage : 1;
        var page = new ScanMerge(Next, filter.LastSlot, maxKeys, WatchBounds.PageBytes);
        if (!await read(page, maxKeys).ConfigureAwait(false)) return null;
        var puts = new ByteWriter();
        foreach (ScannedKey key in page.Keys)
            if (filter.Matches(key.Key.Span)) WatchedChange.WritePut(puts, key);

        return (puts.WrittenMemory, filter.IsPrefix || page.Keys.Count == 0 ? page.Position : ScanPosition.End);
    }
}
