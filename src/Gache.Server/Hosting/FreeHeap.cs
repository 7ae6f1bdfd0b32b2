namespace Gache.Server.Hosting;

/// <summary>Tells a large command whether the node has more memory for it (P10). One command at a time asks.</summary>
/// <param name="limitBytes">The most that all live objects of the process may take while a large command runs.</param>
internal sealed class FreeHeap(long limitBytes)
{
    /// <summary>Returns true if so many further bytes fit. Garbage does not count, so this may collect it.</summary>
    public bool Has(long bytes)
    {
        if (GC.GetTotalMemory(forceFullCollection: false) + bytes <= limitBytes) return true;
        if (bytes > limitBytes) return false;
        GC.Collect();

        // Without a margin, a command near the limit would cause one collection after the other.
        return GC.GetTotalMemory(forceFullCollection: false) + bytes <= limitBytes - (limitBytes / 16);
    }
}
