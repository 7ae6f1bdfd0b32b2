namespace Gache.Server.Hosting;

/// <summary>Tells a large command whether the node has more memory for it (P10). One command at a time asks.</summary>
/// <param name="limitBytes">The most that all live objects of the process may take while a large command runs.</param>
internal sealed class FreeHeap(long limitBytes)
{
    /// <summary>A collection that stops all threads is short enough up to this heap. Above it, heartbeats must go on.</summary>
    public const long SmallHeapBytes = 128 << 20;

    private static readonly TimeSpan LongestCollection = TimeSpan.FromSeconds(3);

    private long returnedAtBytes; // allocated when the free pages were last returned

    private static long LastFullCollection =>
        Math.Max(GC.GetGCMemoryInfo(GCKind.Background).Index, GC.GetGCMemoryInfo(GCKind.FullBlocking).Index);

    /// <summary>Returns true if so many further bytes fit. Garbage does not count, so this may wait for a collection.</summary>
    public bool Has(long bytes)
    {
        if (limitBytes <= SmallHeapBytes && bytes > limitBytes / 8 && bytes <= limitBytes) ReturnFreePages();
        if (GC.GetTotalMemory(forceFullCollection: false) + bytes <= limitBytes) return true;
        if (bytes > limitBytes) return false;
        long before = LastFullCollection;
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: limitBytes <= SmallHeapBytes);
        SpinWait.SpinUntil(() => LastFullCollection != before, LongestCollection);

        // Without a margin, a command near the limit would cause one collection after the other.
        return GC.GetTotalMemory(forceFullCollection: false) + bytes <= limitBytes - (limitBytes / 16);
    }

    /// <summary>
    /// The collector keeps the pages of garbage, and counts them for its limit. Beside those of a large piece, it may then refuse another
    /// client a few megabytes, although most of the heap is free. Only this kind of collection returns them.
    /// </summary>
    private void ReturnFreePages()
    {
        if (GC.GetTotalAllocatedBytes() - returnedAtBytes < limitBytes / 4) return;
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        returnedAtBytes = GC.GetTotalAllocatedBytes();
    }
}
