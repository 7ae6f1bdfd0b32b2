namespace Gache.Store.Paging;

/// <summary>Collects the reads that some work of the store will need. They run on other threads, all at once.</summary>
/// <param name="isGuess">True if the work comes later. Reads are left out then if the buffers are full, and nothing is loaded yet.</param>
public struct Loads(bool isGuess)
{
    /// <summary>True if the work comes later.</summary>
    public readonly bool IsGuess => isGuess;

    /// <summary>True for many searches in no order. Their leaves wait in the buffers for their use, and no neighbors are read.</summary>
    public bool IsScattered { get; init; }

    /// <summary>The last of the reads that are not done; null if the work needs no wait.</summary>
    /// <remarks>Look again when it is done. Its data may lead to further reads.</remarks>
    public PageJob? Awaited { get; internal set; }

    /// <summary>True if some of the data was not in memory.</summary>
    public bool HasMetCold { get; internal set; }

    /// <summary>True if a read was left out, because the buffers are full.</summary>
    public bool IsCut { get; internal set; }

    /// <summary>True if the work may read much that could not be named beforehand.</summary>
    public bool IsIncomplete { get; internal set; }
}
