namespace Gache.Store.Memory;

/// <summary>Takes a huge page from the system on another thread, before it is needed.</summary>
/// <remarks>
/// With small pages, a search in a large store waits longer for the translation of addresses than for its data.
/// But the system clears a huge page at once, and may first have to move other memory. The store's owner must not wait for that.
/// </remarks>
internal sealed unsafe class PageAhead
{
    private Task<nint>? next;

    /// <summary>Returns the page, which then belongs to the caller, and asks for the next one. Returns null if none is ready.</summary>
    public byte* TryTake()
    {
        if (next is { IsCompleted: false }) return null;
        nint page = next?.Result ?? 0;
        next = Task.Run(static () => (nint)Pages.TakeHuge());
        return (byte*)page;
    }

    /// <summary>Returns the waiting page to the system, as soon as it is ready.</summary>
    public void Drop()
    {
        _ = next?.ContinueWith(static taken => Free(taken.Result), TaskScheduler.Default);
        next = null;
    }

    private static void Free(nint page)
    {
        if (page != 0) Pages.Free((byte*)page, Pages.HugeBytes);
    }
}
