namespace Gache.Store.Paging;

/// <summary>Lets some work wait for its <see cref="Loads"/> a few times. With little memory, one round may undo the other.</summary>
public struct LoadRounds
{
    /// <summary>A key leads to its items, and those to their large values. Reads may also end out of order.</summary>
    private const int MaxRounds = 8;

    private int count;

    /// <summary>The read of the last round, while it is not done.</summary>
    public PageJob? Awaited { readonly get => field is { IsDone: false } ? field : null; private set; }

    /// <summary>True if a round has had a read to wait for.</summary>
    public readonly bool HaveWaited => count > 0;

    /// <summary>True if the work must go on, although some of its data is not in memory.</summary>
    public readonly bool AreOver => count > MaxRounds;

    /// <summary>Ends a round. Returns the read to wait for before the next one; null if the work must go on.</summary>
    public PageJob? Await(in Loads loads) => Await(loads.Awaited);

    /// <inheritdoc cref="Await(in Loads)"/>
    public PageJob? Await(PageJob? last)
    {
        PageJob? awaited = last is null || ++count > MaxRounds ? null : last;
        Awaited = awaited;
        return awaited;
    }
}
